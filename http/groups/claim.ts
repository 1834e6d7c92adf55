/**
 * A claim: waits for ready streams, gets a lease on the next messages of each, and delivers them (R52). Each lease is a write of its
 * own, but they are submitted together, and so share a commit.
 *
 * It reaches the node and time only through `ClaimPorts`, so the HTTP route (claimRoute.ts) and the simulator run the same code.
 */
import { isError, type RequestError, type StreamsFacade } from '../../actors/facade.ts';
import type { Clock } from '../../actors/ports.ts';
import { maxBatchBytes } from '../../actors/protocol/formats/batch.ts';
import { expectedBytesOf, type Outcome } from '../../actors/protocol/groups/delivery.ts';
import type { Group } from '../../actors/protocol/groups/group.ts';
import type { ClaimRequest } from '../../actors/protocol/groups/requests.ts';
import { deadLettersOf, type GroupRow, type Position } from '../../actors/protocol/groups/rows.ts';
import type { StreamChunk } from '../../actors/protocol/streams/chunks.ts';
import { formatOfSharedLeases } from '../../actors/protocol/streams/limits.ts';
import type { Operation } from '../../actors/protocol/streams/operations.ts';
import type { StreamRange } from '../../actors/protocol/streams/reading.ts';
import type { StreamRequest } from '../../actors/protocol/streams/requests.ts';
import { bytesOf, type Step } from '../../actors/protocol/streams/steps.ts';
import { all, type Task } from '../../actors/protocol/task.ts';
import { HttpError, refusalOf } from '../answer/errors.ts';
import { unreadable } from '../streams/reader.ts';
import { errorFor } from './calls.ts';
import type { ClaimQueue } from './claimQueue.ts';
import { GrantedLease } from './leases.ts';

export interface ClaimPorts extends Pick<StreamsFacade, 'view'> {
  readonly clock: Clock;
  /** All claims at a node share it. */
  readonly queue: ClaimQueue;
  /** Finds the claim's group, if the worker may use it. */
  findGroup(linearizable: boolean): Task<Group | HttpError>;
  /** Returns what was logged for the first step. */
  write(steps: readonly Step<StreamRequest>[]): Task<Operation | HttpError>;
  /** A read from the archive fails after `archiveWaitMs`. */
  read(range: StreamRange, archiveWaitMs: number): Task<readonly StreamChunk[] | RequestError>;
  /** Runs a task beside the current one. */
  spawn(task: Task<unknown>): void;
  /** Whether the worker has disconnected. */
  isWorkerGone(): boolean;
}

export interface ClaimOptions extends Pick<ClaimRequest, 'worker' | 'max' | 'isShared'> {
  /** How long to wait for a message. Each read and write on the claim's way has its own timeout on top of that. */
  readonly timeoutMs: number;
  /** The most leases to return. If it is given, the answer lists those after the first in `more`. */
  readonly leases?: number | undefined;
}

/** The leases and their messages as JSON, an error, or null if there is nothing to deliver. */
export type ClaimAnswer = string | HttpError | null;

/** What came of one lease: its fields for the worker, or an error. Without either, the claim may try another stream. */
type Attempt = string | HttpError | { readonly postponedBy: HttpError } | null;

/** A claim asks for no more leases than probably fit into this, and gives back those that make it several times as large. */
const answerBytes = 1024 * 1024;
const maxAnswerBytes = 8 * answerBytes;

/** Any message that a client wrote fits, even in base64. Only a dead letter of dead letters can be larger. */
const maxLetterBytes = (maxBatchBytes * 3) / 4;

/** How long a claim waits for a read from the archive. */
const archiveWaitMs = 5000;
/** After one claim has waited that long for nothing, the others hardly wait. Otherwise old streams would keep all workers busy. */
const afterHang = { forMs: 15_000, waitMs: 250 };

const postponed = new HttpError('ARCHIVE_UNAVAILABLE', "the group's next messages could not be read a moment ago");

export class Claim {
  readonly #ports: ClaimPorts;
  readonly #options: ClaimOptions;
  readonly #waiting = new AbortController();
  /** The leases that have been granted, and neither delivered nor ended yet. */
  readonly #held = new Set<GrantedLease>();
  #bytes = 0;

