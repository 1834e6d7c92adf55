/** Runs `npm run example` as a process, with a temporary directory of its own in which leftovers would show. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { isFree } from '../../command/localCluster/ports.ts';
import { built } from '../../tools/harness/built.ts';
import { freePort, holdPort } from '../../tools/harness/ports.ts';
import { run, type ScriptProcess } from '../support/clusterScript.ts';

built();

export const runner = join(import.meta.dirname, '../../scripts/example/main.ts');

/** The runner checks these ports, counted from the first. */
const offsets = [0, 1_000, 2_000].flatMap((base) => [base, base + 1, base + 2]);

async function freeFirstPort(): Promise<number> {
  for (;;) {
    const first = await freePort();
    const held = await Promise.all(offsets.slice(1).map((offset) => holdPort(first + offset)));
    if (first < 30_000 && held.every(Boolean)) return first;
  }
}

/** `body` must wait for the example to end. Afterwards, no node and no file may be left. */
export async function withExample(
  words: string,
  body: (example: ScriptProcess, ports: readonly number[]) => Promise<void>,
  script = runner,
): Promise<void> {
  const first = await freeFirstPort();
  const ports = [first, first + 1, first + 2];
  const folder = mkdtempSync(join(tmpdir(), 'dlog-test-'));
  const example = run(script, [...words.split(' '), '--port', `${first}`], { TMPDIR: folder });
  try {
    await body(example, ports);
    assert.equal(readdirSync(folder), []);
    assert.equal(await Promise.all(ports.map(isFree)), [true, true, true]);
  } finally {
    example.child.kill('SIGTERM');
    await example.ends();
    rmSync(folder, { recursive: true, force: true });
  }
}
