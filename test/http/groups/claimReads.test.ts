import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { RangeResult } from '../../../actors/facade.ts';
import type { StreamRange } from '../../../database/reading/reading.ts';
import type { ClaimPorts } from '../../../http/groups/claimPorts.ts';
import { readLeases } from '../../../http/groups/claimReads.ts';
import type { GrantedLease } from '../../../http/leases/leases.ts';
import { run, type Task, wait } from '../../../protocol/task.ts';

const ClaimReads = suite("a claim's reads");

/** Streams with a lower id begin in the archive. */
const localStart = 100;

/** Each lease needs the ranges with these ids, one after another. It is known by the first. */
function reading(...leases: (readonly number[])[]) {
  const reads: { readonly ids: number[]; readonly end: (results: RangeResult[]) => void }[] = [];
  const ended: number[] = [];
  const ports = {
    clock: { now: () => 0 },
    queue: { archiveHungAt: Number.NEGATIVE_INFINITY },
    view: () => ({ kind: 'view', start: 1, localStart }),
    read: (ranges: readonly StreamRange[]) =>
      wait<RangeResult[]>((end) => reads.push({ ids: ranges.map(({ id }) => id), end })),
    spawn: run,
  } as unknown as ClaimPorts;
  const leaseOn = (ids: readonly number[]) => ({
    position: { stream: ids[0] },
    *read() {
      for (const id of ids) yield { id, after: 0, tail: 1000, maxBytes: 1 };
      return null;
    },
  });
  function* ending({ position }: GrantedLease): Task {
    yield* wait((done) => done(void ended.push(position.stream)));
  }
  const state = { isDone: false };
  run(readLeases(ports, leases.map(leaseOn) as unknown as GrantedLease[], ending), () => {
    state.isDone = true;
  });
  /** Ends the read with this number, with results for its first `count` ranges. */
  const answer = (read: number, count: number): void => reads[read]?.end(Array(count).fill([]));
  return { asked: () => reads.map(({ ids }) => ids), answer, ended, state };
}

ClaimReads('one read serves all leases, and the next has the ranges that it left out or led to', () => {
  const { asked, answer, ended, state } = reading([101, 111], [102], [103]);
  answer(0, 2);
  answer(1, 2);
  assert.equal(asked(), [
    [101, 102, 103],
    [111, 103],
  ]);
  assert.equal(ended, [102, 101, 103]);
  assert.ok(state.isDone);
});

ClaimReads('leases that wait for the archive do so side by side, and hold up no other', () => {
  const { asked, answer, ended, state } = reading([1], [101], [2], [102, 3]);
  assert.equal(asked(), [[101, 102], [1], [2]]);
  answer(2, 1);
  assert.equal(ended, [2]);
  answer(0, 2);
  assert.equal(ended, [2, 101]);
  answer(1, 1);
  assert.not.ok(state.isDone);
  answer(3, 1);
  assert.equal(ended, [2, 101, 1, 102]);
  assert.ok(state.isDone);
});

ClaimReads.run();
