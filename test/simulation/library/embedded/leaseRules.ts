/**
 * Checks when and how each lease on an embedded node ends (L47 to L50). It knows the leases from the committed log, what the workers
 * have got and given up, and what the faults have done. It never asks the keeper or `HeldLeases` what they believe.
 *
 * Nobody can act while they are paused, so each allowance counts only the time in which all who are needed have been running.
 */
import type { StreamsFacade } from '../../../../actors/facade.ts';
import type { LeaseHost } from '../../../../client/workers/plan.ts';
import { type EndedLease, isRevoked, type Lease } from '../leases.ts';
import type { Journal, PromiseId } from '../promises.ts';
import { workflowName } from '../shortcuts/parcels.ts';

/** What is true of an embedded instance. */
export interface Holder {
  readonly id: string;
  readonly isAlive: boolean;
  readonly isStopping: boolean;
  /** All of its process stands still. */
  readonly isFrozen: boolean;
  /** At least its application stands still. */
  readonly isPaused: boolean;
}

export interface Terms {
  readonly leaseMs: number;
  readonly handlerMs: number;
}

export const tickMs = 10;
const defaultHandlerMs = 300_000;
/** A report waits for at most 100 ms. */
const reportMs = 130;
/** A write of the node is committed within this time. */
const commitMs = 50;
/** A lease that is committed after its instance has gone is found half a second later. */
const secondLookMs = 500 + commitMs;
/** An instance finds the new node, repeats its writes there, waits half a second, and reports. */
const catchUpMs = 800;

/** The running time that has passed under the current node, since something became true of a lease. */
interface Waits {
  gone: number;
  /** Since the worker has got the lease, or has given it up. */
  reported: number;
  unanswered: number;
  overdue: number;
  /** When the node must have learned that the worker has given the lease up. */
  releasedAt?: number;
}
const noWaits = (): Waits => ({ gone: 0, reported: 0, unanswered: 0, overdue: 0 });

interface Followed {
  readonly lease: Lease;
  /** The outside worker has none. */
  readonly holder: Holder | undefined;
  /** Whether it was committed after its holder had gone. */
  readonly isPosthumous: boolean;
  atWorker: 'unknown' | 'held' | 'settled';
  /** Whether an earlier node has granted it. */
  isInherited: boolean;
  wasKept: boolean;
  /** Whether the keeper has asked to end it. */
  isTakenAway: boolean;
  waits: Waits;
}

/** The second part of a receipt is the number of its lease. */
const numberIn = (receipt: string): number => Number.parseInt(receipt.split('.')[1] as string, 36);
const numberOf = ({ position }: Lease): number => position.lease?.number as number;

export class LeaseRules {
  readonly #journal: Journal;
  readonly #terms: Terms;
  readonly #holders: ReadonlyMap<string, Holder>;
  readonly #all = new Map<number, Followed>();
  readonly #open = new Set<Followed>();
  /** The times of the ticks at which a node was running. */
  readonly #ticks: number[] = [];
  #nodeStartedAt = 0;

  constructor(journal: Journal, terms: Terms, holders: ReadonlyMap<string, Holder>) {
    this.#journal = journal;
    this.#terms = terms;
    this.#holders = holders;
  }

