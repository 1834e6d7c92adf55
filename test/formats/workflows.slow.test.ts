/** Instances that 0.9.0 has started, and workers and senders of 0.9.0 beside new ones. saveWorkflows.ts says what the folder holds. */
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assign, createMachine } from 'xstate';
import { connect } from '../../client/node.ts';
import { taskOf, workflows } from '../../client/xstate.ts';
import { all, failureOf } from '../client/outcomes.ts';
import { withInProcessCluster } from '../support/inProcessCluster.ts';
import { urlsOf } from '../support/operator.ts';
import { libraryOf } from '../support/releases.ts';
import { heavy, isSoak } from '../support/seeds.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { untilTrue } from '../support/waiting.ts';
import { folderOf, unpacked, unpackFolder } from './folders.ts';
import { deadlineMs, options, orderMachine } from './workflowsOfFormat6.ts';

const Released = suite('workflows of 0.9.0');

const folder = join(folderOf(6), 'workflows');
const saved: { savedAt: number; keys: Record<string, string> } = JSON.parse(`${unpacked(join(folder, 'runs.json'))}`);

class Money {
  readonly cents: number;
  constructor(cents: number) {
    this.cents = cents;
  }
}

const { now } = Date;
const setClock = (ms: number): void => {
  const offsetMs = saved.savedAt + ms - now();
  Date.now = () => now() + offsetMs;
};
Released.after.each(() => {
  Date.now = now;
});

for (const logs of isSoak ? [false, true] : [true])
  Released(
    `finish from any state, and their tasks keep their keys${logs ? ', even if the deploy adds an action' : ''}`,
    () =>
      withInProcessCluster({ nodes: 1 }, async (cluster) => {
        const node = cluster.node(1);
        setClock(0);
        unpackFolder(join(folder, '1'), node.dataDir);
        cluster.start();
        await cluster.ready();
        const log = connect(urlsOf([node]));
        const runs: string[] = [];
        const machine = orderMachine((task, id, args) => {
          const name = `${id} ${task}`;
          if (task !== 'log') runs.push(name);
          if (name in saved.keys && id !== 'failed') assert.is(taskOf(args).key, saved.keys[name]);
          if (task === 'log') assert.is.not(id, 'finished');
        }, logs);
        const orders = workflows(log, 'orders', machine, options);
        try {
          assert.equal(
            (await all(orders.list({ status: 'failed' }))).map(({ id }) => id),
            ['failed'],
          );
          assert.is(await orders.result('finished'), 'paid');
          await log.group('orders').resume();
          await log.group('orders').retry({ stream: 'orders/packing' });
          orders.work();
          await orders.retry('failed');
          await orders.send('unseen', { type: 'pay' });
          for (const id of ['unhandled', 'unseen', 'failed', 'charging', 'mailing', 'packing'])
            assert.is(await orders.result(id), 'paid', id);

          await node.kill();
          setClock(deadlineMs);
          node.start();
          assert.equal([await orders.result('delayed'), await orders.result('unpaid')], ['paid', 'expired']);
          const whole = ['unhandled', 'unseen', 'failed', 'charging', 'delayed'].flatMap((id) => [
            `${id} charge`,
            `${id} mail`,
            `${id} bill`,
          ]);
          const rest = [
            'mailing mail',
            'mailing bill',
            'packing mail',
            'packing bill',
            ...Array(100).fill('packing pack'),
          ];
          assert.equal(runs.sort(), [...whole, ...rest].sort());
        } finally {
          await log.close({ timeoutMs: 0 });
        }
      }),
  );

heavy(Released)('run each task once while workers and senders of both libraries share them', () =>
  withTestCluster({ nodes: 1 }, async ({ urls }) => {
    const runs: string[] = [];
    const record = (task: string, id: string): unknown => runs.push(`${id} ${task}`);
    const old = await libraryOf('0.9.0');
    const logs = [old.connect(urls), connect(urls)] as const;
    const flows = [
      old.workflows(logs[0], 'orders', orderMachine(record), options),
      workflows(logs[1], 'orders', orderMachine(record), options),
    ] as const;
    const ids = Array.from({ length: 40 }, (_, i) => `${i}`);
    try {
      flows[0].work();
      await untilTrue('the older worker to create its groups', async () => (await logs[1].listGroups()).length === 2);
      flows[1].work();
      const results = ids.map(async (id, i) => {
        const [starter, sender] = [flows[i % 2], flows[(i >> 1) % 2]];
        await starter?.start(id, id);
        await sender?.send(id, { type: 'pay' });
        return Promise.all(flows.map((flow) => flow.result(id)));
      });
      assert.equal(new Set((await Promise.all(results)).flat()), new Set(['paid']));
      await untilTrue('the groups to catch up', async () => (await logs[1].listGroups()).every(({ lag }) => lag === 0));
      assert.equal(runs.sort(), ids.flatMap((id) => [`${id} charge`, `${id} mail`, `${id} bill`]).sort());
    } finally {
      await Promise.all(logs.map((log) => log.close({ timeoutMs: 0 })));
    }
  }),
);

for (const release of ['0.9.0', '0.10.0'])
  Released(`the library of ${release} stops without writing at a value that it would misread`, () =>
    withTestCluster({ nodes: 1 }, async ({ urls }) => {
      const machine = createMachine({
        context: () => ({ price: new Money(5) }),
        on: { double: { actions: assign({ price: ({ context }) => new Money(2 * context.price.cents) }) } },
      });
      const old = await libraryOf(release);
      const logs = [old.connect(urls), connect(urls)] as const;
      const classes = {
        Money: { type: Money, save: ({ cents }: Money) => cents, load: (cents: number) => new Money(cents) },
      };
      const newer = workflows(logs[1], 'prices', machine, { version: 'v1', classes });
      try {
        await newer.start('1');
        for (const cents of [10, 20]) {
          const before = await all(logs[1].stream('prices/1').read());
          const sending = old.workflows(logs[0], 'prices', machine, { version: 'v1' }).send('1', { type: 'double' });
          assert.match((await failureOf(sending)).message, 'distributed-log 0.11.0 or later');
          assert.equal(await all(logs[1].stream('prices/1').read()), before);
          assert.equal((await newer.send('1', { type: 'double' })).context.price, new Money(cents));
        }
      } finally {
        await Promise.all(logs.map((log) => log.close({ timeoutMs: 0 })));
      }
    }),
  );

Released.run();
