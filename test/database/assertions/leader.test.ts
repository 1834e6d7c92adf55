import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { plainEnd } from '../../../database/schema/plainJobs.ts';
import { keptAppend } from '../../../database/schema/requests.ts';
import { jobSteps, noCleanup, step } from '../../simulation/jobs/queueWorld.ts';
import { Leader } from './leader.ts';

const Assertions = suite("the leader's assertions");

const tick = { kind: 'touch', id: 0, usedAt: 0 } as const;

Assertions('stop a draft that has missed a committed write', () => {
  const leader = new Leader();
  leader.commit();
  const { at } = leader.moment;
  leader.committed.apply([{ head: tick, messages: [] }], at);
  assert.throws(() => leader.table.apply([{ head: tick, messages: [] }], at + 1), /fallen behind/);
});

Assertions('stop an append to an unknown stream, which a committed table skips (R49)', () => {
  const leader = new Leader();
  leader.commit();
  const steps = [{ head: plainEnd('jobs/q/a', 1, 1, 'done', noCleanup), messages: [Buffer.from('{}')] }];
  assert.throws(() => leader.table.apply(steps, leader.moment.at), /a stream that it does not have/);
  leader.committed.apply(steps, leader.moment.at);
  assert.is(leader.committed.size, 0);
});

/** Cancels the delayed job `a`, and returns its state and the number of timers. */
function afterCancelling(leader: Leader): unknown[] {
  const { table, group } = leader;
  assert.is(table.timers.size, 1);
  const jobs = [table.named('jobs/q/a')?.id ?? 0];
  const request = { kind: 'actOnJobs', group, action: 'cancel', state: null, upTo: 0, cursor: null } as const;
  leader.write(step({ ...request, jobs, letters: [] }, 'the call'));
  return [table.named('jobs/q/a')?.job?.state, table.timers.size];
}

Assertions('hold when a delayed job is cancelled in a sequence that is beyond its size limit', () => {
  const leader = new Leader();
  leader.write(...jobSteps('first', 'x'.repeat(500), { sequence: 's' }));
  leader.write(...jobSteps('a', 1, { sequence: 's', afterMs: 1_000 }));
  leader.limits = { ...leader.limits, keptBytes: 400 };
  assert.equal(afterCancelling(leader), ['cancelled', 0]);
});

Assertions('hold when a delayed job is cancelled whose record has another content type', () => {
  const leader = new Leader();
  const timers = [{ name: 'run', value: '{}', ms: 1_000, isDelay: true }];
  leader.write(step(keptAppend('jobs/q/a', { contentType: 'text/plain', finish: noCleanup, timers }), { value: 1 }));
  assert.equal(afterCancelling(leader), ['cancelled', 0]);
});

Assertions.run();
