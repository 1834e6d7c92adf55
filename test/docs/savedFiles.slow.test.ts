/** The programs in docs/ accept files in any common encoding and with any line endings. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { anHttpWorld, type HttpWorld } from '../support/httpWorld.ts';

const docs = join(import.meta.dirname, '../../docs/');

interface Ran {
  readonly code: number;
  readonly said: string;
  /** The log's contents afterwards. */
  readonly log: readonly string[];
}

/** Runs a command against a fresh node, and writes `input` to it chunk by chunk. */
async function run(commandFor: (world: HttpWorld) => readonly string[], ...input: readonly Buffer[]): Promise<Ran> {
  const world = await anHttpWorld({ hasLargeWrites: true });
  try {
    const child = spawn(process.execPath, commandFor(world), { cwd: docs, stdio: 'pipe' });
    let said = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (said += text));
    child.stdin.on('error', () => {}); // It may exit before it has read everything.
    const ended = once(child, 'close');
    for (const piece of input) {
      child.stdin.write(piece);
      if (input.length > 1) await pause(300); // Without a pause, the chunks could merge.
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

/** Runs the checks in parallel, because each one starts a process. */
const each = <T>(all: readonly T[], check: (one: T) => Promise<void>): Promise<unknown> => Promise.all(all.map(check));

const Append = suite('docs/append.mjs');

Append(
  'reads the same lines with a byte order mark and any line ends, and keeps leading and trailing spaces',
  async () => {
    const lines = ['café €5', '', ' two  ', '三'];
    const clean = `${lines.join('\n')}\n`;
    const windows = `${clean}\n\n`.replaceAll('\n', '\r\n');
    const mac = Buffer.from(clean.replaceAll('\n', '\r'));
    await each([marked(windows), mac], async (file) =>
      assert.equal(await append(file), { code: 0, said: '4 of 4 messages appended\n', log: lines }),
    );
  },
);
Append('appends nothing from empty or invalid input, and says why', async () => {
  const refused = (why: string): Ran => ({ code: 1, said: `${why}: save the input as UTF-8\n`, log: [] });
  await each(
    [
      [Buffer.alloc(0), { code: 0, said: '0 of 0 messages appended\n', log: [] }],
      [cp1252('one\ncafé €5\n'), refused('this is not UTF-8')],
      [utf16('1\n2\n'), refused('this is not UTF-8')],
      [Buffer.from('1\n2\n', 'utf16le'), refused('it contains NUL bytes, as UTF-16 does')],
    ] as const,
    async ([file, outcome]) => assert.equal(await append(file), outcome),
  );
});
Append.run();

const Restore = suite('docs/restore.mjs');

const contents = ['café €5', '\ufeff a\u2028b ', '\0', `\ufeff${'\u0001'.repeat(300_000)}`];
const backup = contents.map((content, i) => `${JSON.stringify({ id: i + 1, content })}\n`).join('');

Restore('reads the same messages with any line ends, even if the byte order mark is split', async () => {
  const mac = Buffer.from(backup.replaceAll('\n', '\r'));
  await each([marked(`${backup}\n\n`.replaceAll('\n', '\r\n')), mac], async (file) =>
    assert.equal(await restore(file.subarray(0, 1), file.subarray(1)), {
      code: 0,
      said: '4 messages restored\n',
      log: contents,
    }),
  );
});
Restore('refuses invalid text, and names the line', async () => {
  await each(
    [
      [
        cp1252('{"id":1,"content":"a"}\n{"id":2,"content":"café €5"}\n'),
        'standard input, line 2: this is not UTF-8. Save the file as UTF-8\n',
      ],
      [Buffer.from(backup, 'utf16le'), 'standard input, line 1: this is not UTF-8. Save the file as UTF-8\n'],
      [
        Buffer.from('{"id":1,"content":"a"}\n', 'utf16le'),
        'standard input, line 1: it contains NUL bytes, as UTF-16 does. Save the file as UTF-8\n',
      ],
    ] as const,
    async ([file, said]) => assert.equal(await restore(file), { code: 1, said, log: [] }),
  );
});
Restore.run();
