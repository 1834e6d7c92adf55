/** The client in Bun, Deno and Cloudflare's workerd, as their makers publish them on npm. */
import { execFile, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildSync } from 'esbuild';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { built } from '../../../tools/harness/built.ts';
import { freePort } from '../../../tools/harness/ports.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { until } from '../../support/waiting.ts';
import { all } from '../outcomes.ts';

built();

const Runtimes = suite('client: other runtimes');

const root = join(import.meta.dirname, '../../../');
const tools = mkdtempSync(join(tmpdir(), 'runtimes-'));
/** Each package gets its executable from an optional dependency for this platform. */
function executable(scope: string, path: string): string {
  const builds = join(tools, 'node_modules', scope);
  return join(builds, readdirSync(builds).sort()[0]!, path);
}

Runtimes('are installed', () => {
  execFileSync('npm', ['install', '--prefix', tools, '--ignore-scripts', 'bun@1', 'deno@2', 'workerd@1']);
});

const program = `
  import { AsyncLocalStorage } from 'node:async_hooks';
  import { connect } from ${JSON.stringify(join(root, 'dist/library/client.mjs'))};
  const [nowhere, ...urls] = process.argv.slice(2);
  const log = connect(urls);
  const { count } = await log.appendFrom(['a', 'b'], { session: 's' });
  await log.stream('jobs/1').append([20]);
  const pool = log.consume('doubling', { streams: 'jobs/*' }, ({ value }) => {
    void pool.stop();
    return [{ stream: 'done', values: [2 * value] }];
  });
  await pool.done;
  const replica = await log.state('done', { initial: 2, reduce: (sum, value) => sum + value });
  const squares = log.queue('squares');
  squares.work(({ value }) => value ** 2);
  const square = await (await squares.add(7, { sequence: 's' })).result();
  const user = new AsyncLocalStorage();
  const users = log.queue('users');
  user.run('worker', () => users.work(() => user.getStore()));
  const seen = new Set();
  for (let i = 0; i < 10; i++) seen.add(await user.run('request', async () => (await users.add(i)).result()));
  await log.close();
  const { outcome } = await connect(nowhere, { timeoutMs: 500 }).append('x').catch((error) => error);
  console.log([count, replica.state, square, ...seen, outcome].join(' '));
`;

for (const [name, command] of [
  ['Bun', () => [executable('@oven', 'bin/bun'), '--no-install']],
  ['Deno', () => [executable('@deno', 'deno'), 'run', '--allow-all', '--no-lock']],
] as const) {
  Runtimes(
    `${name} appends, consumes, replicates and runs jobs, and knows that a refused connection wrote nothing`,
    () =>
      withTestCluster({}, async ({ urls }) => {
        const file = join(tools, 'program.mjs');
        writeFileSync(file, program);
        const [path = '', ...args] = command();
        const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };
        const words = [...args, file, `http://127.0.0.1:${await freePort()}`, ...urls];
        assert.is(
          (await promisify(execFile)(path, words, { cwd: root, env, timeout: 60_000 })).stdout,
          '2 42 49 worker not_done\n',
        );
      }),
  );
}

const worker = (urls: readonly string[]): string => `
  import { connect } from './dist/client/index.js';
  const log = connect(${JSON.stringify(urls)});
  const echoes = log.queue('echoes');
  async function useQueue(name) {
    const first = await echoes.add(name + ' first', { sequence: 'shared' });
    const [second] = await echoes.addAll([name + ' second'], { sequence: 'shared' });
    const once = await echoes.add('once', { id: 'once' });
    const late = await echoes.add(name, { afterMs: 3_600_000 });
    const results = await Promise.all([first, second, once].map((job) => job.result({ timeoutMs: 60_000 })));
    return [...results, (await first.status()).state, await late.cancel()].join();
  }
  export default {
    async fetch(request) {
      const name = new URL(request.url).pathname.slice(1);
      if (name.startsWith('jobs/')) return new Response(await useQueue(name.slice(5)));
      const first = log.append(name + ' first');
      await new Promise((resolve) => setTimeout(resolve, 1));
      const [a, b] = await Promise.all([first, log.append(name + ' second'), log.stream('named').append([name])]);
      return Response.json(a.id < b.id);
    },
  };
`;
const configuration = (port: number, compatibility: string): string => `
  using Workerd = import "/workerd/workerd.capnp";
  const config :Workerd.Config = (
    services = [
      (name = "main", worker = (modules = [(name = "main", esModule = embed "worker.js")], ${compatibility})),
      (name = "internet", network = (allow = ["local"])),
    ],
    sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
  );
`;

