/** Builds and runs the recipes for NestJS, Next.js and Nitro (docs/guides/recipes.md) in real projects, which install the tarball. */
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { testLog } from '../../testing/index.ts';
import { freePort } from '../../tools/harness/ports.ts';
import { filesIn } from '../support/manual.ts';
import { until, untilTrue } from '../support/waiting.ts';
import { nestFiles, nextFiles, nitroFiles } from './frameworks/ownFiles.ts';
import { Project, type Server, type ServerOptions } from './frameworks/project.ts';
import { packInto, root } from './project.ts';

const guide = 'docs/guides/recipes.md';
const scratch = new Project(mkdtempSync(join(tmpdir(), 'frameworks-')));
const nest = new Project(join(scratch.folder, 'nest'));
const next = new Project(join(scratch.folder, 'next'));
let tarball = '';

/** The mailers of both projects do not finish a mail to SLOW_ADDRESS while their server is up. */
const stallingOn = (address: string, options: ServerOptions): ServerOptions => ({
  ...options,
  env: { SLOW_ADDRESS: address },
});
const mailerLines = (server: Server): string[] => server.text().match(/(?<=mailer: ).*/g) ?? [];
const assertIsQuiet = (output: string): void =>
  assert.not.match(output, /error|uncaught|unhandled|not a function|module not found|critical dependency/i, output);

/** Adds a job through a route, and waits until the server's own worker has done it. */
async function runJob(server: Server, to: string, route = '/api/welcome'): Promise<void> {
  const { id } = await server.post(route, { to });
  assert.is((await server.post('/api/outcome', { id })).state, 'done');
  await server.says(new RegExp(`sending to ${to}\n`));
}

/** Sends a signal to a server in the middle of a job. Resolves with the job's id, and with what the mailer has said. */
const interruptJob = (project: Project, options: ServerOptions, signal: NodeJS.Signals) =>
  project.serving(stallingOn(signal, options), async (server) => {
    const { id } = await server.post('/api/welcome', { to: signal });
    await server.says(new RegExp(`sending to ${signal}`));
    const closed = once(server.child, 'close');
    server.child.kill(signal);
    await server.ends();
    await closed;
    assertIsQuiet(server.text());
    return { id, lines: mailerLines(server) };
  });

async function assertRunsAgainAfter(signal: NodeJS.Signals, project: Project, options: ServerOptions): Promise<void> {
  const { id } = await interruptJob(project, options, signal);
  await project.serving(options, async (server) => {
    assert.is((await server.post('/api/outcome', { id })).state, 'done');
    await server.says(new RegExp(`sending to ${signal}`));
  });
}

const deployedProgram = readFileSync(join(root, 'test/package/project/deployed.mjs'), 'utf8');

/** Copies a build's output to an empty folder, and serves from there. The project is moved away, because a build may remember its path. */
async function servingDeployed(project: Project, output: string, main: string, use: (server: Server) => Promise<void>) {
  const deployed = new Project(mkdtempSync(join(scratch.folder, 'deployed-')));
  cpSync(join(project.folder, output), deployed.folder, { recursive: true, verbatimSymlinks: true });
  renameSync(project.folder, `${project.folder}.away`);
  try {
    await deployed.serving({ args: [main], env: { HOST: '127.0.0.1', HOSTNAME: '127.0.0.1' } }, async (server) => {
      const ports = [await freePort(), await freePort()];
      assert.is((await server.post('/api/deployed', { ports })).result, 'sent to ann@example.com');
      await use(server);
      assertIsQuiet(server.text());
    });
  } finally {
    renameSync(`${project.folder}.away`, project.folder);
  }
}

const Frameworks = suite('frameworks');

Frameworks.before(() => {
  tarball = packInto(scratch.folder);
});

Frameworks.after(() => rmSync(scratch.folder, { recursive: true, force: true }));

// ---------------------------------------------------------------------------------------------------------- NestJS

const nestServer: ServerOptions = { args: ['dist/main.js'] };

