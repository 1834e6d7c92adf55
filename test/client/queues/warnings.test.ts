import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { asRecord } from '../../../protocol/unknown.ts';
import { untilTrue } from '../../support/waiting.ts';
import { clientTests } from '../world.ts';

const Warnings = suite('queues: warnings for a producer');
const test = clientTests(Warnings);

test(
  'keepFinished gets a warning only once the workers are known to keep less',
  async ({ log, client }) => {
    const warningsFor = async (seconds: number): Promise<string[]> => {
      const { log, notices } = client();
      await log.queue('q', { keepFinished: { seconds } }).add(1);
      return notices;
    };
    assert.equal(await warningsFor(604_800), []);

    const queue = log.queue('q', { keepFinished: { seconds: 172_800 } });
    queue.work(() => {});
    await (await queue.add(2)).result();
    assert.equal(await warningsFor(172_800), []);
    assert.match((await warningsFor(604_800)).join(), /after 172800 seconds .* where you call work/);
  },
  { nodes: 1 },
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
  },
  { nodes: 1 },
);

Warnings.run();
