/** How replicas start from snapshots, and what trims, dead leaders and rescues do to them. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assign, createMachine } from 'xstate';
import type { Log, LogError, Logic, Replica } from '../../../client/node.ts';
import { hashOfLogic } from '../../../client/state/snapshots.ts';
import { fromMachine } from '../../../client/xstate.ts';
import { openFolder } from '../../../command/rescue/folder.ts';
import type { TestNode } from '../../../testing/cluster.ts';
import { callAt, trimAll } from '../../support/nodeCalls.ts';
import { heavy } from '../../support/seeds.ts';
import { until, untilTrue } from '../../support/waiting.ts';
import { all, failureOf } from '../outcomes.ts';
import { account, failure, ones, replicaTests, stale, valuesIn } from './replicas.ts';

const Replicas = suite('client: replicas with snapshots and faults');
const test = replicaTests(Replicas);

/** Opens a replica, and returns its state and the number of events that it folded to get there. */
async function started(log: Log<string>, stream: string, more: Partial<Logic<number, number>>): Promise<number[]> {
  const logic = counting({ ...account, ...more });
  const replica = await log.state(stream, logic);
  replica.close();
  return [replica.state, logic.folded];
}
function counting<S, E>(logic: Logic<S, E>): Logic<S, E> & { folded: number } {
  return {
    ...logic,
    folded: 0,
    reduce(state, event) {
      this.folded++;
      return logic.reduce(state, event);
    },
  };
}
const snapshotsOf = (log: Log<string>, stream: string, isWanted = (_: Record<string, unknown>[]) => true) =>
  until('a snapshot', async () => {
    const reading = log.stream<Record<string, unknown>>(`snapshots/${stream}`).read({ after: 'first' });
    const found = (await all(reading).catch(() => [])).map(({ value }) => value);
    return found.length > 0 && isWanted(found) ? found : undefined;
  });

test('has one of many replicas write a snapshot after each 1,000 events, and truncate the older ones', async (log, client) => {
  const stream = log.stream('counted');
  await stream.append(ones(999));
  const [many, plain] = [client(), client()];
  const replicas = await Promise.all(
    ones(5).map(() => many.log.state('counted', counting({ ...account, version: '1' }))),
  );
  const unversioned = await plain.log.state('counted', account);
  const offsets: string[] = [];
  for (const [round, count] of [1, 1_000].entries()) {
    offsets.push(await stream.append(ones(count)));
    await untilTrue('all replicas to try', () => many.appends.length >= replicas.length * (round + 1));
    assert.is(many.appends.filter((status) => status === 200).length, round + 1);
  }
  const snapshots = await snapshotsOf(log, 'counted', ([oldest]) => oldest?.offset !== offsets[0]);
  assert.equal(Object.keys(snapshots[0] ?? {}), ['version', 'logId', 'streamId', 'offset', 'state', 'code']);
  assert.equal(
    snapshots.map(({ offset, state }) => [offset, state]),
    [[offsets[1], 2_000]],
  );
  await untilTrue('the replica without a version', () => unversioned.state === 2_000);
  assert.equal([plain.appends, many.notices.filter((text) => text.startsWith('snapshots/'))], [[], []]);
  await stream.append([5]);
  assert.equal(await started(log, 'counted', { version: '1' }), [2_005, 1]);
  assert.equal(await started(log, 'counted', {}), [2_005, 2_001]);
});

test('uses a snapshot only if its version, code, log and stream match', async (log, client, cluster) => {
  const stream = log.stream('checked');
  const offset = await stream.append([1, 2]);
  await stream.append([4]);
  const { headers } = await fetch(`${cluster.urls[0]}/v1/stream/checked`, { method: 'HEAD' });
  // The state is wrong on purpose, to show when the snapshot is used.
  const [logId, streamId] = [headers.get('log-id'), headers.get('stream-id')];
  const good = { version: '1', logId, streamId, offset, state: 100, code: hashOfLogic(counting(account)) };
  const changes = [
    { version: '0' },
    { logId: 'other' },
    { streamId: '1' },
    { offset: offset.replace('0', '9') },
    { code: undefined },
    { code: hashOfLogic(account) },
    { code: hashOfLogic(counting({ ...account, initial: 1 })) },
  ];
  for (const bad of [null, 'text', ...changes.map((change) => ({ ...good, ...change }))]) {
    await log.stream('snapshots/checked').append([good, bad]);
    assert.equal(await started(log, 'checked', { version: '1' }), [7, 3], JSON.stringify(bad));
  }
  await log.stream('snapshots/checked').append([good]);
  assert.equal(await started(log, 'checked', { version: '1' }), [104, 1]);
  const { log: own, notices } = client();
  const load = (): number => JSON.parse('');
  await log.stream('snapshots/checked').append([{ ...good, code: hashOfLogic(counting({ ...account, load })) }]);
  assert.equal(await started(own, 'checked', { version: '1', load }), [7, 3]);
  assert.match(notices.join(), /snapshots\/checked: .*JSON/);
  await stream.delete();
  assert.equal(await started(log, 'checked', { version: '1' }), [0, 0]);
  await stream.append([9]);
  assert.equal(await started(log, 'checked', { version: '1' }), [9, 1]);
});

