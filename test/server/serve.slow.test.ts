/** What a program can rely on when `serve` resolves. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import * as assert from 'uvu/assert';
import type { NodeFacade } from '../../actors/facade.ts';
import type { Clock } from '../../actors/ports.ts';
import { connect } from '../../client/node.ts';
import { type Config, type Logger, readConfig, StartFault, serve } from '../../server/index.ts';
import { roomForClients } from '../../server/node/openFiles.ts';
import { realClock } from '../../server/node/realPorts.ts';
import { startNode } from '../../server/node/startNode.ts';
import { untilWritable } from '../../server/writable.ts';
import { VirtualClock } from '../../testing/virtualClock.ts';
import { freePort } from '../../tools/harness/ports.ts';
import { heavy, isSoak } from '../support/seeds.ts';
import { untilTrue } from '../support/waiting.ts';
import { worldSuite } from '../support/worldSuite.ts';

const silent: Logger = {
  write: () => {},
  module: () => silent,
  fatal: () => {},
  drained: (done) => done(),
  flushSync: () => {},
};

const Serve = worldSuite((test: (folder: string) => Promise<void>) => () => {
  const folder = mkdtempSync(join(tmpdir(), 'serve-'));
  return test(folder).finally(() => rmSync(folder, { recursive: true }));
})('serve');

async function configFor(folder: string, nodes = 1, more = {}): Promise<Config> {
  const peers: string[] = [];
  for (let id = 1; id <= nodes; id++) peers.push(`${id}@127.0.0.1:${await freePort()}`);
  const variables = { NODE_ID: '1', PORT: `${await freePort()}`, PEERS: peers.join(), DATA_DIR: folder };
  const config = readConfig({ ...variables, ...more }, () => '');
  if ('faults' in config) throw new Error(JSON.stringify(config.faults));
  return config.ok;
}

const firstWrites = {
  'a message': ['POST', '/messages', ['hello']],
  'an append to a stream': ['POST', '/v1/append', { appends: [{ stream: 'a', values: [1] }] }],
  'a group with settings of the newest formats': ['PUT', '/v1/groups/g', { streams: 'a', max_backoff_ms: 5 }],
} as const;

for (const [what, [method, path, body]] of Object.entries(firstWrites).slice(isSoak ? 0 : -1))
  Serve(`a node that is alone takes ${what} at once, in a new folder and in an old one`, async (folder) => {
    for (const age of ['new', 'old']) {
      const config = await configFor(folder);
      const node = await serve(config, silent);
      try {
        const { format } = node.facade.cluster();
        assert.equal([node.facade.status().role, format.agreed], ['leading', format.known], age);
        const headers = { 'Content-Type': 'application/json' };
        const answer = await fetch(`http://127.0.0.1:${config.port}${path}`, {
          method,
          headers,
          body: JSON.stringify(body),
        });
        assert.ok(answer.ok, `${age}: ${await answer.text()}`);
      } finally {
        await node.stop();
      }
    }
  });

Serve('finds the limit on open files without a report, which would look up names in the DNS', async (folder) => {
  const { platform, report } = process;
  const { getReport } = report;
  const { soft } = (report.getReport() as { userLimits: { open_files: { soft: number } } }).userLimits.open_files;
  report.getReport = () => assert.unreachable() as never;
  try {
    await (await serve(await configFor(folder), silent)).stop();
    for (const value of [platform, 'darwin', 'win32']) {
      Object.defineProperty(process, 'platform', { value });
      const limit = (value !== 'win32' && Number(soft)) || Number.POSITIVE_INFINITY;
      assert.equal(roomForClients(1e12, 0), roomForClients(1e12, 0, limit), value);
    }
  } finally {
    Object.defineProperty(process, 'platform', { value: platform });
    report.getReport = getReport;
  }
});

Serve(
  'a changed id leaves the old folder as it is, and starts an empty log only in a folder that was named',
  async (folder) => {
    const config = await configFor(join(folder, '1'));
    await (await serve(config, silent)).stop();
    const history = (): string => readFileSync(join(folder, '1', 'diary'), 'utf8');
    const before = history();

    const renamed = { ...config, nodeId: 2, voters: [2] };
    assert.match(await serve(renamed, silent, { failed: () => {} }).then(String, String), /belongs to node 1/);
    assert.is(history(), before);

    const unnamed = { ...renamed, dataDir: join(folder, '2'), isDataDirDefault: true };
    assert.match(await serve(unnamed, silent).then(String, String), /there is data in .* old NODE_ID.* set DATA_DIR/);
    assert.equal(readdirSync(folder), ['1']);

    const lines: string[] = [];
    const logger: Logger = {
      ...silent,
      write: (_level, event, text) => void (event === 'other_data_found' && lines.push(text)),
    };
    for (let start = 0; start < 2; start++)
      await (await serve({ ...renamed, dataDir: join(folder, '2') }, logger)).stop();
    assert.is(lines.length, 1);
    assert.match(lines.join(), `there is data in ${join(folder, '1')}`);
  },
);

heavy(Serve)(
  'a node that has lost its data begins no empty log beside its archive, or beside one that it cannot read',
  async (folder) => {
    const bucket = join(folder, 'bucket');
    const data = join(folder, 'data');
    const config = await configFor(data, 1, { ARCHIVE_URL: pathToFileURL(bucket).href });
    const refusal = (): Promise<string> => serve(config, silent, { failed: () => {} }).then(String, String);
    writeFileSync(bucket, '');
    assert.match(await refusal(), 'the archive cannot be checked');
    rmSync(bucket);
    mkdirSync(bucket);
    const node = await serve(config, silent);
    await untilTrue('the log is archived', () => node.facade.status().archive?.lagSeconds === 0);
    await node.stop();
    await (await serve(config, silent)).stop();

    rmSync(data, { recursive: true });
    const timelines = readdirSync(bucket);
    assert.match(await refusal(), /holds a log.*archive restore/);
    assert.equal(readdirSync(folder), ['bucket']);

    // A node with peers can tell only once it has met them, and has an identity from then on.
    const peers = (await Promise.all([1, 2, 3].map(async (id) => `${id}@127.0.0.1:${await freePort()}`))).join();
    const settingsOf = (id: number) => ({
      NODE_ID: `${id}`,
      PEERS: peers,
      DATA_DIR: join(folder, `node${id}`),
      ARCHIVE_URL: pathToFileURL(bucket).href,
    });
    const others = await Promise.all([2, 3].map(async (id) => serve(await configFor('', 1, settingsOf(id)), silent)));
    const program = join(import.meta.dirname, '../../scripts/serve.ts');
    const options = { env: { ...settingsOf(1), PORT: `${await freePort()}` }, cwd: folder, timeout: 60_000 };
    const exit = () => promisify(execFile)(process.execPath, [program], options).then(String, String);
    const exits = [await exit(), await exit()];
    await Promise.all(others.map((other) => other.stop()));
    for (const words of exits) assert.match(words, /holds a log.*archive restore/);
    assert.equal(readdirSync(bucket), timelines);
  },
);

Serve('a node with peers waits neither for them nor for its log', async (folder) => {
  const node = await serve(await configFor(folder, 3), silent);
  const { role } = node.facade.status();
  await node.stop();
  assert.is(role, 'starting');
});

Serve('a failure during recovery is reported, rejects, and frees the folder and the ports', async (folder) => {
  const config = await configFor(folder);
  await (await serve(config, silent)).stop();
  for (const name of readdirSync(folder).filter((each) => each.startsWith('identity')))
    writeFileSync(join(folder, name), 'damaged');
  for (let start = 0; start < 2; start++) {
    const reasons: string[] = [];
    const outcome = await serve(config, silent, { failed: (reason) => reasons.push(reason) }).then(
      (node) => node.stop(),
      (error: unknown) => error,
    );
    assert.ok(outcome instanceof StartFault, `${outcome}`);
    assert.equal([(outcome as StartFault).event, reasons.length], ['node_failed', 1]);
  }
});

Serve('a node writes on in a folder that was moved, and fails at the first write after a deletion', async (folder) => {
  const config = await configFor(join(folder, 'first'));
  const { promise: failure, resolve: failed } = Promise.withResolvers<string>();
  // A node that fails expects its process to end, and does not clear its timers.
  const clock: Clock = {
    now: realClock.now,
    setTimeout: (callback, delayMs) => setTimeout(callback, delayMs).unref(),
    clearTimeout: (timer) => clearTimeout(timer as NodeJS.Timeout),
  };
  const node = await serve(config, silent, { failed }, clock);
  const ending = new AbortController();
  const request = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: '["a"]',
    signal: ending.signal,
  };
  const write = (): Promise<string> =>
    fetch(`http://127.0.0.1:${config.port}/messages`, request).then(({ ok }) => (ok ? 'acknowledged' : failure));
  try {
    renameSync(config.dataDir, join(folder, 'second'));
    assert.is(await Promise.race([write(), failure]), 'acknowledged');
    rmSync(join(folder, 'second'), { recursive: true });
    assert.match(await Promise.race([write(), failure]), 'has been deleted');
  } finally {
    ending.abort();
    await node.stop();
  }
});

Serve('the wait ends for a node whose clock stands still', async (folder) => {
  const clock = new VirtualClock();
  const node = await startNode(await configFor(folder), silent, {}, { clock });
  const outcome = await untilWritable(node.facade, () => false, { recoveryMs: 200, electionMs: 20 });
  const ticker = setInterval(() => clock.advance(100), 1);
  await node.stop().finally(() => clearInterval(ticker));
  assert.is(outcome, 'late');
});

Serve('the wait ends at once for a node whose disk is full', async (folder) => {
  const { facade, stop } = await serve(await configFor(folder), silent);
  const full: NodeFacade = { ...facade, status: () => ({ ...facade.status(), role: 'follower', diskFull: true }) };
  assert.is(await untilWritable(full, () => false).finally(stop), 'refuses');
});

Serve('the wait ends at once if the log has other voters than the configuration', async (folder) => {
  const { facade, stop } = await serve(await configFor(folder), silent);
  const cluster = facade.cluster();
  const nodes = cluster.nodes.flatMap((node) => [1, 2, 3].map((id) => ({ ...node, id })));
  const grown: NodeFacade = { ...facade, cluster: () => ({ ...cluster, nodes }) };
  assert.is(await untilWritable(grown, () => false).finally(stop), 'hasPeers');
});

Serve(
  'a node that has a delayed job leaves no timer that would keep the program alive after it has stopped',
  async (folder) => {
    const delays = new Map<unknown, number>();
    const clock: Clock = {
      now: realClock.now,
      setTimeout: (callback, delayMs) => {
        const timer = realClock.setTimeout(() => {
          delays.delete(timer);
          callback();
        }, delayMs);
        delays.set(timer, delayMs);
        return timer;
      },
      clearTimeout: (timer) => {
        delays.delete(timer);
        realClock.clearTimeout(timer);
      },
    };
    const config = await configFor(folder);
    const node = await serve(config, silent, {}, clock);
    const log = connect(`http://127.0.0.1:${config.port}`);
    await log.queue('later').add(1, { afterMs: 3_600_000 });
    await log.queue('later').add(2);
    await log.close();
    await node.stop();
    assert.equal(
      [...delays.values()].filter((ms) => ms > 1_000),
      [],
    );
  },
);

Serve.run();
