/** The daily questions of a person on call for a shop, in a browser. Set DASHBOARD_PICTURES=<folder> to save screenshots. */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { createMachine, fromPromise } from 'xstate';
import { connect, type Log, PermanentFailure, RetryLater } from '../../client/node.ts';
import { workflows } from '../../client/xstate.ts';
import type { TestCluster } from '../../testing/cluster.ts';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { rowsIn, see } from '../support/dashboardPage.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { until } from '../support/waiting.ts';
import { judge } from './looks.ts';

const OnCall = suite('the dashboard of a shop');
const test = hasBrowser() ? OnCall : OnCall.skip;

const checkout = createMachine({
  initial: 'unpaid',
  states: { unpaid: { on: { pay: 'paid' }, after: { 1800000: 'cancelled' } }, paid: {}, cancelled: {} },
});

const refund = createMachine({
  invoke: { src: fromPromise(() => Promise.reject(new Error('no such account'))) },
});

/** Places orders 1200 to 1299. The first 25 die, 1234 backs off, and the others are billed. Then the workers stop. */
async function openShop(cluster: TestCluster, log: Log<string>): Promise<void> {
  await log.appendAll(Array.from({ length: 100 }, (_, n) => ({ stream: `orders/${1200 + n}`, values: [{ n }] })));
  const billing = log.consume<{ n: number }>('billing', { streams: 'orders/*' }, ({ value: { n } }) => {
    if (n < 25) throw new PermanentFailure(n < 3 ? 'no "address"' : 'card declined');
    if (n === 34) throw new RetryLater({ afterMs: 3_600_000, reason: 'bank is down' });
  });
  const checkouts = workflows(log, 'carts', checkout, { version: 'v1' });
  const worker = checkouts.work();
  await checkouts.start('1234', undefined);
  await until('the workers', async () => `${(await log.listGroups()).map(({ lag }) => lag)}` === '1,0,0' || undefined);
  await until('the structure', async () => (await log.listStreams({ prefix: 'snapshots/carts/$machine/' }))[0]);
  await Promise.all([billing.stop(), worker.stop()]);
  await cluster.advance(50_000);
  await log.stream('orders/late').append(['for jane']);
}

const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).first().click();
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last().click();
async function find(page: Page, text: string): Promise<void> {
  await page.locator('header input').fill(text);
  await page.keyboard.press('Enter');
}

