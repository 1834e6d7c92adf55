/** Searches each file of this folder with fresh seeds for two minutes of CPU time (run.ts). */

import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';

const script = join(import.meta.dirname, 'run.ts');
const names = readdirSync(new URL('.', import.meta.url)).flatMap(
  (file) => /^(\w+)\.slow\.test\.ts$/.exec(file)?.[1] ?? [],
);

const Long = suite('fuzz, long');

for (const name of names) {
  Long(`${name} holds for fresh inputs`, () => {
    const env = { FUZZ_SECONDS: '8', ...process.env };
    const { status, stdout, stderr } = spawnSync(process.execPath, [script, name, '2'], { env, encoding: 'utf8' });
    assert.is(status, 0, (stdout + stderr).slice(-6_000));
    assert.match(stdout, /[1-9][\d,]* inputs in .* no failure/);
  });
}
Long.run();
