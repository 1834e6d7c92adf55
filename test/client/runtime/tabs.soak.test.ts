/** A browser has six HTTP connections to a host for all its tabs. Each tab's socket carries any number of replicas. */
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { built } from '../../../tools/harness/built.ts';
import { hasBrowser, inBrowser } from '../../support/browser.ts';
import { withServer } from '../../support/loopbackServer.ts';
import { tokensFor } from '../../support/nodeCalls.ts';
import { withTestCluster } from '../../support/testCluster.ts';

built();

const Tabs = suite('client: many tabs');

const resolveDir = join(import.meta.dirname, '../../../');
const stdin = { contents: "export { connect } from './dist/client/browser.js';", resolveDir };
const names = Array.from({ length: 20 }, (_, i) => `counters/${i}`);
const [guarded, auth = ''] = tokensFor(['read:counters/', 'write:counters/']);

(hasBrowser() ? Tabs : Tabs.skip)(
  'ten tabs with twenty replicas each send and follow, with a token and without HTTP',
  () => {
    const [script] = buildSync({ stdin, bundle: true, globalName: 'client', write: false }).outputFiles;
    return withServer(
      (_, res) => void res.setHeader('Content-Type', 'text/html').end(`<script>${script?.text}</script>`),
      (origin) =>
        withTestCluster({ ...guarded, http: { ...guarded.http, allowedOrigins: [origin] } }, ({ urls }) =>
          inBrowser(async (browser) => {
            const log = connect(urls, { auth });
            await log.appendAll(names.map((stream) => ({ stream, values: [0] })));
            await log.close();
            const context = await browser.newContext();
            const requests: string[] = [];
            context.on('request', (request) => request.url().includes('/v1/') && requests.push(request.url()));
            const pages = [];
            for (let i = 0; i < 10; i++) {
              const page = await context.newPage();
              await page.goto(origin);
              await page.evaluate(`(async () => {
              const log = client.connect(${JSON.stringify(urls)}, { auth: '${auth}' });
              const logic = { initial: 0, reduce: (sum, n) => sum + n };
              window.replicas = await Promise.all(${JSON.stringify(names)}.map((name) => log.state(name, logic)));
            })()`);
              pages.push(page);
            }
            for (const page of pages) await page.evaluate('Promise.all(replicas.map((replica) => replica.send(1)))');
            for (const page of pages) await page.waitForFunction('replicas.every(({ state }) => state === 10)');
            assert.equal(requests, []);
          }),
        ),
    );
  },
);

Tabs.run();
