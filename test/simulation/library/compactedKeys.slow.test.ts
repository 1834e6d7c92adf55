/** Writes that are repeated after their messages have been compacted (R138), and the keys that the library chooses (R154). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LogError } from '../../../client/common/errors.ts';
import type { CallOptions, Session } from '../../../client/types.ts';
import type { AppProcess } from './machine.ts';
import type { NodesOptions } from './nodes.ts';
import { play, type Scenario } from './scenario.ts';

const Keys = suite('the library: idempotency keys beside compaction');

const kiB = 1024;
/** The nodes' window is this short only to save the heartbeats of ten minutes. */
const keysLastMs = 10_000;
const hourMs = 3_600_000;
const smallSizes: NodesOptions = {
  segmentBytes: 64 * kiB,
  tailBytes: 4 * kiB,
  keyMemory: { volumes: 16, marks: 10_000, lastMs: keysLastMs },
  streamSizes: {
    partBytes: 8 * kiB,
    keyEntryBytes: 8 * kiB,
    checkpointGapBytes: 32 * kiB,
    quietGarbageBytes: 32 * kiB,
    compactedBatchBytes: 8 * kiB,
    fileOverheadBytes: 256,
    recentBytes: 0,
  },
};

async function makeGarbage({ log }: AppProcess): Promise<void> {
  const stream = log.session().stream('garbage');
  await stream.append(['x'.repeat(10 * kiB)]);
  await stream.delete();
}

/** Lets time pass and makes garbage, until every node has compacted all that is written now, and forgotten its short-lived keys. */
async function compactAll({ own, nodes, until }: Scenario): Promise<void> {
  const { cluster } = nodes;
  const streamsAt = (id: number) => cluster.node(id).facade.streams;
  await makeGarbage(own);
  const end = streamsAt(cluster.leader as number).view();
  assert.ok(end.kind === 'view');
  await own.host.sleep(keysLastMs);
  const isDoneAt = async (id: number): Promise<boolean> => {
    const batches = await streamsAt(id).scan(end.commitIndex - 1, 1);
    await own.host.sleep(0);
    const [batch] = 'kind' in batches ? [] : batches;
    return batch !== undefined && batch.type !== 'streams' && floorAt(id) >= end.commit;
  };
  const floorAt = (id: number): number => {
    const view = streamsAt(id).view();
    return view.kind === 'view' ? view.keyFloorFor('~1~name:1') : 0;
  };
  for (const id of cluster.nodes) await until(`compaction at ${id}`, () => makeGarbage(own).then(() => isDoneAt(id)));
}

async function restartAll({ own, nodes: { cluster }, until }: Scenario): Promise<void> {
  for (const id of cluster.nodes) cluster.kill(id);
  cluster.start();
  await until('a leader', () => cluster.leader !== null);
  await own.host.sleep(3000);
}

/** Starts a client whose session has just written. */
async function aBusyClient(
  scenario: Scenario,
  ...options: [] | [Parameters<Scenario['start']>[2]]
): Promise<AppProcess> {
  const app = scenario.start(() => {}, {}, ...options);
  await app.run(() => app.log.stream('notes').append(['first']));
  await scenario.own.host.sleep(0);
  return app;
}

Keys('every route answers a repeat as it has answered the original, after compaction and a restart', () =>
  play(async (scenario) => {
    const { own, nodes } = scenario;
    const send = async (route: string, body: object, key?: string, node = 0): Promise<string> => {
      const headers = { 'Content-Type': 'application/json', ...(key && { 'Idempotency-Key': key }) };
      const request = { method: 'POST', headers, body: JSON.stringify(body) };
      const response = await own.runtime.fetch(`${nodes.urls[node]}/v1/${route}`, request);
      assert.ok(response.ok, `${route}: ${response.status}`);
      return response.text();
    };
    const calls: { route: string; body: object; key: string; response: string }[] = [];
    const call = async (route: string, body: object): Promise<string> => {
      const key = `call-${calls.length}`;
      const response = await send(route, body, key);
      calls.push({ route, body, key, response });
      return response;
    };
    const claim = async (): Promise<string> => JSON.parse(await send('queues/mails/claim', { worker: 'w' })).receipt;

    await call('append', { appends: [{ stream: 'notes', values: [1, 2] }] });
    assert.match(await call('queues/mails/jobs', { value: 1, unique: 'u' }), '"is_new":true');
    assert.match(await call('queues/mails/jobs', { value: 2, unique: 'u' }), '"is_new":false');
    await call('queues/mails/complete', { receipt: await claim(), result: 1 });
    const jobs = ['c', 'c', 'd', 'e'].map((id) => ({ id, value: id }));
    assert.match(await call('queues/mails/add-many', { jobs }), '"known":[1]');
    await call('queues/mails/complete-many', { jobs: [{ receipt: await claim(), result: 2 }] });
    assert.match(await call('queues/mails/cancel', { state: 'waiting' }), '"count":2');
    await own.log.stream('notes').delete();
    await own.log.deleteStreams({ prefix: 'jobs/mails/' });

    await compactAll(scenario);
    await restartAll(scenario);
    for (const node of nodes.urls.keys())
      for (const { route, body, key, response } of calls)
        assert.is(await send(route, body, key, node), response, route);
    assert.is((await own.log.queue('mails').counts()).waiting, 0);
  }, smallSizes),
);

