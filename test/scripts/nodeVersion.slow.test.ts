/** The check that turns an unsupported version of Node into a sentence instead of a crash. */
import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';

const Version = suite('Node version check');
const script = new URL('../../../scripts/nodeVersion.mjs', import.meta.url).href;

function checkAs(version: string): { readonly status: number | null; readonly stderr: string } {
  const program = `Object.defineProperty(process.versions, 'node', { value: '${version}' });
    (await import(${JSON.stringify(script)})).checkNode();`;
  return spawnSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' });
}

Version('refuses the versions that have no zlib.crc32', () => {
  for (const version of ['18.20.8', '20.14.0', '21.7.3', '22.1.0']) {
    const { status, stderr } = checkAs(version);
    assert.is(status, 1, version);
    assert.match(stderr, `this is ${version}`);
  }
});

Version('names the versions that work', () => {
  assert.match(
    checkAs('21.0.0').stderr,
    'needs Node.js 22.2 or later (20.15 also works, but has reached its end of life);',
  );
});

Version('accepts all others', () => {
  for (const version of ['20.15.0', '22.2.0', '23.0.0']) assert.is(checkAs(version).status, 0, version);
});

Version.run();
