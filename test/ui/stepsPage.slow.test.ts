/** The page of a job with steps, and the last run of a schedule, in a browser, against real workers. */

import type { Route } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, PermanentFailure } from '../../client/node.ts';
import { stepQueue } from '../../client/steps/index.ts';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { rowsIn, see } from '../support/dashboardPage.ts';
import { heavy } from '../support/seeds.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { untilTrue } from '../support/waiting.ts';
import { judge } from './looks.ts';
import { goTo, markup, type QueuesWorld } from './queuesWorld.ts';
import { placeOrder } from './stepsWorld.ts';

const Steps = suite('the page of a job with steps');

type World = Pick<QueuesWorld, 'log' | 'cluster'> & Pick<Awaited<ReturnType<typeof visitOf>>, 'page'>;

const test = (name: string, body: (world: World) => Promise<void>, nodes = 1): void =>
  (hasBrowser() ? Steps : Steps.skip)(name, () =>
    withTestCluster({ nodes }, (cluster) =>
      inBrowser(async (browser) => {
        const log = connect(cluster.urls, { notice: () => {} });
        const { page } = await visitOf(browser, `${cluster.urls[0]}/dashboard?lang=en#queues`);
        await body({ log, cluster, page }).finally(() => log.close({ timeoutMs: 0 }));
      }),
    ),
  );

test('shows results, errors, children and waits, and sends an event', async ({ log, page }) => {
  await placeOrder(log, [...Array<string>(11).fill(markup), 'lost']);
  const button = (name: string) => page.getByRole('button', { name, exact: true });
  await goTo(page, '#queues/orders?state=parked');
  assert.match((await rowsIn(page, 'Parked')).join(), /Waits for the event “approved” or “refused”\. Cancel job$/);
  assert.is(await button('Run all now').count(), 0);

  await goTo(page, '#queues/orders/17');
  await see(page, '{"warehouse":"Leeds"}');
  await see(page, 'the card has expired');
  const state = await page.locator('.job-state').innerText();
  assert.match(state, /^Parked.*review: Waits for the event “approved” or “refused”\.$/s);
  assert.not.match(state, /Run now|delayed until/);

  await page.locator('summary', { hasText: /^✓ labels.*Failed: 1\. Done: 11\./s }).click();
  await see(page, '1 to 10 of 12');
  await page.locator('.step-children li', { hasText: /"lost" Dead.*no address/ }).waitFor();
  await see(page, 'it will not get their new outcomes');
  await judge(page, 'steps');
  assert.is(await page.locator('main img').count(), 0);
  await page.locator('.step-children a').first().click();
  await page.locator('.job-state', { hasText: /^Dead.*It is a child of orders \/ 17/s }).waitFor();
  await page.getByRole('link', { name: '17', exact: true }).click();

  await page.getByLabel('Event name').fill('aproved ');
  await button('Send event').click();
  await see(page, 'No step waits for this event now.');
  await button('Confirm').click();
  await see(page, 'Received, but not taken by any wait: aproved');
  await see(page, 'The event “aproved” is stored.');
  await button('approved').click();
  await page.getByLabel('Data as JSON').fill('ann');
  await button('Send event').click();
  await see(page, 'The data is not JSON.');
  await page.getByLabel('Data as JSON').fill('{"by":"ann"}');
  await button('Send event').click();
  await button('Confirm').click();
  assert.equal(await log.queue('orders').job('17').result(), { event: 'approved', data: { by: 'ann' } });
  await page.locator('.job-state', { hasText: /^Done/ }).waitFor();
  assert.is(await button('Send event').count(), 0);
});

test('shows the output as it comes, without that of a failed try', async ({ log, page }) => {
  const { promise: isSeen, resolve } = Promise.withResolvers<void>();
  const agents = stepQueue(log, 'agents');
  agents.work(
    ({ step, failures }) =>
      step('answer', async ({ emit }) => {
        for (const token of failures === 0 ? ['first ', 'try'] : ['second ', markup]) emit(token);
        await isSeen;
        if (failures === 0) throw new Error('no');
      }),
    { backoffMs: 0 },
  );
  await agents.add(1, { id: 'a' });
  await goTo(page, '#queues/agents/a');
  await see(page, 'first try');
  resolve();
  await see(page, 'second ');
  assert.is((await page.locator('.job-output').innerText()).replace(/\n+/g, '|'), `Output|answer|second ${markup}`);
  await judge(page, 'output');
});

heavy(test)('shows the whole result of a step, and retries the dead children of a parent', async ({ log, page }) => {
  const labels = log.queue<string>('labels');
  let isMended = false;
  labels.work(() => isMended || Promise.reject(new PermanentFailure('no address')));
  const orders = stepQueue(log, 'orders');
  orders.work(async ({ step, callAll }) => {
    await step('long', () => `${'x'.repeat(5_000)} the end`);
    await callAll('labels', labels, ['ann', 'bob', 'cy']);
  });
  await (await labels.add('stranger')).result().catch(() => {});
  await orders.add(null, { id: '17' });
  await goTo(page, '#queues/orders/17');
  await page.locator('.job-state', { hasText: /^Dead.*retry that child first/s }).waitFor();

  await page.locator('summary', { hasText: 'long' }).click();
  await page.getByRole('button', { name: 'Show all of it' }).click();
  await see(page, 'the end');

  isMended = true;
  await page.locator('summary', { hasText: /^✕ labels/ }).click();
  await page.locator('.step-children li', { hasText: '"ann"' }).getByRole('button', { name: 'Retry' }).click();
  await see(page, '"ann" Done');
  await page.locator('summary', { hasText: 'Failed: 2. Done: 1.' }).waitFor();
  await page.getByRole('button', { name: 'Retry all' }).click();
  await see(page, 'Retry 2 jobs?');
  await page.getByRole('button', { name: 'Confirm' }).click();
  await page.locator('summary', { hasText: /^✓ labels.*Done: 3/s }).waitFor();
  assert.is((await labels.counts()).dead, 1, 'the job that is no child stays dead');
});

