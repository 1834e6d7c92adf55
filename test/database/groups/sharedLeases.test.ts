/** What a crash costs, a stream's place in the queue, and what a pause protects (R56, R70, R72, R73). */
import { hash } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Expiry } from '../../../database/decide/streams/expiry.ts';
import type { ControlRequest, GroupRequest } from '../../../database/schema/groupRequests.ts';
import type { Receipt } from '../../../database/schema/groupRows.ts';
import { operationCodec } from '../../../database/schema/operations.ts';
import { Checkpoint } from '../../../database/table/checkpoint.ts';
import { hasUsedAllTries, mustRunAlone } from '../../../database/table/groups/failures.ts';
import { StreamTable } from '../../../database/table/table.ts';
import { append, create, remove, toGroup, truncation } from '../../support/streamWorld.ts';
import { GroupWorld, ifMissing } from './groupWorld.ts';

class World extends GroupWorld {
  get #id(): number {
    return this.group.row.id;
  }
  get isMarked(): boolean {
    return mustRunAlone(this.group.row, this.position);
  }
  get isDead(): boolean {
    return hasUsedAllTries(this.group.row, this.position);
  }
  ask(request: GroupRequest): string {
    return this.write(toGroup(request));
  }
  /** Claims a shared lease, and returns its own receipt. */
  claimShared(max = 100): Receipt {
    this.ask({ kind: 'claim', group: this.#id, worker: 'w', max, isShared: true });
    assert.ok(this.last.kind === 'position');
    const { stream, lease, offset, count } = this.last.position;
    return { stream, lease: lease!.number, offset, count };
  }
  confirm(receipt = this.receipt()): string {
    return this.ask({ kind: 'renew', group: this.#id, receipt, isAlone: true });
  }
  giveBack(receipt = this.receipt()): string {
    return this.ask({ kind: 'ack', group: this.#id, receipt, keepsPlace: true });
  }
  fail(receipt: Receipt, error: string): void {
    this.ask({ kind: 'fail', group: this.#id, receipt, error });
    this.passDeadlines();
  }
  /** Lets the lease run out, waits for the back-off, and returns its length. */
  crash(): number {
    this.passDeadlines();
    const backoffMs = this.position.backoff?.ms ?? 0;
    this.passDeadlines();
    return backoffMs;
  }
  control(action: ControlRequest['action'], stream: string | null = null): void {
    this.ask({ kind: 'control', group: this.#id, action, stream });
  }
  /** Makes a dead letter wait for its replay in `jobs/a`. */
  replayLetter(): void {
    this.write(append('dead/g', { ifMissing }, '1'));
    const { id, tail } = this.row('dead/g');
    const letters = [{ offset: tail, count: 1, origin: 'jobs/a' }];
    this.ask({ kind: 'takeLetters', group: this.#id, stream: id, letters });
  }
}

const Crashes = suite('what a crash costs');

Crashes('shared leases that run out cost no try, but back off and hold one message each', () => {
  const world = new World({ tries: 2 });
  const sizes: unknown[] = [];
  const backoffSeconds: number[] = [];
  for (let i = 0; i < 5; i++) {
    world.claimShared();
    sizes.push(world.position.lease?.size);
    backoffSeconds.push(Math.floor(world.crash() / 1000));
  }
  assert.equal(sizes, [5, 1, 1, 1, 1]);
  assert.equal(backoffSeconds, [1, 2, 2, 2, 2]);
  assert.equal([world.position.failures, world.position.error, world.isDead], [0, 'the lease ran out', false]);
});

Crashes('a message that always crashes has the same runs and marks, whether or not its leases are shared', () => {
  const expected = { 1: '-A', 2: '-A', 3: '--A', 5: '--AAA' };
  for (const [tries, marks] of Object.entries(expected))
    for (const isShared of [false, true]) {
      const world = new World({ tries: Number(tries) });
      let runs = '';
      while (!world.isDead && runs.length < 10) {
        if (isShared) world.claimShared();
        else world.claim();
        runs += world.isMarked ? 'A' : '-';
        if (isShared && world.isMarked) assert.equal([world.confirm(), world.confirm()], ['done', 'done']);
        world.crash();
      }
      assert.equal([runs, world.position.failures], [marks, Number(tries)]);
    }
});

Crashes('the mark outlasts further crashes and give-backs, which never make the failures exceed the tries', () => {
  const world = new World({ tries: 2 });
  for (let i = 0; i < 3; i++) {
    world.claimShared();
    world.crash();
    world.giveBack(world.claimShared());
    world.say('ack', world.claimShared());
    assert.ok(world.isMarked);
  }
  world.confirm(world.claimShared());
  world.crash();
  assert.is(world.position.failures, 2);
});

Crashes('progress forgets the uncharged crashes', () => {
  const world = new World({ tries: 2 });
  world.claimShared();
  world.crash();
  world.claimShared();
  world.say('ack', world.receipt(1));
  world.confirm(world.claimShared());
  assert.not(world.isMarked);
  world.crash();
  assert.is(world.position.failures, 1);
});

Crashes('neither a fail nor a lease that is not shared charges the earlier crashes', () => {
  const world = new World();
  for (let i = 0; i < 2; i++) {
    world.claimShared();
    world.crash();
  }
  world.claimShared();
  world.fail(world.receipt(1), 'no');
  assert.equal([world.position.failures, world.isMarked], [1, false]);
  world.claim();
  world.crash();
  assert.equal([world.position.failures, world.isMarked], [2, true]);
});

Crashes('a replayed letter does not take over the crashes of the next message', () => {
  const world = new World({ tries: 2 });
  world.claimShared();
  world.crash();
  world.replayLetter();
  world.claimShared();
  assert.equal([world.position.letter, world.isMarked], [null, true]);
});

Crashes('a confirmation is refused if the work has been withdrawn, and the lease stays as it is', () => {
  const withdrawals: [isLetter: boolean, withdraw: (world: World) => unknown][] = [
    [false, (world) => world.control('pause')],
    [false, (world) => world.control('pause', 'jobs/a')],
    [false, (world) => world.write(truncation(world, 'jobs/a'))],
    [true, (world) => world.write(truncation(world, 'dead/g'))],
    [true, (world) => world.write(remove('dead/g'))],
  ];
  for (const [isLetter, withdraw] of withdrawals) {
    const world = new World();
    if (isLetter) world.replayLetter();
    world.claimShared();
    withdraw(world);
    const before = world.position;
    assert.is(world.confirm(), 'leaseLost', `${withdraw}`);
    assert.equal([world.position, world.giveBack()], [before, 'done']);
  }
});

Crashes('truncating a stream does not withdraw a letter that is replayed in it', () => {
  const world = new World();
  world.replayLetter();
  world.claimShared();
  world.write(truncation(world, 'jobs/a'));
  assert.is(world.confirm(), 'done');
});

Crashes("a handler's error never passes for a crash", () => {
  const world = new World({ tries: 2 });
  world.claim();
  world.fail(world.receipt(1), 'the lease ran out, said the landlord');
  assert.is(world.isMarked, false);
});

Crashes('with a single try, a failure makes a dead letter only if its culprit is known', () => {
  const isDeadAfter = (max: number, end: (world: World) => void): boolean => {
    const world = new World({ tries: 1 });
    world.claimShared(max);
    end(world);
    return world.isDead;
  };
  const failAny = (world: World): void => world.fail(world.receipt(), 'no');
  const crashAlone = (world: World): void => {
    world.confirm();
    world.crash();
  };
  assert.ok(isDeadAfter(5, (world) => world.fail(world.receipt(3), 'no')));
  assert.equal([isDeadAfter(1, failAny), isDeadAfter(5, failAny)], [true, false]);
  assert.equal([isDeadAfter(1, crashAlone), isDeadAfter(5, crashAlone)], [true, false]);
});

Crashes('the leader writes the very bytes that 0.13.0 wrote', () => {
  const world = new GroupWorld({ tries: 4 });
  for (const error of [null, 'no', 'the lease ran out, said the landlord', null, null]) {
    world.claim();
    world.say('renew', world.receipt());
    if (error) world.write(toGroup({ kind: 'fail', group: world.group.row.id, receipt: world.receipt(), error }));
    world.passDeadlines();
    world.passDeadlines();
  }
  world.own(new Checkpoint(world.table).nextPart());
  const bytes = Buffer.concat(world.log.flatMap(({ steps }) => operationCodec.encode(steps)));
  assert.is(hash('md5', bytes), '7a7e236b6f536a3fb8e06a1d91b1542f');
});

Crashes.run();

const Places = suite("a stream's place in the ready queue");

/** The streams `jobs/a` to `jobs/f`, of which the first three are leased. */
function aQueue(sizes = {}) {
  const world = new World({ backoffMs: 0 }, sizes);
  for (const name of 'bcdef') world.write(append(`jobs/${name}`, { ifMissing }, '1'));
  const claim = (): Receipt => {
    world.group.sweep();
    return world.claimShared();
  };
  return { world, a: claim(), b: claim(), c: claim() };
}
const orderIn = (table: StreamTable): string =>
  [...table.groups.named('g')!.ready].map((id) => table.get(id)?.name.at(-1)).join('');

Places('streams that are given back come first, in the order of their first lease', () => {
  const { world, a, b, c } = aQueue();
  world.giveBack(c);
  world.giveBack(b);
  assert.is(orderIn(world.table), 'bcdef');
  const bAgain = world.claimShared();
  world.giveBack(a);
  const aAgain = world.claimShared();
  world.giveBack(aAgain);
  world.giveBack(bAgain);
  world.write(append('jobs/a', {}, '6'));
  assert.is(orderIn(world.table), 'abcdef');
});

Places('any other end of a lease gives up the place', () => {
  const ends: ((world: World) => unknown)[] = [
    (world) => world.say('ack', world.receipt()),
    (world) => world.say('ack', world.receipt(1)),
    (world) => world.say('fail', world.receipt(1)),
  ];
  for (const end of ends) {
    const { world, a } = aQueue();
    world.giveBack(a);
    world.claimShared();
    end(world);
    assert.is(orderIn(world.table), 'defa', `${end}`);
  }
});

Places('a new leader has the same order, also if it started from a checkpoint', () => {
  const { world, a, b, c } = aQueue();
  world.giveBack(a);
  world.giveBack(c);
  world.giveBack(b);
  world.say('ack', world.claimShared());
  assert.is(orderIn(world.table.draft()), 'bcdefa');
  const started = new StreamTable();
  world.own(new Checkpoint(world.table).nextPart());
  const { steps, at } = world.log.at(-1)!;
  started.apply(steps, at);
  assert.match(orderIn(started), /^bc/);
});

Places('a full queue has room for them', () => {
  const { world, a, b, c } = aQueue({ readyStreams: 1 });
  assert.is(orderIn(world.table), 'd', 'the others wait in the backlog');
  for (const receipt of [b, c, a]) world.giveBack(receipt);
  assert.equal([orderIn(world.table), world.group.readyCount], ['abcd', 6]);
});

Places('a receipt that names a message cannot keep the place', () => {
  const { world } = aQueue();
  assert.is(world.giveBack(world.receipt(1)), 'receiptInvalid');
});

Places.run();

const Pauses = suite('a paused stream');

Pauses('does not expire until it is resumed', () => {
  for (const lifetime of [{ ttlSeconds: 1 }, { expiresAt: '1970-01-01T00:00:01Z' }]) {
    const world = new World();
    world.write(create('jobs/brief', lifetime));
    world.control('pause', 'jobs/brief');
    const expiry = new Expiry(world.table, 10);
    const expiredAt = (ms: number): number => expiry.takeExpired({ clock: ms, wallNow: ms }, 10).length;
    assert.equal([expiredAt(2_000), expiredAt(20_000)], [0, 0]);
    world.control('resume', 'jobs/brief');
    assert.is(expiredAt(21_000), 1);
  }
});

Pauses('is not idle until it is resumed', () => {
  const world = new World();
  const deleteIfIdle = (): string =>
    world.write({ head: { kind: 'delete', name: 'jobs/quiet', idleSince: world.now }, messages: [] });
  world.write(create('jobs/quiet'));
  world.control('pause', 'jobs/quiet');
  assert.is(deleteIfIdle(), 'notIdle');
  world.control('resume', 'jobs/quiet');
  assert.is(deleteIfIdle(), 'done');
});

Pauses.run();
