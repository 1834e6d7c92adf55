/** The TypeScript examples in the README and docs/ compile as a user's program and do what they claim. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestCluster } from '../../testing/cluster.ts';
import { trimAll } from '../support/nodeCalls.ts';
import { freePort } from '../support/ports.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { all } from './outcomes.ts';
import { withClients } from './world.ts';

const Examples = suite('client: examples');

const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..', '..');
const run = promisify(execFile);
const codeIn = (page: string): string[] =>
  [...readFileSync(join(root, page), 'utf8').matchAll(/^```ts\n(.*?)^```$/gms)].map(([, code = '']) => code);

/** What each example prints when it runs against a fresh cluster. */
const expected: readonly (readonly [page: string, ...printed: readonly RegExp[]])[] = [
  ['README.md', /^sent to ann@example.com\n$/],
  ['docs/jobs.md', /^cat.small.png\n$/, /^delayed\n$/, /^JOB_DEAD\n1\n$/, /^true\n$/, /^2031\nJOB_INVALID\n$/],
  [
    'docs/client.md',
    /^1 tea\n$/,
    /^chat\/tea hello\nchat\/tea anyone\?\n$/,
    /^$/,
    /^[\da-f-]+@\d+\n$/,
    /^Your cart is waiting\.\n$/,
    /^1\n$/,
  ],
  ['docs/workflows.md', /^charging 30\n\{ paid: true \}\n$/, /^11\n$/],
  ['docs/state.md', /^90 10\nEVENT_REFUSED\n$/, /^shipped\nEVENT_REFUSED\n$/, /^accounts\/ann 70\naccounts\/bob 5\n$/],
];

/** Prepares for the example that rebuilds a read model: a prefix read no longer sees the older messages of these kept streams. */
const trimAccounts = (cluster: TestCluster): Promise<void> =>
  withClients(cluster, async ({ log }) => {
    await log.stream('accounts/ann', { keep: true }).append([100]);
    await log.stream('accounts/bob', { keep: true }).append([5]);
    await trimAll(cluster.leader);
    await log.stream('accounts/ann').append([-30]);
    assert.equal(
      (await all(log.stream('accounts/*').read({ after: 'first' }))).map(({ value }) => value),
      [-30],
    );
  });

Examples('compile strictly, and print what they should', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-examples-'));
  try {
    mkdirSync(join(folder, 'node_modules', '@types'), { recursive: true });
    symlinkSync(root, join(folder, 'node_modules', 'distributed-log'));
    symlinkSync(join(root, 'node_modules', '@types', 'node'), join(folder, 'node_modules', '@types', 'node'));
    symlinkSync(join(root, 'node_modules', 'undici-types'), join(folder, 'node_modules', 'undici-types'));
    symlinkSync(join(root, 'node_modules', 'xstate'), join(folder, 'node_modules', 'xstate'));
    symlinkSync(join(root, 'node_modules', 'zod'), join(folder, 'node_modules', 'zod'));
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    const ownPorts: Record<string, number> = { 8101: await freePort(), 9101: await freePort() }; // For `serve`.
    await withTestCluster({}, async (cluster) => {
      const programs = expected.flatMap(([page, ...printed]) => {
        const codes = codeIn(page);
        assert.is(codes.length, printed.length, page);
        return codes.map((code, i) => ({ code, name: `${page.replaceAll(/\W/g, '-')}-${i}`, printed: printed[i] as RegExp })); // biome-ignore format: one line
      });
      for (const { code, name } of programs) {
        const here = code.replace(/127\.0\.0\.1:800([123])/g, (_, id) => `127.0.0.1:${cluster.node(Number(id)).port}`);
        writeFileSync(
          join(folder, `${name}.ts`),
          here.replace(/\b[89]101\b/g, (port) => `${ownPorts[port]}`),
        );
      }
      const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
      const options = ['--strict', '--target', 'es2022', '--module', 'nodenext', '--types', 'node'];
      const compiled = run(process.execPath, [compiler, ...options, ...programs.map(({ name }) => `${name}.ts`)], { cwd: folder }); // biome-ignore format: one line
      await compiled.catch(({ stdout }) => assert.unreachable(stdout));
      for (const { code, name, printed } of programs) {
        if (code.includes('accounts/*')) await trimAccounts(cluster);
        const { stdout } = await run(process.execPath, [`${name}.js`], { cwd: folder, timeout: 30_000 });
        assert.match(stdout, printed, name);
      }
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

Examples.run();
