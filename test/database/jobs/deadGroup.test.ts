/** The leader retires the group `QUEUE.dead`, which old folders and backups contain, and workers of 0.13.0 ask for (R93). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { beginPhase } from '../../../database/decide/jobs/declaring.ts';
import { migrateQueue, migrationOfQueues } from '../../../database/decide/jobs/migration/deadGroup.ts';
import type { GroupRow } from '../../../database/schema/groupRows.ts';
import { deletionMark } from '../../../database/schema/jobMetadata.ts';
import { keptAppend, type StreamRequest } from '../../../database/schema/requests.ts';
import { putGroup } from '../../support/streamWorld.ts';
import { Leader } from '../assertions/leader.ts';

const DeadGroup = suite('the group QUEUE.dead');
const librarySettings = { tries: 0, maxBackoffMs: 5_000 };
const keep = { keepSeconds: 60, keepStreams: null };

/** It begins with the active queue `q`. */
class World extends Leader {
  rowOf(name: string): GroupRow | undefined {
    return this.table.groups.named(name)?.row;
  }
  get state() {
    const { queue, isPaused } = this.rowOf('q')!;
    return { phase: queue?.phase, isPaused, hasDeadGroup: this.rowOf('q.dead') !== undefined };
  }
  ask(head: StreamRequest): void {
    this.write({ head, messages: [] });
  }
  append(name: string): void {
    this.write({ head: keptAppend(name), messages: [Buffer.from('{"value":1}')] });
  }
  control(name: string, action: 'pause' | 'resume'): void {
    this.ask({ kind: 'control', group: this.rowOf(name)!.id, action, stream: null });
  }
  putDeadGroup(settings: object = librarySettings): void {
    this.write(putGroup('q.dead', 'dead/q', settings));
  }
  setRestoring(isRestoring: boolean): void {
    this.ask({ kind: 'putQueue', name: 'q', keep, isRestoring });
  }

  /** Logs the rows as a leader of an earlier release has left them. */
  store(own: Partial<GroupRow>, dead: Partial<GroupRow> = {}): void {
    const { queue, ...plain } = this.rowOf('q')!;
    const names = { id: this.moment.at, name: 'q.dead', streams: 'dead/q' };
    this.log({ kind: 'group', row: { ...plain, ...names, ...librarySettings, ...dead }, isFromNow: false });
    this.log({ kind: 'group', row: { ...plain, ...own }, isFromNow: false });
  }
  takeOver(): void {
    migrationOfQueues(this.table)?.(this);
  }
  endSweep(): void {
    const group = this.table.groups.named('q')!;
    beginPhase(this, group, 'active');
    migrateQueue(this, group);
  }
}

const active = { phase: 'active', since: 1, keep } as const;
const suspended = { ...active, phase: 'suspended' } as const;

DeadGroup('cannot be created for an active queue', () => {
  const world = new World();
  world.putDeadGroup();
  assert.is(world.state.hasDeadGroup, false);
});

DeadGroup(
  "is a program's own with other settings: it gets the letters, and neither a worker nor a leader takes it away",
  () => {
    const world = new World();
    world.putDeadGroup({ tries: 3 });
    world.append('dead/q');
    world.putDeadGroup();
    world.control('q.dead', 'pause');
    world.takeOver();
    const { row, lag } = world.table.groups.named('q.dead')!;
    assert.equal([row.tries, lag, world.state], [3, 1, { phase: 'active', isPaused: false, hasDeadGroup: true }]);
  },
);

for (const isPaused of [false, true])
  DeadGroup(`of an active queue is deleted by a new leader (paused: ${isPaused})`, () => {
    const world = new World();
    world.append('dead/q');
    world.store({ queue: active, isPaused });
    world.takeOver();
    assert.equal(world.state, { phase: 'active', isPaused, hasDeadGroup: false });
    assert.is(migrationOfQueues(world.table), undefined);
  });

for (const isPaused of [false, true])
  DeadGroup(`declares a stored queue, and stays until its sweep ends (paused: ${isPaused})`, () => {
    const world = new World();
    world.append('dead/q');
    world.store({}, { isPaused });
    world.takeOver();
    assert.equal(world.state, { phase: 'sweeping', isPaused, hasDeadGroup: true });
    world.endSweep();
    assert.equal(world.state, { phase: 'active', isPaused, hasDeadGroup: false });
  });

DeadGroup('passes its stored pause on to the queue, which becomes ready', () => {
  const world = new World();
  world.store({ queue: suspended }, { isPaused: true });
  world.takeOver();
  assert.equal(world.state, { phase: 'restored', isPaused: true, hasDeadGroup: true });
  world.endSweep();
  world.control('q', 'resume');
  assert.equal(world.state, { phase: 'active', isPaused: false, hasDeadGroup: false });
});

DeadGroup('that was paused together with a queue of jobs leaves that ready and paused, until one resume', () => {
  const world = new World();
  world.append('jobs/q/waiting');
  world.store({ queue: suspended, isPaused: true }, { isPaused: true });
  world.takeOver();
  world.endSweep();
  assert.equal(world.state, { phase: 'active', isPaused: true, hasDeadGroup: false });
  world.control('q', 'resume');
  assert.is(world.state.isPaused, false);
});

for (const resumed of ['q', 'q.dead'])
  DeadGroup(`that was paused together with its empty queue releases that when ${resumed} is resumed`, () => {
    const world = new World();
    world.store({ queue: suspended, isPaused: true }, { isPaused: true });
    world.takeOver();
    assert.is(world.state.phase, 'suspended');
    world.control(resumed, 'resume');
    assert.equal(world.state, { phase: 'restored', isPaused: resumed !== 'q', hasDeadGroup: true });
  });

DeadGroup('does not release a queue that is being deleted', () => {
  const world = new World();
  world.store({ queue: { ...suspended, keep: deletionMark } }, { isPaused: true });
  world.takeOver();
  world.control('q.dead', 'resume');
  assert.is(world.state.phase, 'suspended');
});

DeadGroup('lasts for the whole of a restore, even if a worker has declared the queue and the leader changes', () => {
  const world = new World();
  world.control('q', 'pause');
  world.putDeadGroup();
  world.control('q.dead', 'pause');
  world.takeOver();
  world.setRestoring(true);
  world.append('restore-0123456789abcdef');
  world.append('dead/q');
  world.takeOver();
  world.control('q', 'resume');
  assert.is(world.state.phase, 'suspended', 'an early resume does not release it');
  world.control('q', 'pause');
  world.setRestoring(false);
  world.endSweep();
  world.control('q.dead', 'resume');
  world.takeOver();
  assert.equal(world.state, { phase: 'active', isPaused: true, hasDeadGroup: true });
  world.control('q', 'resume');
  assert.equal(world.state, { phase: 'active', isPaused: false, hasDeadGroup: false });
});

DeadGroup.run();
