/** A batch is shorthand for single requests (R95). Two tables get the same history, one with batches and one without, and must stay equal. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { BatchReply } from '../../../database/decide/jobs/batches.ts';
import { decideWithJobs } from '../../../database/decide/jobs/decide.ts';
import { consequencesOf, logWithFollowUps } from '../../../database/decide/jobs/followUps.ts';
import { firingOf } from '../../../database/decide/streams/decide.ts';
import type { Journal } from '../../../database/decide/streams/journal.ts';
import { countsOf } from '../../../database/reading/jobState.ts';
import { noLimits, type Receipt } from '../../../database/schema/groupRows.ts';
import { folderOf } from '../../../database/schema/jobNames.ts';
import type { PlainJob } from '../../../database/schema/jobRequests.ts';
import { streamLimits } from '../../../database/schema/limits.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import { keptAppend, noMessage, requestCodec, type StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { Group } from '../../../database/table/groups/group.ts';
import { StreamTable } from '../../../database/table/table.ts';
import { jobSteps, noCleanup, step } from '../../simulation/jobs/queueWorld.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { byDepth } from '../../support/seeds.ts';
import { contentsOf, create, putGroup, remove } from '../../support/streamWorld.ts';

type Requests = readonly Step<StreamRequest>[];

/** A leader without a log. The tests choose the Lamport times, so that the same append has the same offset in both tables. */
class Leader implements Journal {
  readonly table = new StreamTable();
  readonly limits = { ...streamLimits, streams: 25 };
  readonly messages: string[] = [];
  at = 1;
  now = 1_000_000;

  get moment() {
    return { at: this.at, now: this.now, clock: this.now, start: 0 };
  }
  get group(): Group {
    return this.table.groups.named('q') as Group;
  }
  get state() {
    const { table, group, messages } = this;
    const queue = group && { counts: countsOf(table, group), activity: table.activity.of(group).hour.stepAt(this.now) };
    const handled = table.groups.all.map((each) => each.handled);
    return { ...contentsOf(table), messages: messages.toSorted(), stats: table.jobs.stats.get('q'), handled, queue };
  }

  log(head: Operation, messages: readonly Buffer[] = []): void {
    this.table.apply([{ head, messages }], this.at);
    if (head.kind === 'append') this.messages.push(`${head.name} ${this.at} ${messages}`);
    this.at += 1 + messages.length;
  }

  /** Returns the reply, the reason for a refusal, or 'done'. Before each append it skips `gap` Lamport times. */
  write(requests: Requests, gap = 0): string {
    const { table, moment, limits } = this;
    const received = requestCodec.decode(requestCodec.encode(requests)) as Requests;
    const { steps, afterwards } = decideWithJobs(table, received, moment, limits);
    const first = steps[0] as Step<Operation>;
    if (first.head.kind === 'refused') return first.head.reason;
    const consequences = consequencesOf({ table, steps, request: received[0]?.head }, this.at);
    for (const { head, messages } of steps) {
      if (head.kind === 'append') this.at += gap;
      this.log(head, messages);
    }
    for (const consequence of consequences) consequence(this);
    afterwards?.(this);
    return first.head.kind === 'reply' ? `${first.messages}` : 'done';
  }
}

const placesOf = <T>(all: readonly T[], isWanted: (each: T) => boolean): number[] =>
  all.flatMap((each, place) => (isWanted(each) ? place : []));

class Twins {
  readonly batching = new Leader();
  readonly single = new Leader();
  /** What the history has covered. */
  readonly seen = new Set<string>();
  readonly #random: SeededRandom;
  /** The receipts of all leases so far that have not been used, even of those that are lost. */
  readonly #receipts: Receipt[] = [];
  #value = 0;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** Lets some time pass, and brings both to the same Lamport time. */
  align(): void {
    const at = Math.max(this.batching.at, this.single.at);
    const now = this.single.now + this.#random.int(100);
    for (const leader of [this.batching, this.single]) Object.assign(leader, { at, now });
  }
  write(...requests: Requests): void {
    this.align();
    assert.is(this.batching.write(requests), this.single.write(requests));
  }