test('writes snapshots again after their stream was deleted', async (log, client) => {
  const own = client();
  await log.stream('uncached').append([0]); // A replica looks for a missing stream only once a second.
  await own.log.state('uncached', counting({ ...account, version: '1' }));
  for (const round of [1, 2, 3]) {
    await log.stream('uncached').append(ones(1_000));
    await untilTrue('an attempt', () => own.appends.length === round);
    if (round === 1) await log.stream('snapshots/uncached').delete();
  }
  assert.equal(await started(log, 'uncached', { version: '1' }), [3_000, 0]);
});

test('starts from a snapshot after its events are truncated, and from the events after its snapshots are', async (log) => {
  const [stream, logic] = [log.stream('cut'), { version: '1' }];
  await stream.append(ones(1_000));
  await started(log, 'cut', logic);
  await snapshotsOf(log, 'cut');
  await log.stream('snapshots/cut').truncate({ before: 'now' });
  assert.equal(await started(log, 'cut', logic), [1_000, 1_000]);
  await snapshotsOf(log, 'cut');
  await stream.truncate({ before: await stream.append([5]) });
  assert.equal(await started(log, 'cut', logic), [1_005, 1]);
});

test('only reports a snapshot that cannot be written', async (log, client) => {
  await log.stream('unsaved').append(ones(1_000));
  for (const [save, reason] of [
    [() => JSON.parse(''), /JSON/],
    [() => 'x'.repeat(5_000_000), /large/i],
    [() => 999, /not saved, because state changes from 1000 to 999/],
  ] as const) {
    const { log: own, notices } = client();
    const replica = await own.state('unsaved', {
      ...account,
      version: '1',
      save,
      load: (saved) => (saved === 999 ? 999 : 1_000),
    });
    const notice = await until('a notice', () => notices.find((text) => text.startsWith('snapshots/unsaved: ')));
    assert.match(notice, reason);
    assert.is(await replica.send(0), 1_000);
  }
});

test('saves no snapshot of a machine whose context would not survive it', async (log, client) => {
  const machine = createMachine({
    context: { seats: new Set<number>() },
    on: { book: { actions: assign({ seats: ({ context, event }) => new Set(context.seats).add(event.seat) }) } },
  });
  await log.stream('seats').append(ones(1_000).map((_, i) => ({ type: 'book', seat: i % 10 })));
  const { log: own, notices } = client();
  await own.state('seats', fromMachine(machine, '1'));
  await untilTrue('the notice', () => notices.join().includes('state.context.seats changes from Set to Object'));
  assert.is((await log.state('seats', fromMachine(machine, '1'))).state.context.seats.size, 10);
});

test('uses a stored snapshot of other code if the events are gone', async (log, _, cluster) => {
  const offset = await log.stream('old').append([1, 2]);
  await trimAll(cluster.leader);
  const { headers } = await fetch(`${cluster.urls[0]}/v1/stream/old`, { method: 'HEAD' });
  const [logId, streamId] = [headers.get('log-id'), headers.get('stream-id')];
  await log.stream('snapshots/old').append([{ version: '1', logId, streamId, offset, state: 3 }]);
  assert.equal(await started(log, 'old', { version: '1' }), [3, 0]);
});

test('runs an XState machine, through a snapshot to its final state', async (log) => {
  const machine = createMachine({
    context: { count: 0 },
    on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
    initial: 'open',
    states: { open: { on: { finish: 'finished' } }, finished: { type: 'final' } },
  });
  const logic = fromMachine(machine, '1');
  await log.stream('machine').append(Array(1_000).fill({ type: 'add' }));
  const first = await log.state('machine', counting(logic));
  await snapshotsOf(log, 'machine');
  const counted = counting(logic);
  const second = await log.state('machine', counted);
  assert.equal([counted.folded, second.state.context, second.state.matches('open')], [0, { count: 1_000 }, true]);
  assert.is((await second.send({ type: 'finish' })).status, 'done');
  assert.is((await failureOf(first.send({ type: 'add' }))).code, 'EVENT_REFUSED');
});

test('fails when unread events were trimmed, and replaces a trimmed snapshot', async (log, client, cluster) => {
  const offset = await log.stream('trimmed').append([1]);
  const lagging = client();
  const replica = await stale(lagging, 'trimmed', account);
  await log.stream('trimmed').append([2]);
  await log.stream('kept', { keep: true }).append(ones(1_000));
  await started(log, 'kept', { version: '1' });
  await snapshotsOf(log, 'kept');
  await trimAll(cluster.leader);
  await log.stream('trimmed').append([4]);
  lagging.resume();
  const error = await failure(replica);
  assert.equal([error.code, error.message.includes(offset)], ['OFFSET_GONE', true]);
  assert.is((await failureOf(log.state('trimmed', account))).code, 'OFFSET_GONE');
  const restarted = client();
  assert.equal(await started(restarted.log, 'kept', { version: '1' }), [1_000, 1_000]);
  await restarted.log.close(); // This waits for the snapshot.
  assert.equal(await started(log, 'kept', { version: '1' }), [1_000, 0]);
});

