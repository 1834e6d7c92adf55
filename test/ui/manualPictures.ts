/**
 * `node test/ui/manualPictures.ts`: retakes the pictures of a queue, a job's steps and a workflow in docs/pictures, or only the
 * named ones. Their nodes run in this process, so that an hour of a queue's history takes seconds.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { connect, type Log } from '../../client/node.ts';
import { savePng } from '../../scripts/demo/picture.ts';
import type { TestCluster } from '../../testing/cluster.ts';
import { inBrowser, visitOf } from '../support/browser.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { placeOrder } from './stepsWorld.ts';
import { openShop } from './workflowsWorld.ts';

/** Charts are drawn within this time. */
const drawnMs = 4_000;

/** Sends receipts for an hour, near whose end the mail server is down for six minutes. */
async function sendMails(log: Log<string>, cluster: TestCluster): Promise<void> {
  const mails = log.queue<{ order: number }>('mails');
  let isDown = false;
  mails.work(
    async ({ value: { order } }) => {
      await pause(20);
      if (isDown && order % 4 > 0) throw new Error('the mail server answered 503');
      if (order > 1_400 && order % 131 === 0) throw new TypeError(`order ${order} has no address`);
    },
    { tries: 3, backoffMs: 10, worker: 'mailer-1', concurrency: 30 },
  );
  let next = 1_000;
  for (let minute = 0; minute <= 60; minute++) {
    cluster.jump(60_000);
    isDown = minute >= 50 && minute < 56;
    const length = 9 + ((minute * 7) % 5) + Math.round(3 * Math.sin(minute / 8));
    const jobs = await mails.addAll(
      Array.from({ length }, () => ({ order: next++ })),
      ({ order }) => ({ id: `receipt-${order}`, tenant: order % 3 > 0 ? 'acme' : 'globex' }),
    );
    await Promise.allSettled(jobs.map((job) => job.result()));
  }
}

const scenes = [
  { name: 'queue', hash: 'queues/mails', width: 1_280, height: 1_260, play: sendMails },
  {
    name: 'steps',
    hash: 'queues/orders/17',
    width: 900,
    height: 1_100,
    play: (log: Log<string>) => placeOrder(log, ['tea', 'cake', 'jam'], 400),
    part: '.job-steps',
  },
  { name: 'workflow', hash: 'workflows/orders/1234', width: 1_280, height: 960, play: openShop },
];

const named = process.argv.slice(2);
const chosen = scenes.filter(({ name }) => named.length === 0 || named.includes(name));

for (const { name, hash, play, part, ...size } of chosen)
  await withTestCluster({ nodes: 1 }, async (cluster) => {
    const log = connect(cluster.urls, { notice: () => {} });
    await play(log, cluster);
    await inBrowser(async (browser) => {
      const { page } = await visitOf(browser, `${cluster.urls[0]}/dashboard?lang=en#${hash}`, size);
      await pause(drawnMs);
      savePng('ffmpeg', await (part ? page.locator(part) : page).screenshot(), `docs/pictures/${name}.png`);
    });
    await log.close({ timeoutMs: 0 });
    process.stdout.write(`saved docs/pictures/${name}.png\n`);
  });
