/** The library's check of its nodes' log format. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { standardRuntime } from '../../../client/runtime/runtime.ts';
import { connectIn } from '../../../client/session/full.ts';
import { fakeNodes, type Reply, raw, says } from '../falseNodes.ts';
import { all, failureOf } from '../outcomes.ts';

const Check = suite('the check of the log format');
const offsets = ['0000000000000007_0000000000000000'];

const appended =
  (format: number): Reply =>
  () =>
    says(200, { offsets }, { 'Log-Format': `${format}` });

function aClient(...replies: readonly Reply[]) {
  const { fetch, asked } = fakeNodes(...replies);
  const clock = { now: 1 };
  const runtime = { ...standardRuntime, monotonicNow: () => clock.now };
  const log = connectIn(runtime, () => 'test')('http://127.0.0.1:1', { fetch, notice: () => {} });
  return { log, asked, clock, append: () => log.stream('notes').append([1]) };
}

for (const format of [10, 11])
  Check(`accepts format ${format} without a request of its own`, async () => {
    const { append, asked } = aClient(appended(format));
    await append();
    assert.is(asked.length, 1);
  });

Check('fails the write that finds an older format, and sends no others for a while', async () => {
  const { append, asked, clock } = aClient(appended(9), appended(10));
  const first = await failureOf(append());
  assert.equal([first.code, first.outcome], ['FORMAT_TOO_OLD', 'done']);
  assert.match(`${first.hint}`, /Update all nodes.*distributed-log upgrade/);
  const second = await failureOf(append());
  assert.equal([second.code, second.outcome, asked.length], ['FORMAT_TOO_OLD', 'not_done', 1]);
  clock.now += 5_000;
  await append();
});

Check('waits for a node that is still raising its log', async () => {
  const refusal = { code: 'STARTING', error: 'Starting', outcome: 'not_done' };
  const { append, asked } = aClient(() => says(503, refusal, { 'Log-Format': '7' }), appended(10));
  await append();
  assert.is(asked.length, 2);
});

for (const [node, headers] of Object.entries({ 'an older format': { 'Log-Format': '9' }, 'no format': {} }))
  Check(`stops a worker before its first claim if the node names ${node}`, async () => {
    const { log, asked } = aClient(() => says(200, { lease_ms: 30_000 }, headers));
    const { code } = await failureOf(log.queue('mails').work(() => {}).done);
    assert.equal([code, asked.map(({ path }) => path)], ['FORMAT_TOO_OLD', ['/v1/groups/mails']]);
  });

Check('refuses a list that does not say where it ends', async () => {
  const { log } = aClient(() => says(200, raw(1)));
  assert.is((await failureOf(all(log.read()))).code, 'FORMAT_TOO_OLD');
});

Check.run();