  #report(promise: PromiseId, { lease, holder }: Followed, words: string): void {
    const owner = holder?.id ?? 'the outside worker';
    this.#journal.report(promise, `lease ${numberOf(lease)} of ${owner} on ${lease.stream} ${words}`);
  }

  /** No option sets the time for the steps of a workflow. */
  #termsOf({ group }: Lease): Terms {
    return group === workflowName ? { ...this.#terms, handlerMs: defaultHandlerMs } : this.#terms;
  }

  granted(lease: Lease): void {
    const holder = [...this.#holders.values()].find(({ id }) => lease.worker.includes(id));
    const followed: Followed = {
      lease,
      holder,
      isPosthumous: holder?.isAlive === false,
      atWorker: 'unknown',
      isInherited: false,
      wasKept: false,
      isTakenAway: false,
      waits: noWaits(),
    };
    this.#all.set(numberOf(lease), followed);
    this.#open.add(followed);
  }

  // ---------------------------------------------------------------------------------------------------- the workers

  /** Returns a host that also notes what the workers of this instance have got. */
  watchHost(holder: Holder, host: LeaseHost): LeaseHost {
    const note = (receipt: string, atWorker: Followed['atWorker']): Followed => {
      const followed = this.#all.get(numberIn(receipt)) as Followed;
      followed.atWorker = atWorker;
      followed.waits.reported = 0;
      return followed;
    };
    return {
      nameOf: (worker) => host.nameOf(worker),
      expect: () => host.expect(),
      taken: (receipts, handlerMs) => {
        for (const followed of receipts.map((receipt) => note(receipt, 'held'))) {
          if (followed.holder !== holder) this.#report('L47', followed, `has gone to ${holder.id}`);
          if (followed.isTakenAway) this.#report('L50', followed, 'was given back, but its answer has arrived');
        }
        host.taken(receipts, handlerMs);
      },
      settled: (receipt, hasEnded) => {
        note(receipt, 'settled');
        host.settled(receipt, hasEnded);
      },
    };
  }

  /** A handler may block its thread at once, so its lease must have been reported before. */
  handlerBegan(number: number): void {
    const followed = this.#all.get(number) as Followed;
    if (followed.holder && followed.atWorker === 'unknown') this.#report('L48', followed, 'runs, but was not reported');
  }

  // ----------------------------------------------------------------------------------------------------- the keeper

  /** Call it when a node has become writable. Returns streams that also check each write of its keeper. */
  watchKeeper(streams: StreamsFacade): StreamsFacade {
    this.#nodeStartedAt = this.#journal.now;
    for (const followed of this.#open) Object.assign(followed, { isInherited: true, waits: noWaits() });
    const write: StreamsFacade['write'] = async (steps, options) => {
      const head = steps[0]?.head;
      const followed = head && 'receipt' in head ? this.#all.get(head.receipt.lease) : undefined;
      if (!followed) throw new Error(`the keeper writes ${JSON.stringify(head)}`);
      const wasRevoked = isRevoked(followed.lease);
      this.#checkRight(followed);
      followed.isTakenAway = true;
      const outcome = await streams.write(steps, options);
      if (outcome.kind === 'done' && outcome.steps?.[0]?.head.kind === 'position')
        this.#checkCost(followed, wasRevoked);
      return outcome;
    };
    return Object.assign(Object.create(streams), { view: () => streams.view(), write });
  }

  #checkRight(followed: Followed): void {
    const { lease, holder, atWorker, isInherited } = followed;
    if (!holder) this.#report('L49', followed, 'is ended by the keeper');
    else if (!holder.isAlive || lease.end) return;
    else if (atWorker === 'held') this.#report('L48', followed, 'is ended while its worker holds it');
    else if (!isInherited || isRevoked(lease)) this.#report('L49', followed, 'is ended before it has run out');
  }

  #checkCost(followed: Followed, wasRevoked: boolean): void {
    const { counts } = this.#journal;
    const { lease, holder } = followed;
    const after = lease.end?.position;
    const isGone = holder?.isAlive === false;
    const mustBeCrash = isGone && !holder.isStopping && !wasRevoked;
    // Only a lease that is released keeps its place. A revoked one has none, and may bear the mark of an earlier crash.
    const wasMarked = wasRevoked && !!lease.position.hasCrashed;
    const isCrash = !!after?.hasCrashed && after.place === 0 && !wasMarked;
    const isFree =
      after?.failures === lease.position.failures && after.unchargedCrashes === lease.position.unchargedCrashes;
    this.#journal.tell(`the keeper ends lease ${numberOf(lease)} of ${holder?.id}${isCrash ? ' as a crash' : ''}`);
    counts[!isGone ? 'leasesUnanswered' : holder.isStopping ? 'leasesOfStopped' : 'leasesOfCrashed']++;
    if (mustBeCrash ? !isCrash : isCrash || !isFree)
      this.#report(isGone ? 'L47' : 'L50', followed, `has ended ${mustBeCrash ? 'without' : 'as'} a crash`);
  }

  // ----------------------------------------------------------------------------------------------------------- time

  /** Checks that no lease has run out too early. */
  ended(lease: EndedLease): void {
    const followed = this.#all.get(numberOf(lease)) as Followed;
    const { holder, atWorker, waits } = followed;
    const { leaseMs, handlerMs } = this.#termsOf(lease);
    const { counts } = this.#journal;
    this.#open.delete(followed);
    if (lease.end.how !== 'ranOut' && lease.end.how !== 'revoked') return;
    const isHeld = atWorker === 'held' && !isRevoked(lease);
    const isKept = isHeld && holder?.isAlive === true && waits.reported >= reportMs;
    // The node may have been frozen between its decision on the last renewal and the commit.
    const decidedAt = this.#ticks[this.#ticks.findLastIndex((at) => at <= lease.renewedAt) - commitMs / tickMs] ?? 0;
    this.#journal.tell(`lease ${numberOf(lease)} of ${holder?.id ?? 'the outside worker'} runs out`);
    counts[lease.end.how === 'ranOut' ? 'leasesRunOut' : 'leasesRevoked']++;
    if (isKept) counts.leasesKeptInVain++;
    else if (!holder) counts.leasesOfOutsider++;
    else if (lease.end.how === 'ranOut') counts[atWorker === 'settled' ? 'leasesAbandoned' : 'leasesUnreported']++;
    if (lease.end.at < decidedAt + leaseMs + (isKept ? handlerMs : 0)) {
      const ms = Math.round(lease.end.at - lease.renewedAt);
      this.#report(isKept ? 'L48' : 'L49', followed, `has run out ${ms} ms after its last renewal`);
    }
  }

  /** Checks that no lease lasts too long. Call it every `tickMs` while a node is running. */
  tick(): void {
    this.#ticks.push(this.#journal.now);
    for (const followed of this.#open) {
      if (followed.holder?.isAlive === false) this.#tickGone(followed);
      else this.#tickLiving(followed);
    }
  }

  #tickGone(followed: Followed): void {
    const { waits, isPosthumous, isInherited } = followed;
    waits.gone += tickMs;
    if (waits.gone > (isPosthumous && !isInherited ? secondLookMs : commitMs))
      this.#report('L47', followed, `still exists after ${waits.gone} ms, although its opening is gone`);
  }

  #tickLiving(followed: Followed): void {
    const { lease, holder, atWorker, isInherited, waits } = followed;
    const { leaseMs, handlerMs } = this.#termsOf(lease);
    const { now, counts } = this.#journal;
    if (!holder?.isFrozen) waits.reported += tickMs;
    if (atWorker === 'settled' && waits.reported >= reportMs) waits.releasedAt ??= now;
    if (holder && !holder.isPaused && isInherited && atWorker === 'unknown' && !isRevoked(lease))
      waits.unanswered += tickMs;
    if (waits.unanswered > catchUpMs) this.#report('L50', followed, 'is not given back, although its answer was lost');

    // A node that starts gives each lease its full time. During the grace, it looks at a lease once in each lease time.
    const dueAt = Math.max(lease.renewedAt, this.#nodeStartedAt) + leaseMs;
    const { releasedAt = Infinity } = waits;
    const hasGrace = atWorker !== 'unknown' && !isRevoked(lease) && releasedAt > dueAt;
    const endsAt = hasGrace ? Math.min(dueAt + handlerMs, releasedAt + leaseMs) : dueAt;
    waits.overdue = now > endsAt ? waits.overdue + tickMs : 0;
    if (waits.overdue > commitMs)
      this.#report(
        hasGrace && atWorker === 'held' ? 'L48' : 'L49',
        followed,
        `should have run out ${Math.round(now - endsAt)} ms ago`,
      );
    if (now > dueAt + commitMs && hasGrace && !followed.wasKept) {
      followed.wasKept = true;
      counts.leasesKept++;
    }
  }
}
