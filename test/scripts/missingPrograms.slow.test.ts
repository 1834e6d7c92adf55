/** Scripts that need other programs say which ones are missing, before they start or write anything. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';

const Missing = suite('with an empty PATH');

/** Checks that the script exits with code 2 and leaves no file. Returns its output. */
function refusalOf(name: string): { readonly stdout: string; readonly stderr: string } {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-test-'));
  const result = spawnSync(process.execPath, [`scripts/${name}/main.ts`, '--out', join(folder, 'out')], {
    cwd: join(import.meta.dirname, '../..'),
    encoding: 'utf8',
    env: { ...process.env, PATH: '', TMPDIR: folder },
  });
  const left = readdirSync(folder);
  rmSync(folder, { recursive: true });
  assert.is(result.status, 2, result.stderr);
  assert.equal(left, []);
  return result;
}

Missing('the demo asks for Chromium', () => {
  const { stdout, stderr } = refusalOf('demo');
  assert.match(stderr, 'Chromium is not installed');
  assert.is(stdout, '');
});

Missing('the report asks for LaTeX, and says how to install it', () => {
  const { stderr } = refusalOf('report');
  assert.match(stderr, 'pdflatex is missing (Debian: texlive-latex-base)');
  assert.match(stderr, 'apt-get install --no-install-recommends librsvg2-bin texlive-latex-base');
});

Missing.run();