  constructor(ports: ClaimPorts, options: ClaimOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /** Ends the wait for a message early. Call it when the worker disconnects or the node stops. */
  readonly stopWaiting = (): void => this.#waiting.abort(null);

  *run(): Task<ClaimAnswer> {
    const ports = this.#ports;
    const { clock, queue } = ports;
    const { timeoutMs, leases } = this.#options;
    const { signal } = this.#waiting;
    const timer = clock.setTimeout(this.stopWaiting, timeoutMs);
    const giveUpAt = clock.now() + timeoutMs + archiveWaitMs;
    let outage = postponed;
    try {
      while (!ports.isWorkerGone()) {
        // The last try starts with a linearizable read, so that "nothing" is true, and workers leave a node that is cut off.
        const isLastTry = signal.aborted;
        const group = yield* ports.findGroup(isLastTry);
        if (group instanceof HttpError) return group;
        const { leaseMs } = group.row;
        const granted = yield* queue.inTurn(group.row.id, leases ?? 1, signal, (count) => this.#ask(group, count));
        if (granted instanceof HttpError) return granted;
        // While a stream waits for the archive, "nothing" would tell the worker that the group has caught up.
        if (!granted?.length && isLastTry) return group.postponed > 0 ? outage : null;
        if (!granted?.length) continue;
        // The setting may have changed before or after the grant, and the shorter time is the safe one.
        const attempts = yield* this.#useAll({ ...group.row, leaseMs: Math.min(leaseMs, group.row.leaseMs) }, granted);
        const [first, ...more] = attempts.filter((attempt) => typeof attempt === 'string');
        if (first) return `{${first}${leases ? `,"more":[${more.map((fields) => `{${fields}}`)}]` : ''}}\n`;
        for (const attempt of attempts) {
          if (attempt instanceof HttpError) return attempt;
          if (typeof attempt === 'string' || !attempt) continue;
          outage = attempt.postponedBy;
          if (clock.now() > giveUpAt) return outage;
        }
      }
      return null;
    } finally {
      clock.clearTimeout(timer);
    }
  }

  /** Asks the leader for up to `count` leases. It is an error only if none was granted. */
  *#ask(group: Group, count: number): Task<Position[] | HttpError> {
    const ports = this.#ports;
    const { worker, max } = this.#options;
    // An older log format cannot store that a lease is shared, and the worker then gets an ordinary one.
    const view = ports.view();
    const isShared = this.#options.isShared === true && view.kind === 'view' && view.format >= formatOfSharedLeases;
    const steps = [{ head: { kind: 'claim', group: group.row.id, worker, max, isShared }, messages: [] }] as const;
    const writes = Array.from({ length: this.#fitting(group, count) }, () => ports.write(steps));
    const logged = yield* all(writes, ports.spawn);
    const granted = logged.flatMap((one) =>
      !(one instanceof HttpError) && one.kind === 'position' ? one.position : [],
    );
    return (granted.length === 0 && logged.find((one) => one instanceof HttpError)) || granted;
  }

  /** How many of the next `count` ready streams fit into an answer, and at least one. Those that this node does not track may fit. */
  #fitting({ ready, lags }: Group, count: number): number {
    const view = this.#ports.view();
    let [fitting, bytes] = [0, 0];
    for (const id of ready) {
      const row = view.kind === 'view' ? view.table.get(id) : undefined;
      bytes += row ? expectedBytesOf(row, Math.min(this.#options.max, lags.get(id) ?? 1)) : 0;
      if (bytes > answerBytes || ++fitting === count) return Math.max(1, fitting);
    }
    return count;
  }

  /** Renews the leases while the reads take their time, because a lease that runs out counts as a failure (R55). */
  *#useAll(group: GroupRow, granted: readonly Position[]): Task<Attempt[]> {
    const ports = this.#ports;
    const { clock } = ports;
    const renew = (): void => {
      timer = clock.setTimeout(renew, group.leaseMs / 3);
      for (const lease of this.#held) ports.spawn(ports.write(lease.request('renew')));
    };
    let timer = clock.setTimeout(renew, group.leaseMs / 3);
    try {
      const attempts = yield* all(
        granted.map((position) => this.#use(group, position)),
        ports.spawn,
      );
      if (!ports.isWorkerGone()) return attempts;
      // If this fails, the leases run out instead.
      yield* all(
        [...this.#held].map((lease) => ports.write(lease.giveBack())),
        ports.spawn,
      );
      return [];
    } finally {
      clock.clearTimeout(timer);
      this.#held.clear();
    }
  }

  /** Prepares the messages of a committed lease for the worker, or ends the lease in the way that its messages call for. */
  *#use(group: GroupRow, position: Position): Task<Attempt> {
    const ports = this.#ports;
    const view = ports.view();
    if (isError(view)) return refusalOf(view);
    const stream = view.table.get(position.stream);
    if (!stream) return null;
    const lease = new GrantedLease(group, stream, position);
    this.#held.add(lease);
    const outcome = yield* this.#read(lease);
    if (outcome?.kind === 'deliver' && this.#bytes < maxAnswerBytes) {
      const fields = lease.fieldsWith(outcome.messages);
      this.#bytes += fields.length;
      return fields;
    }
    this.#held.delete(lease);
    if (!outcome) return null;
    if (isError(outcome) && outcome.code === 'ARCHIVE_UNAVAILABLE') {
      const logged = yield* ports.write(lease.request('postpone'));
      return logged instanceof HttpError ? refusalOf(outcome) : { postponedBy: refusalOf(outcome) };
    }
    if (outcome.kind !== 'dead' && outcome.kind !== 'lost') {
      // A stream that cannot be read must not block the head of the queue. If this write fails, the lease runs out instead.
      yield* ports.write(outcome.kind === 'deliver' ? lease.giveBack() : lease.release());
      if (outcome.kind === 'deliver') return null;
      return isError(outcome) ? refusalOf(outcome) : unreadable;
    }
    // If the dead letter is refused, the lease stays, so that this stream fails only one claim in each lease time (R56).
    const skip = lease.skip(outcome, view.table.named(deadLettersOf(group.name))?.settings.keep ?? true);
    if (skip.some(({ messages }) => bytesOf(messages) > maxLetterBytes))
      return new HttpError('BODY_TOO_LARGE', `a dead letter has at most ${maxLetterBytes} bytes`);
    const logged = yield* ports.write(skip);
    if (logged instanceof HttpError) return logged;
    if (logged.kind !== 'refused' || logged.reason === 'leaseLost' || logged.reason === 'groupNotFound') return null;
    return errorFor(logged, group.name);
  }

  *#read(lease: GrantedLease): Task<Outcome | RequestError | null> {
    const ports = this.#ports;
    const { clock, queue } = ports;
    const beganAt = clock.now();
    const waitMs = beganAt < queue.archiveHungAt + afterHang.forMs ? afterHang.waitMs : archiveWaitMs;
    const outcome = yield* lease.read(ports, (range) => ports.read(range, waitMs));
    if (isError(outcome) && clock.now() - beganAt > archiveWaitMs / 2) queue.archiveHungAt = clock.now();
    return outcome;
  }
}
