/**
 * Checks the invariants of a queue (R89) against all rows of a committed table. They hold in an active queue after every batch:
 *
 * - Every record has metadata, and an open job has the state that follows from its timer and its position (jobState.ts).
 * - A job that has ended has no timer, no waiting letter and no unique key, and no worker gets it.
 * - Each letter that is being replayed belongs to one open job.
 * - The letter that an ended job names is not being replayed.
 * - Unless a shared stream is leased, its position stands before an open job, or at its end.
 * - At most one job has a unique key.
 * - Each stream of steps belongs to a job, and no worker gets it. A parked job lacks messages there (R157, R159).
 * - The counts are the numbers of records in each state, except that the dead jobs are the open letters and the dying jobs.
 */
import * as assert from 'uvu/assert';
import {
  isActive,
  type JobRow,
  jobAt,
  positionOf,
  recordsIn,
  stateOf,
  stepsOf,
  type Table,
  timerOf,
} from '../../../database/reading/jobState.ts';
import { holdsSteps } from '../../../database/reading/jobSteps.ts';
import { isParked } from '../../../database/schema/groupRows.ts';
import { isOpen, storedStates } from '../../../database/schema/jobMetadata.ts';
import { folderOf, isOrderedFolder, siblingOf } from '../../../database/schema/jobNames.ts';
import { timersOf } from '../../../database/schema/timers.ts';
import type { Group } from '../../../database/table/groups/group.ts';
import { rangeBelow } from '../../../database/table/streams/streamMap.ts';

export function audit(table: Table, queue: string): void {
  const group = table.groups.named(queue)!;
  if (!isActive(group)) return;
  const rows = Array.from(table.streams.within(rangeBelow(`jobs/${queue}/`)), ({ row }) => row);
  const records = rows.filter(({ name }) => !folderOf(name) && !holdsSteps(table, name)) as JobRow[];
  for (const record of records) {
    const { id, name, job, count } = record;
    assert.ok(job, `${name} has no mark`);
    const position = positionOf(group, record);
    const about = `${name} ${JSON.stringify([job, position])}`;
    auditSteps(table, group, record, about);
    if (!isOpen(job)) {
      const isAtRest = !table.timers.hasAny(id) && group.lagOf(table.streams.get(id)!) === 0;
      assert.ok(isAtRest && job.unique === undefined, `a job has ended, but may run: ${about}`);
      if (job.letter) assert.not.ok(group.letters.isReplaying(job.letter), `an ended job is being replayed: ${about}`);
      continue;
    }
    assert.is(job.state, stateOf(table, group, record), about);
    const willRun = job.letter
      ? group.letters.taken.get(job.letter.count)?.waitsIn === position.stream
      : timerOf(table, record) || (job.copy?.count ?? (job.line ? 0 : count)) > position.count;
    assert.ok(willRun, `an open job will never run: ${about}`);
    if (job.unique) assert.is(table.jobs.withKey(queue, job.unique), id, `two jobs have one key: ${about}`);
    if (job.copy) assert.is(table.jobs.withCopy(job.line!, job.copy.count), id, about);
  }
  assert.is(table.jobs.countWithSteps(queue), records.filter(({ job }) => isOpen(job) && job.hasStoredStep).length);
  for (const state of storedStates) {
    const names = records.filter(({ job }) => job.state === state).map(({ name }) => name);
    assert.equal(
      [table.jobs.countOf(queue, state), Array.from(recordsIn(table, queue, state), ({ name }) => name)],
      [names.length, names],
    );
  }
  for (const [stream, letters] of group.letters.waiting)
    for (const letter of letters)
      assert.ok(
        jobAt(table, { ...group.positionIn(stream), letter }),
        `the letter ${letter.offset} waits without a job`,
      );
  for (const { id, name, count, cut } of rows) {
    const folder = folderOf(name);
    const position = group.positionIn(id);
    if (isOrderedFolder(folder) && !position.lease && position.count < count)
      assert.ok(jobAt(table, position), `${name} waits for no job`);
    if (isParked(position)) assert.ok(jobAt(table, position), `${name} is parked without a job`);
    if (folder === 'attempts')
      assert.ok(table.named(siblingOf(name))?.job?.hasAttempts && count - cut.count <= 20, `${name} has leaked`);
    if (isOrderedFolder(folder) && folder !== 'schedules')
      for (const timer of timersOf(table.timers.all, id))
        assert.is(
          table.named(`jobs/${queue}/${timer.name}`)?.job?.state,
          'delayed',
          `a stray timer ${timer.name} in ${name}`,
        );
  }
}

function auditSteps(table: Table, group: Group, record: JobRow, about: string): void {
  const { id, job } = record;
  const position = positionOf(group, record);
  const steps = stepsOf(table, record);
  assert.is(steps !== undefined, job.hasSteps === true, `the metadata is wrong about the steps: ${about}`);
  if (steps) assert.is(group.lagOf(table.streams.get(steps.id)!), 0, `a worker would get the steps of ${about}`);
  if (isParked(position) && jobAt(table, position)?.id === id)
    assert.ok((steps?.count ?? 0) < position.wakeCount!, `a wake-up was lost: ${about}`);
}
