/**
 * Simulated users of the HTTP API of consumer groups, and an operator who creates and deletes the groups. The groups read the streams of
 * the stream clients, so they meet forks, kept streams, deletions, trims and rescues. These workers also do what the library never
 * does. The library's own worker has a simulation of its own (../library/).
 *
 * - A worker claims, handles one message after the other, renews its lease meanwhile, and writes its results with the `ack`.
 * - A claim may bring several leases. Each is handled as if by a process of its own, and so runs alone.
 * - Its mishaps are to crash, to pause beyond its lease, and to disconnect during a claim.
 * - It repeats calls, with or without a key, sometimes even after it was answered.
 * - A few messages are poison: they always fail, or always crash their worker. Only a replay may succeed.
 * - If the plan has job control, a worker also sets timers with its results, chooses its back-off, or gives up at once.
 * - If the plan has finishes, a worker may finish the stream with its `ack` (finisher.ts).
 */

import { parseReceipt } from '../../../api/receipts.ts';
import type { GroupRow, Receipt } from '../../../database/schema/groupRows.ts';
import type { Lamport, NodeId } from '../../../protocol/epoch.ts';
import type { GroupHistory } from '../../history/groupCheckers.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { append, json, putGroup, toGroup } from '../../support/streamWorld.ts';
import type { GroupsPlan, Plan } from '../plan.ts';
import type { StreamCalls, Surroundings } from '../streams/calls.ts';
import type { StreamLedger } from '../streams/ledger.ts';
import { type Claimed, GroupCalls, type Steps } from './calls.ts';
import { Controller } from './controller.ts';
import { dueTimeAt } from './dueTime.ts';
import { Finisher } from './finisher.ts';
import { resultsOf } from './ledger.ts';

export const noGroupCounts = {
  leases: 0,
  leasesRunOut: 0,
  leasesPostponed: 0,
  positionsRestored: 0,
  results: 0,
  deadLetters: 0,
  lossNotes: 0,
  lettersReplayed: 0,
  lettersDiscarded: 0,
  timersFired: 0,
  timersCancelled: 0,
  finishes: 0,
  /** The finishes that ended a lease. */
  leasesFinished: 0,
  cleanedByAge: 0,
  cleanedByCount: 0,
};
export type GroupCounts = typeof noGroupCounts;

type Fate = 'succeeds' | 'fails' | 'crashes';

/** Each poison message blocks its stream for several lease times, so there are only a few. */
const maxPoison = 6;
/** The acknowledgements of all workers must fit into the smallest segment together. */
const maxLeaseMessages = 30;

export class Workers {
  readonly #cluster: SimulatedCluster;
  readonly #ledger: StreamLedger;
  readonly #calls: GroupCalls;
  readonly #controller: Controller;
  readonly #finisher: Finisher;
  readonly #random: SeededRandom;
  readonly #plan: GroupsPlan;
  readonly #hasOtherFaults: boolean;
  /** All workers of a run do, or none. Otherwise a bad message may crash two more of them than H26 allows. */
  readonly #sharesLeases: boolean;
  readonly #fates = new Map<Lamport, Fate>();
  readonly #poison: Lamport[] = [];
  readonly #crashes: { readonly group: string; readonly offset: Lamport; readonly lease: Lamport }[] = [];
  /** After healing, these are the nodes that workers use. */
  #healthy: (() => readonly NodeId[]) | null = null;
  #isStopping = false;
  #stoppedAt = Infinity;

  constructor(surroundings: Surroundings, streams: StreamCalls, random: SeededRandom, plan: Plan, groups: GroupsPlan) {
    this.#cluster = surroundings.cluster;
    this.#ledger = streams.ledger;
    this.#calls = new GroupCalls(surroundings, streams, plan.clients.saysSince);
    this.#controller = new Controller(this.#cluster, streams, this.#calls, random.fork('controller'));
    this.#finisher = new Finisher(this.#cluster, this.#calls, random.fork('finisher'));
    this.#random = random;
    this.#plan = groups;
    this.#sharesLeases = random.fork('sharing').chance(0.5);
    this.#hasOtherFaults = groups.mishaps > 0 || plan.faults.some((name) => name !== 'trim');
  }