/** Adds a failed workflow, a queue and more groups than fit into a low table, and ends the stalls. */
async function checkQueuesAndWorkflows(page: Page, log: Log<string>): Promise<void> {
  const [refunds, mail] = [workflows(log, 'refunds', refund, { version: 'v1' }), log.queue('mail')];
  const workers = [
    refunds.work(),
    mail.work(() => 'sent'),
    workflows(log, 'carts', checkout, { version: 'v1' }).work(),
    log.consume('billing', { streams: 'orders/*' }, () => {}),
    ...Array.from({ length: 8 }, (_, i) => log.consume(`audit${i}`, { streams: 'audits/*' }, () => {})),
  ];
  try {
    await log.group('billing').resume({ stream: 'orders/1234' });
    await refunds.start('<b>R7', undefined);
    await (await mail.add('hello', { id: 'm17' })).result();
    await link(page, 'Overview');
    await see(page, /Needs attention.* Failed workflows: refunds \(1\)\. Open dead letters: billing \(21\)\./);
    await page.locator('.queue-list a[href="#queues/mail"]').waitFor();
    const names = (await rowsIn(page, 'Consumer groups')).map((row) => row.split(' ', 2).join(' '));
    assert.equal(names.toSpliced(2, 8), ['billing orders/*', 'refunds workflow', 'carts workflow']);
    assert.ok(await page.locator('.groups .sideways').evaluate((table) => table.scrollHeight <= table.clientHeight));
    assert.is(await page.getByText(/^(snapshots|tasks)\//).count(), 0);
    await judge(page, 'shop failed workflow');
    await page.getByLabel('Show the groups behind').check();
    await see(page, 'refunds.tasks');
    await see(page, 'snapshots/refunds/<b>R7');
    for (const [text, place] of Object.entries({ '<b>R7': '#workflows/refunds/%3Cb%3ER7', m17: '#queues/mail/m17' })) {
      await find(page, text);
      await page.waitForURL(({ hash }) => hash === place);
    }
  } finally {
    await Promise.all(workers.map((worker) => worker.stop()));
  }
}

test('answers where an order is, what is stuck, what died, and what happened when', () =>
  withTestCluster({ nodes: 1 }, async (cluster) => {
    const log = connect(cluster.urls, { notice: () => {} });
    const url = `${cluster.node(1).url}/dashboard`;
    await openShop(cluster, log);
    await inBrowser(async (browser) => {
      const { page: phone } = await visitOf(browser, `${url}?lang=es`, { width: 390, colorScheme: 'dark' });
      await see(phone, 'Ningún trabajador reclama sus mensajes.');
      await judge(phone, 'shop overview phone');
      await link(phone, '25');
      await see(phone, '20 de 25');
      await judge(phone, 'shop letters phone');
      await find(phone, '1234');
      await link(phone, 'orders/1234');
      await see(phone, 'bank is down');
      await judge(phone, 'shop order phone');
      await phone.close();

      const { page, faults } = await visitOf(browser, `${url}?lang=en`);
      await see(page, /The group billing makes no progress: its oldest waiting message is \d+ (s|min) old/);
      await see(page, 'Open dead letters: billing (25).');
      await see(page, '"for jane"');
      await page.locator('.card', { hasText: 'Messages sent' }).getByText('129').waitFor();
      assert.is(await page.getByText('No messages yet').count(), 0);
      await judge(page, 'shop overview');

      await link(page, '25');
      await see(page, '20 of 25');
      await press(page, 'Newer');
      await see(page, '5 of 25');
      await page.getByLabel('Stream, error or value').fill('NO "address');
      await see(page, '3 of 25');
      await judge(page, 'shop letters');
      for (const name of ['Discard', 'Cancel', 'Replay', 'Confirm']) await press(page, name);
      await see(page, 'Letters replayed: 3');
      await find(page, '1210');
      await link(page, 'orders/1210');
      await see(page, '✕ Dead');
      await judge(page, 'shop dead order');
      for (const name of ['Discard', 'Confirm']) await press(page, name);
      await page.getByText('Nothing to deliver', { exact: true }).waitFor();
      assert.is(await page.getByText('Done').count(), 0);
      const { dead, replaying } = await log.describeGroup('billing');
      assert.equal([dead, replaying], [21, 3]);

      await find(page, '1234');
      await see(page, 'Found: 2.');
      await see(page, 'Instance 1234 of the workflow carts');
      await page.getByLabel('Show helper streams').first().check();
      await see(page, 'Found: 3.');
      await page.getByLabel('Show helper streams').first().uncheck();
      await judge(page, 'shop search');
      await link(page, 'orders/1234');
      assert.match(`${await rowsIn(page, 'Consumer groups')}`, /Waiting until .+ Failed once: bank is down/);
      await press(page, 'Retry now');
      await see(page, 'Waiting for a worker');
      await page.locator('.details').getByRole('button', { name: 'Pause' }).click();
      await press(page, 'Resume');
      await see(page, 'Waiting for a worker');

      await page.goto(`${url}?lang=en#messages/stream/carts/1234`);
      await page.locator('.owner a[href="#workflows/carts/1234"]').waitFor();
      assert.match(`${await rowsIn(page, 'Timers')}`, 'xstate.after.1800000');
      await log.stream('carts/1234').append([{ type: 'pay' }]);
      await see(page, 'Waiting for a worker');
      await judge(page, 'shop workflow');

      const [late] = await log.listStreams({ prefix: 'orders/late' });
      const earlier = await page.evaluate(
        (ms) => new Date(ms).toLocaleString('sv').replace(' ', 'T').replace(/:00$/, ''),
        Date.parse(late?.written_at ?? '') - 20_000,
      );
      await log.stream('orders/late').append(['later still']);
      for (const name of ['orders/*', 'orders/late']) {
        await page.goto(`${url}?lang=en#messages/stream/${name}`);
        await page.getByRole('heading', { name }).waitFor();
        await page.getByLabel('Go to time').fill(earlier);
        await press(page, 'Go to time');
        await page.locator('tr.target').getByText('for jane').waitFor();
      }

      await log.append('a plain message about Jane');
      await see(page, 'Plain messages');
      await find(page, 'jane');
      for (const text of ['a plain message about Jane', '"for jane"']) await see(page, text);

      await checkQueuesAndWorkflows(page, log);
      assert.equal(
        faults.filter((fault) => !fault.includes('ERR_ABORTED')),
        [],
      );
    }).finally(() => log.close());
  }));

OnCall.run();
