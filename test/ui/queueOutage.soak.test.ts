/** An engineer gets through an outage with the queue pages, in both languages. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { jobWords } from '../../ui/queues/jobWords.ts';
import { queueWords } from '../../ui/queues/words.ts';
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
  assert.match(await page.locator('.job-activity tbody tr').innerText(), /^RangeError: 503 for order \d+.*\s46$/s);

  await page.getByLabel(w.jobId).fill('bill-45');
  await page.locator('.job-search').getByRole('link', { name: 'bill-45' }).waitFor();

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
  await press(w.next);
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

Outage.run();