  #anyId(): string {
    return `j${this.#random.int(30)}`;
  }

  addMany(): void {
    const random = this.#random;
    const routings = [null, null, { tenant: 'acme' }, { priority: 1 }, { tenant: 'bolt', priority: 5 }];
    const jobs = Array.from(
      { length: 1 + random.int(6) },
      (): PlainJob => ({ name: `jobs/q/${this.#anyId()}`, routing: random.pick(routings) }),
    );
    const values = jobs.map(() => ({ value: ++this.#value }));
    const reply: BatchReply = JSON.parse(this.batching.write([step({ kind: 'addJobs', jobs }, ...values)]));
    this.single.at += 2; // The reply takes these.
    const results = jobs.map(({ name, routing }, i) =>
      this.single.write([step(keptAppend(name, { expected: noMessage, ...(routing && { routing }) }), values[i])]),
    );
    for (const result of results) this.seen.add(`add: ${result}`);
    assert.equal(reply, {
      known: placesOf(results, (result) => result === 'offsetConflict'),
      leftOut: placesOf(results, (result) => result !== 'done' && result !== 'offsetConflict'),
    });
  }

  completeMany(): void {
    const random = this.#random;
    const { batching, single } = this;
    const receipts = this.#receipts.splice(random.int(2)).flatMap((receipt) => {
      const wrong = [{ count: receipt.count - 1 }, { offset: receipt.offset + 1 }, { lease: receipt.lease + 1 }, {}];
      return random.chance(0.2) ? [{ ...receipt, ...random.pick(wrong) }, receipt] : receipt;
    });
    const outcomes = receipts.map(() => ({ state: 'done', result: ++this.#value }));
    const alone = (i: number): Requests => [
      step({ kind: 'ack', group: single.group.row.id, receipt: receipts[i] as Receipt }),
      step({ kind: 'complete' }, outcomes[i]),
    ];
    // An acknowledgement takes one Lamport time, which the batch leaves free.
    const batch = step({ kind: 'completeJobs', queue: 'q', receipts }, ...outcomes);
    const { leftOut }: BatchReply = JSON.parse(batching.write([batch], 1));
    single.at += 2;
    for (const [i, { stream }] of receipts.entries()) {
      if (leftOut.includes(i)) continue;
      const { job, count } = single.table.get(stream) ?? {};
      const traits = [job?.hasAttempts && 'failed', job?.hasProgress && 'progress', count === 2 && 'delayed'];
      for (const trait of traits) this.seen.add(`completed: ${trait || 'plain'}`);
      assert.is(single.write(alone(i)), 'done');
    }
    assert.equal(batching.state, single.state);
    for (const i of leftOut) {
      const isInLine = folderOf(single.table.get((receipts[i] as Receipt).stream)?.name ?? '') !== undefined;
      const excuse = single.group.row.limits ? 'limits' : isInLine ? 'line' : undefined;
      this.align();
      const result = single.write(alone(i));
      assert.is(batching.write(alone(i)), result);
      assert.ok(result !== 'done' || excuse, 'a simple job was left out');
      this.seen.add(`left out: ${result === 'done' ? excuse : result}`);
    }
  }

  claim(name = 'q'): void {
    const { table, messages } = this.single;
    const group = table.groups.named(name) as Group;
    const before = new Set(Array.from(group.held.values(), ({ lease }) => lease?.number));
    const sharing = this.#random.chance(0.5) && { isShared: true, isSupervised: true };
    this.write(step({ kind: 'claim', group: group.row.id, worker: 'w', max: 1, ...sharing }));
    for (const { stream, lease, offset: after, count } of name === 'q' ? group.held.values() : []) {
      if (!lease || before.has(lease.number)) continue;
      const offsets = messages
        .map((line) => line.split(' '))
        .flatMap(([name, at, text]) => (name === table.get(stream)?.name && text ? Number(at) + 1 : []));
      const offset = offsets.find((each) => each > Math.max(after, stream)) as number;
      this.#receipts.push({ stream, lease: lease.number, offset, count: count + 1 });
    }
  }

  /** All else that can happen to the jobs. */
  get disturbances(): (() => void)[] {
    const random = this.#random;
    const { table, group } = this.single;
    const id = this.#anyId();
    const receipt = this.#receipts.at(-1) ?? { stream: 0, lease: 0, offset: 0, count: 0 };
    const leased = table.get(receipt.stream)?.name ?? `jobs/q/${id}`;
    const control = (action: 'pause' | 'resume' | 'retry'): void =>
      this.write(step({ kind: 'control', group: group.row.id, action, stream: leased }));
    const limit = random.chance(0.3) ? { ...noLimits.limit, concurrency: 5 } : noLimits.limit;
    const cancelling = { action: 'cancel', state: null, upTo: 0, letters: [], cursor: null } as const;
    return [
      () => this.write(...jobSteps(id, 0, { sequence: 's' })),
      () => {
        this.write(...jobSteps(id, 0, { afterMs: 1 }));
        for (const leader of [this.batching, this.single])
          for (const timer of [...leader.table.timers.inTurn()]) {
            const head = firingOf(leader.table, timer, leader.moment);
            logWithFollowUps(leader, [{ head, messages: [Buffer.from(timer.value)] }]);
          }
      },
      () => {
        this.write(step({ kind: 'fail', group: group.row.id, receipt, error: 'no', isPermanent: false }));
        control('retry');
      },
      () => this.write(step(keptAppend(leased.replace('q/', 'q/progress/'), { finish: noCleanup }), 'half')),
      () => this.write(step({ kind: 'actOnJobs', group: group.row.id, jobs: [receipt.stream], ...cancelling }, 'call')),
      () => control(random.chance(0.5) ? 'pause' : 'resume'),
      () => this.write(create(`jobs/q/${id}`, { contentType: 'application/json', close: random.chance(0.5) })),
      () => this.write(step({ ...putGroup('q', 'jobs/q/*').head, limit } as StreamRequest)),
      () => this.claim('onlooker'),
    ];
  }

  removeSome(): void {
    for (let i = 0; i < 8; i++) this.write(remove(`jobs/q/${this.#anyId()}`));
  }
}

const Batches = suite('batches of jobs');

Batches('leave the same table, messages and figures as single requests', () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= byDepth({ quick: 5, ci: 5, full: 200 }); seed++) {
    const random = new SeededRandom(seed);
    const twins = new Twins(random);
    twins.write(putGroup('q', 'jobs/q/*', { tries: 0 }));
    twins.write(putGroup('onlooker', 'jobs/*'));
    twins.write(step({ kind: 'putQueue', name: 'q', keep: { keepSeconds: 60, keepStreams: 7 }, isRestoring: null }));
    const disturb = (): void => random.pick(twins.disturbances)();
    const claim = (): void => twins.claim();
    const moves = [() => twins.addMany(), () => twins.completeMany(), () => twins.removeSome()];
    for (let i = 0; i < 300; i++) {
      twins.align();
      random.pick([...moves, claim, claim, claim, disturb, disturb, disturb])();
      assert.equal(twins.batching.state, twins.single.state, `seed ${seed}, move ${i}`);
    }
    for (const each of twins.seen) seen.add(each);
  }
  const expected = [
    ...['done', 'offsetConflict', 'closed', 'tooManyStreams'].map((result) => `add: ${result}`),
    ...['plain', 'failed', 'progress', 'delayed'].map((trait) => `completed: ${trait}`),
    ...['leaseLost', 'receiptInvalid', 'line', 'limits'].map((reason) => `left out: ${reason}`),
  ];
  const missed = expected.filter((each) => !seen.has(each));
  assert.equal(missed, [], 'the histories must cover these cases');
});

Batches.run();
