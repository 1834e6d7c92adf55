/** The queue pages at a real node with a million jobs. Set DASHBOARD_PICTURES=<folder> to save screenshots. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Queue } from '../../client/node.ts';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { rowsIn, see } from '../support/dashboardPage.ts';
import { RealCluster } from '../support/realCluster.ts';
import { untilTrue } from '../support/waiting.ts';
import { judge } from './looks.ts';

const Million = suite('a queue with a million jobs');
const test = hasBrowser() ? Million : Million.skip;

const batchSize = 10_000;

/** Leaves 2,000 jobs done, 2,000 dead and a million waiting. Every 50th waiting job belongs to acme, and the last one to initech. */
async function fill(mails: Queue<number, void>): Promise<void> {
  const send = ({ value }: { readonly value: number }): void => {
    if (value % 2 === 1)
      throw new Error(value % 5 ? `the server answered 503 for user ${value}` : 'the mailbox is full');
  };
  const worker = mails.work(send, { tries: 1, onFailed: () => {} });
  await mails.addAll(Array(4_000).keys());
  await untilTrue('the first jobs to end', () => mails.counts().then(({ done, dead }) => done + dead === 4_000));
  await worker.stop();
  for (let first = 0; first < 1_000_000; first += batchSize) {
    const numbers = Array.from({ length: batchSize }, (_, i) => first + i);
    await mails.addAll(numbers, (n) => ({ tenant: n === 999_999 ? 'initech' : n % 50 === 0 ? 'acme' : 'globex' }));
  }
}

test('can be counted, filtered, retried and cancelled', async () => {
  const cluster = await RealCluster.plan({ nodes: 1 });
  const url = `http://127.0.0.1:${cluster.nodes[0]?.port}`;
  const log = connect(url);
  try {
    cluster.start();
    await cluster.ready();
    const mails = log.queue<number, void>('mails');
    await fill(mails);
    await inBrowser(async (browser) => {
      const { page: phone } = await visitOf(browser, `${url}/dashboard?lang=es#queues/mails`, { width: 390 });
      for (const text of ['1.000.000', 'Última vez', 'Siguientes']) await see(phone, text);
      await judge(phone, 'million phone');
      await phone.close();

      const { page, faults } = await visitOf(browser, `${url}/dashboard?lang=en#queues/mails`);
      const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
      for (const text of ['1,000,000', 'Last seen', 'Failed once']) await see(page, text);
      await judge(page, 'million desktop');
      for (const name of ['Retry all', 'Confirm']) await press(name);
      await see(page, '✓ Jobs retried in mails: 2,000.');

      await page.evaluate("location.hash = '#queues/mails?state=waiting&tenant=initech'");
      assert.match((await rowsIn(page, 'Waiting')).join('\n'), /^\S+ Tenant: initech 999999 .*$/);
      await page.evaluate("location.hash = '#queues/mails?state=waiting&tenant=acme'");
      await page.getByRole('link', { name: 'Waiting 20,000' }).waitFor();
      await press('Cancel all');
      await see(page, 'Cancel 20,000 jobs?');
      await press('Confirm');
      await see(page, /Jobs cancelled in mails: [1-9][\d,]* of 20,000/);
      await judge(page, 'million cancelling');
      await press('Stop');
      const said = await page.getByText(/You have stopped it|✓ Jobs cancelled/).innerText();
      assert.is(Number(said.replace(/\D/g, '')), (await mails.counts()).cancelled);
      assert.equal(faults, []);
    });
  } finally {
    await log.close();
    await cluster.end();
  }
});

Million.run();
