/** Checks that docs/command.md lists every command and every exit code. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { runCommand } from '../../command/main.ts';
import { exitCodes } from '../../command/shared/exitError.ts';

const page = readFileSync(join(import.meta.dirname, '../../docs/command.md'), 'utf8');
const firstCells = (pattern: RegExp): string[] => [...page.matchAll(pattern)].map(([, cell = '']) => cell);

async function printedHelp(word: string): Promise<string> {
  const stream = new PassThrough();
  const catchInterrupt = (): AbortSignal => new AbortController().signal;
  await runCommand([word, '--help'], { env: {}, stdin: stream, stdout: stream, stderr: stream, catchInterrupt });
  return `${stream.read()}`;
}

const Page = suite('docs/command.md');

Page('lists the commands, and shows only options that exist', async () => {
  const words = firstCells(/^\| `([a-z]+)/gm);
  assert.equal(words, [
    'start',
    'node',
    'rescue',
    'token',
    'append',
    'read',
    'streams',
    'timers',
    'groups',
    'group',
    'jobs',
    'workflows',
    'status',
    'incidents',
    'voters',
    'trim',
    'retention',
    'upgrade',
    'backup',
    'restore',
    'archive',
    'bench',
  ]);
  const helpOf = new Map<string, string>();
  for (const word of words) helpOf.set(word, await printedHelp(word));
  const shown = [...page.matchAll(/^.*?\bdistributed-log ([a-z]+)([^\n|`]*)/gm)];
  assert.ok(shown.length > 5);
  for (const [line, word = '', rest = ''] of shown) {
    for (const [option] of rest.matchAll(/--[a-z]+/g)) assert.ok(helpOf.get(word)?.includes(option), line);
  }
  for (const [option] of page.matchAll(/--[a-z]+/g)) {
    assert.ok(option === '--help' || [...helpOf.values()].some((help) => help.includes(option)), option);
  }
});
Page('lists the exit codes', () => {
  assert.equal(firstCells(/^\| (\d+) \|/gm).map(Number), Object.values(exitCodes));
});
Page.run();
