/** The check that turns an unsupported version of Node into a sentence instead of a crash. */
import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';

const Version = suite('Node version check');
const script = new URL('../../scripts/nodeVersion.mjs', import.meta.url).href;

function checkAs(version: string, runtime = 'node'): { readonly status: number | null; readonly stderr: string } {
  const program = `for (const name of ['node', '${runtime}']) Object.defineProperty(process.versions, name, { value: '${version}' });
    (await import(${JSON.stringify(script)})).checkNode();`;
  return spawnSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' });
}

Version('refuses older versions, and names the one that is needed', () => {
  for (const version of ['20.15.0', '24.11.1', '25.9.0']) {
    const { status, stderr } = checkAs(version);
    assert.is(status, 1, version);
    assert.match(stderr, `needs Node.js 26 or later; this is ${version}`);
  }
});

Version('accepts all others', () => {
  for (const version of ['26.0.0', '27.1.0', '100.0.0']) assert.is(checkAs(version).status, 0, version);
});

Version('accepts Bun and Deno, whichever version of Node they name', () => {
  for (const runtime of ['bun', 'deno']) assert.is(checkAs('24.3.0', runtime).status, 0, runtime);
});

Version.run();
