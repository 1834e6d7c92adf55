/** An engineer gets through an outage with the queue pages, in both languages. */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PermanentFailure } from '../../client/node.ts';
import type { TestCluster } from '../../testing/cluster.ts';
import { consumerWords } from '../../ui/consumers/words.ts';
import { jobWords } from '../../ui/queues/jobWords.ts';
import { queueWords } from '../../ui/queues/words.ts';
import { QueueCalls } from '../http/queues/queueCalls.ts';
import { hasBrowser } from '../support/browser.ts';
import { see } from '../support/dashboardPage.ts';
import { untilTrue } from '../support/waiting.ts';
import { goTo, markup, owner, type QueuesWorld, withQueues } from './queuesWorld.ts';

const Outage = suite('an outage on the queue pages');
const test = hasBrowser() ? Outage : Outage.skip;

function chargeCard(order: number): never {
  throw new RangeError(`503 for order ${order}`, { cause: new Error(markup) });
}

async function getThrough({ log, cluster, open }: QueuesWorld, language: 'en' | 'es'): Promise<void> {
  const w = { ...queueWords[language], ...jobWords[language] };
  const name = `bills-${language}`;
  const bills = log.queue<number>(name, { keepFinished: { seconds: 0 } });
  const worker = bills.work(({ value }) => chargeCard(value), { tries: 1, worker: 'biller', onFailed: () => {} });
  await bills.addAll(Array(46).keys(), (order) => ({ id: `bill-${order}`, tenant: order < 6 ? 'acme' : 'globex' }));
  await untilTrue('all bills to die', async () => (await bills.counts()).dead === 46);
  await worker.stop();
  await bills.add(99, { id: 'later', afterMs: 3_600_000 });
  await cluster.advance(10_000); // Only the dead letters are left after this.

  const page = await open(owner, `?lang=${language}#queues`);
  const press = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).click();
  const tile = (label: string, count: number) => page.getByRole('link', { name: `${label} ${count}`, exact: true });
  await goTo(page, '#overview');
  await page.locator(`.queue-list a[href="#queues/${name}"]`).click();
  await tile(w.dead, 46).waitFor();
  await see(page, w.failedTries('46'));
  assert.match(await page.locator('.job-activity tbody tr').innerText(), /^RangeError: 503 for order \d+.*: 46\s/s);

  await page.getByLabel(w.jobId).fill('bill-45');
  await page.locator('.job-search').getByRole('link', { name: 'bill-45' }).waitFor();

  await page.locator('.find input').fill('bill-45');
  await page.keyboard.press('Enter');
  await page.locator('.job-state', { hasText: w.is_dead }).waitFor();
  await page.goBack();

  await page.locator('.examples a').first().click();
  await page.locator('.job-tries', { hasText: /biller.*at chargeCard.*<img src=x/s }).waitFor();
  assert.is(await page.locator('main img').count(), 0);
  await page.goBack();

  await page.getByRole('combobox', { name: w.tenant }).fill('acme');
  await page.getByRole('button', { name: w.discardAll }).press('Enter'); // The list has not followed the tenant yet.
  await see(page, w.discardQuestion(w.someJobs(6, '6')));
  await page.locator('.job-states').getByText(`${w.dead} 6`).waitFor();
  await press(/^Confirm/);
  await see(page, `✓ ${w.discardCount(name)}: 6.`);
  await page.getByRole('link', { name: w.allTenants }).click();
  await tile(w.dead, 40).waitFor();
  await press(w.retryAll);
  await see(page, w.retryQuestion(w.someJobs(40, '40')));
  await press(/^Confirm/);
  await see(page, `✓ ${w.retryCount(name)}: 40.`);

  await tile(w.delayed, 1).click();
  // The second click of a double click opens no question, which would block the next press.
  await page.getByRole('button', { name: w.cancelOne }).dispatchEvent('click', { detail: 2 });
  await press(w.runOne);
  await tile(w.waiting, 41).click();
  await page.locator('.job-list').getByText('bill-10', { exact: true }).waitFor();
  await press(consumerWords[language].next);
  await page.locator('.job-list').getByText('bill-30', { exact: true }).waitFor();
  await press(w.cancelAll);
  await press(/^Confirm/);
  await see(page, `✓ ${w.cancelCount(name)}: 41.`);
  const { waiting, delayed, dead } = await bills.counts();
  assert.equal([waiting, delayed, dead], [0, 0, 0]);
  await page.close();
}

