/** The Queues and Schedules pages in a browser, against real workers. queuesLooks.soak.test.ts checks their appearance. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasBrowser } from '../support/browser.ts';
import { rowsIn, see } from '../support/dashboardPage.ts';
import { heavy } from '../support/seeds.ts';
import { untilTrue } from '../support/waiting.ts';
import { goTo, markup, owner, type QueuesWorld, withQueues } from './queuesWorld.ts';

const Queues = suite('the Queues and Schedules pages');
const test = hasBrowser() ? Queues : Queues.skip;

async function checkPages({ log, open }: QueuesWorld): Promise<void> {
  // The first job creates the queue's group. Only after 30 seconds does the page know that no worker is there.
  const unclaimed = '(It is ready, and waits for a worker|No worker is taking jobs)';
  const page = await open(owner, '?lang=en#queues');
  const confirm = () => page.getByRole('button', { name: 'Confirm' }).click();
  await see(page, 'reports');
  await page.getByRole('link', { name: 'mail', exact: true }).click();
  await see(page, 'On hold by a handler');
  assert.is(
    (await rowsIn(page, 'Tenants with the most unfinished work'))[0],
    'acme Waits for its concurrency limit 4 1 of 1 1 of 50 Pause',
  );
  await log.queue('mail').tenant('zeta').setLimit({ concurrency: 7 });
  const zeta = page.getByRole('row', { name: 'zeta Its own limit: 7 at a time' });
  await zeta.getByRole('button', { name: 'Pause' }).click();
  await zeta.getByRole('button', { name: 'Resume' }).waitFor();
  await page.locator('.outcome.good').waitFor();
  await page.locator('.job-states').getByRole('link', { name: 'Dead' }).click();
  await page.locator('.outcome').waitFor({ state: 'detached' });
  const deadRow = `Failed once: ${markup} "die" Its last try took .* Retry`;
  assert.match((await rowsIn(page, 'Dead')).join('\n'), new RegExp(`^dead/1 ${deadRow} Discard$`));
  await page.getByLabel('Job id').fill('17 ');
  await page.keyboard.press('Enter');
  await see(page, 'Its tenant has reached its limit of 1 at a time.');
  await page.getByRole('button', { name: 'Cancel job' }).click();
  await confirm();
  await see(page, 'It was cancelled');
  assert.is((await log.queue('mail').job('17').status()).state, 'cancelled');

  for (const [place, text] of [
    ['mail/second', 'It waits for an earlier job of its sequence: first'],
    ['mail/first', /Its next try is not before.*Failed once.*the server is busy/],
    ['mail/globex-ok', 'A handler has put its tenant on hold. It will not start before'],
    ['mail/later', 'It is delayed until'],
    ['mail/running', /It is with the worker worker-7.*"sent": 3/s],
    ['mail/done', /Done.*Result.*<img src=x/s],
    ['mail/dead%2F1', /Dead.*Retry.*<img src=x/s],
    ['reports/q3', new RegExp(unclaimed)],
  ] as const) {
    await goTo(page, `#queues/${place}`);
    await page.locator('.job-state', { hasText: text }).waitFor();
  }
  const digits = '1790000000000000123';
  await log
    .queue('mail')
    .add((JSON as JSON & { rawJSON(text: string): unknown }).rawJSON(digits), { id: 'long', afterMs: 3_600_000 });
  await goTo(page, '#queues/mail/long');
  await see(page, digits);
  await log.queue('mail').job('long').cancel();
  await log.group('mail').pause();
  await goTo(page, '#queues/mail/18');
  await see(page, 'The queue is paused.');
  await log.group('mail').resume();

  await goTo(page, '#schedules');
  const rowOf = (name: string) => page.getByRole('row', { name: new RegExp(`^${name}`) });
  for (const name of ['digest', 'nightly', 'poll']) {
    await rowOf(name).getByRole('button', { name: 'Run now' }).click();
    await confirm();
  }
  await rowOf('digest').getByRole('link', { name: 'Done' }).waitFor();
  await rowOf('nightly')
    .getByText(new RegExp(`Waiting ${unclaimed}`))
    .waitFor();
  assert.ok(await rowOf('nightly').getByRole('button').isDisabled());
  await rowOf('poll').getByText('Appended at').waitFor();
  assert.is(await page.locator('main img').count(), 0);
  await goTo(page, '#overview');
  await page.locator('.queue-list a[href="#queues/reports"]').waitFor();
  await page.locator('.queue-list a[href="#queues/mail?state=delayed"]', { hasText: /^1$/ }).waitFor();
  assert.is(await page.locator('.groups').count(), 0, 'no queue is shown as a group');

  await goTo(page, '#queues/reports');
  await page.getByLabel('Job id').fill('nightly');
  await page
    .locator('.job-search')
    .getByRole('link', { name: /^nightly@/ })
    .click();
  await page.locator('.job-state', { hasText: new RegExp(unclaimed) }).waitFor();

  await Promise.all(Array.from({ length: 21 }, (_, i) => log.queue('many').add(i, { id: `job-${10 + i}` })));
  await goTo(page, '#queues/many');
  await page.locator('.job-list').getByRole('button', { name: 'Next' }).click();
  await page.locator('.job-list').getByRole('link', { name: 'job-30' }).click();
  await page.locator('.job-state').waitFor();
  await page.goBack();
  await page.locator('.job-list').getByRole('link', { name: 'job-30' }).waitFor();
}

heavy(test)('say why each job has not run, who uses up the queue, and how a schedule has run', () =>
  withQueues(checkPages),
);
heavy(test)('lead to the group and the record while the nodes do not know the states of jobs', () =>
  withQueues(async ({ log, cluster, open }) => {
    const post = async (path: string, body: object): Promise<void> => {
      const headers = { Authorization: `Bearer ${owner}`, 'Content-Type': 'application/json' };
      const answer = await fetch(cluster.node(1).url + path, { method: 'POST', headers, body: JSON.stringify(body) });
      assert.ok(answer.ok, await answer.text());
    };
    await post('/v1/append', { appends: [{ stream: 'jobs/undeclared/1', keep: true, values: [{ value: 1 }] }] });
    await untilTrue(
      'the job first to fail',
      async () => (await log.queue('mail').job('first').status()).state === 'retrying',
    );
    await log.group('mail').pause();
    await post('/v1/restore', { queues: [{ queue: 'mail', restoring: true }] });

    const page = await open(owner, '?lang=en#queues');
    await see(page, 'No worker has started on this queue');
    await page.getByRole('link', { name: 'mail', exact: true }).click();
    await see(page, 'The queue is not ready.');
    await page.getByRole('link', { name: 'Show its consumer group' }).click();
    await see(page, 'the server is busy');
    await page.getByRole('link', { name: 'Dead letters (1)' }).click();
    await page.getByRole('row', { name: /Failed once.*Replay Discard/ }).waitFor();
    await goTo(page, '#queues/undeclared/1');
    await see(page, 'No worker has started on this queue');
    await goTo(page, '#queues/mail/first');
    await see(page, 'The queue is not ready.');
    await page.getByRole('link', { name: 'Show all that is stored of it' }).click();
    await see(page, '"sequence":"ann"');
    await goTo(page, '#overview');
    await page.locator('.banner a[href="#queues/undeclared"]').waitFor();
  }),
);
test('delete a queue after a question that says how much will go', () =>
  withQueues(async ({ log, open }) => {
    const page = await open(owner, '?lang=en#queues/mail');
    await page.getByRole('button', { name: 'Delete queue' }).click();
    await see(page, /Jobs: [1-9]\d*\. Dead letters: 1\./);
    await page.getByRole('button', { name: 'Confirm' }).click();
    await see(page, 'The queue mail is deleted.');
    await see(page, 'There is no queue with this name.');
    assert.equal(await log.listStreams({ prefix: 'jobs/mail/' }), []);
  }));
test('show the beginning of a value and a result that are nested 100,000 deep', () =>
  withQueues(async ({ cluster, open }) => {
    const deep = `${'['.repeat(100_000)}${']'.repeat(100_000)}`;
    const headers = { Authorization: `Bearer ${owner}`, 'Content-Type': 'application/json' };
    for (const message of [`{"value":${deep}}`, `{"state":"done","result":${deep}}`]) {
      const body = `{"appends":[{"stream":"jobs/reports/deep","keep":true,"values":[${message}]}]}`;
      assert.ok((await fetch(`${cluster.node(1).url}/v1/append`, { method: 'POST', headers, body })).ok);
    }
    const page = await open(owner, '?lang=en#queues/reports?state=done');
    await page.getByRole('row', { name: /^deep .*\[{80}…/ }).waitFor();
    await goTo(page, '#queues/reports/deep');
    await page.locator('.job-state', { hasText: /Done.*Result.*\[{1000}/s }).waitFor();
  }));

Queues.run();
