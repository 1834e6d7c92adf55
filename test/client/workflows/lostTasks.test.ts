/** The keys of tasks in a log that has lost its newest events. */
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { setup } from 'xstate';
import type { Log } from '../../../client/node.ts';
import { taskOf, workflows } from '../../../client/xstate.ts';
import { rescued } from '../../command/localNode.ts';
import { type User, userSuite } from '../../command/user.ts';
import { untilTrue } from '../../support/waiting.ts';
import { withClients } from '../world.ts';

const Keys = userSuite('workflows: lost tasks');

const withLog = (user: User, use: (log: Log<string>) => Promise<void>) =>
  withClients(user.node.cluster, ({ log }) => use(log));

for (const way of ['restore', 'rescue'])
  Keys(`after a ${way}, a pending task keeps its key, and a new one does not get that of a lost one`, async (user) => {
    const keys: string[] = [];
    const machine = setup({ actions: { pay: (args) => void keys.push(taskOf(args).key) } }).createMachine({
      entry: 'pay',
      on: { PAY: { actions: 'pay' } },
    });
    const payAgain = async (log: Log<string>): Promise<void> => {
      const payments = workflows(log, 'payments', machine, { version: 'v1' });
      const count = keys.length + 2;
      await payments.send('1', { type: 'PAY' });
      const { tasks } = await payments.describe('1');
      const pool = payments.work();
      await untilTrue('both payments', async () => keys.length === count);
      await pool.stop();
      assert.equal(
        tasks.map(({ key }) => key),
        keys.slice(-2),
      );
    };
    await withLog(user, async (log) => void (await workflows(log, 'payments', machine, { version: 'v1' }).start('1')));
    const [file, copy] = [join(user.folder, 'backup'), user.node.files()];
    await user.succeeds(['backup', file]);
    await withLog(user, payAgain);
    await user.node.restart(way === 'rescue' ? await rescued(copy, join(user.folder, 'rescued')) : new Map());
    if (way === 'restore') await user.succeeds(['restore', file]);
    await withLog(user, payAgain);
    const [pending, lost, pendingAgain, fresh] = keys;
    assert.is(pendingAgain, pending);
    assert.is.not(fresh, lost);
  });

Keys.run();
