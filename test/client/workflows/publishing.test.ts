/** How workers publish their machines, and what a token with few rights can do. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { createMachine } from 'xstate';
import { type StateRecord, workflows } from '../../../client/xstate.ts';
import { ownerToken, tokensFor } from '../../support/nodeCalls.ts';
import { until, untilTrue } from '../../support/waiting.ts';
import { clientTests } from '../world.ts';
import { withTask } from './withTask.ts';

const Publishing = suite('client: published machines and narrow rights');
const test = clientTests(Publishing, { nodes: 1 });
const v1 = { version: 'v1' };

const [guarded, token = ''] = tokensFor(['read:narrow/a', 'write:narrow/a']);

test(
  'lets a token that may write only the instance start it and send to it',
  async ({ client }) => {
    const machine = withTask(async (_, input) => input + 1);
    const page = workflows(client({ auth: token }).log, 'narrow', machine, v1);
    assert.is(await page.start('a', 1), true);
    workflows(client({ auth: ownerToken }).log, 'narrow', machine, v1).work();
    assert.is(await page.result('a'), 2);
  },
  guarded,
);

test('publishes the structure of each version once, and again when it has changed', async ({ log }) => {
  const machine = withTask(async () => {});
  const changed = createMachine({ initial: 'only', states: { only: {} } });
  const counts = async (): Promise<string> =>
    `${(await log.listStreams({ prefix: 'snapshots/drawn/$' })).map(({ messages, keep }) => keep && messages)}`;
  for (const [current, expected] of [
    [machine, '1,1'],
    [changed, '1,2'],
  ] as const) {
    const flow = workflows(log, 'drawn', current, { version: 'a b/..', older: { v1: machine } });
    const pools = [flow.work(), flow.work()];
    await untilTrue('the structures', async () => (await counts()) === expected);
    await Promise.all(pools.map((pool) => pool.stop()));
  }
  // Programs that follow all states of a workflow get these messages too.
  for await (const { value } of log.stream<StateRecord>('snapshots/drawn/$machine/v1').read())
    assert.equal([typeof value.offset, value.state, value.tasks], ['string', {}, []]);
  const refusal = await workflows(log, 'drawn', machine, v1)
    .start('$machine/v1', 1)
    .catch((error) => error);
  assert.instance(refusal, TypeError);
});

const [withoutStructure, limited = ''] = tokensFor([
  ...['plain/', 'tasks/plain/', 'snapshots/plain/a'].flatMap(
    (prefix) => [`read:${prefix}`, `write:${prefix}`] as const,
  ),
  'write=dead/plain',
  'write=dead/plain.tasks',
]);

test(
  'goes on working, with a notice, if it may not publish its machine',
  async ({ client }) => {
    const { log, notices } = client({ auth: limited });
    const flow = workflows(
      log,
      'plain',
      withTask(async (_, input) => input + 1),
      v1,
    );
    flow.work();
    await until('the notice', () => notices.find((text) => text.includes('the dashboard cannot draw this machine')));
    await flow.start('a', 1);
    assert.is(await flow.result('a'), 2);
  },
  withoutStructure,
);

Publishing.run();
