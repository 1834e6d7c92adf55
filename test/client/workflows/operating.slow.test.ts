/** How an operator finds and repairs instances, with the library and with the command. */
import { once } from 'node:events';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { fromPromise, setup } from 'xstate';
import { type Log, type LogError, RetryLater } from '../../../client/node.ts';
import { type Task, taskOf, workflows } from '../../../client/xstate.ts';
import { asUser, type User, userSuite } from '../../command/user.ts';
import { untilTrue } from '../../support/waiting.ts';
import { all, failureOf } from '../outcomes.ts';
import { withClients } from '../world.ts';

const Operating = userSuite('workflows: operating');

const withLog = (user: User, use: (log: Log<string>) => Promise<void>) =>
  withClients(user.node.cluster, ({ log }) => use(log));

function ordersOn(
  log: Log<string>,
  charge: (card: string, task: Task) => unknown,
  charging = 'charging',
  version = 'v1',
) {
  const machine = setup({
    types: { input: {} as string, context: {} as { card: string } },
    actors: { charge: fromPromise<unknown, string>(async (args) => charge(args.input, taskOf(args))) },
  }).createMachine({
    context: ({ input }) => ({ card: input }),
    initial: charging,
    states: {
      [charging]: {
        invoke: { src: 'charge', input: ({ context }) => context.card, onDone: 'paid' },
        after: { 3600000: 'paid' },
      },
      paid: { type: 'final' },
    },
    output: 'paid',
  });
  return workflows(log, 'orders', machine, { version });
}

/** Starts the instances `good`, `busy`, `broken` and `gone`, of which the last two fail until `isFixed`. */
async function aShop(log: Log<string>) {
  const shop = { isFixed: false, runs: [] as string[] };
  const charge = (card: string, { key }: Task): void => {
    shop.runs.push(`${card} ${key}`);
    if (card === 'busy') throw new RetryLater({ afterMs: 600_000, reason: 'the bank is closed' });
    if (card !== 'good' && !shop.isFixed) throw new Error('ECONNRESET');
  };
  const orders = ordersOn(log, charge);
  const pool = orders.work();
  for (const id of ['good', 'busy', 'broken', 'gone']) await orders.start(id, id);
  await deadLettersAre(log, 2);
  await orders.result('good');
  await untilTrue('the setback', async () => (await orders.describe('busy')).tasks[0]?.tries === 1);
  return Object.assign(shop, { orders, pool, charge });
}
const deadLettersAre = (log: Log<string>, count: number) =>
  untilTrue(`${count} dead letters`, async () =>
    (await log.listGroups()).some(({ group, dead, lag }) => group === 'orders' && dead === count && lag === 0),
  );

Operating('the library lists, describes, retries and cancels', (user) =>
  withLog(user, async (log) => {
    const shop = await aShop(log);
    const { orders } = shop;
    const failed = { version: 'v1', status: 'failed', state: 'charging', error: 'ECONNRESET' };
    assert.equal(await all(orders.list({ status: 'failed' })), [
      { id: 'broken', ...failed },
      { id: 'gone', ...failed },
    ]);
    const { status, timers, tasks } = await orders.describe('busy');
    const [{ key, nextRunAt, ...task } = assert.unreachable() as never] = tasks;
    assert.equal(
      [status, task],
      ['active', { name: 'charge', status: 'delayed', tries: 1, error: 'the bank is closed' }],
    );
    assert.equal([[nextRunAt], timers.map(({ at }) => at)].flat(), [
      ...(await log.stream(`tasks/orders/busy/${key}`).timers()).map(({ at }) => at),
      ...(await log.stream('orders/busy').timers()).map(({ at }) => at),
    ]);

    shop.isFixed = true;
    assert.equal(
      [await orders.retry('broken'), await orders.result('broken'), await orders.retry('broken')],
      [true, 'paid', false],
    );
    const [first, second] = shop.runs.filter((run) => run.startsWith('broken'));
    assert.is(second, first, 'the task keeps its key');

    await shop.pool.stop();
    assert.equal(await Promise.all(['gone', 'busy', 'good'].map((id) => orders.cancel(id))), [true, true, false]);
    assert.is((await failureOf(orders.result('busy'))).code, 'WORKFLOW_CANCELLED');
    assert.equal([await log.stream('orders/busy').timers(), (await log.describeGroup('orders')).dead], [[], 0]);
  }),
);

Operating('deleting a failed instance leaves its error in no dead letter', (user) =>
  withLog(user, async (log) => {
    const { orders } = await aShop(log);
    for (const id of ['broken', 'gone']) await orders.delete(id);
    assert.not.match((await user.succeeds('read --stream dead/*')).out, 'ECONNRESET');
  }),
);

Operating('a mistaken filter or name does not pass for an answer', (user) =>
  withLog(user, async (log) => {
    const { orders } = await aShop(log);
    assert.match(await all(orders.list({ state: 'failed' } as never)).then(String, String), 'it has status');
    assert.match((await user.succeeds('workflows odrers --status failed')).err, 'Check its name');
    assert.match((await user.succeeds('workflows orders --status cancelled')).err, 'has no cancelled instances.');
    assert.match((await user.succeeds('jobs mials --pause')).err, 'Check its name');
    await user.fails('jobs orders --add 1', /Nothing was added: no worker could run this job/);
  }),
);

