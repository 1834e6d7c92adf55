/** How a backup handles what is already in its file. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Message } from '../../../client/types.ts';
import { BackupFile } from '../../../command/backup/backupFile.ts';
import { lineOf } from '../../../command/backup/record.ts';

const folder = mkdtempSync(join(tmpdir(), 'dlog-backup-'));
const path = join(folder, 'log.ndjson');

const log: readonly Message<string>[] = ['café €5', '', 'a\u2028b\x1b', 'last'].map((text, i) => ({
  id: i + 1,
  lamport: i + 10,
  text,
  value: text,
  nodeId: 8001,
  seen: i,
  time: new Date(1_797_645_421_900 + i),
}));
const whole = log.map(lineOf).join('');

/** Backs up `messages` into a file that holds `before`. Resolves with the new contents, or the reason for refusing. */
async function backup(before: string | Buffer, messages = log): Promise<string> {
  writeFileSync(path, before);
  try {
    const file = await BackupFile.open(path);
    try {
      for (const message of messages.slice(Math.max(0, file.count - 1))) await file.add(message);
      await file.finish();
    } finally {
      await file.close();
    }
    return readFileSync(path, 'utf8');
  } catch (error) {
    assert.ok(readFileSync(path).equals(Buffer.from(before)), 'a file that is refused is left as it is');
    return (error as Error).message;
  }
}

const File = suite('a backup file');
File.after(() => rmSync(folder, { recursive: true }));

File('is complete after a run, wherever the previous run was cut off', async () => {
  const bytes = Buffer.from(whole);
  for (let end = 0; end <= bytes.length; end += 7) assert.is(await backup(bytes.subarray(0, end)), whole);
});
File('can be extended after an editor has saved it', async () => {
  const [first = '', second = '', ...others] = log.map(lineOf);
  const rest = others.join('');
  assert.is(await backup(`\ufeff${first}${second}`), `\ufeff${whole}`);
  assert.is(await backup(`${first}${second}\n\n`), `${first}${second}\n\n${rest}`);
  assert.is(
    await backup(`${first}${second}`.replaceAll('\n', '\r\n')),
    `${`${first}${second}`.replaceAll('\n', '\r\n')}${rest}`,
  );
});
File('is refused and left unchanged if it is not from this log', async () => {
  const foreign = /^\S+log\.ndjson cannot be extended: it does not end with messages of this log\. It was left/;
  const [first = '', second = ''] = log.map(lineOf);
  assert.match(await backup('my notes'), foreign);
  assert.match(await backup(`${first}${second.replace('"seen":1', '"seen":0')}`), foreign);
  assert.match(await backup(whole, log.slice(0, 3)), foreign);
  assert.match(await backup(`${whole}{"id":5`), foreign);
  assert.match(await backup('my notes\n'), /line 1: this is not JSON/);
  assert.match(await backup(second), foreign);
  assert.match(await backup(Buffer.from(`\ufeff${first}`, 'utf16le')), /this is not UTF-8\. Save the file as UTF-8/);
  assert.match(await backup(Buffer.from(first.replace('é', '\xe9'), 'latin1')), /line 1: this is not UTF-8/);
});
File.run();
