/** Restores from an intact archive (R69). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { lastIdAt } from '../../../actors/restore/points.ts';
import { slow } from '../../support/seeds.ts';
import { contentsOf } from '../../support/streamWorld.ts';
import { adviceOf, anArchive, failed, Site, succeeded } from './world.ts';

const { site: lost, notes } = anArchive();
const { objects } = lost;
const [timeline = ''] = lost.timelines();
const billion = 1_000_000_000;

function tableOf({ facade }: Site): unknown {
  const view = facade.streams.view();
  return view.kind === 'view' ? contentsOf(view.table as Parameters<typeof contentsOf>[0]) : assert.unreachable();
}

const Restore = suite('a restore');

Restore('brings back ids, keys, streams and groups, and leaves trimmed history in the bucket', () => {
  const site = new Site(objects);
  assert.is(lastIdAt(succeeded(site.restore()).last), 1205);
  assert.equal(site.objects, objects);
  site.begin();
  assert.is(site.facade.cluster().firstId, 600);
  assert.is(site.facade.logId(), lost.facade.logId());
  assert.equal(site.cluster.messages(1), lost.cluster.messages(1));
  assert.equal(site.stream(1), notes);
  assert.equal(tableOf(site), tableOf(lost));
  assert.is(site.firstIdOf('keyed', 'key'), 1201);
  assert.is(site.firstIdOf('new'), billion);
});

Restore('stops before the batch with an id, and takes the start that was agreed there', () => {
  for (const [id, lastId, firstId] of [
    [1, 0, billion],
    [305, 300, 1],
    [911, 910, 600],
    [1204, 1203, 600],
    [1206, 1205, 600],
  ] as const) {
    const site = new Site(objects);
    assert.is(lastIdAt(succeeded(site.restore({ id })).last), lastId);
    site.begin();
    assert.is(site.facade.cluster().firstId, firstId);
    assert.equal(site.cluster.messages(1), lost.cluster.messages(1).slice(0, lastId));
    assert.is(site.firstIdOf('new'), billion);
  }
});

Restore('stops before the first write at a time or later', () => {
  for (const { answer } of [10, 70, 122].map((i) => lost.told[i]!)) {
    if (answer?.kind !== 'done') return assert.unreachable();
    const { last, next } = succeeded(new Site(objects).restore({ seconds: answer.physicalSeconds }));
    assert.is(last.nextId, answer.firstId);
    assert.is(next?.seconds, answer.physicalSeconds);
  }
});

Restore('leaps beyond every timeline of the log, and can restore a restored cluster', () => {
  const second = new Site(objects);
  succeeded(second.restore({ id: 901 }));
  second.begin().firstIdOf('second');
  second.run(2000);
  const newer = second.timelines().find((name) => name !== timeline);
  const verified = succeeded(second.verify(newer));
  assert.equal(verified.earlier, [timeline]);

  const again = new Site(second.objects);
  assert.is(succeeded(again.restore({ id: 101 }, timeline)).nextId, 2 * billion);
  again.begin().firstIdOf('again');
  assert.ok(again.cluster.messages(1).at(-1)!.lamport > verified.end.lamport);

  const third = new Site(second.objects);
  const advice = adviceOf(failed(third.restore({ id: 1 }, newer), 'does not reach back that far'));
  assert.equal(third.cluster.disk(1).names, []);
  assert.is(lastIdAt(succeeded(new Site(second.objects).restore(advice, newer)).last), 600);
  succeeded(third.restore(null, newer));
  third.begin();
  assert.equal(
    [1, 900, 901, billion].map((id) => third.message(1, id)),
    ['message 1', 'message 900', 'MESSAGE_GONE', 'second'],
  );
  assert.is(third.firstIdOf('third'), 2 * billion);
});

Restore('leaps beyond a restored cluster that has not archived its own leap, and ignores other logs', () => {
  const site = new Site(objects);
  site.objects.set(`${timeline.replace('-', '.00000000-')}/probe`, Buffer.from('probe\n'));
  site.objects.set('0000000000000000.00000000-00000000/probe', Buffer.from('probe\n'));
  for (const name of ['README', 'other/a', 'other/b']) site.objects.set(name, Buffer.alloc(1));
  assert.is(site.timelines().length, 3);
  assert.is(succeeded(site.restore(null, timeline)).nextId, 2 * billion);
});

Restore('leaves no folder that a node starts from when the power fails, and can be repeated', () => {
  const whole = new Site(objects);
  succeeded(whole.restore(null, timeline));
  let refusals = 0;
  for (let share = 0.2; share < 1; share += 0.07) {
    const site = new Site(objects);
    const disk = site.cluster.disk(1);
    const process = site.launch(site.restoring(null, timeline));
    site.run(share * whole.now);
    process.kill();
    disk.crash('power');
    if (disk.names.length > 0 && !disk.has('identity')) {
      site.cluster.start();
      site.until('the node fails', () => site.cluster.failures.length > 0);
      assert.match(site.cluster.failures[0]!.reason, 'a restore into this folder did not finish');
      refusals++;
    }
    if (!disk.has('identity')) succeeded(site.restore());
    assert.is(site.begin().message(1, 1205), lost.message(1, 1205));
  }
  assert.ok(refusals > 2);
});

Restore('does not touch a folder that has a log, even one without its identity', () => {
  const site = new Site(objects);
  const disk = site.cluster.disk(1);
  succeeded(site.restore());
  failed(site.restore(), 'not empty: it holds identity');
  disk.wipe('identity');
  const { names } = disk;
  failed(site.restore(), 'not empty: it holds segment-');
  assert.equal(disk.names, names);
});

slow(Restore)('and a verification work while the cluster goes on replacing deltas', () => {
  const live = new Site().begin();
  live.writeAlways(5);
  live.run(500);
  live.cluster.bucket.faults.slowMs = 100;
  for (let i = 0; i < 10; i++) {
    const lastId = live.facade.status().lastId;
    live.run(1000);
    assert.ok(lastIdAt(succeeded(live.verify()).end) >= lastId);
  }
});

Restore.run();
