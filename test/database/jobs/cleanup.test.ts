/** When the leader deletes finished jobs (R103). The simulated cluster also checks each deletion against a model (I38). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { raisedLimits, withLimits } from '../../../database/reading/jobCleanup.ts';
import { maxRaises, type QueueSettings } from '../../../database/schema/jobMetadata.ts';
import { generatedId } from '../../../database/schema/jobNames.ts';
import { keptAppend } from '../../../database/schema/requests.ts';
import { rangeBelow } from '../../../database/table/streams/streamMap.ts';
import { floorFormat, newestFormat } from '../../../protocol/formats/logFormats.ts';
import { jobSteps, QueueWorld, step } from '../../simulation/jobs/queueWorld.ts';

const Cleanup = suite('the cleanup of finished jobs');

const limits = (keepSeconds: number, keepStreams: number) => ({ keepSeconds, keepStreams });

class CleanupWorld extends QueueWorld {
  setLimits(seconds: number, count: number, isRestoring: boolean | null = null): Promise<string> {
    return this.ask(step({ kind: 'putQueue', name: 'q', keep: limits(seconds, count), isRestoring }));
  }
  /** A job in a sequence is a row, and any other is a slot. */
  async finish(ids: Iterable<string>, sequence?: string): Promise<void> {
    for (const id of ids) {
      await this.ask(...jobSteps(id, id, { sequence }));
      await this.complete((await this.claim())!);
    }
  }
  /** The ids of the jobs that are left after this time. Each run of a schedule is an `@`. */
  async leftAfter(ms: number): Promise<string> {
    await this.run(ms);
    assert.equal(this.cluster.violations, []);
    return Array.from(this.table.streams.within(rangeBelow('jobs/q/')), ({ row }) => row)
      .filter(({ job }) => job)
      .map(({ name, job }) => (job?.isRun ? '@' : name.slice('jobs/q/'.length)))
      .join('');
  }
}

Cleanup(
  'a raised time holds for the jobs that have finished, also after a restart and once it is lowered again',
  async () => {
    const world = new CleanupWorld(1);
    await world.setLimits(6, 100);
    await world.finish('a');
    await world.finish('b', 's');
    await world.setLimits(30, 100);
    assert.is(await world.leftAfter(7_000), 'ab');
    await world.setLimits(6, 100);
    await world.finish('c');
    await world.restartAll();
    assert.equal([await world.leftAfter(8_000), await world.leftAfter(20_000)], ['ab', '']);
  },
);

Cleanup('under a raised count, the earlier and the later jobs are counted together', async () => {
  const world = new CleanupWorld(1);
  await world.setLimits(3_600, 1);
  await world.finish('a');
  await world.finish('bc', 's');
  await world.setLimits(3_600, 4);
  assert.is(await world.leftAfter(6_000), 'abc');
  await world.finish('def');
  assert.is(await world.leftAfter(12_000), 'cdef');
});

Cleanup('the runs of a schedule push out only each other, even if they have died', async () => {
  const world = new CleanupWorld(1);
  await world.setLimits(3_600, 2);
  await world.finish('ab');
  for (let run = 0; run < 5; run++) {
    await world.ask(step(keptAppend('jobs/q/schedules/x', {}), { value: run }));
    const lease = (await world.claim())!;
    await (run % 2 === 0 ? world.complete(lease) : world.fail(lease, true));
    await world.run(100);
  }
  assert.is(await world.leftAfter(6_000), 'ab@@');
});

Cleanup('restored runs are counted apart too, and an id that only looks like that of a run is not', async () => {
  const world = new CleanupWorld(1);
  await world.setLimits(3_600, 2, true);
  const restore = (id: string, job: object) =>
    world.ask(step(keptAppend(`jobs/q/${id}`, { finish: limits(3_600, 2) }), job, { state: 'done' }));
  for (const id of ['a', 'b@2']) await restore(id, { value: 0 });
  for (const id of ['x@1', 'x@2', 'x@3']) await restore(id, { value: 0, schedule: 'x' });
  await world.run(6_000);
  await world.setLimits(3_600, 2, false);
  assert.is(await world.leftAfter(12_000), 'ab@2@@');
});

Cleanup('a queue remembers few raises, and forgets none that matters', () => {
  const moment = (at: number) => ({ at, now: 1, clock: 1 });
  let queue: QueueSettings = { phase: 'active', since: 0, keep: limits(0, 0) };
  for (let at = 1; at <= 20; at++) queue = withLimits(queue, limits(at, 100 - at), moment(at));
  assert.is(queue.raises?.length, maxRaises);
  assert.equal(
    [0, 18, 20].map((finishedAt) => raisedLimits(queue, limits(0, 0), finishedAt)),
    [limits(20, 99), limits(20, 81), limits(0, 0)],
  );
  assert.equal(withLimits(queue, limits(20, 99), moment(21)).raises, [{ at: 21, keep: limits(20, 99) }]);
});

const defaultCount = 2;

Cleanup('own ids outlast the default count once the log has been upgraded, and generated ids do not', async () => {
  const world = new CleanupWorld(1, { format: floorFormat, streamLimits: { defaultCount } });
  await world.setLimits(3_600, defaultCount);
  await world.finish('abc');
  assert.is(await world.leftAfter(6_000), 'bc');
  world.scenario.ordered(world.at, { format: newestFormat });
  await world.finish([generatedId('0', '1'), 'd', 'e', 'f']);
  assert.is(await world.leftAfter(6_000), 'bcdef');
});

Cleanup('own ids do not outlast a count that a program has set, even to the same number', async () => {
  const world = new CleanupWorld(1, { streamLimits: { defaultCount } });
  await world.setLimits(3_600, defaultCount);
  await world.finish('abcd');
  assert.is(await world.leftAfter(6_000), 'abcd');
  const keep = limits(3_600, defaultCount);
  await world.ask(step({ kind: 'putQueue', name: 'q', keep, hasSetCount: true, isRestoring: null }));
  assert.is(await world.leftAfter(12_000), 'cd');
});

Cleanup('the oldest own ids give way before the limit on streams would refuse a job', async () => {
  const world = new CleanupWorld(1, { streamLimits: { defaultCount, streams: 6 } });
  await world.setLimits(3_600, defaultCount);
  await world.finish('abcde');
  assert.is(await world.leftAfter(6_000), 'abcde');
  await world.finish('f');
  assert.is(await world.leftAfter(500), 'bcdef');
  await world.restartAll();
  await world.finish('g');
  assert.is(await world.leftAfter(6_000), 'cdefg');
});

Cleanup('own ids beyond the default count give way when the disks are short of space', async () => {
  const world = new CleanupWorld(1, { streamLimits: { defaultCount } });
  await world.setLimits(3_600, defaultCount);
  await world.finish('abcd');
  assert.is(await world.leftAfter(6_000), 'abcd');
  world.cluster.disk(2).faults.freeBytes = 0;
  assert.is(await world.leftAfter(12_000), 'cd');
});

Cleanup.run();
