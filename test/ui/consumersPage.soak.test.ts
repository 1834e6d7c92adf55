/** The Consumers page in a browser, against a node in this process. Set DASHBOARD_PICTURES=<folder> to save screenshots. */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import type { TestNode } from '../../testing/cluster.ts';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { rowsIn, see } from '../support/dashboardPage.ts';
import { call as callPort } from '../support/httpCall.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { judge } from './looks.ts';

const Consumers = suite('the Consumers page');
const test = hasBrowser() ? Consumers : Consumers.skip;

const owner = 's3cret-of-the-owner';
const limited = makeToken('team', ['read:orders/']);
const markup = '<img src=x onerror="document.title=1">';

function callsTo(node: TestNode) {
  const headers = { Authorization: `Bearer ${owner}`, 'Content-Type': 'application/json' };
  const call = async (method: string, path: string, body?: unknown) => {
    const answer = await callPort(node.port, path, { method, headers, body: JSON.stringify(body) ?? '' });
    assert.ok(answer.status < 300, `${path}: ${answer.body}`);
    return answer.body.length > 0 ? answer.json : {};
  };
  const claim = (group: string, worker: string) => call('POST', `/v1/groups/${group}/claim`, { worker, max: 1 });
  const fail = async (group: string, error: string) =>
    call('POST', `/v1/groups/${group}/fail`, { receipt: (await claim(group, 'w')).receipt, error });
  return { call, claim, fail };
}

/** Gives `billing` a dead letter, a back-off, and a lease on a stream that is not among the 20 with the most lag. */
async function addGroups(node: TestNode): Promise<void> {
  const { call, claim, fail } = callsTo(node);
  const append = (stream: string, values: readonly number[]) => call('PUT', `/v1/stream/${stream}`, values);
  await call('PUT', '/v1/groups/secret', { streams: 'payroll' });
  await call('PUT', '/v1/groups/billing', { streams: 'orders/*', tries: 2, backoff_ms: 0, lease_ms: 600_000 });
  await append('orders/poison', [666_001]);
  for (const error of ['first', markup]) await fail('billing', error);
  await append('orders/declined', [1, 2, 3]);
  await call('PUT', '/v1/groups/billing', { streams: 'orders/*', backoff_ms: 600_000 });
  await fail('billing', 'card declined');
  await append('orders/small', [1]);
  await claim('billing', 'worker-7');
  const appends = Array.from({ length: 25 }, (_, i) => ({ stream: `orders/${i}`, values: Array(50 + i).fill(0) }));
  await call('POST', '/v1/append', { appends });
  await call('POST', '/v1/stream/dead/billing', [{ stream: 'orders/old', lost: 1200 }, { stream: [] }]);
}

test('shows groups, leases, back-offs and dead letters, as far as the token allows, and outlasts an outage', () =>
  withTestCluster(
    { nodes: 1, http: { apiToken: owner, tokenFor: 'all', tokens: tokensIn(limited.line) } },
    async (cluster) => {
      const node = cluster.node(1);
      await inBrowser(async (browser) => {
        const open = async (token: string, place: string, options = {}): Promise<Page> => {
          const { page } = await visitOf(browser, `http://127.0.0.1:${node.port}/dashboard${place}`, options);
          await page.getByLabel('Token').fill(token);
          await page.getByLabel('Token').press('Enter');
          return page;
        };
        const page = await open(owner, '?lang=en#consumers');
        const reads: string[] = [];
        page.on('request', (request) => request.url().includes('/v1/stream/') && reads.push(request.url()));
        await see(page, 'distributed-log read --group audit');
        await judge(page, 'consumers empty');

        await addGroups(node);
        await see(page, '1,554');
        await page.getByRole('row', { name: /^billing.* 3$/ }).waitFor();
        assert.match(
          `${await rowsIn(page, 'Consumer groups')}`,
          /^billing orders\/\* 1,554 \S+ 1 1 3,secret payroll 0 0\/s 0 0 0$/,
        );
        await judge(page, 'consumers list');
        await page.getByRole('link', { name: 'billing' }).press('Enter');
        const behind = await rowsIn(page, 'Streams furthest behind');
        assert.equal([behind.length, behind[0]], [20, 'orders/24 Waiting for a worker 74 Pause']);
        await see(page, '20 of 27');
        await see(page, 'A lease lasts 10 min');
        assert.equal(await rowsIn(page, 'Leases'), ['orders/small Leased by worker-7 1 Pause']);
        assert.match(
          `${await rowsIn(page, 'Backing off')}`,
          /^orders\/declined Waiting until .+ Failed once: card declined 3 Retry now Pause$/,
        );
        await judge(page, 'consumers group');
        await page.getByRole('link', { name: 'Dead letters (3)' }).click();
        const letters = await rowsIn(page, 'Dead letters (billing)');
        assert.equal(
          letters.map((row) => row.replace(/ [\d/, ]*\d\d:\d\d:\d\d/, '')),
          [
            `orders/poison ${markup} Failed 2 times · Details Replay Discard`,
            'orders/old Messages that were removed before the group acknowledged them: 1,200 Details Discard',
            'This message is not a dead letter. Details Discard',
          ],
        );

        await page.getByRole('link', { name: 'orders/poison' }).click();
        await page.getByRole('dialog').getByText('666001').waitFor();
        assert.equal(
          [...new Set(reads.map((url) => new URL(url).searchParams.get('touch')))],
          ['false'],
          'looking restarts no TTL',
        );
        await page.goBack();
        await page.goBack();

        await page.getByRole('link', { name: 'Cluster' }).click();
        await see(page, 'There is no limit, so messages stay');
        await cluster.advance(2_000);
        await callsTo(node).call('DELETE', '/v1/stream/orders/24');
        await page.goBack();
        await page.reload();
        await page.getByRole('img', { name: 'Lag: now 1,480, maximum 1,554' }).waitFor(); // The node has the history.

        await node.kill();
        await see(page, /cannot be read right now; retrying\. What you see is from/);
        await node.start();
        await page.getByText(/cannot be read right now/).waitFor({ state: 'detached' });
        await page.goto(`${page.url()}-2`);
        await see(page, 'There is no group “billing-2”.');

        const phone = await open(limited.token, '?lang=es#consumers', { width: 390, colorScheme: 'dark' });
        await phone.getByRole('link', { name: 'billing' }).waitFor();
        assert.is(await phone.locator('.consumers tbody tr').count(), 1);
        await judge(phone, 'consumers list-limited');
        await phone.getByRole('link', { name: 'billing' }).click();
        await see(phone, 'worker-7');
        await judge(phone, 'consumers group-limited');
        assert.is(await phone.locator('.consumers button:enabled', { hasText: /Pausar|Reintentar/ }).count(), 0);
        await phone.getByRole('link', { name: /Mensajes fallidos/ }).click();
        await see(phone, 'Necesita el permiso read=dead/billing.');
        await phone.getByLabel('Buscar trabajo, flujo o mensaje').fill('poison');
        await phone.keyboard.press('Enter');
        await phone.getByRole('link', { name: 'orders/poison' }).click();
        await see(phone, 'Nada por entregar; puede haber mensajes fallidos');
      });
    },
  ));

Consumers.run();
