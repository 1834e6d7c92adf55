/** A page that follows a job with an `EventSource`, through a reload, a retry and the death of the leader that serves it. */
import { request } from 'node:http';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { hasBrowser, inBrowser } from '../../support/browser.ts';
import { withServer } from '../../support/loopbackServer.ts';
import { RealCluster } from '../../support/realCluster.ts';
import { gate } from '../steps/jobs.ts';

const Following = suite('following a job in a browser');

const html = `<!doctype html><output></output><script>
  const seen = JSON.parse(sessionStorage.seen ?? '[]');
  const show = () => (document.querySelector('output').textContent = seen.map(({ type, value }) => value ?? type).join(' '));
  const after = seen.length > 0 ? '&after=' + seen.at(-1).offset : '';
  const source = new EventSource('/v1/queues/answers/job/events?id=a' + after);
  source.onmessage = ({ data }) => {
    seen.push(JSON.parse(data));
    sessionStorage.seen = JSON.stringify(seen);
    if (seen.at(-1).type === 'end') source.close();
    show();
  };
  show();
</script>`;

(hasBrowser() ? Following : Following.skip)('the page misses nothing, and gets nothing twice', async () => {
  const cluster = await RealCluster.plan({});
  cluster.start();
  const log = connect(
    cluster.nodes.map(({ port }) => `http://127.0.0.1:${port}`),
    { notice: () => {} },
  );
  try {
    await cluster.ready();
    const leader = await cluster.leader();
    const [reloaded, killed] = [gate(), gate()];
    const answers = log.queue('answers');
    await answers.add(1, { id: 'a' });
    answers.work(
      async ({ emit, failures }) => {
        emit(failures === 0 ? 'one' : 'three');
        await (failures === 0 ? reloaded : killed).opened;
        emit(failures === 0 ? 'two' : 'four');
        if (failures === 0) throw new Error('the model is down');
      },
      { backoffMs: 0 },
    );
    // The application's server forwards to the first leader for as long as that lives, as a load balancer would.
    const serve: Parameters<typeof withServer>[0] = (req, res) => {
      if (!req.url?.startsWith('/v1/')) return void res.writeHead(200, { 'Content-Type': 'text/html' }).end(html);
      const { port } = [leader, ...cluster.nodes].find(({ running }) => running) ?? leader;
      const forwarded = request({ host: '127.0.0.1', port, path: req.url, headers: req.headers }, (answer) => {
        answer.on('error', () => res.destroy()).pipe(res.writeHead(answer.statusCode ?? 502, answer.headers));
      });
      forwarded.on('error', () => res.destroy()).end();
      res.on('close', () => forwarded.destroy());
    };
    await withServer(serve, (url) =>
      inBrowser(async (browser) => {
        const page = await browser.newPage();
        const shows = (text: string) => page.locator('output', { hasText: text }).waitFor({ timeout: 60_000 });
        await page.goto(url);
        await shows('one');
        await page.reload();
        reloaded.open();
        await shows('three');
        await leader.kill();
        killed.open();
        await shows('end');
        assert.is(await page.locator('output').innerText(), 'one two reset three four end');
      }),
    );
  } finally {
    await log.close({ timeoutMs: 0 });
    await cluster.end();
  }
});

Following.run();
