/** Checks that `npm run keep` will be able to bundle this release too. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { bundleNode } from './bundle.ts';

const root = join(import.meta.dirname, '../../');

const Bundle = suite('a bundled node');

Bundle('runs without any other files', async () => {
  const file = await bundleNode(root, mkdtempSync(join(tmpdir(), 'kept-')));
  assert.match(basename(file), /^\d+\.\d+\.\d+\.mjs$/);
  const { status, stderr } = spawnSync(process.execPath, [file], { env: { PORT: 'none' }, encoding: 'utf8' });
  assert.match(stderr, /^the configuration is not valid:\n[\s\S]*PORT: none/);
  assert.is(status, 2);
});

Bundle.run();
