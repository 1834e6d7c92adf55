/** The tests of a tracer and of a development server. They are part of installed.slow.test.ts, to share its installation. */
import { cpSync, existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy } from '../support/seeds.ts';
import { emptyFolder, installTools, root, runProgram } from './project.ts';

/** The bundle must be found without reading these two, because Turbopack hides their contents. */
const nodeFiles = /(?:threadEntry\.js|serveNode\.cjs)$/;

export function testBuildTools(test: Test, folder: string): void {
  /** Traces a program, and runs it in a folder that has only the files that the tracer has found. */
  async function runTraced(name: string, program: string, ownFiles: readonly string[], hidesNode = false) {
    writeFileSync(join(folder, name), program);
    const { nodeFileTrace } = createRequire(installTools()('nft'))('@vercel/nft');
    const readFile = async (path: string) => (nodeFiles.test(path) ? '' : existsSync(path) ? readFileSync(path) : null);
    const options = { base: folder, processCwd: folder, ...(hidesNode && { readFile }) };
    const files: string[] = [...(await nodeFileTrace([join(folder, name)], options)).fileList];
    assert.equal(files.filter((file) => !/^(?:node_modules\/|package\.json)/.test(file)).sort(), ownFiles);

    const deployed = emptyFolder();
    for (const file of files) cpSync(join(folder, file), join(deployed, file));
    return runProgram(deployed, process.execPath, name);
  }

  heavy(test)('runs a job and both kinds of node from only the files that a tracer finds', async () => {
    const program = "import { run } from './deployed.mjs'; console.log(await run(process.env.FREE_PORTS.split(' ')));";
    for (const hidesNode of [false, true]) {
      const output = await runTraced('traced.mjs', program, ['deployed.mjs', 'traced.mjs'], hidesNode);
      assert.equal(output, { stdout: 'sent to ann@example.com\n', stderr: '' });
    }
  });

  heavy(test)('can be required, and starts its test kit, from only the files that a tracer finds', async () => {
    const program = `
      const { connect } = require('distributed-log/client');
      const { testLog } = require('distributed-log/testing');
      testLog().then((kit) => kit.close()).then(() => console.log(typeof connect));`;
    assert.equal(await runTraced('traced.cjs', program, ['traced.cjs']), { stdout: 'function\n', stderr: '' });
  });

  test('says once that a hot reload has left a worker behind, but not of workers that were started on purpose', async () => {
    symlinkSync(join(root, 'node_modules/vite'), join(folder, 'node_modules/vite'));
    const { stdout } = await runProgram(folder, process.execPath, 'reloading.mjs');
    assert.equal(stdout.replace(/(?<=a hot reload).*globalThis\.worker\?\.stop\(\).*/, '').split('\n'), [
      ...['a loop', 'a second module', 'a log that was closed', 'the advice'],
      ...['a group', 'group d: a hot reload', 'once more', ''],
    ]);
  });
}
