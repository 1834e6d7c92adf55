import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { StandardOutput } from '../../server/logging/standardOutput.ts';

const Output = suite('standard output');

Output("reaches a terminal that lacks Node's private handle", () => {
  const folder = mkdtempSync(join(tmpdir(), 'terminal-'));
  const file = join(folder, 'screen');
  const fd = openSync(file, 'w');
  try {
    const output = new StandardOutput(Object.assign(new Writable(), { isTTY: true, fd }), () => {});
    output.write('one\n');
    output.write('two\n');
    assert.is(readFileSync(file, 'utf8'), 'one\ntwo\n');
  } finally {
    closeSync(fd);
    rmSync(folder, { recursive: true });
  }
});

Output.run();
