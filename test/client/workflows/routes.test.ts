/** The event `xstate.route`, with which an application sends a machine to one of its states. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { fromPromise, setup } from 'xstate';
import { workflows } from '../../../client/xstate.ts';
import { failureOf } from '../outcomes.ts';
import { clientTests } from '../world.ts';

const Routes = suite('workflows: routes');
const test = clientTests(Routes, { nodes: 1 });

const machine = setup({ actors: { review: fromPromise(async () => {}) } }).createMachine({
  initial: 'draft',
  states: {
    draft: { id: 'draft' },
    locked: { id: 'locked', route: { guard: () => false } },
    review: { id: 'review', route: {}, invoke: { src: 'review', onDone: 'done' } },
    done: { type: 'final' },
  },
  output: 'reviewed',
});

test('an instance takes a route that its machine allows, and no other event of XState', async ({ log }) => {
  const flow = workflows(log, 'routed', machine, { version: 'v1' });
  await flow.start('a', undefined);
  for (const event of [
    { type: 'xstate.route', to: '#draft' },
    { type: 'xstate.route', to: '#locked' },
    { type: 'xstate.stop' },
  ])
    assert.is((await failureOf(flow.send('a', event as never))).code, 'EVENT_REFUSED');
  assert.is((await flow.send('a', { type: 'xstate.route', to: '#review' })).value, 'review');
  flow.work();
  assert.is(await flow.result('a'), 'reviewed');
});

test('a worker takes a route that another program has appended', async ({ log }) => {
  const flow = workflows(log, 'appended', machine, { version: 'v1' });
  await flow.start('a', undefined);
  await log.stream('appended/a').append([{ type: 'xstate.route', to: '#review' }]);
  flow.work();
  assert.is(await flow.result('a'), 'reviewed');
});

Routes.run();