Frameworks('NestJS: the recipe compiles in a new project', async () => {
  const options = ['--strict', '--skip-git', '--skip-install', '--package-manager=npm'];
  await scratch.run('npx', '--yes', '@nestjs/cli@11', 'new', 'nest', ...options);
  await nest.run('npm', 'install', tarball);
  nest.write({ ...nestFiles, ...filesIn(guide, 'NestJS') });
  nest.edit(
    'src/main.ts',
    'await app.listen(process.env.PORT ?? 3000)',
    "app.enableShutdownHooks();\nawait app.listen(process.env.PORT!, '127.0.0.1')",
  );
  await nest.run('npm', 'run', 'build');
});

Frameworks("NestJS: the recipe's test passes under the project's Jest, which then exits", async () => {
  const output = await nest.run('npm', 'test', '--', 'welcome');
  assert.match(output, /Tests: +1 passed, 1 total/);
  assert.not.match(output, /did not exit|failed to exit/, output);
  assert.not.ok(existsSync(join(nest.folder, 'data')));
});

Frameworks('NestJS: SIGTERM finishes a running job before the providers that it needs are destroyed', async () => {
  const { id, lines } = await interruptJob(nest, nestServer, 'SIGTERM');
  assert.equal(lines, ['sending to SIGTERM', 'sent to SIGTERM', 'closed']);
  await nest.serving(nestServer, async (server) => {
    assert.is((await server.post('/api/outcome', { id })).state, 'done');
    await runJob(server, 'ann');
    assert.not.ok(mailerLines(server).includes('sending to SIGTERM'));
  });
});

Frameworks('NestJS: a job survives kill -9', () => assertRunsAgainAfter('SIGKILL', nest, nestServer));

// --------------------------------------------------------------------------------------------------------- Next.js

const nextCommand = 'node_modules/next/dist/bin/next';
const nextServer = (...args: readonly string[]): ServerOptions => ({
  args: [nextCommand, ...args, '--hostname=127.0.0.1'],
});

/** Restores the recipe's files, and removes the data and the build of the previous test. */
function resetNext(): void {
  for (const name of ['.next', 'data']) rmSync(join(next.folder, name), { recursive: true, force: true });
  next.write({ ...nextFiles, ...filesIn(guide, 'Next.js') });
}

/** Changes the recipe as the guide says for a cluster. */
function switchToCluster(url: string): void {
  next.edit('lib/log.ts', "{ openLog } from 'distributed-log'", "{ connect } from 'distributed-log/client'");
  next.edit('lib/log.ts', "openLog({ dir: 'data', shared: true })", `Promise.resolve(connect('${url}'))`);
  next.edit('app/api/edge/route.ts', 'http://127.0.0.1:8001', url);
}

