/** The logger and the disk in a child process that the operating system hinders. */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { allowed, needs } from '../support/needs.ts';
import { untilTrue } from '../support/waiting.ts';
import { reasonAgainstTracing } from '../torture/root/tracing.ts';

const Logger = suite('the logger');
const Traced = allowed(reasonAgainstTracing()) ? Logger : Logger.skip;
const Files = suite('open files');

const linesIn = (text: string): Record<string, unknown>[] =>
  text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line));

Traced('keeps writing to a file that cannot be renamed, as on Windows while it is being read', () => {
  const path = join(mkdtempSync(join(tmpdir(), 'logger-')), 'log');
  const program = `
    const { RotatingFile } = await import(${JSON.stringify(import.meta.resolve('../../server/logging/rotatingFile.ts'))});
    const told = (words) => process.stdout.write(words);
    const file = new RotatingFile({ path: process.argv[1], maxBytes: 8, maxFiles: 3, onError: told, onRecovered: told });
    for (const line of ['one', 'two', 'three', 'four']) file.write(line + '\\n');
    file.drained(() => process.exit());
  `;
  const inject = ['-f', '-qq', '-o', '/dev/null', '-e', 'inject=rename:error=EBUSY'];
  const node = [process.execPath, '--input-type=module', '--eval', program, path];
  assert.is(spawnSync('strace', [...inject, ...node], { encoding: 'utf8' }).stdout, '');
  assert.is(readFileSync(path, 'utf8'), 'one\ntwo\nthree\nfour\n');
});

const talker = join(import.meta.dirname, 'talker.ts');
for (const [what, command] of [
  ['a pipe that is not read', (words: readonly string[]) => words],
  [
    'a terminal that is held',
    (words: readonly string[]) => ['script', '--quiet', '--command', words.join(' '), '/dev/null'],
  ],
  [
    "another user's terminal that is held",
    (words: readonly string[]) => ['script', '--quiet', '--command', `${words.join(' ')} foreign`, '/dev/null'],
  ],
] as const) {
  Logger(`never blocks on ${what}, and reports how many lines it dropped`, async () => {
    const folder = mkdtempSync(join(tmpdir(), 'logger-'));
    const count = 8_000;
    const [name = '', ...words] = command([process.execPath, talker, folder, `${count}`]);
    if (name === 'script' && !needs('script')) return;
    const child = spawn(name, words, { stdio: ['ignore', 'pipe', 'inherit'] });
    await untilTrue('all is said', () => existsSync(join(folder, 'said')));
    let text = '';
    for await (const piece of child.stdout) text += String(piece);
    const shown = linesIn(text);
    const numbers = shown.filter(({ event }) => event === 'said').map(({ n }) => n);
    assert.equal(numbers, [...numbers.keys()]);
    assert.ok(numbers.length < 6_000, 'what waits is bounded');
    const { event, lost } = shown.at(-1) ?? {};
    assert.equal([event, lost], ['stdout_recovered', count - numbers.length]);
    const written = linesIn(readFileSync(join(folder, 'node_7.log'), 'utf8'));
    assert.is(written.length, count + 1, 'the file has them all');
    rmSync(folder, { recursive: true });
  });
}

Files('are waited for if they run out, and the wait is reported', () => {
  const folder = mkdtempSync(join(tmpdir(), 'files-'));
  const disk = JSON.stringify(new URL('../../storage/fileDisk.ts', import.meta.url).href);
  const program = `
    import { closeSync, openSync } from 'node:fs';
    import { fileDisk } from ${disk};
    const taken = [];
    const onShortage = ({ code }) => (console.log('waits for', code), taken.splice(0, 10).forEach(closeSync));
    const disk = fileDisk(${JSON.stringify(folder)}, undefined, { onShortage });
    try { for (;;) taken.push(openSync('/dev/null')); } catch ({ code }) { console.log(code); }
    disk.create('segment', 4096, ({ ok, error }) => console.log(ok ? 'made' : error.message));`;
  const node = [process.execPath, '--input-type=module', '--eval', program];
  const { stdout } = spawnSync('sh', ['-c', 'ulimit -n 60; exec "$0" "$@"', ...node], {
    encoding: 'utf8',
    timeout: 60_000,
  });
  assert.is(stdout, 'EMFILE\nwaits for EMFILE\nmade\n');
  rmSync(folder, { recursive: true });
});

Logger.run();
Files.run();