Operating('a listing does not keep a finished instance from expiring', (user) =>
  withLog(user, async (log) => {
    const machine = setup({}).createMachine({ initial: 'over', states: { over: { type: 'final' } } });
    const brief = workflows(log, 'brief', machine, { version: 'v1', finishedTtlSeconds: 3_600 });
    await brief.start('a', undefined);
    const worker = brief.work();
    await untilTrue(
      'the time to live',
      async () => (await log.listStreams({ prefix: 'brief/' }))[0]?.ttl_seconds === 3_600,
    );
    await worker.stop();
    user.node.cluster.jump(3_000_000);
    assert.is((await all(brief.list())).length, 1);
    await user.node.cluster.advance(1_000);
    user.node.cluster.jump(1_500_000);
    await user.node.cluster.advance(20_000);
    assert.equal(await log.listStreams({ prefix: 'brief/' }), []);
  }),
);

Operating(
  'a result that is awaited beside a running task hears that another client has cancelled the instance',
  (user) =>
    withClients(user.node.cluster, async ({ log, client }) => {
      let result: Promise<LogError> | undefined;
      const orders = ordersOn(log, (card, { signal }) => {
        result ??= failureOf(orders.result(card));
        return once(signal, 'abort');
      });
      orders.work();
      await orders.start('stuck', 'stuck');
      await untilTrue('the task', () => result !== undefined);
      await ordersOn(client().log, () => {}).cancel('stuck');
      assert.is((await result)?.code, 'WORKFLOW_CANCELLED');
    }),
);

Operating('the command does the same, and replaying a dead letter retries its instance', (user) =>
  withLog(user, async (log) => {
    const shop = await aShop(log);
    assert.match(
      (await user.succeeds('workflows orders --status failed')).out,
      /^id .*\nbroken +v1 +failed +charging +ECONNRESET\ngone /,
    );
    assert.match(
      (await user.succeeds('workflows orders busy')).out,
      /\ncharge +delayed +1 +20\S+Z +the bank is closed\n$/,
    );
    await user.fails('workflows orders good --cancel', /good is done, so there is nothing to cancel/);
    await user.fails('workflows orders missing', /has not been started/);
    assert.match(
      (await user.exits(2, 'workflows dead --retry --status lost')).err,
      /NAME: .*\n.*--status: .*\n.*needs an ID/,
    );
    assert.is(JSON.parse((await user.succeeds('workflows orders busy --cancel --json')).out).status, 'cancelled');

    shop.isFixed = true;
    await user.succeeds('workflows orders broken --retry');
    await deadLettersAre(log, 1);
    await user.succeeds('group orders --replay');
    await deadLettersAre(log, 0);
    assert.equal([await shop.orders.result('broken'), await shop.orders.result('gone')], ['paid', 'paid']);
  }),
);

Operating('an instance says why it waits, and goes to the worker that can continue it', (user) =>
  withLog(user, async (log) => {
    const [renamed, newer] = [
      ordersOn(log, () => assert.unreachable(), 'paying'),
      ordersOn(log, () => {}, 'charging', 'v2'),
    ];
    await ordersOn(log, () => {}).start('old', '');
    await newer.start('new', '');
    assert.match((await renamed.describe('old')).problem ?? '', 'the state "charging" no longer exists');
    assert.match((await renamed.describe('new')).problem ?? '', 'no machine for the version "v2"');
    await renamed.cancel('old');
    for (const flow of [renamed, renamed, newer]) flow.work();
    assert.is(await newer.result('new'), 'paid');
  }),
);

Operating('the command shows why an instance waits, takes a choice, and deletes the instance', (user) =>
  withLog(user, async (log) => {
    const flowWith = (name: string) => {
      const machine = setup({ actions: { [name]: () => {} } }).createMachine({
        initial: 'over',
        states: { over: { entry: name, type: 'final' } },
      });
      return workflows(log, 'orders', machine, { version: 'v1' });
    };
    await flowWith('mail').start('1');
    const renamed = flowWith('notify');
    const choice = 'the pending action mail: run the action notify';
    assert.equal((await all(renamed.list()))[0]?.choices, ['the pending action mail: skip it', choice]);
    renamed.work();
    await untilTrue('the report', async () =>
      (await user.succeeds('workflows orders 1')).out.includes(`--match '${choice}'`),
    );
    await user.fails(['workflows', 'orders', '1', '--match', 'guess'], /"guess" is not a choice/);
    await user.succeeds(['workflows', 'orders', '1', '--match', choice]);
    await renamed.result('1');

    await user.exits(2, 'workflows orders 1 --delete');
    await user.succeeds('workflows orders 1 --delete --yes');
    await user.fails('workflows orders 1 --delete --yes', /has no instance 1/);
  }),
);

Operating('everything continues where it was after a backup and a restore', (user) =>
  withLog(user, async (log) => {
    const shop = await aShop(log);
    await shop.pool.stop();
    await shop.orders.start('queued', 'good');
    const [file, before] = [join(user.folder, 'backup'), await shop.orders.describe('busy')];
    await user.succeeds(['backup', file]);
    await asUser((other) =>
      withLog(other, async (restored) => {
        await other.succeeds(['restore', file]);
        shop.isFixed = true;
        shop.runs.length = 0;
        const orders = ordersOn(restored, shop.charge);
        orders.work();
        await restored.group('orders').replay({ stream: 'orders/broken' });
        await deadLettersAre(restored, 1);
        await Promise.all([orders.result('queued'), orders.result('broken')]);
        assert.equal(shop.runs.map((run) => run.split(' ')[0]).sort(), ['broken', 'good']);
        assert.equal(await orders.describe('busy'), before);
      }),
    )();
  }),
);

Operating.run();
