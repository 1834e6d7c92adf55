/**
 * A program that wants a folder for itself (rivals.ts). It appends a message for each line of its input, or all the time with LOOP=1.
 * It prints `ack ID NAME` for each one that is acknowledged, and ends with `failed CODE: MESSAGE`.
 */
import { writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { LogError } from '../../../client/node.ts';

const { PACKAGE = 'distributed-log', FOLDER: dir = '', NAME: name, SHARED, LOOP, BYTES = '0' } = process.env;
const say = (text: string): number => writeSync(1, `${text}\n`);
const { openLog }: typeof import('../../../server/index.ts') = await import(PACKAGE);

try {
  const log = await openLog({ dir, shared: SHARED === '1', timeoutMs: 120_000, notice: (text) => say(text) });
  // An append may be waiting for a folder that its owner does not share, and `close` would wait for that append.
  process.once('SIGTERM', () => log.close({ timeoutMs: 10_000 }).then(() => process.exit()));
  say('open');
  let count = 0;
  const append = async (): Promise<void> => {
    const text = `${name}/${++count}`;
    say(`ack ${(await log.append(text.padEnd(Number(BYTES)))).id} ${text}`);
  };
  while (LOOP) await append().then(() => new Promise((resolve) => setTimeout(resolve, 5)));
  for await (const _ of createInterface({ input: process.stdin })) await append();
} catch (error) {
  const { code, message } = error as LogError;
  say(`failed ${code}: ${message}`);
  process.exit(1);
}