heavy(test)(
  "shows a schedule's last run in the state of its job, and finds schedules",
  async ({ log, cluster, page }) => {
    const reports = log.queue<string>('reports');
    const gate = Promise.withResolvers<void>();
    let handle = (): Promise<void> => Promise.reject(new PermanentFailure('no data'));
    reports.work(() => handle());
    await reports.schedule('Sales/EU', 'sales', { everyMs: 86_400_000 });
    await reports.schedule('other', 'other', { everyMs: 86_400_000 });
    await goTo(page, '#schedules');
    await page.getByLabel('Name, queue or stream').fill('nothing');
    await see(page, 'No schedule matches.');
    await page.getByLabel('Name, queue or stream').fill('sales/e ');
    const lastRun = (name: string) => page.getByRole('row').getByRole('link', { name, exact: true });
    const runNow = async (): Promise<void> => {
      await page.getByRole('button', { name: 'Run now' }).click();
      await page.getByRole('button', { name: 'Confirm' }).click();
    };
    await runNow();
    await lastRun('Dead').waitFor();
    handle = async () => {};
    await reports.retry({ state: 'dead' });
    await lastRun('Done').waitFor();

    // The many skipped runs leave the running one outside the newest messages.
    handle = () => gate.promise;
    await runNow();
    await lastRun('Running').waitFor();
    await cluster.advance(2_000);
    await log.stream('jobs/reports/schedules/Sales%2FEU').append(Array(20).fill({ value: 'sales' }));
    await reports.cancel({ state: 'running' });
    gate.resolve();
    await see(page, 'The runs that became due meanwhile were skipped.');
    await lastRun('Cancelled').click();
    await page.locator('.job-state', { hasText: /^Cancelled/ }).waitFor();
  },
);

heavy(test)(
  'pages through many steps, leaves a parked job alone, and explains a rollback',
  async ({ log, cluster, page }) => {
    const imports = stepQueue(log, 'imports');
    const worker = imports.work(async ({ step, waitFor }) => {
      for (let row = 1; row <= 30; row++) await step(`row ${row}`, () => row);
      await waitFor('end', ['end']);
    });
    const job = await imports.add(null, { id: 'a' });
    await untilTrue('the job is parked', async () => (await job.status()).state === 'parked');
    await worker.stop();
    await imports.add(null, { id: 'b', afterMs: 3_600_000 });

    await goTo(page, '#queues/imports/a');
    await see(page, '7 to 31 of 31');
    await page.getByRole('button', { name: 'First' }).click();
    await see(page, '1 to 25 of 31');
    await page.getByLabel('Step name').fill('row 3');
    await see(page, '2 of 31');
    assert.equal(await page.locator('.step-name b').allInnerTexts(), ['row 3', 'row 30']);

    await goTo(page, '#queues/imports?state=delayed');
    await page.getByRole('button', { name: 'Run all now' }).click();
    await see(page, 'Run 1 job now?');
    await page.getByRole('button', { name: 'Confirm' }).click();
    await see(page, 'Jobs made due in imports: 1.');

    await log.listGroups(); // A node times a stall from when it first sees the lag.
    await cluster.advance(31_000);
    const why = /Workers without steps get no job of this queue.* After a rollback/;
    await see(page, why);
    await goTo(page, '#queues/imports/b');
    await page.locator('.job-state', { hasText: why }).waitFor();
  },
);

heavy(test)(
  'sends each event once while the leader changes, and says that it is stored',
  async ({ log, cluster, page }) => {
    const orders = stepQueue(log, 'orders');
    orders.work(({ waitFor }) => waitFor('end', ['end']));
    const job = await orders.add(null, { id: 'a' });
    await goTo(page, '#queues/orders/a');
    const send = async (event: string): Promise<void> => {
      await page.getByLabel('Event name').fill(event);
      await page.getByRole('button', { name: 'Send event' }).click();
      await page.getByRole('button', { name: 'Confirm' }).click();
    };
    /** The first request is handled like this, and later ones go through. */
    const intercept = (handle: (route: Route) => Promise<void>) => page.route(/\/send\b/, handle, { times: 1 });

    await intercept(async (route) => {
      cluster.cut(3);
      await route.continue();
      await cluster.settle([cluster.node(1), cluster.node(2)]);
    });
    await send('note');
    await see(page, 'The event “note” is stored.');
    cluster.heal();
    await cluster.settle();

    // This event ends the job, which then refuses all others. Its response is lost with the leader.
    await intercept(async (route) => {
      await route.fetch();
      await job.result();
      await cluster.leader.kill();
      await route.abort();
      await cluster.settle();
    });
    await send('end');
    await see(page, /The event “end” is stored|did not confirm|already finished/);
    assert.is(await page.locator('.job-events [role=status]').innerText(), '✓ The event “end” is stored.');
    const entries = await Array.fromAsync(log.stream<{ event?: string }>('jobs/orders/steps/a').read());
    assert.equal(
      entries.flatMap(({ value }) => value.event ?? []),
      ['note', 'end'],
    );
  },
  3,
);

Steps.run();
