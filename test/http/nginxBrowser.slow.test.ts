/** Runs docs/nginx.conf with a real nginx in front of a node in this process, at the root and under a path prefix. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { installedCommand } from '../../tools/harness/command.ts';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { call } from '../support/httpCall.ts';
import { needs } from '../support/needs.ts';
import { type DocumentedNginx, documentedNginx, nginxCertificate } from '../support/nginx.ts';
import { heavy, isSoak } from '../support/seeds.ts';
import { largeWrites, withTestCluster } from '../support/testCluster.ts';
import { untilTrue } from '../support/waiting.ts';

const Nginx = suite('docs/nginx.conf');
const hasNginx = needs('nginx');
const WithNginx = hasNginx ? Nginx : Nginx.skip;
const WithBrowser = hasNginx && hasBrowser() ? Nginx : Nginx.skip;

const token = 'a-made-up-token';
const ca = nginxCertificate.cert;
const chaos = { active: () => [], order: async () => undefined, onChange: () => () => {}, supervised: false };
const http = {
  ...({ apiToken: token, tokenFor: 'all', allowedOrigins: ['https://log.example'] } as const),
  ...{ kill: () => {}, chaos, showsActors: true, inspect: () => () => {} },
};

const behindNginx = (prefix: string, body: (nginx: DocumentedNginx) => Promise<void>) => () =>
  withTestCluster({ ...largeWrites, nodes: 1, http }, async (cluster) => {
    const nginx = await documentedNginx(cluster.node(1).port, prefix);
    await body(nginx).finally(() => nginx.stop());
  });

/** Runs Node in a process of its own, because it reads NODE_EXTRA_CA_CERTS only at the start. Returns its output. */
async function runTrusting(...args: readonly string[]): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'nginx-'));
  const certificateFile = join(folder, 'nginx.crt');
  writeFileSync(certificateFile, ca);
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: certificateFile, API_TOKEN: token };
  const running = promisify(execFile)(process.execPath, args, { env, timeout: 120_000 });
  return (await running.finally(() => rmSync(folder, { recursive: true }))).stdout;
}
const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

for (const prefix of isSoak ? ['/', '/log/'] : ['/log/']) {
  WithNginx(
    `carries the client library, its append stream and its live tail at ${prefix}`,
    behindNginx(prefix, async ({ url, requests }) => {
      await runTrusting(pathOf('./nginxClient.ts'), url);
      // The client falls back to single requests where it cannot open a WebSocket.
      await untilTrue('the append stream in the access log', () => requests().includes(`101 GET ${prefix}append?`));
    }),
  );

  WithNginx(
    `carries the command at ${prefix}`,
    behindNginx(prefix, async ({ url }) => {
      const command = installedCommand();
      assert.match(await runTrusting(command, 'status', '--urls', url), /lead/);
    }),
  );

  WithNginx(
    `serves its host name, and keeps chaos and inspection local, at ${prefix}`,
    behindNginx(prefix, async ({ port, tlsPort }) => {
      const agent = new Agent({ servername: 'localhost' }); // The test's certificate does not name log.example.
      const Authorization = `Bearer ${token}`;
      const ask = (method: string, path: string, more = {}) =>
        call(tlsPort, `${prefix}${path}`, { method, ca, agent, headers: { Authorization, ...more } });
      assert.is((await ask('POST', 'chaos/heal')).status, 404);
      assert.is((await ask('GET', 'inspect')).status, 404);
      assert.is((await ask('POST', '?message=a', { Origin: 'https://other.example' })).json.code, 'FOREIGN_ORIGIN');
      assert.is((await ask('POST', '?message=a', { Host: 'log.example', Origin: 'https://log.example' })).status, 200);
      const { status, headers } = await call(port, `${prefix}messages`, {
        body: '[]',
        headers: { Host: 'log.example' },
      });
      assert.equal([status, headers.location], [308, `https://log.example${prefix}messages`]);
    }),
  );

  heavy(WithBrowser)(
    `carries the dashboard with its sign-in and every page, and /docs, at ${prefix}`,
    behindNginx(prefix, ({ url, requests }) =>
      inBrowser(async (browser) => {
        const { page, faults, close } = await visitOf(browser, `${url}?lang=en`, { ignoreHTTPSErrors: true });
        assert.is(page.url(), `${url}dashboard?lang=en`);
        await page.getByLabel('Token').fill(token);
        await page.getByLabel('Token').press('Enter');
        await page.locator('.connection.live').waitFor();
        const [cookie] = await page.context().cookies();
        assert.equal([cookie?.path, cookie?.secure, cookie?.httpOnly], [prefix, true, true]);

        // The dashboard shows only the start of a long message, and fetches the rest when it is opened.
        await page
          .getByRole('textbox', { name: 'Message', exact: true })
          .fill(`sent at ${prefix} ${'tea '.repeat(100)}the end`);
        await page.getByRole('button', { name: 'Send', exact: true }).click();
        await page.getByText('Committed as id').waitFor();
        await page.locator('.rows tbody .content').getByText(`sent at ${prefix} `).click();
        await page.getByRole('dialog').getByText('the end').waitFor();
        await page.keyboard.press('Escape');

        const links = await page.getByRole('navigation', { name: 'Pages' }).getByRole('link').all();
        assert.is(links.length, 11);
        for (const link of links.reverse()) {
          await link.click();
          await link.and(page.locator('[aria-current]')).waitFor();
          await page.locator('main .loading').waitFor({ state: 'detached' });
        }
        await untilTrue('the incidents in the access log', () => requests().includes(`200 GET ${prefix}incidents`));
        assert.equal(faults, []);
        assert.not.match(requests(), /^401/m);

        await page.goto(`${url}dashboard/#cluster`);
        await page.locator('.connection.live').waitFor();
        await page.locator('section[aria-labelledby=membership]').waitFor();

        await Promise.all([page.waitForEvent('load'), page.getByRole('button', { name: 'Sign out' }).click()]);
        await page.goto(`${url}docs?lang=en`);
        await page.getByRole('link', { name: 'Sign in' }).click();
        await page.getByLabel('Token').fill(token);
        await page.getByLabel('Token').press('Enter');
        await page.waitForURL(`${url}docs?lang=en`);
        await page.locator('a[href$="openapi.json"]').click();
        await page.waitForURL(`${url}openapi.json`);
        const { servers } = await (await page.request.get(page.url())).json();
        assert.is(new URL(servers[0].url, page.url()).href, url);
        await close();

        // The browser asks for /favicon.ico by itself where a document names no icon.
        const lines = requests().trim().split('\n');
        const strays = lines.filter((line) => line.startsWith('404') || !line.includes(` ${prefix}`));
        assert.equal(
          strays.filter((line) => !/ \/(favicon\.ico|health) /.test(line)),
          [],
        );
      }),
    ),
  );
}

Nginx.run();
