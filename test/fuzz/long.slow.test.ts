/** Runs the same properties with many more inputs and a different seed. Each file runs as its own process. */
import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';

const here = dirname(fileURLToPath(import.meta.url));
const files = readdirSync(here).filter((name) => name.endsWith('.test.js') && !name.endsWith('.slow.test.js'));
/** Fifty times as many runs as in the quick tier, but each property stops after `FUZZ_SECONDS`. */
const env = { FUZZ: '10000', FUZZ_SEED: '2', FUZZ_SECONDS: '1', ...process.env };

const Long = suite('fuzz, long');

Long('finds its files', () => {
  assert.ok(files.length >= 6, files.join(', '));
});

for (const file of files) {
  Long(`${file.replace('.test.js', '')} holds for many more inputs`, async () => {
    const child = spawn(process.execPath, ['--enable-source-maps', join(here, file)], {
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let said = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (said += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (said += text));
    const code = await new Promise((resolve) => child.on('close', resolve));
    assert.is(code, 0, said.slice(-6_000));
    assert.match(said, /Passed: +[1-9]/);
  });
}
Long.run();
