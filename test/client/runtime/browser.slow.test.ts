/** The client in a cross-origin page, while its node is killed and while the browser is offline. */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { build } from 'esbuild';
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { Cable } from '../../../scripts/wan/cable.ts';
import type { TestCluster } from '../../../testing/cluster.ts';
import { freePort } from '../../../tools/harness/ports.ts';
import { hasBrowser, inBrowser } from '../../support/browser.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { until, untilTrue } from '../../support/waiting.ts';

const root = join(import.meta.dirname, '../../../');

/** The page's script. It follows the log, and writes when the test asks it to. */
const program = `
  import { connect } from 'distributed-log/client';
  import * as full from 'distributed-log/client/full';

  const log = connect(new URLSearchParams(location.search).getAll('node'));
  const seen = [];
  const told = [];
  let end = 'it follows';
  let count = 0;
  const follow = async () => {
    for await (const { id, text } of log.follow()) seen.push([id, text]);
  };
  follow().then(() => (end = 'it ended'), (error) => (end = String(error)));
  const write = async (more) => {
    for (; more > 0; more--) {
      const text = 'page ' + ++count;
      told.push([(await log.append(text)).id, text]);
    }
  };
  const whole = full.connect(new URLSearchParams(location.search).getAll('node'));
  const stream = (length) => whole.appendFrom(Array.from({ length }, (_, i) => 'frame ' + i), { session: 'page' });
  const useNamedStreams = async () => {
    const room = log.stream('chat/té');
    const tail = await room.append([{ text: 'hello' }], { expected: '-1' });
    const follower = log.stream('chat/*').follow({ after: tail })[Symbol.asyncIterator]();
    const live = follower.next();
    await log.appendAll([{ stream: 'chat/bytes', values: [Uint8Array.of(0, 255)] }, { stream: 'chat/té', values: [2] }]);
    const conflict = await room.append([3], { expected: tail }).catch(({ code }) => code);
    const values = [];
    for await (const { value } of room.read({ last: 5 })) values.push(value);
    const bytes = [...(await live).value.value];
    await follower.return();
    await room.delete();
    return { conflict, values, bytes, deleted: await room.delete().catch(({ code }) => code) };
  };
  const consume = async () => {
    await log.stream('jobs').append([21]);
    let worker;
    const pool = whole.consume('doubling', { streams: 'jobs' }, async ({ value }) => {
      const status = await fetch(new URLSearchParams(location.search).getAll('node').at(-1) + '/v1/groups/doubling');
      worker = (await status.json()).behind[0].worker;
      pool.stop();
      return [{ stream: 'doubled', values: [2 * value] }];
    });
    await pool.done;
    for await (const { value } of log.stream('doubled').read()) return worker + ' ' + value;
  };
  const useQueue = async () => {
    const squares = log.queue('squares');
    const job = await squares.add(7, { id: 'té/7', sequence: 'page' });
    const late = await squares.add(8, { afterMs: 3_600_000 });
    const { isNew } = await squares.add(9, { id: job.id });
    const seen = [await job.result(), await job.status(), isNew, (await late.status()).state, await late.cancel()];
    return [...seen, await late.result().catch(({ code }) => code)];
  };
  Object.assign(window, { log, seen, told, write, stream, useNamedStreams, consume, useQueue, end: () => end });
`;

interface Visit {
  readonly page: Page;
  readonly cluster: TestCluster;
  /** The connections from the page to the nodes. */
  readonly cables: readonly Cable[];
  /** The node of each live tail that the page has opened, in order. */
  readonly tails: readonly number[];
}

async function cableTo({ id, port }: { readonly id: number; readonly port: number }): Promise<Cable> {
  const cable = new Cable(0, id, await freePort(), port);
  await cable.open();
  return cable;
}

