/** The dashboard inside an application, in a browser. test/server/dashboard.test.ts has the handler's rules. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { type DashboardHandler, dashboard } from '../../server/dashboard/index.ts';
import { openLog } from '../../server/index.ts';
import { accessibilityViolations, hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { aCertificate } from '../support/certificate.ts';
import { basePath, listen } from '../support/mountedApp.ts';
import { heavy } from '../support/seeds.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { withQueues } from './queuesWorld.ts';

const Mounted = suite('mounted dashboard in a browser');
const test = hasBrowser() ? Mounted : Mounted.skip;

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

async function send(page: Page, message: string): Promise<void> {
  await page.locator('.connection.live').waitFor();
  await page.locator('#message').fill(message);
  await button(page, 'Send').click();
  await page.getByRole('table').getByText(message).waitFor();
}

/** An application behind a proxy that ends TLS and rewrites Host. Its login lets everybody in until it has ended. */
async function behindProxy(board: DashboardHandler) {
  const login = { hasEnded: false };
  const rewrite = (request: IncomingMessage): void => {
    request.headers.host = 'web:3000';
  };
  const server = createTlsServer(aCertificate(), (request, response) =>
    login.hasEnded ? response.writeHead(401, { 'Content-Type': 'text/plain' }).end('Log in') : board(request, response),
  );
  const app = await listen(
    server.on('upgrade', board).prependListener('request', rewrite).prependListener('upgrade', rewrite),
  );
  return { ...app, login, url: app.origin.replace('http', 'https') + basePath };
}

test('works behind a proxy for its own origin alone, has a read-only mode, and ends with the login', () =>
  withQueues(async ({ log }) =>
    inBrowser(async (browser) => {
      await using app = await behindProxy(dashboard(log, { basePath }));
      const { page } = await visitOf(browser, app.url, { ignoreHTTPSErrors: true });
      const refused: string[] = [];
      page.on('response', (response) => response.status() >= 400 && refused.push(response.url()));
      await send(page, 'from the application');
      assert.is(await page.getByRole('button', { name: /Sign|token|curl/ }).count(), 0);
      await page.goto(`${app.url}/dashboard#queues/reports/q3`);
      await button(page, 'Cancel job').click();
      await button(page, 'Confirm').click();
      await button(page, 'Cancel job').waitFor({ state: 'detached' });
      assert.is((await log.queue('reports').job('q3').status()).state, 'cancelled');
      assert.equal(refused, []);

      await using foreign = await listen(
        createTlsServer(aCertificate(), (_, response) => response.end('another port')),
      );
      const other = await page.context().newPage();
      await other.goto(foreign.origin.replace('http', 'https'));
      const posted = other.waitForResponse(`${app.url}/`);
      await other.setContent(`<form method="post" action="${app.url}/" target="f"></form><iframe name="f"></iframe>`);
      await other.evaluate('document.forms[0].submit()');
      assert.is((await posted).status(), 403);
      const opening = `new Promise((resolve) => {
        const socket = new WebSocket('${app.url}/live');
        socket.onopen = socket.onerror = ({ type }) => resolve(type);
      })`;
      assert.is(await other.evaluate(opening), 'error');

      await page.goto(`${app.url}/dashboard#queues/mail`);
      await page.route('**/pause*', (route) => route.fulfill({ contentType: 'text/html', body: 'Log in' }));
      await page.getByRole('button', { name: 'Pause' }).first().click();
      await page.locator('.outcome.bad').getByText('The login has ended').waitFor();

      await using viewer = await behindProxy(dashboard(log, { basePath, readOnly: true }));
      for (const [place, text] of Object.entries({
        overview: 'from the application',
        'queues/mail': 'acme',
        'queues/mail/later': 'later',
        schedules: 'digest',
        'consumers/mail': 'Dead letters',
      })) {
        await page.goto(`${viewer.url}/dashboard#${place}`);
        await page.locator('main').getByText(text).first().waitFor();
        const name = /^(Send|Retry|Cancel|Discard|Delete|Pause|Resume|Run|Replay)/;
        assert.equal(await page.getByRole('button', { name }).allTextContents(), [], place);
      }
      await page.getByText('Read-only').waitFor();
      assert.equal(await accessibilityViolations(page, 'header'), []);
      viewer.login.hasEnded = true;
      await page.getByText('Log in').waitFor();
    }),
  ));

const chaos = { active: () => [], order: async () => undefined, onChange: () => () => {}, supervised: false };
const nodeUrls = new Map([1, 2, 3].map((id) => [id, `http://node${id}.invalid`]));

heavy(test)('offers no faults and no links to nodes, and prints commands that go to the nodes', () =>
  withTestCluster({ http: { chaos, kill: () => {}, nodeUrls } }, async ({ urls }) => {
    await using log = connect(urls);
    const board = dashboard(log, { basePath });
    await using app = await listen(createServer(board).on('upgrade', board));
    await inBrowser(async (browser) => {
      const { page } = await visitOf(browser, `${app.origin}${basePath}#network`);
      await page.locator('.network').getByRole('rowheader', { name: '2' }).first().waitFor();
      assert.is(await page.locator('.chaos, a[href^="http"]').count(), 0);
      await page.getByRole('link', { name: 'Consumers' }).click();
      await page.getByText(`--urls ${urls.join(',')}`).waitFor();
    });
  }),
);

heavy(test)('says that upgrades are missing, and follows a shared folder to its next owner', async () => {
  await using dir = await mkdtempDisposable(join(tmpdir(), 'mounted-'));
  const options = { dir: dir.path, shared: true };
  const program = `
    const { openLog } = await import(${JSON.stringify(import.meta.resolve('../../server/index.ts'))});
    await openLog(${JSON.stringify(options)});
    console.log('open');
    process.stdin.resume();`;
  using owner = spawn(process.execPath, ['--input-type=module', '--eval', program], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await once(owner.stdout, 'data');
  await using log = await openLog({ ...options, notice: () => {} });
  const board = dashboard(log, { basePath });
  await using app = await listen(createServer(board));
  await inBrowser(async (browser) => {
    const { page } = await visitOf(browser, `${app.origin}${basePath}/`);
    const advice = page.getByRole('alert').getByText("server.on('upgrade', handler)");
    await advice.waitFor();
    app.server.on('upgrade', board);
    await send(page, 'before the takeover');
    assert.is(await advice.count(), 0);

    const reconnected = page.waitForEvent('websocket');
    owner.kill('SIGKILL');
    await reconnected;
    await send(page, 'after the takeover');
    await page.goto(`${app.origin}${basePath}/dashboard#consumers`);
    await page.getByText('--dir FOLDER').first().waitFor();
    await once(app.server.close(), 'close'); // The page is still open, and polls.
  });
});

Mounted.run();
