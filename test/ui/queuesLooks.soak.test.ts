/** The Queues and Schedules pages in both languages and themes, on a phone and a wide screen (looks.ts), and when things go wrong. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasBrowser } from '../support/browser.ts';
import { rowsIn, see } from '../support/dashboardPage.ts';
import { judge, readers } from './looks.ts';
import { goTo, limited, owner, withQueues } from './queuesWorld.ts';

const Looks = suite('the pages of queues and schedules');
const test = hasBrowser() ? Looks : Looks.skip;

/** Each page, with something that it shows last. */
const places = [
  ['queues', '.queue-list a:text("reports")'],
  ['queues/mail', 'a:text("first"), bdi:text-is("first")'],
  ['queues/reports', 'bdi:text-is("q3")'],
  ['queues/mail/running', '.job-state pre'],
  ['queues/mail/first', '.job-state pre'],
  ['queues/mail/dead%2F1', '.job-state pre'],
  ['schedules', '.schedules .good'],
  ['consumers/mail', '.tenants'],
] as const;

test('look right for every reader', () =>
  withQueues(async ({ log, open }) => {
    const streams = ['jobs/mail/schedules/digest', 'jobs/reports/schedules/nightly'];
    await log.appendAll(streams.map((stream) => ({ stream, values: [{ value: 'ok' }] })));
    for (const reader of readers) {
      const page = await open(owner, '#queues', reader);
      for (const [place, last] of places) {
        await goTo(page, `#${place}`);
        await page.locator(last).first().waitFor();
        await judge(page, `${place} ${Object.values(reader).join(' ')}`);
      }
      await page.close();
    }
  }));

test('show a limited token only what it may read, and offer it no button', () =>
  withQueues(async ({ open }) => {
    const page = await open(limited.token, '?lang=en#queues');
    assert.equal(
      (await rowsIn(page, 'Queues')).map((row) => row.split(' ')[0]),
      ['mail'],
    );
    await goTo(page, '#queues/mail');
    await see(page, 'This needs a token with the right read=dead/mail.');
    await see(page, 'digest');
    assert.is(await page.locator('.queues button:enabled').count(), 0);
    await goTo(page, '#queues/mail/second');
    await see(page, 'It waits for an earlier job of its sequence: first');
    assert.is(await page.locator('.queues button:enabled').count(), 0);
    await goTo(page, '#queues/reports/q3');
    await see(page, 'This needs a token with the right read:jobs/reports/.');
    await goTo(page, '#schedules');
    assert.is((await rowsIn(page, 'Schedules')).length, 1);
  }));

test('notice a worker that has left, and a replay that waits', () =>
  withQueues(async ({ log, cluster, open }) => {
    const pdf = log.queue<string>('pdf');
    const worker = pdf.work(() => Promise.reject(new Error('no paper')), { tries: 1 });
    await (await pdf.add('', { id: 'a', sequence: 's' })).result().catch(() => {});
    await worker.stop();
    await pdf.add('', { id: 'b', sequence: 's' });
    const page = await open(owner, '?lang=en#queues/pdf/b');
    await see(page, 'It is ready, and waits for a worker to take it.');
    await cluster.advance(31_000);
    await see(page, 'No worker is taking jobs.');
    await log.group('pdf').replay();
    await see(page, 'It waits for an earlier job of its sequence: a');
    await page.getByRole('link', { name: 'a', exact: true }).click();
    await see(page, 'No worker is taking jobs.');
    await goTo(page, '#queues/pdf/none');
    await see(page, 'There is no job with this id.');
    await goTo(page, '#queues/none');
    await see(page, 'There is no queue with this name.');
  }));

Looks.run();
