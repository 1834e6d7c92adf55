/** Supervised leases: narrowing down suspects (R87), revoked leases (R88), and long back-offs. And repeated holds (R84). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isBusy } from '../../../database/decide/streams/expiry.ts';
import type { GroupRequest } from '../../../database/schema/groupRequests.ts';
import type { Receipt } from '../../../database/schema/groupRows.ts';
import { crashesOf, hasUsedAllTries, mustRunAlone } from '../../../database/table/groups/failures.ts';
import { append, putGroup, toGroup } from '../../support/streamWorld.ts';
import { GroupWorld, ifMissing } from './groupWorld.ts';

const hourMs = 3_600_000;

class World extends GroupWorld {
  /** The receipt of the newest lease. */
  newest = this.receipt();

  ask(request: object): string {
    return this.write(toGroup({ group: this.group.row.id, receipt: this.newest, ...request } as GroupRequest));
  }
  /** Returns the name of the stream that was granted, or the reason for the refusal. */
  take(max = 1, isSupervised = true): string {
    const answer = this.ask({ kind: 'claim', worker: 'w', max, isShared: true, isSupervised });
    if (this.last.kind !== 'position') return answer;
    const { stream, lease, offset, count } = this.last.position;
    this.newest = { stream, lease: lease!.number, offset, count };
    return this.table.get(stream)!.name;
  }
  /** Claims, and confirms what the lease asks for. Returns its `crashes`. */
  begin(): number {
    this.take();
    const crashes = crashesOf(this.position);
    if (mustRunAlone(this.group.row, this.position)) this.ask({ kind: 'renew', isAlone: true });
    else if (crashes >= 2) this.ask({ kind: 'beginSuspect' });
    return crashes;
  }
  /** Lets the lease run out, waits for the back-off, and returns its length. */
  crash(): number {
    this.passDeadlines();
    const backoffMs = this.position.backoff?.ms ?? 0;
    this.passDeadlines();
    return backoffMs;
  }
  limit(concurrency: number): void {
    const { head } = putGroup('g', 'jobs/*');
    this.ask({ ...head, limit: { concurrency, max: 0, perMs: 0 } });
  }
  finish(): void {
    this.write(append('jobs/a', { finish: { keepSeconds: 0, keepStreams: null } }));
  }
  hold(): void {
    this.ask({ kind: 'fail', error: 'busy', hold: 'group', retryAfterMs: 1000 });
    this.clock += 1001;
  }
}

const Suspects = suite('narrowing down suspects');

Suspects('a message that always crashes is dead after its tries, or after five runs', () => {
  for (const tries of [1, 2, 5, 6, 10, 0]) {
    const world = new World({ tries });
    const seen: number[] = [];
    while (!hasUsedAllTries(world.group.row, world.position) && seen.length < 20) {
      seen.push(world.begin());
      world.crash();
    }
    const runs = tries === 0 ? 20 : Math.max(tries, 5);
    assert.equal(seen, [0, 1, 2, 3, 4, ...Array(runs - 5).fill(5)], `with ${tries} tries`);
  }
});

Suspects('earlier failures do not make a crash more suspicious, or its back-off longer', () => {
  const world = new World({ tries: 4, backoffMs: hourMs });
  for (let i = 0; i < 3; i++) {
    world.take();
    world.say('fail', world.newest);
    const { backoff } = world.position;
    assert.ok(backoff!.ms >= hourMs * 2 ** i);
    world.now += backoff!.ms;
    world.passDeadlines();
  }
  world.take();
  assert.equal([Math.floor(world.crash() / 1000), world.begin(), world.position.failures], [1, 1, 3]);
});

Suspects('a suspect that had not begun is not blamed any further', () => {
  const world = new World({ tries: 1 });
  for (let i = 0; i < 6; i++) {
    world.take();
    world.crash();
  }
  assert.is(world.begin(), 2);
});

Suspects('a suspect that rests stays one, and one that has run without a crash does not', () => {
  const world = new World();
  for (let i = 0; i < 2; i++) {
    world.begin();
    world.crash();
  }
  world.take();
  world.ask({ kind: 'rest', ms: 700 });
  assert.equal([world.take(), world.position.failures, world.position.backoff?.ms], ['nothingReady', 0, 700]);
  world.passDeadlines();
  assert.is(world.begin(), 2);
  world.ask({ kind: 'ack', keepsPlace: true });
  assert.is(world.begin(), 0);
});

