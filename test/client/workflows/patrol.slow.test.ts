/** An instance that waits is reported even if it has no work due. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { createMachine, fromPromise } from 'xstate';
import { nodeRuntime } from '../../../client/runtime/nodeRuntime.ts';
import type { Runtime } from '../../../client/runtime/runtime.ts';
import { connectIn } from '../../../client/session/full.ts';
import type { Message } from '../../../client/workflows/messages.ts';
import { patrolAfterMs } from '../../../client/workflows/patrol.ts';
import { workflows } from '../../../client/xstate.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { until, untilTrue } from '../../support/waiting.ts';
import { all } from '../outcomes.ts';
import { printingTests } from '../workers/printing.ts';

const Patrol = suite('workflows: idle instances that wait');
const test = printingTests(Patrol);
const options = { version: 'v1' };

const hurried: Runtime = {
  ...nodeRuntime,
  warn: () => {},
  setTimer: (ms, ...rest) => nodeRuntime.setTimer(ms === patrolAfterMs ? 0 : ms, ...rest),
};
const aMachine = (open: object) =>
  createMachine({ initial: 'open', on: { park: '.parked' }, states: { open, parked: {} } });

test('their group keeps failing a message of theirs, until an operator has chosen or the code fits', async ({
  log,
  url,
}) => {
  const before = workflows(log, 'orders', aMachine({}), options);
  for (const id of ['a', 'b', 'c']) await before.start(id);
  await before.send('a', { type: 'park' });
  const messagesOf = async (id: string): Promise<Message[]> =>
    (await all(log.stream<Message>(`orders/${id}`).read())).map(({ value }) => value);
  const noteOn = async (id: string) => (await messagesOf(id)).at(-1)?.$waiting;

  const deployed = connectIn(hurried, () => 'worker')(url);
  try {
    const states = { charging: { invoke: { src: fromPromise(async () => {}), onDone: 'paid' } }, paid: {} };
    const after = workflows(deployed, 'orders', aMachine({ initial: 'charging', states }), options);
    after.work();
    const { choices } = await until('the first note', () => noteOn('b'));
    await until('the second note', () => noteOn('c'));
    assert.is((await messagesOf('a')).length, 2);
    await after.match('b', choices![0]!);
    await untilTrue('the charge', async () => asRecord((await after.describe('b')).state).open === 'paid');
    await after.cancel('b');
  } finally {
    await deployed.close();
  }

  before.work();
  await untilTrue('the group to catch up', async () => (await log.describeGroup('orders')).lag === 0);
  assert.equal(await noteOn('c'), { by: 'orders/c' });
});

Patrol.run();
