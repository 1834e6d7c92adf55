/** Only a node's own process gets V8 flags. The version tag of V8's code cache is a hash that includes all flags, so it shows a change. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as assert from 'uvu/assert';
import { flagsFor } from '../../server/node/engine.ts';
import { built } from '../../tools/harness/built.ts';
import { freePort } from '../../tools/harness/ports.ts';
import { importsOf, sourcesIn } from '../imports/scanner.ts';
import { heavy } from '../support/seeds.ts';
import { worldSuite } from '../support/worldSuite.ts';

const Engine = worldSuite((test: (folder: string) => Promise<void>) => () => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'));
  return test(folder).finally(() => rmSync(folder, { recursive: true }));
})('V8 flags');

const libraryUrl = (name: string): URL => pathToFileURL(built(`library/${name}.mjs`));
const watcher = `
  import { cachedDataVersionTag as tag } from 'node:v8';
  const before = tag();
  process.on('exit', () => console.log(tag() === before ? 'flags unchanged' : 'flags changed'));`;

const runWatched = (folder: string, ...args: string[]) =>
  spawnSync(process.execPath, [`--import=data:text/javascript,${encodeURIComponent(watcher)}`, ...args], {
    cwd: folder,
    env: {},
    encoding: 'utf8',
  });

Engine("are set in a node's own process, and V8 knows them all", async (folder) => {
  const { stdout, stderr } = runWatched(folder, built('scripts/serve.js'));
  assert.match(stdout, flagsFor(process.versions, []).length > 0 ? 'flags changed' : 'flags unchanged');
  assert.match(stderr, /^the configuration is not valid/); // V8's errors would come first.
});

heavy(Engine)('are not set by openLog, serve or testLog', async (folder) => {
  const variables = { NODE_ID: '1', PORT: `${await freePort()}`, PEERS: `1@127.0.0.1:${await freePort()}` };
  const application = `
    import { openLog, readConfig, serve } from '${libraryUrl('index')}';
    import { testLog } from '${libraryUrl('testing')}';
    for (const log of [await openLog({ dir: 'own' }), await openLog({ dir: 'shared', shared: true }), await testLog()]) {
      await log.append('hello');
      await log.close();
    }
    const node = await serve(readConfig(${JSON.stringify({ ...variables, DATA_DIR: 'served' })}, () => '').ok);
    await node.stop();`;
  const { status, stdout, stderr } = runWatched(folder, '--input-type=module', `--eval=${application}`);
  assert.is(status, 0, stderr);
  assert.match(stdout, 'flags unchanged');
});

Engine("are reachable only from a node's program, which `distributed-log node` also runs", async () => {
  const sources = ['server', 'command', 'scripts', 'testing', 'client'].flatMap(sourcesIn);
  const importersOf = (module: string): string[] =>
    sources
      .filter(({ file, text }) => importsOf(text).some((name) => join(file, '..', name) === join(module)))
      .map(({ file }) => file);
  assert.equal(importersOf('server/node/engine.ts'), ['server/main.ts']);
  assert.equal(importersOf('server/main.ts'), ['scripts/serve.ts']);
  assert.equal(importersOf('scripts/serve.ts'), []);
});

Engine.run();
