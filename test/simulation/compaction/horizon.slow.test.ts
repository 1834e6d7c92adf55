/** When a leader writes checkpoints for compaction (R151), and how far it moves the horizon (R131, R142). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Configuration } from '../../../protocol/membership/configuration.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';
import { append, create, remove } from '../../support/streamWorld.ts';
import { World } from '../namedStreamsWorld.ts';

const Horizon = suite('the horizon');

const quietMs = 500;
const followerPatienceMs = 20_000;
const streamSizes = { quietGarbageBytes: 16 * 1024, quietMs, followerPatienceMs, fileOverheadBytes: 256 };

class Log extends World {
  constructor(options: ClusterOptions = {}) {
    super(1, { segmentBytes: 64 * 1024, ...options, streamSizes: { ...streamSizes, ...options.streamSizes } });
  }

  get configurations(): readonly Configuration[] {
    return this.cluster.invariants.configurations;
  }
  get newest(): Configuration {
    return this.configurations.at(-1)!;
  }
  /** Where each checkpoint begins. */
  get checkpoints(): number[] {
    return [...new Set(this.configurations.map(({ tableFrom }) => tableFrom))].filter((index) => index > 0);
  }

  /** Writes and deletes more than a quiet log tolerates. Returns the index of the deletion. */
  async makeGarbage(at = 3): Promise<number> {
    assert.is(await this.written(at, create('garbage')), 'done');
    for (let i = 0; i < 20; i++) await this.written(at, append('garbage', {}, `"${'x'.repeat(2000)}"`));
    assert.is(await this.written(at, remove('garbage')), 'done');
    return this.view(at).commitIndex;
  }
  async rest(): Promise<void> {
    await this.run(4 * quietMs);
  }
  async staysIdle(): Promise<void> {
    const count = this.configurations.length;
    await this.run(20 * quietMs);
    assert.is(this.configurations.length, count, 'an idle log has got another configuration');
  }
}

Horizon('passes the garbage of a quiet log after one pair of checkpoints, and the log then stays idle', async () => {
  const log = new Log();
  const deletion = await log.makeGarbage();
  await log.rest();
  assert.equal([log.checkpoints.length, log.newest.horizon], [3, deletion + 1]);
  await log.staysIdle();
  log.restartAll();
  await log.staysIdle();
});

Horizon('passes large checkpoints once their rows are deleted, but writes none while the rows stay', async () => {
  const log = new Log({ streamSizes: { partBytes: 8000 } });
  const names = Array.from({ length: 60 }, (_, i) => `${i}`.padEnd(250, 'x'));
  for (const name of names) await log.written(3, create(name));
  await log.makeGarbage();
  await log.makeGarbage();
  await log.rest();
  await log.staysIdle();
  const { tableFrom } = log.newest;
  assert.is(log.checkpoints.length, 3);
  for (const name of names) await log.written(3, remove(name));
  await log.rest();
  assert.ok(log.newest.horizon > tableFrom);
  await log.staysIdle();
});

Horizon('gets no checkpoint for plain messages, which are always live', async () => {
  const log = new Log();
  await log.written(3, create('a'));
  log.fill(40);
  await log.rest();
  assert.is(log.checkpoints.length, 1);
});

Horizon('passes garbage that was written just before all nodes restarted', async () => {
  const log = new Log();
  const deletion = await log.makeGarbage();
  log.restartAll();
  await log.rest();
  assert.ok(log.newest.horizon > deletion);
});

Horizon('waits for a follower that is down, and moves on when that has caught up', async () => {
  const log = new Log();
  log.cluster.crash(1);
  const deletion = await log.makeGarbage();
  await log.rest();
  assert.equal(log.newest.horizonHold, { cause: 'follower', node: 1 });
  assert.ok(log.newest.horizon <= log.checkpoints[0]!);
  await log.staysIdle();
  log.cluster.start(1);
  await log.rest();
  assert.equal([log.newest.horizon, log.newest.horizonHold], [deletion + 1, null]);
});