  get counts(): GroupCounts {
    const { groups, letters, timers, finishes } = this.#ledger.committed;
    return { ...groups.counts, ...letters.counts, ...timers.counts, ...finishes.counts };
  }
  get hasCaughtUp(): boolean {
    return this.#ledger.committed.table.groups.all.every(({ lag }) => lag === 0);
  }
  /** The finished streams that are beyond their limits by the leader's wall clock. */
  get overdue(): string[] {
    const { leader } = this.#cluster;
    const wallNow = leader === null ? Number.MAX_VALUE : dueTimeAt(this.#cluster, leader);
    return this.#ledger.committed.finishes.overdueAt(wallNow);
  }
  get history(): GroupHistory {
    const { groups, messages, lost } = this.#ledger.committed;
    // A rescue voids the responses and the leases in the part of the log that it lost (R42).
    const survives = (at: Lamport): boolean => !lost.some(({ after, before }) => at > after && at < before);
    return {
      consumptions: groups.consumptions(messages),
      stoppedAt: this.#stoppedAt,
      keyedCalls: this.#calls.keyed.map(({ key, answers }) => ({
        key,
        answers: answers.filter(({ at }) => survives(at)),
      })),
      poison: {
        offsets: this.#poison,
        crashes: this.#crashes.filter(({ lease }) => survives(lease)),
        tries: this.#plan.settings.tries,
        isOnlyFault: !this.#hasOtherFaults,
      },
    };
  }

  start(): void {
    for (const [name, streams] of this.#plan.groups) this.#operate(name, streams);
    for (let i = 1; i <= this.#plan.workers; i++) this.#work(`worker ${i}`);
    if (this.#plan.hasControl) this.#control();
    if (this.#plan.hasFinishes) this.#finisher.start();
  }
  /** Ends the mishaps and the operator's work. Workers go on at these nodes until they are stopped. */
  heal(nodes: () => readonly NodeId[]): void {
    this.#healthy = nodes;
    this.#controller.isHealed = true;
    this.#finisher.stop();
  }
  /** Starts no further claims. Call it when the cluster has been quiet for a while. */
  stop(): void {
    this.#isStopping = true;
    this.#stoppedAt = this.#ledger.committed.table.appliedTo;
    this.#controller.checkFired();
  }

  #later(minMs: number, maxMs: number, act: () => void): void {
    this.#cluster.clock.setTimeout(act, this.#random.between(minMs, maxMs));
  }
  #anyNode(): NodeId {
    const nodes = this.#healthy?.() ?? this.#cluster.nodes;
    const serving = nodes.filter((id) => this.#cluster.serves(id));
    return this.#random.pick(serving.length > 0 ? serving : this.#cluster.nodes);
  }
  #hasMishap(): boolean {
    return !this.#healthy && this.#random.chance(this.#plan.mishaps);
  }

  #control(): void {
    this.#later(0, this.#healthy ? 1000 : 150, () => {
      if (this.#isStopping) return;
      if (this.#plan.hasRestores && this.#random.chance(0.15)) this.#controller.restore(this.#anyNode());
      else this.#controller.act(this.#anyNode());
      this.#control();
    });
  }
  #usesControl(): boolean {
    return this.#plan.hasControl && !this.#healthy && this.#random.chance(0.3);
  }

  #operate(name: string, streams: string): void {
    const { settings, churn } = this.#plan;
    this.#later(0, 1500, () => {
      if (this.#healthy) return;
      const node = this.#anyNode();
      const group = this.#calls.view(node)?.table.groups.named(name)?.row.id;
      const step =
        group !== undefined && this.#random.chance(churn)
          ? toGroup({ kind: 'deleteGroup', group })
          : putGroup(name, streams, settings, this.#random.chance(0.3));
      this.#calls.write([step])(node, () => this.#operate(name, streams));
    });
  }

  /** A worker prefers a group with a ready stream, so that it does not wait at one group while another lags. */
  #work(worker: string, idleMs = 20): void {
    const random = this.#random;
    this.#later(0, idleMs, () => {
      // After a violation, workers might spin on a corrupt table, which costs time and shows nothing new.
      if (this.#isStopping || this.#cluster.invariants.broken.length > 0) return;
      const node = this.#anyNode();
      const groups = this.#calls.view(node)?.table.groups.all ?? [];
      const rest = (): void => this.#work(worker, Math.min(500, 2 * idleMs));
      if (groups.length === 0) return rest();
      const ready = groups.filter(({ readyCount }) => readyCount > 0);
      const { name } = random.pick(ready.length > 0 ? ready : groups).row;
      const leases = random.pick([undefined, 1, 3, 3]);
      const call = {
        worker,
        max: (this.#healthy ? maxLeaseMessages : random.pick([3, 6, maxLeaseMessages])) / (leases ?? 1),
        leases,
        isShared: this.#sharesLeases,
        timeoutMs: random.pick([0, 200, 1000]),
        leavesAfterMs: this.#hasMishap() ? random.between(0, 50) : null,
      };
      this.#calls.claim(node, name, call, (leases) =>
        leases.length > 0 ? this.#handleAll(leases, () => this.#work(worker)) : rest(),
      );
    });
  }

  #handleAll(leases: readonly Claimed[], next: () => void): void {
    let left = leases.length;
    const done = (): void => void (--left === 0 && next());
    for (const claimed of leases) {
      if (!claimed.shared || !claimed.alone) this.#handle(claimed, done);
      else
        this.#calls.write([
          toGroup({ kind: 'renew', group: claimed.group.id, receipt: receiptIn(claimed), isAlone: true }),
        ])(this.#anyNode(), (head) => (head?.kind === 'position' ? this.#handle(claimed, done) : done()));
    }
  }

  #handle(claimed: Claimed, next: () => void): void {
    const crash = (): void => this.#later(50, 500, next);
    const { group, messages, lease } = claimed;
    const { leaseMs } = group;
    for (const { stream, offset } of claimed.replayed ? [] : messages)
      this.#ledger.committed.finishes.checkDelivery(stream, Number.parseInt(offset, 10), lease);
    const finish = (): void => {
      const isRepaired = claimed.replayed && (this.#healthy || this.#random.chance(0.5));
      const fates = messages.map(({ offset }) => (isRepaired ? 'succeeds' : this.#fateOf(Number.parseInt(offset, 10))));
      const bad = fates.findIndex((fate) => fate !== 'succeeds');
      if (fates[bad] !== 'crashes') return this.#send(this.#settlement(group, claimed, bad), next);
      const offset = Number.parseInt(messages[bad]?.offset ?? '', 10);
      if (!claimed.replayed) this.#crashes.push({ group: `${group.name} (${group.id})`, offset, lease });
      crash();
    };
    const renewal = [toGroup({ kind: 'renew', group: group.id, receipt: receiptIn(claimed) })];
    const workSlowly = (renewals: number): void =>
      this.#later(leaseMs / 4, leaseMs / 3, () => {
        if (renewals === 0) return finish();
        this.#calls.write(renewal)(this.#anyNode(), () => undefined);
        workSlowly(renewals - 1);
      });
    const [crashes, pauses] = [this.#hasMishap(), this.#hasMishap()];
    if (crashes) crash();
    else if (pauses) this.#later(0.8 * leaseMs, 2 * leaseMs, finish);
    else if (!this.#healthy && this.#random.chance(this.#plan.slow)) workSlowly(1 + this.#random.int(5));
    else this.#later(0, 10, finish);
  }

  /** The `ack` or `fail` of a lease, with the results. `bad` is the place of the first message that fails, or -1. */
  #settlement({ id: group, name }: GroupRow, claimed: Claimed, bad: number): Steps {
    const { messages } = claimed;
    const fail = (culprit: Pick<Claimed, 'receipt'>, more = {}) =>
      toGroup({ kind: 'fail', group, receipt: receiptIn(culprit), error: 'poison', ...more });
    // Sometimes a worker cannot tell which message failed, and sometimes it stops before the end of its lease.
    if (bad >= 0 && this.#random.chance(0.2)) return [fail(claimed)];
    const count = bad >= 0 ? bad : this.#random.chance(0.1) ? this.#random.int(messages.length) : messages.length;
    const culprit = messages[bad];
    const keepsPlace = count === 0 && claimed.shared === true;
    const ack = toGroup({ kind: 'ack', group, receipt: receiptIn(messages[count - 1] ?? claimed), keepsPlace });
    const results = messages
      .slice(0, count)
      .map(({ stream, offset }) => JSON.stringify({ stream, offset: String(Number.parseInt(offset, 10)) }));
    const appends = append(resultsOf(name), { contentType: json, ifMissing: { keep: false } }, ...results);
    const more = this.#usesControl() ? this.#random.pick([{ isPermanent: true }, { retryAfterMs: 200 }]) : {};
    const timers = this.#usesControl() ? [this.#controller.timerStep()] : [];
    const finish = culprit || count === 0 ? [] : this.#finisher.stepsWithAck(messages[0]?.stream ?? '');
    return [culprit ? fail(culprit, more) : ack, ...(count > 0 ? [appends] : []), ...timers, ...finish];
  }

  /** Now and then a response is lost on its way, so the worker repeats a call that was decided long ago. */
  #send(steps: Steps, next: () => void): void {
    const random = this.#random;
    const send = this.#calls.write(steps, random.chance(0.5));
    const attempt = (left: number, then: () => void): void =>
      send(this.#anyNode(), (head) => {
        if (left > 0 && (!head || random.chance(0.1))) this.#later(5, 300, () => attempt(left - 1, then));
        else then();
      });
    attempt(3, next);
    if (random.chance(0.1)) this.#later(0, 20, () => attempt(0, () => undefined));
  }

  /** With unlimited tries, poison blocks its stream until somebody repairs the handler, which is part of healing. */
  #fateOf(offset: Lamport): Fate {
    if (this.#healthy && this.#plan.settings.tries === 0) return 'succeeds';
    if (!this.#fates.has(offset)) {
      const isPoison = this.#poison.length < maxPoison && this.#random.chance(this.#plan.poison);
      if (isPoison) this.#poison.push(offset);
      this.#fates.set(offset, isPoison ? this.#random.pick(['fails', 'crashes'] as const) : 'succeeds');
    }
    return this.#fates.get(offset) as Fate;
  }
}

function receiptIn({ receipt }: Pick<Claimed, 'receipt'>): Receipt {
  const parsed = parseReceipt(receipt);
  if (!parsed) throw new Error(`a node gave out the invalid receipt ${receipt}`);
  return parsed;
}