test('shows what fails and where, and retries or cancels all that match', () =>
  withQueues(async (world) => {
    await getThrough(world, 'en');
    await getThrough(world, 'es');
  }));

/** The leader dies as the second step of a call arrives, and the response to the step after the election is lost. */
async function loseLeaderDuring(
  page: Page,
  cluster: TestCluster,
  path: string,
  act: () => Promise<void>,
): Promise<void> {
  const { leader } = cluster;
  const steps = new Set<string>();
  await page.route(
    ({ pathname }) => pathname.endsWith(path),
    async (route) => {
      const body = route.request().postData() ?? '';
      if (body.includes('dry_run') || steps.has(body)) return route.continue();
      steps.add(body);
      if (steps.size === 2) await leader.kill();
      if (steps.size !== 3) return route.continue();
      await route.fetch();
      return route.abort('connectionreset');
    },
  );
  await act();
  assert.ok(steps.size >= 3, `only ${steps.size} steps`);
  await page.unrouteAll();
  await leader.start();
  await cluster.settle();
}

test('retries one group of failures and deletes a queue, although the leader changes', () =>
  withQueues(async ({ log, cluster, open }) => {
    const bills = log.queue<number>('bills');
    const runs = new Map<number, number>();
    const fail = ({ value }: { value: number }): never => {
      runs.set(value, (runs.get(value) ?? 0) + 1);
      throw new PermanentFailure(value < 2_500 ? `timeout for order ${value}` : `card ${value} was declined`);
    };
    const worker = bills.work(fail, { concurrency: 200, onFailed: () => {} });
    await bills.addAll(Array(3_000).keys());
    await untilTrue('all bills to die', async () => (await bills.counts()).dead === 3_000);

    // The retried jobs die again at once, so a repeat of the whole call would run them a third time.
    const page = await open(owner, '?lang=en#queues/bills');
    const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
    await page.getByRole('row', { name: /“card \* was declined”.*Dead: 500/ }).waitFor();
    await loseLeaderDuring(page, cluster, '/retry', async () => {
      const group = page.getByRole('row', { name: /“timeout for order \*”.*Dead: 2,500/ });
      await group.getByRole('button', { name: 'Retry these' }).click();
      await see(page, 'Retry 2,500 jobs?');
      await press('Confirm');
      await page.locator('.outcome:is(.good, .bad)').waitFor();
      assert.is(await page.locator('.outcome').innerText(), '✓ Jobs retried in bills: 2,500.');
    });
    await untilTrue('all bills to die again', async () => (await bills.counts()).dead === 3_000);
    await worker.stop();
    assert.ok([...runs].every(([order, count]) => (order < 2_500 ? count >= 2 : count === 1)));
    const tries = (await Array.fromAsync(bills.jobs())).map(({ status }) => status.attempts.length);
    assert.equal([tries.length, Math.max(...tries)], [3_000, 2]);

    const calls = new QueueCalls(cluster.node(1), 'bills', { Authorization: `Bearer ${owner}` });
    await calls.add('parent');
    const { receipt } = await calls.post('/claim', { steps: true });
    await calls.post('/step', { receipt, name: 'print', job: { queue: 'letters', id: 'child', value: 1 } });
    await calls.post('/fail', { receipt, error: 'no', permanent: true });
    await page
      .getByRole('row', { name: /^(Error: )?no / })
      .getByRole('button', { name: 'Discard these' })
      .click();
    await see(page, 'further descendants, in whatever queue: 1.');
    await press('Cancel');
    await press('Delete queue');
    await see(page, 'further descendants, in whatever queue: 1.');
    await press('Cancel');

    await calls.post('/delete'); // Nobody takes the second step.
    await see(page, 'The queue is being deleted');
    assert.equal(await page.locator('.queues button').allInnerTexts(), ['Finish deleting']);
    await loseLeaderDuring(page, cluster, '/delete', async () => {
      await press('Finish deleting');
      await press('Confirm');
      await page.locator('.outcome:is(.good, .bad)', { hasNotText: 'retried' }).waitFor();
      await see(page, '✓ The queue bills is deleted.');
    });
    assert.equal(await log.listStreams({ prefix: 'jobs/bills/' }), []);
    assert.is((await log.queue('letters').job('child').status()).state, 'cancelled');
  }, 3));

Outage.run();
