/** The rate limit for new idempotency keys: no key is evicted too early, whichever node leads (R10c). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { KeyRateLimiter } from '../../../protocol/dedup/keyRoom.ts';
import type { KeyMemory } from '../../../protocol/dedup/keyTable.ts';
import { SeededRandom } from '../../support/seededRandom.ts';

const Room = suite('the rate limit for idempotency keys');

const memory: KeyMemory = { volumes: 5, marks: 1600, lastMs: 10_000 };
const sure = (memory.volumes - 1) * memory.marks;

Room('allows an initial burst, and then a steady rate', () => {
  const room = new KeyRateLimiter(memory, 0, 0);
  const take = (now: number): number => {
    let taken = 0;
    for (; room.isLeft(0, now); taken++) room.committed(1, now);
    return taken;
  };
  assert.is(take(0), sure / 8);
  assert.is(take(0), 0);
  const each = [1, 2, 3, 4].map((second) => take(second * 1000));
  for (const taken of each) assert.ok(Math.abs(taken - (sure * (7 / 8 - 1 / 64)) / 10) <= 1, `${taken}`);
  assert.is(take(1e9), sure / 8);
});

Room('counts keys that are appended but not yet committed', () => {
  const room = new KeyRateLimiter(memory, 0, 0);
  assert.equal(
    [0, sure / 8 - 1, sure / 8].map((marks) => room.isLeft(marks, 0)),
    [true, true, false],
  );
});

Room('allows no burst after a restart if the table already holds a burst of keys', () => {
  assert.ok(new KeyRateLimiter(memory, 10, 0).isLeft(100, 0));
  const full = new KeyRateLimiter(memory, sure, 0);
  assert.equal([full.isLeft(0, 0), full.isLeft(0, 2)], [false, true]);
});

/**
 * The nodes learn of commits with varying delays, restart without any memory, and take turns leading. Each leader accepts keys
 * in small batches, as fast as it believes it may.
 */
Room('never admits more keys than the table holds, across leader changes, delayed commits and restarts', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = new SeededRandom(`room ${seed}`);
    const makesNews = random.pick([0.2, 0.02, 0.002]);
    const stepMs = random.pick([0.5, 20, 400]);
    /** When each key digest was appended. */
    const log: number[] = [];
    let now = 0;
    const nodes = Array.from({ length: 3 }, () => ({ room: new KeyRateLimiter(memory, 0, 0), heard: 0 }));
    const hear = (node: (typeof nodes)[number]): void => {
      if (log.length > node.heard) node.room.committed(log.length - node.heard, now);
      node.heard = log.length;
    };
    let leader = random.pick(nodes);
    while (now < 35_000) {
      now += random.between(0, stepMs);
      const other = random.pick(nodes);
      if (other !== leader && random.chance(makesNews)) hear(other);
      if (random.chance(0.003)) other.room = new KeyRateLimiter(memory, Math.min(other.heard, sure), now);
      // A node becomes leader only once it has everything that is committed.
      if (random.chance(0.01)) leader = other;
      hear(leader);
      const wanted = random.int(200);
      let taken = 0;
      while (taken < wanted && leader.room.isLeft(taken, now)) taken++;
      log.push(...Array<number>(taken).fill(now));
      hear(leader);
    }
    let soonest = Number.POSITIVE_INFINITY;
    for (let i = sure; i < log.length; i++) soonest = Math.min(soonest, (log[i] as number) - (log[i - sure] as number));
    assert.ok(log.length > sure, `seed ${seed}: ${log.length} marks`);
    assert.ok(soonest >= memory.lastMs, `seed ${seed}: forgotten after ${soonest} ms`);
  }
});

Room.run();
