import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { floorFormat } from '../../../protocol/formats/logFormats.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { run } from '../../command/running.ts';
import { untilTrue } from '../../support/waiting.ts';
import { clientTests, type World } from '../world.ts';

const Warnings = suite('queues: warnings for a producer');
const test = clientTests(Warnings);

const week = 604_800;

/** Starts a worker with these limits, and returns its notices. */
async function deploy({ client }: World, keepFinished?: { readonly seconds: number }): Promise<string> {
  const { log, notices } = client();
  const queue = log.queue('q', { keepFinished });
  const worker = queue.work(() => {});
  await (await queue.add(0)).result();
  await worker.stop();
  return notices.join();
}
const settingsOf = async ({ cluster }: World): Promise<Readonly<Record<string, unknown>>> =>
  asRecord(await (await fetch(`${cluster.nodes[0]?.url}/v1/queues/q`)).json());

test(
  "a producer's keepFinished raises the queue's limits, and no worker lowers them until an operator allows that",
  async (world) => {
    const { log, notices, cluster } = world;
    await deploy(world, { seconds: 60 });
    await log.queue('q').add(1);
    await log.queue('q', { keepFinished: { seconds: week } }).add(2);
    await log.queue('q', { keepFinished: { seconds: 5, count: 5 } }).add(3);
    assert.is(await deploy(world), '');
    assert.match(await deploy(world, { seconds: 60 }), /kept for 604800 seconds .* jobs q --keep-less/);
    assert.equal([(await settingsOf(world)).keep_finished, notices], [{ seconds: week, count: 100_000 }, []]);

    assert.is((await run([cluster.nodes[0]?.url as string], ['jobs', 'q', '--keep-less'])).code, 0);
    await deploy(world, { seconds: 60 });
    assert.equal((await settingsOf(world)).keep_finished, { seconds: 60, count: 100_000 });

    log.queue('q', { keepFinished: { count: 200_000 } }).prepare(4);
    await untilTrue('the raise', async () => asRecord((await settingsOf(world)).keep_finished).count === 200_000);
  },
  { nodes: 1 },
);

test(
  'before the upgrade, a producer gets a warning if the queue keeps less than it asks for',
  async (world) => {
    const warningsFor = async (seconds: number): Promise<string[]> => {
      const { log, notices } = world.client();
      await log.queue('q', { keepFinished: { seconds } }).add(1);
      return notices;
    };
    await deploy(world, { seconds: 172_800 });
    assert.equal(await warningsFor(172_800), []);
    assert.match((await warningsFor(week)).join(), /after 172800 seconds .* upgrade.* where you call work/);
  },
  { nodes: 1, node: { foundingFormat: floorFormat } },
);

test(
  'raised limits show at a job that has finished, and a worker that lowers them names --clean',
  async ({ log, client }) => {
    const deploy = async (seconds: number): Promise<string[]> => {
      const { log, notices } = client();
      const queue = log.queue('q', { keepFinished: { seconds } });
      const worker = queue.work(() => {});
      await (await queue.add(1, { id: `${seconds}` })).result();
      await worker.stop();
      return notices.filter((notice) => notice.includes('lowered'));
    };
    assert.equal([await deploy(600), await deploy(900)], [[], []]);
    assert.match((await deploy(700)).join(), /lowered from 900 seconds .* the 2 that have finished .* jobs q --clean/);
    const listed = (await log.listStreams({ prefix: 'jobs/q/' })).map(
      (job) => asRecord(asRecord(job).finish).keep_seconds,
    );
    assert.equal(listed, [900, 700, 900]);
  },
  { nodes: 1 },
);

test(
  'a schedule that is set again loses its priority, and says that it keeps its tenant',
  async ({ log, notices }) => {
    const queue = log.queue('q');
    await queue.schedule('a', 1, { cron: '0 3 * * *', tenant: 'acme', priority: 5 });
    await queue.schedule('b', 1, { cron: '0 3 * * *' });
    assert.equal(notices, []);
    await queue.schedule('a', 1, { cron: '0 3 * * *' });
    assert.is((await log.listStreams({ prefix: 'jobs/q/schedules/a' }))[0]?.priority ?? 3, 3);
    assert.match(notices.join(), /"a" of the queue q keeps its tenant "acme"/);
  },
  { nodes: 1 },
);

test(
  'a job gets a warning if another group has the name of its queue',
  async ({ log, notices }) => {
    log.consume('orders', { streams: 'orders/*' }, () => {});
    await untilTrue('the group', async () => (await log.listGroups()).length > 0);
    await log.queue('orders').add(1);
    assert.match(notices.join(), 'no worker can run the jobs of the queue orders');
    await log.queue('orders', { keepFinished: { count: 5 } }).add(2);
    assert.is(notices.length, 1);
  },
  { nodes: 1 },
);

Warnings.run();