heavy(test)(
  'keeps the sum and never overdraws while leaders are killed under concurrent transfers',
  async (log, client, cluster) => {
    const names = ['a', 'b', 'c', 'd'].map((name) => `bank/${name}`);
    const logic = counting({ ...account, version: '1' }); // A snapshot serves only the same code.
    // Each account is a few events short of a snapshot, so snapshots are written in the middle of the transfers.
    await log.appendAll(names.map((stream) => ({ stream, values: [50, ...Array(994).fill(0)], keep: true })));
    const counts = { done: 0, refused: 0 };
    let isOver = false;
    const tellers = ones(4).map(async (_, teller) => {
      const { log: own } = client();
      const accounts = await Promise.all(names.map((name) => own.state(name, logic)));
      for (let i = teller; !isOver; i++) {
        const [from, to] = [accounts[i % 4], accounts[(i + 1 + (i % 3)) % 4]] as [
          Replica<number, number>,
          Replica<number, number>,
        ];
        const amount = 1 + ((i * 37) % 60);
        try {
          await own.sendAll(
            [
              [from, -amount],
              [to, amount],
            ],
            { timeoutMs: 120_000 },
          );
          counts.done++;
        } catch (error) {
          if ((error as LogError).code !== 'EVENT_REFUSED') throw error;
          counts.refused++;
        }
      }
      return accounts;
    });
    const progress = (): Promise<unknown> => {
      const goal = counts.done + 12;
      return Promise.race([untilTrue('more transfers', () => counts.done >= goal), ...tellers]);
    };
    try {
      for (const _ of [1, 2]) {
        await progress();
        const { leader } = cluster;
        await leader.kill();
        await cluster.settle();
        await progress();
        await leader.start();
        await cluster.settle();
      }
    } finally {
      isOver = true;
    }
    const replicas = await Promise.all(tellers);
    const histories = await Promise.all(names.map((name) => valuesIn<number>(log, name)));
    assert.is(histories.flat().length, 4 * 995 + 2 * counts.done, 'each transfer is in the log once');
    assert.is(histories.flat().reduce(account.reduce), 200);
    assert.ok(counts.refused > 0);
    for (const [i, history] of histories.entries()) {
      const name = names[i] as string;
      let balance = 0;
      for (const amount of history) {
        balance += amount;
        assert.ok(balance >= 0, `${name} was overdrawn`);
      }
      await untilTrue('all replicas to agree', () => replicas.every((accounts) => accounts[i]?.state === balance));
      await snapshotsOf(log, name);
      const [state, folded = 0] = await started(log, name, { version: '1' });
      assert.equal([state, folded < 1_000], [balance, true]);
      assert.equal(await started(log, name, {}), [balance, history.length]);
    }
  },
  {},
);

/** Does to the disk of a stopped node what `distributed-log rescue` does. */
async function rescue(node: TestNode): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-rescue-'));
  try {
    for (const [name, content] of node.files) writeFileSync(join(folder, name), content);
    const stopped = await openFolder(folder, 1024 * 1024);
    await stopped.rescue(stopped.nextId).finally(() => stopped.close());
    for (const name of node.files.keys()) node.files.set(name, readFileSync(join(folder, name)));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

// A follower learns that its stream was cut back only when its long poll ends.
test(
  'fails when a rescue has lost its events, and when the log is replaced',
  async (log, client, cluster) => {
    const survivor = cluster.node(1);
    await log.appendAll(['rescued', 'untouched', 'continued', 'truncated'].map((stream) => ({ stream, values: [1] })));
    assert.is((await callAt(survivor, '/v1/stream/rescued')).status, 200);
    await survivor.kill();
    const offset = await log.stream('rescued').append([2]);
    const [following, untouched] = [await log.state('rescued', account), await log.state('untouched', account)];
    const sending = await stale(client(), 'rescued', account);
    await log.stream('continued').append([2]);
    const continued = await stale(client(), 'continued', account);
    const truncated = await stale(client(), 'truncated', account);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await rescue(survivor);
    await survivor.start();
    await cluster.settle();
    for (const { code, message } of [await failureOf(sending.send(1)), await failure(following)])
      assert.match(
        `${code}: ${message}`,
        new RegExp(`^STREAM_REPLACED: .* at offset ${offset}: the stream was cut back`),
      );
    assert.is(await untouched.send(1), 2);
    await log.stream('continued').append([4]);
    assert.match((await failureOf(continued.send(1))).message, 'the stream was cut back');
    await log.stream('truncated').truncate({ before: await log.stream('truncated').append([4]) });
    assert.is(await truncated.send(1), 6);

    await survivor.kill();
    for (const node of cluster.nodes) {
      node.files.clear();
      await node.start();
    }
    await cluster.settle();
    const { code, message } = await failure(untouched);
    assert.match(`${code}: ${message}`, /^LOG_REPLACED: .* at offset \d+_/);
  },
  { http: { limits: { longPollMs: 50 } } },
);

Replicas.run();
