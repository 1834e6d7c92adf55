/** What a node says about the progress of groups: stalls, history, and their position in one stream. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { asRecord } from '../../../protocol/unknown.ts';
import { callAt } from '../../support/nodeCalls.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { until } from '../../support/waiting.ts';
import { append, get, post, put, Wall } from '../jobCalls.ts';

const Monitor = suite('the progress of groups');

Monitor('a group with lag is stalled after 30 s without progress, and the node stays healthy', () => {
  const wall = new Wall();
  return withTestCluster({ nodes: 1, ports: wall.ports }, async ({ leader: node }) => {
    const at = async (ms: number) => {
      wall.ms = ms;
      return asRecord((await get(node, 'groups?history=true'))[0]);
    };
    const claim = async () =>
      ((await post(node, 'groups/g/claim', { max: 1 })).json as { messages: [{ receipt: string }] }).messages[0]
        .receipt;
    for (wall.ms of [0, 10_000, 20_000]) await append(node, { stream: 'jobs/1', values: [1] });
    wall.ms = 100_000;
    await put(node, 'groups/g', { streams: 'jobs/*', lease_ms: 600_000 });
    await at(100_000);
    await at(104_000);
    await post(node, 'groups/g/ack', { receipt: await claim() });
    assert.equal((await at(104_000)).history, { per_second: 0.3, step_ms: 2_000, lags: [3, null, 2] });

    assert.is((await at(133_999)).stalled, undefined);
    await until(
      'the age of the second message',
      async () => asRecord((await at(134_000)).stalled).oldest_seconds === 124 || undefined,
    );
    assert.equal((await at(135_000)).stalled, { seconds: 31, oldest_seconds: 125, cause: 'unclaimed' });
    const metrics = `${(await callAt(node, '/metrics', { headers: { Accept: 'text/plain' } })).body}`;
    assert.match(metrics, 'dlog_group_stalled_age_seconds{group="g"} 125\n');
    assert.match(metrics, 'dlog_group_handled_total{group="g"} 1\n');
    assert.is((await callAt(node, '/health')).status, 200);

    const causeNow = async () => asRecord((await at(wall.ms + 30_000)).stalled).cause;
    for (const whileLeased of [undefined, undefined, 'leased']) {
      await post(node, 'groups/g/retry', { stream: 'jobs/1' });
      const receipt = await claim();
      assert.is(await causeNow(), whileLeased, 'a long lease is a stall only after two failures');
      await post(node, 'groups/g/fail', { receipt, error: 'no', retry_after_ms: 600_000 });
      assert.is(await causeNow(), 'backing_off');
    }
    await post(node, 'groups/g/pause', {});
    assert.is(await causeNow(), 'paused');
    await post(node, 'groups/g/resume', {});
    await post(node, 'groups/g/retry', { stream: 'jobs/1' });
    await post(node, 'groups/g/ack', { receipt: await claim() });
    assert.is((await at(wall.ms)).stalled, undefined);

    await post(node, 'groups/g/ack', { receipt: await claim() });
    await at(wall.ms);
    wall.ms = 1_200_000;
    await append(node, { stream: 'jobs/1', values: [1] });
    const { stalled, history } = await at(1_200_000);
    assert.equal(
      [stalled, asRecord(history).lags],
      [undefined, [1]],
      'an idle time is no stall, and old samples are dropped',
    );
  });
});

Monitor('a healthy long job is a stall only once other work has waited for an hour', () => {
  const wall = new Wall();
  return withTestCluster({ nodes: 1, ports: wall.ports }, async ({ leader: node }) => {
    await append(node, { stream: 'videos/1', values: [1] }, { stream: 'videos/2', values: [1] });
    await put(node, 'groups/all', { streams: 'videos/*', lease_ms: 600_000 });
    await put(node, 'groups/one', { streams: 'videos/1', lease_ms: 600_000 });
    for (const group of ['all', 'one']) await post(node, `groups/${group}/claim`, {});
    const causes: string[] = [];
    for (wall.ms of [0, 40_000, 3_599_000, 3_630_000])
      causes.push((await get(node, 'groups')).map(({ stalled }) => asRecord(stalled).cause).join());
    assert.equal(causes, [',', ',', ',', 'leased,']);
  });
});

Monitor("a wait that a job's worker has chosen is no stall, but the usual back-off beside it is one", () => {
  const wall = new Wall();
  return withTestCluster({ nodes: 1, ports: wall.ports }, async ({ leader: node }) => {
    const fail = async (id: string, fields: object) => {
      await post(node, 'queues/q/jobs', { id, value: 1 });
      const { receipt } = asRecord((await post(node, 'queues/q/claim', {})).json);
      assert.is((await post(node, 'queues/q/fail', { receipt, error: 'later', ...fields })).status, 200);
    };
    const stallLater = async () => {
      await get(node, 'groups');
      wall.ms += 40_000;
      return asRecord((await get(node, 'groups'))[0]).stalled;
    };
    await put(node, 'queues/q', { backoff_ms: 3_600_000 });
    await fail('chosen', { retry_after_ms: 36_000_000 });
    assert.is(await stallLater(), undefined);
    await fail('usual', {});
    assert.equal(await stallLater(), { seconds: 40, oldest_seconds: 40, cause: 'backing_off' });
  });
});

Monitor('the groups of one stream come with their positions in it', () =>
  withTestCluster({ nodes: 1 }, async ({ leader: node }) => {
    await append(node, { stream: 'a/1', values: [1, 2] }, { stream: 'a/2', values: [3] });
    await put(node, 'groups/all', { streams: 'a/*' });
    await put(node, 'groups/late', { streams: 'a/1', from: 'now' });
    await put(node, 'groups/other', { streams: 'a/2' });
    const lagsIn = async (stream: string) =>
      (await get(node, `groups?stream=${stream}`)).map(({ group, position }) => `${group} ${asRecord(position).lag}`);
    assert.equal(await lagsIn('a/1'), ['all 2', 'late 0']);
    assert.equal(await lagsIn('a/missing'), ['all undefined']);
  }),
);

Monitor.run();