async function startWorker(contents: string, compatibility: string) {
  const port = await freePort();
  const stdin = { contents, resolveDir: root };
  buildSync({ stdin, bundle: true, format: 'esm', external: ['node:*'], outfile: join(tools, 'worker.js') });
  writeFileSync(join(tools, 'config.capnp'), configuration(port, compatibility));
  const args = ['serve', join(tools, 'config.capnp')];
  const workerd = spawn(executable('@cloudflare', 'bin/workerd'), args, { stdio: 'inherit' });
  const ask = async (name: string) => (await fetch(`http://127.0.0.1:${port}/${name}`)).text();
  return { workerd, ask };
}

Runtimes(
  'a Cloudflare Worker shares one client and one queue between concurrent requests, and keeps the order of each',
  () =>
    withTestCluster({}, async ({ urls }) => {
      const { workerd, ask } = await startWorker(worker(urls), 'compatibilityDate = "2025-01-01"');
      const log = connect(urls);
      try {
        const together = (round: number) => Promise.all(Array.from({ length: 20 }, (_, i) => ask(`${round}.${i}`)));
        const answers = await until('workerd to listen', () => together(1).catch(() => undefined));
        assert.equal([...answers, ...(await together(2))], Array(40).fill('true'));
        assert.is(new Set((await all(log.read({ linearizable: true }))).map(({ value }) => value)).size, 80);

        const ran: string[] = [];
        log.queue<string, string>('echoes').work(({ value }) => {
          ran.push(value);
          return value;
        });
        for (const round of [1, 2]) {
          const names = Array.from({ length: 10 }, (_, i) => `${round}.${i}`);
          assert.equal(
            await Promise.all(names.map((name) => ask(`jobs/${name}`))),
            names.map((name) => `${name} first,${name} second,once,done,true`),
          );
          for (const name of names) assert.ok(ran.indexOf(`${name} first`) < ran.indexOf(`${name} second`), name);
        }
        assert.is(ran.length, 2 * 20 + 1);
      } finally {
        workerd.kill();
        await log.close();
      }
    }),
);

const lazyWorker = (urls: readonly string[]): string => `
  import { AsyncLocalStorage } from 'node:async_hooks';
  import { connect } from './dist/client/index.js';
  const user = new AsyncLocalStorage();
  let log;
  let seen = 'no call';
  function auth() {
    seen = user.getStore() ?? 'nobody';
    return 'token';
  }
  async function serve() {
    if (log) await log.append('a');
    else log = connect(${JSON.stringify(urls)}, { auth });
    return new Response(seen);
  }
  export default { fetch: (request) => user.run(new URL(request.url).pathname, serve) };
`;

// From the later date on, a Worker refuses to enter the context of another request.
for (const [date, expected] of [
  ['2025-01-01', '/first'],
  ['2025-10-01', 'nobody'],
])
  Runtimes(`a Cloudflare Worker of ${date} never runs a client's callback in the context of a later request`, () =>
    withTestCluster({}, async ({ urls }) => {
      const compatibility = `compatibilityDate = "${date}", compatibilityFlags = ["nodejs_compat"]`;
      const { workerd, ask } = await startWorker(lazyWorker(urls), compatibility);
      try {
        assert.is(await until('workerd to listen', () => ask('first').catch(() => undefined)), 'no call');
        assert.is(await ask('second'), expected);
      } finally {
        workerd.kill();
      }
    }),
  );

Runtimes.run();