/** Forwards connections to a node, and records what clients send. A WebSocket masks its frames, so only HTTP is readable there. */
async function tapOn(nodeUrl: string) {
  const { hostname, port } = new URL(nodeUrl);
  let sent = '';
  const tap = createServer((client) => {
    client.on('data', (bytes) => (sent += bytes));
    pipeline(client, connect(Number(port), hostname), client, () => {});
  });
  await once(tap.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(tap.address() as AddressInfo).port}`;
  return { url, sawOverHttp: (text: string) => sent.includes(text), close: () => tap.close() };
}

/** A route's copy of the library recognizes the errors of a client that another copy has made, and runs a workflow with it. */
async function assertCopiesShareClient(server: Server): Promise<void> {
  assert.equal(await server.post('/api/shared'), { isOtherCopy: true, code: 'JOB_NOT_FOUND', output: 7 });
}

Frameworks('Next.js: installs', async () => {
  next.write({ 'package.json': '{ "private": true }' });
  const types = ['typescript@5', '@types/node@26', '@types/react@19'];
  await next.run('npm', 'install', tarball, 'next@16', 'react@19', 'react-dom@19', 'xstate@5', ...types);
});

for (const bundler of ['--webpack', '--turbopack']) {
  Frameworks(`Next.js ${bundler}: builds without opening the log, and runs jobs across restarts`, async () => {
    resetNext();
    assertIsQuiet(await next.run(process.execPath, nextCommand, 'build', bundler));
    assert.not.ok(existsSync(join(next.folder, 'data')));

    await next.serving(nextServer('start'), async (server) => {
      await runJob(server, 'ann');
      await assertCopiesShareClient(server);
      assertIsQuiet(server.text());
    });
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) await assertRunsAgainAfter(signal, next, nextServer('start'));
  });

  Frameworks(`Next.js ${bundler}: also builds and runs a job if the package is external`, async () => {
    resetNext();
    next.write({ 'next.config.ts': "export default { serverExternalPackages: ['distributed-log'] };" });
    assertIsQuiet(await next.run(process.execPath, nextCommand, 'build', bundler));
    await next.serving(nextServer('start'), (server) => runJob(server, 'ann'));
  });

  Frameworks(`Next.js ${bundler}: runs from its standalone output alone`, async () => {
    resetNext();
    const external = bundler === '--webpack' ? "serverExternalPackages: ['distributed-log']" : '';
    next.write({
      'next.config.ts': `export default { output: 'standalone', ${external} };`,
      'lib/deployed.mjs': deployedProgram,
      'app/api/deployed/route.js': `
        import { run } from '../../../lib/deployed.mjs';
        export const POST = async (request) => Response.json({ result: await run((await request.json()).ports) });`,
    });
    assertIsQuiet(await next.run(process.execPath, nextCommand, 'build', bundler));
    rmSync(join(next.folder, 'app/api/deployed'), { recursive: true });
    assert.not.ok(existsSync(join(next.folder, '.next/standalone/lib')), 'the whole project was traced');
    await servingDeployed(next, '.next/standalone', 'server.js', (server) => runJob(server, 'ann'));
  });

  Frameworks(`Next.js ${bundler}: keeps its client and its worker across a hot reload`, async () => {
    resetNext();
    await next.serving(nextServer('dev', bundler), async (server) => {
      await runJob(server, 'ann');
      await server.post('/api/clients');

      next.edit('lib/mail.ts', 'sending to', 'edited for'); // The guide says that the worker keeps its old handler.
      next.edit('lib/log.ts', 'export const getLog', 'export const isEdited = true;\nexport const getLog');
      const afterReload = async (): Promise<unknown> => {
        const { clients, exports } = await server.post('/api/clients');
        return (exports as string[]).includes('isEdited') ? clients : undefined;
      };
      assert.is(await until('the hot reload', afterReload, 120_000, 250), 1);
      await runJob(server, 'bob');
      assert.equal(mailerLines(server), ['sending to ann', 'sending to bob']);
      assertIsQuiet(server.text());
    });
  });

  Frameworks(`Next.js ${bundler}: reaches a cluster over a WebSocket, and from an Edge route`, async () => {
    const node = await testLog();
    const tap = await tapOn(node.url);
    try {
      resetNext();
      switchToCluster(tap.url);
      assertIsQuiet(await next.run(process.execPath, nextCommand, 'build', bundler));

      await next.serving(nextServer('start'), async (server) => {
        // A client whose WebSocket is broken stalls, and then falls back to HTTP. A healthy one uses HTTP only until its socket is open.
        await untilTrue('a job that travels over the WebSocket', async () => {
          const to = crypto.randomUUID();
          await runJob(server, to);
          return !tap.sawOverHttp(to);
        });
        await assertCopiesShareClient(server);
        await runJob(server, 'edge', '/api/edge');
        assertIsQuiet(server.text());
      });
    } finally {
      tap.close();
      await node.close();
    }
  });
}

// ----------------------------------------------------------------------------------------------------------- Nitro

Frameworks('Nitro: the recipe runs from its output alone', async () => {
  const nitro = new Project(join(scratch.folder, 'nitro'));
  nitro.write({ 'package.json': '{ "private": true, "type": "module" }', 'deployed.mjs': deployedProgram });
  nitro.write({ ...nitroFiles, ...filesIn(guide, 'Nuxt and Nitro') });
  await nitro.run('npm', 'install', tarball, 'nitropack@2');
  await nitro.run('npx', 'nitro', 'build');
  assert.not.ok(existsSync(join(nitro.folder, 'data')));
  await servingDeployed(nitro, '.output', 'server/index.mjs', (server) => runJob(server, 'ann'));
});

Frameworks.run();
