/** A caller gets through to an instance whose own writes win every race. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assign, createMachine, fromPromise } from 'xstate';
import { workflows } from '../../../client/xstate.ts';
import { untilTrue } from '../../support/waiting.ts';
import { all, failureOf } from '../outcomes.ts';
import { clientTests, type World } from '../world.ts';

const Busy = suite('workflows: a busy instance');
const test = clientTests(Busy, { nodes: 1 });

const machine = createMachine({
  context: { ticks: 0 },
  invoke: { src: fromPromise(() => new Promise(() => {})) },
  on: { tick: { actions: assign({ ticks: ({ context }) => context.ticks + 1 }) } },
  initial: 'open',
  states: { open: { on: { book: 'booked' } }, booked: {} },
});

/** Each write of the returned handle is overtaken by a tick, or by `last` if the write has no condition. */
async function overtaken({ log, client }: World, name: string, last: string) {
  await workflows(log, name, machine, { version: 'v1' }).start('1');
  const rival = { ticks: 0 };
  const overtaking: typeof fetch = async (url, init) => {
    if (String(url).includes('/v1/append')) {
      const type = String(init?.body).includes('"expected"') ? 'tick' : last;
      await log.stream(`${name}/1`).append([{ type }]);
      if (type === 'tick') rival.ticks++;
    }
    return fetch(url, init);
  };
  return { rival, orders: workflows(client({ fetch: overtaking }).log, name, machine, { version: 'v1' }) };
}

test('send resolves with the state directly after its event', async (world) => {
  const { rival, orders } = await overtaken(world, 'sent', 'tick');
  const { value, context } = await orders.send('1', { type: 'book' });
  assert.equal([value, context.ticks], ['booked', rival.ticks]);
});

test('send rejects if the state in which its event lands refuses it', async (world) => {
  const { orders } = await overtaken(world, 'refused', 'book');
  const { code, outcome } = await failureOf(orders.send('1', { type: 'book' }));
  assert.equal([code, outcome], ['EVENT_REFUSED', 'not_done']);
});

test('a send that is repeated with its key counts once, also after a step that has no event', async ({ log }) => {
  const orders = workflows(log, 'repeated', machine, { version: 'v1' });
  await orders.start('1');
  await log.stream('repeated/1').append([{ type: 'tick' }]);
  orders.work();
  await untilTrue('the record', async () => (await all(log.stream('repeated/1').read())).length > 2);
  assert.is((await orders.send('1', { type: 'tick' }, { key: 't' })).context.ticks, 2);
  assert.is((await orders.send('1', { type: 'tick' }, { key: 't' })).context.ticks, 2);
});

test('cancel ends it', async (world) => {
  const { orders } = await overtaken(world, 'cancelled', 'tick');
  assert.is(await orders.cancel('1'), true);
  assert.is((await orders.describe('1')).status, 'cancelled');
});

Busy.run();
