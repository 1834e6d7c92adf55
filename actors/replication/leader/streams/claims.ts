/**
 * The claims that the leader holds: those for several leases or with slots, those that wait for a message (R80), and those of a new group
 * that has not found all its streams yet (R83).
 *
 * They are decided at the end of a batch of stream writes, in the order of their arrival. So a waiting claim gets its leases in the
 * batch that makes their streams ready, and its worker needs one commit instead of two. Only a claim that would get leases ahead stands
 * back for the free slots of other workers (R123).
 *
 * - Like any write that is not appended yet, a held claim is in no log, and is dropped with its connection (R24).
 * - A claim that waits costs no log entry until it is granted. While its group has no ready stream it is *parked*, and costs no time either.
 * - A lease that its node never delivers would block its stream until it runs out. So a claim that has waited is granted only if its
 *   node is responsive. Otherwise it is refused, and its node can claim again once it sees a ready stream.
 */

import { allowanceOf, mustYield, type WaitingClaim } from '../../../../database/decide/groups/fairness.ts';
import { isShutOut } from '../../../../database/reading/jobSteps.ts';
import type { ClaimRequest } from '../../../../database/schema/groupRequests.ts';
import type { GroupId } from '../../../../database/schema/groupRows.ts';
import type { Group } from '../../../../database/table/groups/group.ts';
import type { Lamport, NodeId } from '../../../../protocol/epoch.ts';
import type { EncodedWrite } from '../../../../protocol/formats/write.ts';
import type { Clock } from '../../../ports.ts';
import type { Answers } from '../answers.ts';
import type { Submission } from '../submissions.ts';
import type { StreamWriter } from './streamWriter.ts';

/** Once a batch has this many leases, the other claims are left for the next one. */
const maxLeasesInBatch = 1_000;
/** How long a group's claims wait for its sweep. A much longer wait would make the workers' calls time out. */
const maxSweepWaitMs = 500;

interface HeldClaim extends Submission, WaitingClaim {
  readonly arrival: number;
}

const byArrival = (a: HeldClaim, b: HeldClaim): number => a.arrival - b.arrival;

export interface DecidedClaims {
  readonly submissions: readonly Submission[];
  readonly logged: readonly EncodedWrite[];
}

export class Claims {
  readonly #streams: StreamWriter;
  readonly #answers: Answers;
  readonly #clock: Clock;
  readonly #isResponsive: (node: NodeId) => boolean;
  /** The claims that are not parked. */
  #held: HeldClaim[] = [];
  readonly #parked = new Map<GroupId, HeldClaim[]>();
  #arrivals = 0;
  /** When the first claim of each group began to wait for its sweep, on the stream clock. */
  readonly #sweepWaits = new WeakMap<Group, number>();

  constructor(streams: StreamWriter, answers: Answers, clock: Clock, isResponsive: (node: NodeId) => boolean) {
    this.#streams = streams;
    this.#answers = answers;
    this.#clock = clock;
    this.#isResponsive = isResponsive;
  }

