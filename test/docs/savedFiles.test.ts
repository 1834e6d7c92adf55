/** The programs in docs/ read files in whatever way people saved them. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { anHttpWorld, type HttpWorld } from '../support/httpWorld.ts';

const docs = fileURLToPath(new URL('../../../docs/', import.meta.url));

interface Ran {
  readonly code: number;
  readonly said: string;
  /** What is in the log then. */
  readonly log: readonly string[];
}

/** In a world of its own; `input` comes in these pieces. */
async function run(commandFor: (world: HttpWorld) => readonly string[], ...input: readonly Buffer[]): Promise<Ran> {
  const world = await anHttpWorld();
  try {
    const child = spawn(process.execPath, commandFor(world), { cwd: docs, stdio: 'pipe' });
    let said = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (said += text));
    child.stdin.on('error', () => {}); // It may end before it has read all.
    const ended = once(child, 'close');
    for (const piece of input) {
      child.stdin.write(piece);
      if (input.length > 1) await pause(300); // Only then do they come one by one; else this shows less.
    }
    child.stdin.end();
    const [code] = (await ended) as [number];
    return { code, said, log: world.node.appends.flatMap(({ contents }) => contents.map(String)) };
  } finally {
    await world.stop();
  }
}
const append = (...input: readonly Buffer[]): Promise<Ran> =>
  run(({ port }) => ['append.mjs', 's', `ws://127.0.0.1:${port}`], ...input);
const restore = (...input: readonly Buffer[]): Promise<Ran> => run(({ url }) => ['restore.mjs', url], ...input);

const marked = (text: string): Buffer => Buffer.from(`\ufeff${text}`);
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');
const cp1252 = (text: string): Buffer => Buffer.from(text.replaceAll('€', '\x80'), 'latin1');

/** All at once: each is a program that starts. */
const each = <T>(all: readonly T[], check: (one: T) => Promise<void>): Promise<unknown> => Promise.all(all.map(check));

const Append = suite('docs/append.mjs');

Append('takes the same lines out of every way to save them, with the spaces at their ends', async () => {
  const lines = ['café €5', '', ' two  ', '三'];
  const clean = `${lines.join('\n')}\n`;
  const windows = `${clean}\n\n`.replaceAll('\n', '\r\n');
  const mac = Buffer.from(clean.replaceAll('\n', '\r'));
  await each([marked(windows), utf16(windows), utf16(clean).swap16(), mac], async (file) =>
    assert.equal(await append(file), { code: 0, said: '4 of 4 messages appended\n', log: lines }),
  );
});
Append('appends nothing where there is nothing, or no text, and names the line', async () => {
  const refused = (why: string): Ran => ({ code: 1, said: `${why}: save the input as UTF-8\n`, log: [] });
  await each(
    [
      [Buffer.alloc(0), { code: 0, said: '0 of 0 messages appended\n', log: [] }],
      [cp1252('one\ncafé €5\n'), refused('line 2 is not UTF-8')],
      [Buffer.from('1\n2\n', 'utf16le'), refused('this is UTF-16 without a byte order mark')],
    ] as const,
    async ([file, outcome]) => assert.equal(await append(file), outcome),
  );
});
Append.run();

const Restore = suite('docs/restore.mjs');

const contents = ['café €5', '\ufeff a\u2028b ', '\0', `\ufeff${'\u0001'.repeat(300_000)}`];
const backup = contents.map((content, i) => `${JSON.stringify({ id: i + 1, content })}\n`).join('');

Restore('takes the same messages out of every way to save a back-up, its byte order mark in two pieces', async () => {
  const mac = Buffer.from(backup.replaceAll('\n', '\r'));
  await each([marked(`${backup}\n\n`.replaceAll('\n', '\r\n')), utf16(backup), mac], async (file) =>
    assert.equal(await restore(file.subarray(0, 1), file.subarray(1)), {
      code: 0,
      said: '4 messages restored\n',
      log: contents,
    }),
  );
});
Restore('refuses what is no text, and names the line', async () => {
  await each(
    [
      [
        cp1252('{"id":1,"content":"a"}\n{"id":2,"content":"café €5"}\n'),
        'standard input, line 2: this is not UTF-8. Save the file as UTF-8\n',
      ],
      [
        Buffer.from(backup, 'utf16le'),
        'standard input, line 1: this is UTF-16 without a byte order mark. Save the file as UTF-8\n',
      ],
    ] as const,
    async ([file, said]) => assert.equal(await restore(file), { code: 1, said, log: [] }),
  );
});
Restore.run();