Horizon('waits for a dead follower under a new leader too, but no longer than it would have', async () => {
  const log = new Log({ voters: [1, 2, 3, 4, 5] });
  log.cluster.crash(1);
  const diedAt = log.cluster.clock.now();
  const deletion = await log.makeGarbage(5);
  await log.run(followerPatienceMs / 2);
  log.cluster.stop(5);
  await log.rest();
  assert.equal([log.cluster.node(4).facade.status().role, log.newest.horizonHold?.node], ['leading', 1]);
  await log.run(diedAt + followerPatienceMs + 200 - log.cluster.clock.now());
  assert.equal([log.newest.horizon, log.newest.horizonHold], [deletion + 1, null]);
});

Horizon('waits for no follower, and for no quiet moment, while a disk is filling up', async () => {
  const log = new Log({ totalBytes: 6 * 64 * 1024, streamSizes: { quietMs: 2_000 } });
  log.cluster.crash(1);
  const lost = log.view(3).commitIndex;
  for (let i = 0; i < 12; i++) {
    await log.makeGarbage();
    await log.run(200);
  }
  assert.ok(log.newest.horizon > lost + 1);
});

Horizon('never passes the parts of a copy that a trim is still making', async () => {
  const log = new Log({ streamSizes: { partBytes: 2000, checkpointGapBytes: 3000, followerPatienceMs: 0 } });
  await log.written(3, create('kept', { keep: true }));
  for (let i = 0; i < 20; i++) await log.written(3, append('kept', {}, `"${'x'.repeat(2000)}"`));
  const messages = await log.texts(3, 'kept');
  log.fill(1);
  log.trimAll(3);
  await log.rest();
  assert.ok(log.configurations.some(({ horizonHold }) => horizonHold?.cause === 'trim'));
  log.restartAll();
  assert.is(await log.texts(1, 'kept'), messages);
});

Horizon('waits for the archive while its store is down, and under a leader without ARCHIVE_URL', async () => {
  const log = new Log({ archive: {} });
  const { cluster } = log;
  await log.rest();
  cluster.bucket.faults.isDown = true;
  const deletion = await log.makeGarbage();
  await log.rest();
  assert.equal([log.newest.horizon, log.newest.horizonHold?.cause], [0, 'archive']);
  cluster.withoutArchive.add(3);
  cluster.crash(3);
  cluster.start(3);
  cluster.settleLeader(3, 60_000);
  cluster.bucket.heal();
  await log.staysIdle();
  assert.is(log.newest.horizon, 0);
  cluster.stop(3);
  await log.rest();
  assert.equal([log.newest.horizon, log.newest.horizonHold], [deletion + 1, null]);
});

Horizon('stays while a node leads that has compaction turned off', async () => {
  const log = new Log({ withoutCompaction: [3], streamSizes: { checkpointGapBytes: 10_000 } });
  await log.makeGarbage();
  await log.rest();
  assert.equal([log.newest.horizon, log.newest.horizonHold], [0, { cause: 'setting', node: 3 }]);
  log.cluster.stop(3);
  await log.rest();
  assert.equal([log.newest.horizon, log.newest.horizonHold], [log.checkpoints.at(-2), null]);
});

Horizon('is followed by the floor of short-lived keys, with one entry, once those have expired', async () => {
  const lastMs = 8_000;
  const log = new Log({ keyMemory: { volumes: 4, marks: 1000, lastMs } });
  await log.until(log.write(3, [create('a')], '~1~session:1'));
  const keyed = log.view(3).commitIndex;
  await log.makeGarbage();
  await log.rest();
  const count = log.configurations.length;
  assert.ok(log.newest.shortKeyFloor.index < keyed);
  await log.run(lastMs);
  assert.equal([log.newest.shortKeyFloor.index >= keyed, log.configurations.length], [true, count + 1]);
  await log.staysIdle();
});

Horizon.run();