  /** Returns false if the write is not such a claim, and belongs in the ordinary queue. */
  hold(submission: Submission): boolean {
    const request = submission.write.decoded?.requests[0]?.head;
    if (request?.kind !== 'claim') return false;
    const { waits, leases = 1, slots, group } = request;
    if (!(waits || leases > 1 || slots || this.#streams.isSweeping(group))) return false;
    this.#held.push({ ...submission, request, arrival: this.#arrivals++, arrivedAt: this.#clock.now() });
    return true;
  }

  /** Wakes the claims of the groups that have changed, and parks those that only another change can help. Returns the others. */
  #awake(): readonly HeldClaim[] {
    if (this.#held.length + this.#parked.size === 0) return this.#held;
    for (const group of this.#streams.table.groups.shortlists.takeChanged()) {
      const woken = this.#parked.get(group);
      if (woken) this.#held = this.#held.concat(woken).sort(byArrival);
      this.#parked.delete(group);
    }
    this.#held = this.#held.filter((claim) => !this.#park(claim));
    return this.#held;
  }
  /** Returns false if the claim may become due without a change of its group. */
  #park(claim: HeldClaim): boolean {
    const { group, waits } = claim.request;
    if (!waits || !this.#hasNothingFor(claim.request) || this.#streams.isSweeping(group)) return false;
    const parked = this.#parked.get(group);
    if (parked) parked.push(claim);
    else this.#parked.set(group, [claim]);
    return true;
  }

  #hasNothingFor(request: ClaimRequest): boolean {
    const { table } = this.#streams;
    const group = table.groups.get(request.group);
    return group !== undefined && (group.ready.size === 0 || isShutOut(table, group, request));
  }

  /** Whether any claim can be decided now. Do not ask before the barrier is committed. */
  get isDue(): boolean {
    return this.#awake().some((claim) => this.#isDue(claim));
  }
  #isDue({ request }: HeldClaim): boolean {
    const group = this.#streams.table.groups.get(request.group);
    if (!group) return true;
    if (this.#waitsForSweep(group)) return false;
    if (!request.waits) return true;
    return !isShutOut(this.#streams.table, group, request) && group.nextTurn(this.#streams.clock) !== undefined;
  }
  #waitsForSweep(group: Group): boolean {
    if (!this.#streams.isSweeping(group.row.id)) return false;
    const { clock } = this.#streams;
    const since = this.#sweepWaits.getOrInsert(group, clock);
    return clock < since + maxSweepWaitMs;
  }
  /** How long it is until a limit may let a claim through that is not due now (R84). */
  get idleMs(): number {
    let idleMs = Infinity;
    for (const { request } of this.#awake()) {
      const group = this.#streams.table.groups.get(request.group);
      const { clock } = this.#streams;
      if (group) idleMs = Math.min(idleMs, Math.max(1, group.nextTurnAt(clock) - clock));
    }
    return idleMs;
  }

  /** Decides the claims that are due. The first of their writes gets the Lamport time `firstAt`. */
  decide(firstAt: Lamport): DecidedClaims {
    const submissions: Submission[] = [];
    const logged: EncodedWrite[] = [];
    const left = new Set(this.#awake());
    let count = 0;
    const serve = (claim: HeldClaim, mayCut: boolean): void => {
      if (count >= maxLeasesInBatch || !this.#isDue(claim)) return;
      if (claim.request.waits && !this.#isResponsive(claim.origin)) {
        left.delete(claim);
        return this.#answers.refuseAll([claim], 'withdrawn');
      }
      const leases = mayCut ? this.#allowanceOf(claim, left) : (claim.request.leases ?? 1);
      if (leases === 0) return;
      const write = this.#streams.decide(claim.write, firstAt + count, leases);
      left.delete(claim);
      submissions.push(claim);
      for (const each of [write, ...this.#streams.followUps(firstAt + count + write.count)]) {
        logged.push(each);
        count += each.count;
      }
    };
    for (const claim of left) serve(claim, true);
    // The free slots are filled by now, so the claims that had to stand back get the rest.
    for (const claim of left) serve(claim, false);
    this.#held = [...left];
    return { submissions, logged };
  }
  #allowanceOf({ request }: HeldClaim, others: Iterable<HeldClaim>): number {
    const group = this.#streams.table.groups.get(request.group);
    return group ? allowanceOf(group, request, others, this.#streams.clock) : 1;
  }

  /** Whether a write of this worker must leave its new stream to the claims that wait (R122). */
  mustYield(group: Group, worker: string): boolean {
    const { id } = group.row;
    const awake = this.#held.filter(({ request }) => request.group === id && request.waits);
    const waiting = (this.#parked.get(id) ?? []).concat(awake);
    const eligible = waiting.filter(({ request }) => !isShutOut(this.#streams.table, group, request));
    return mustYield(group, worker, eligible, this.#clock.now());
  }

  /** If the claim is no longer held, its node learns the outcome from the log. */
  withdraw(origin: NodeId, n: number): void {
    const claims = this.#take((claim) => claim.origin === origin && claim.write.tag.n === n);
    this.#answers.refuseAll(claims, 'withdrawn');
  }
  dropFrom(origin: NodeId): void {
    this.#take((claim) => claim.origin === origin);
  }
  takeAll(): readonly Submission[] {
    return this.#take(() => true);
  }

  #take(isTaken: (claim: HeldClaim) => boolean): readonly Submission[] {
    const taken = this.#held.filter(isTaken);
    this.#held = this.#held.filter((claim) => !isTaken(claim));
    for (const [group, claims] of this.#parked) {
      if (!claims.some(isTaken)) continue;
      taken.push(...claims.filter(isTaken));
      const left = claims.filter((claim) => !isTaken(claim));
      if (left.length > 0) this.#parked.set(group, left);
      else this.#parked.delete(group);
    }
    return taken.sort(byArrival);
  }
}