Suspects('a suspect does not begin during a pause', () => {
  const world = new World();
  world.take();
  world.ask({ kind: 'control', action: 'pause', stream: null });
  assert.is(world.ask({ kind: 'beginSuspect' }), 'leaseLost');
});

Suspects('a known crash costs what a lease that runs out costs, but only a proven culprit backs off', () => {
  const [told, waiting] = [new World({ tries: 3 }), new World({ tries: 3 })];
  const backsOff = Array.from({ length: 5 }, () => {
    assert.is(told.begin(), waiting.begin());
    told.ask({ kind: 'expire' });
    const { isBackingOff } = told.position;
    assert.is(told.ask({ kind: 'expire' }), 'leaseLost');
    told.passDeadlines();
    waiting.crash();
    for (const field of ['failures', 'unchargedCrashes', 'hasCrashed', 'error', 'isDead'] as const)
      assert.is(told.position[field], waiting.position[field], field);
    return isBackingOff;
  });
  assert.equal(backsOff, [false, false, false, false, 'forLetter']);
  const patient = new World({ tries: 0 });
  for (let crashes = 0; crashes < 5; crashes++) {
    patient.begin();
    patient.ask({ kind: 'expire' });
  }
  assert.is(patient.position.isBackingOff, true);
});

Suspects.run();

const Revoked = suite('revoked leases');

Revoked('a lease that lingers keeps its progress and its stream, and then ends without a crash', () => {
  const world = new World({ tries: 1 });
  world.take(5);
  world.ask({ kind: 'linger', receipt: world.receipt(2) });
  const refusals = [world.take(), world.say('renew', world.receipt()), world.say('ack', world.receipt(3))];
  assert.equal(refusals, ['nothingReady', 'leaseLost', 'leaseLost']);
  world.passDeadlines();
  assert.equal([world.begin(), world.position.count, world.position.failures], [0, 2, 0]);
});

Revoked('a finish keeps the place under a limit, until the lease is given back or runs out', () => {
  for (const isGivenBack of [true, false]) {
    const world = new World();
    world.limit(1);
    world.write(append('jobs/b', { ifMissing }, '1'));
    world.take();
    const own = world.newest;
    const result: Receipt = world.receipt(1);
    world.finish();
    const isKept = () => isBusy(world.table, world.table.streams.get(own.stream)!);
    assert.equal([world.take(), world.say('ack', result), isKept()], ['nothingReady', 'leaseLost', true]);
    if (isGivenBack) world.ask({ kind: 'ack', receipt: own, keepsPlace: true });
    else world.passDeadlines();
    assert.equal([world.take(), isKept(), world.position.error], ['jobs/b', false, null]);
  }
});

Revoked('a finish ends a lease at once if there is no limit, or its worker would not give it back', () => {
  for (const isLimited of [true, false]) {
    const world = new World();
    if (isLimited) world.limit(1);
    world.take(1, !isLimited);
    world.finish();
    assert.is(world.group.leased, 0);
  }
});

Revoked.run();

const Holds = suite('repeated holds');

Holds('the second hold in a row sends a stream behind the others', () => {
  const world = new World();
  world.write(append('jobs/b', { ifMissing }, '1'));
  const turns = [1, 2].map(() => [world.take(), world.hold()][0]);
  assert.equal([...turns, world.take(), world.take()], ['jobs/a', 'jobs/a', 'jobs/b', 'jobs/a']);
});

Holds('and gives a worse priority as much time as the hold took', () => {
  const world = new World();
  world.write(append('jobs/b', { ifMissing, routing: { priority: 5 } }, '1'));
  for (let i = 0; i < 2; i++) {
    world.take();
    world.hold();
  }
  assert.equal([world.position.backoff?.ms, world.take()], [2000, 'jobs/b']);
});

Holds.run();

const Settings = suite('a long first back-off');

Settings('raises the longest back-off, unless somebody has chosen that', () => {
  const world = new World();
  const maxAfter = (settings: object): number => {
    world.write(putGroup('g', 'jobs/*', settings));
    return world.group.row.maxBackoffMs / hourMs;
  };
  const steps = [{ backoffMs: hourMs }, {}, { backoffMs: 1000 }, { maxBackoffMs: 4 * hourMs }, { backoffMs: hourMs }];
  assert.equal(steps.map(maxAfter), [720, 720, 1 / 6, 4, 4]);
});

Settings.run();