Keys(
  'a write whose response is lost until its batch is compacted is never doubled, and fails only if its key is short-lived',
  async () => {
    await play(async (scenario) => {
      const { own } = scenario;
      const outcomes: Record<string, Promise<string>> = {};
      const sleepers: AppProcess[] = [];
      const fallAsleep = async (
        name: string,
        app: AppProcess,
        options: CallOptions & { key?: string },
        session: Session<string> = app.log,
      ) => {
        const { link } = app.machine;
        let isSent = false;
        link.cutsAt = (bytes) => {
          isSent ||= bytes.includes(name);
          if (!isSent || !/"offsets\\?"/.test(`${bytes}`)) return false;
          link.cutsAt = () => false;
          app.host.process.pause();
          return true;
        };
        const writing = app.run(() => session.stream('notes').append([name], options));
        outcomes[name] = writing.then(
          () => 'done',
          (error) => (error instanceof LogError ? `${error.code} ${error.outcome}` : Promise.reject(error)),
        );
        sleepers.push(app);
        await scenario.until('the loss of a response', () => app.host.process.paused);
      };
      await fallAsleep('a busy session', await aBusyClient(scenario), {});
      await fallAsleep('a key of its own', await aBusyClient(scenario), { key: 'own' });
      await fallAsleep('a long timeout', await aBusyClient(scenario), { timeoutMs: hourMs });
      const app = await aBusyClient(scenario);
      await fallAsleep('a new session', app, {}, app.log.session());

      await compactAll(scenario);
      await restartAll(scenario);
      for (const { host } of sleepers) host.process.resume();
      for (const [name, outcome] of Object.entries(outcomes))
        assert.is(await outcome, name === 'a busy session' ? 'KEY_EXPIRED unknown' : 'done', name);
      await own.host.sleep(1000);
      const written: unknown[] = [];
      for await (const { value } of own.log.stream('notes').read()) if (value !== 'first') written.push(value);
      assert.equal(written, Object.keys(outcomes));
    }, smallSizes);
  },
);

Keys("an idle client's first write takes one attempt, and its later ones have short-lived keys again", () =>
  play(async (scenario) => {
    const app = await aBusyClient(scenario);
    await compactAll(scenario);
    app.host.wallAheadMs += hourMs;
    const keys: string[] = [];
    app.machine.link.listeners.add((bytes) => {
      for (const [, key] of `${bytes}`.matchAll(/Idempotency-Key"?: ?"?([^"\r]+)/gi)) keys.push(key as string);
    });
    await app.run(async () => {
      const queue = app.log.queue('mails');
      await queue.add('first');
      const worker = queue.work(() => {});
      await (await queue.add('second')).result();
      await worker.stop();
    });
    assert.is(new Set(keys).size, keys.length, `${keys}`);
    assert.ok(keys.length >= 3, `${keys}`);
    assert.equal(
      keys.filter((key) => !key.startsWith('~1~')),
      keys.slice(0, 1),
    );
  }, smallSizes),
);

Keys("a worker's result counts after an outage that is longer than the life of short-lived keys", () =>
  play(async (scenario) => {
    const { own, nodes, until } = scenario;
    const { cluster } = nodes;
    const job = await own.log.queue('mails').add('hello');
    const app = await aBusyClient(scenario);
    const { link } = app.machine;
    let runs = 0;
    await app.run(async () => void app.log.queue('mails').work(() => link.silence(++runs === 1), { leaseMs: 300_000 }));
    await until('the job', () => runs > 0);
    await own.host.sleep(500);
    await makeGarbage(own);
    await own.host.sleep(500);
    for (const id of cluster.nodes) cluster.pause(id);
    await own.host.sleep(2 * keysLastMs);
    for (const id of cluster.nodes) cluster.resume(id);
    for (let i = 0; i < 20; i++) await makeGarbage(own); // The floor moves with a checkpoint.
    link.silence(false);
    await job.result({ timeoutMs: hourMs });
    assert.is(runs, 1);
  }, smallSizes),
);

Keys.run();