async function withPage(use: (visit: Visit) => Promise<void>): Promise<void> {
  const { outputFiles } = await build({
    stdin: { contents: program, resolveDir: root, loader: 'js' },
    bundle: true,
    format: 'esm',
    write: false,
  });
  const html = `<!doctype html><title>client</title><script type="module">${outputFiles[0]?.text}</script>`;
  const site = createServer((_, res) => res.setHeader('Content-Type', 'text/html').end(html));
  await new Promise<void>((resolve) => site.listen(0, '127.0.0.1', resolve));
  const origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
  try {
    await withTestCluster({ http: { allowedOrigins: [origin] } }, (cluster) =>
      inBrowser(async (browser) => {
        const cables = await Promise.all(cluster.nodes.map(cableTo));
        const tails: number[] = [];
        const page = await browser.newPage();
        page.on('request', (request) => {
          if (request.headers().accept !== 'text/event-stream') return;
          tails.push(cables.find(({ port }) => port === Number(new URL(request.url()).port))?.to ?? 0);
        });
        try {
          await page.goto(`${origin}/?${cables.map(({ port }) => `node=http://127.0.0.1:${port}`).join('&')}`);
          await use({ page, cluster, cables, tails });
        } finally {
          for (const cable of cables) cable.close();
        }
      }),
    );
  } finally {
    site.close();
  }
}

type Line = readonly [id: number, text: string];

/** Waits until the page has caught up, then returns what the page saw and what the log holds. */
async function bothLogs(
  page: Page,
  cluster: TestCluster,
): Promise<readonly [seen: readonly Line[], held: readonly Line[]]> {
  const held: Line[] = [];
  for await (const { id, text } of connect(cluster.urls).read({ linearizable: true })) held.push([id, text]);
  await untilTrue('the page to see all', async () => {
    assert.is(await page.evaluate('end()'), 'it follows');
    return (await page.evaluate<number>('seen.length')) >= held.length;
  });
  return [await page.evaluate<Line[]>('seen'), held];
}

const InPage = suite('the client in a browser');
const test = hasBrowser() ? InPage : InPage.skip;

test('neither misses nor duplicates messages when its node is killed, or when it goes offline and comes back', async () => {
  await withPage(async ({ page, cluster, cables, tails }) => {
    await page.evaluate('write(20)');
    const node = await until('the page to follow', () => cluster.nodes.find(({ id }) => id === tails.at(-1)));

    const writing = page.evaluate('write(100)');
    await untilTrue('some writes', () => page.evaluate<boolean>('told.length > 30'));
    await node.kill();
    await writing;
    assert.equal(...(await bothLogs(page, cluster)));
    assert.is.not(tails.at(-1), node.id);
    await node.start();
    await cluster.settle();

    const opened = tails.length;
    await page.context().setOffline(true); // This blocks new requests. The next line ends the open ones.
    for (const cable of cables) cable.reset();
    const late = page.evaluate('write(5)');
    const others = connect(cluster.urls);
    for (let i = 1; i <= 50; i++) await others.append(`another ${i}`);
    assert.is(await page.evaluate('told.length'), 120);
    await page.context().setOffline(false);
    await late;
    assert.equal(await page.evaluate('stream(500)'), { count: 500, next: 501 });

    const [seen, held] = await bothLogs(page, cluster);
    assert.equal(seen, held);
    assert.ok(tails.length > opened, 'nothing cut the tail');
    assert.is(seen.length, 20 + 100 + 5 + 50 + 500);
    const idOf = new Map(held.map(([id, text]) => [text, id]));
    for (const [id, text] of await page.evaluate<Line[]>('told')) assert.is(id, idOf.get(text), text);

    // Named streams need further methods and headers to be allowed across origins.
    assert.equal(await page.evaluate('useNamedStreams()'), {
      conflict: 'OFFSET_CONFLICT',
      values: [{ text: 'hello' }, 2],
      bytes: [0, 255],
      deleted: 'STREAM_NOT_FOUND',
    });
    const refusal = await page.evaluate('try { log.consume() } catch ({ message }) { message }');
    assert.match(String(refusal), 'import distributed-log/client/full');
    assert.match(await page.evaluate<string>('consume()'), /^worker-\w{6} 42$/);

    const squaring = others.queue<number, number>('squares').work(({ value }) => value ** 2);
    const ofQueue = await page.evaluate('useQueue()').finally(() => squaring.stop());
    assert.equal(ofQueue, [49, { state: 'done', result: 49 }, false, 'delayed', true, 'JOB_CANCELLED']);
    const noWorker = await page.evaluate("try { log.queue('squares').work(() => {}) } catch ({ message }) { message }");
    assert.match(String(noWorker), 'import distributed-log/client/full');
  });
});

InPage.run();
