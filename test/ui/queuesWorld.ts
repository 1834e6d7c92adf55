/** A node with real queues, whose jobs are in every state, for the browser tests of the Queues and Schedules pages. */
import type { Page } from 'playwright-core';
import { connect, type Log, PermanentFailure, RetryLater } from '../../client/node.ts';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import type { TestCluster } from '../../testing/cluster.ts';
import { inBrowser, visitOf } from '../support/browser.ts';
import { withTestCluster } from '../support/testCluster.ts';

export const owner = 's3cret-of-the-owner';
export const limited = makeToken('team', ['read:jobs/mail/']);
export const markup = '<img src=x onerror="document.title=1">';
const hourMs = 3_600_000;

export interface QueuesWorld {
  readonly log: Log<string>;
  readonly cluster: TestCluster;
  open(token: string, place: string, options?: Parameters<typeof visitOf>[2]): Promise<Page>;
}

async function addQueues(log: Log<string>, ended: Promise<void>): Promise<void> {
  const mail = log.queue<string, unknown>('mail');
  mail.work(
    async ({ value, progress }) => {
      if (value === 'die') throw new PermanentFailure(markup);
      if (value === 'fail') throw new Error('the server is busy');
      if (value === 'hold') throw new RetryLater({ afterMs: hourMs, hold: 'tenant' });
      if (value === 'hang') await progress({ sent: 3, of: 8 }).then(() => ended);
      return { sent: markup };
    },
    {
      worker: 'worker-7',
      backoffMs: 600_000,
      maxBackoffMs: 600_000,
      limit: { concurrency: 5, rate: { max: 100, perMs: hourMs } },
      tenantLimit: { concurrency: 1, rate: { max: 50, perMs: hourMs } },
    },
  );
  await (await mail.add('ok', { id: 'done' })).result({ timeoutMs: 30_000 });
  await (await mail.add('die', { id: 'dead/1' })).result({ timeoutMs: 30_000 }).catch(() => {});
  await mail.add('hang', { id: 'running', tenant: 'acme', headers: { trace: 'ab12' } });
  await mail.addAll(['ok', 'ok', 'ok'], (_, i) => ({ id: `${17 + i}`, tenant: 'acme' }));
  await mail.addAll(['hold', 'ok'], (value) => ({ id: `globex-${value}`, tenant: 'globex' }));
  await mail.add('fail', { id: 'first', sequence: 'ann' });
  await mail.add('ok', { id: 'second', sequence: 'ann' });
  await mail.add('ok', { id: 'later', afterMs: 48 * hourMs });
  await mail.schedule('digest', 'ok', { cron: '30 2 1 1 *', timeZone: 'Europe/Berlin' });

  const reports = log.queue<string>('reports');
  await reports.add('sales', { id: 'q3' });
  await reports.schedule('nightly', 'sales', { everyMs: 24 * hourMs });
  await log.stream('polls').schedule('prices', { name: 'poll', everyMs: hourMs });
}

export const withQueues = (use: (world: QueuesWorld) => Promise<void>, nodes = 1): Promise<void> =>
  withTestCluster(
    { nodes, http: { apiToken: owner, tokenFor: 'all', tokens: tokensIn(limited.line) } },
    async (cluster) => {
      const log = connect(cluster.urls, { auth: owner });
      let end = (): void => {};
      try {
        await addQueues(log, new Promise((resolve) => (end = resolve)));
        await inBrowser(async (browser) => {
          const open: QueuesWorld['open'] = async (token, place, options = {}) => {
            const { page } = await visitOf(browser, `${cluster.node(1).url}/dashboard${place}`, options);
            await page.getByLabel('Token').fill(token);
            await page.getByLabel('Token').press('Enter');
            await page.locator('.queues').waitFor();
            return page;
          };
          await use({ log, cluster, open });
        });
      } finally {
        end();
        await log.close();
      }
    },
  );

export const goTo = (page: Page, hash: string): Promise<unknown> => page.evaluate(`location.hash = '${hash}'`);
