/**
 * A claim: waits for a ready stream, gets a lease on its next messages, and delivers them (R52).
 *
 * It reaches the node and time only through `ClaimPorts`, so the HTTP route (claimRoute.ts) and the simulator run the same code.
 */
import type { RequestError, StreamsFacade } from '../../actors/facade.ts';
import type { Clock } from '../../actors/ports.ts';
import { maxBatchBytes } from '../../actors/protocol/formats/batch.ts';
import type { Outcome } from '../../actors/protocol/groups/delivery.ts';
import type { ClaimRequest } from '../../actors/protocol/groups/requests.ts';
import type { GroupRow, Position } from '../../actors/protocol/groups/rows.ts';
import type { Group } from '../../actors/protocol/groups/table.ts';
import type { StreamChunk } from '../../actors/protocol/streams/chunks.ts';
import type { Operation } from '../../actors/protocol/streams/operations.ts';
import type { StreamRange } from '../../actors/protocol/streams/reading.ts';
import type { StreamRequest } from '../../actors/protocol/streams/requests.ts';
import { bytesOf, type Step } from '../../actors/protocol/streams/steps.ts';
import type { Task } from '../../actors/protocol/task.ts';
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

export interface ClaimOptions extends Pick<ClaimRequest, 'worker' | 'max'> {
  /** How long to wait for a message. Each read and write on the claim's way has its own timeout on top of that. */
  readonly timeoutMs: number;
}

/** The lease and its messages as JSON, an error, or null if there is nothing to deliver. */
export type ClaimAnswer = string | HttpError | null;

/** What came of one lease. Without an answer for the worker, the claim may try another stream. */
type Attempt = { readonly answer: string | HttpError } | { readonly postponedBy: HttpError } | null;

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

  constructor(ports: ClaimPorts, options: ClaimOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /** Ends the wait for a message early. Call it when the worker disconnects or the node stops. */
  readonly stopWaiting = (): void => this.#waiting.abort(null);

  *run(): Task<ClaimAnswer> {
    const ports = this.#ports;
    const { clock, queue } = ports;
    const { worker, max, timeoutMs } = this.#options;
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
        const steps = [{ head: { kind: 'claim', group: group.row.id, worker, max }, messages: [] }] as const;
        const { leaseMs } = group.row;
        const logged = yield* queue.inTurn(group.row.id, signal, () => ports.write(steps));
        if (logged instanceof HttpError) return logged;
        if (logged?.kind === 'position') {
          // The setting may have changed before or after the grant, and the shorter time is the safe one.
          const row = { ...group.row, leaseMs: Math.min(leaseMs, group.row.leaseMs) };
          const attempt = yield* this.#use(row, logged.position);
          if (!attempt) continue;
          if ('answer' in attempt) return attempt.answer;
          outage = attempt.postponedBy;
          if (clock.now() > giveUpAt) return outage;
        } else if (isLastTry) {
          // While a stream waits for the archive, "nothing" would tell the worker that the group has caught up.
          return group.postponed > 0 ? outage : null;
        }
      }
      return null;
    } finally {
      clock.clearTimeout(timer);
    }
  }

  /** Delivers the messages of a committed lease, or ends the lease in the way that its messages call for. */
  *#use(group: GroupRow, position: Position): Task<Attempt> {
    const ports = this.#ports;
    const view = ports.view();
    if (view.kind === 'trouble') return { answer: refusalOf(view) };
    const stream = view.table.get(position.stream);
    const lease = stream && new GrantedLease(group, stream, position);
    const outcome = lease && (yield* this.#read(lease, group));
    if (!lease || !outcome) return null;
    if (outcome.kind === 'deliver' && !ports.isWorkerGone())
      return { answer: lease.answerWith(outcome.messages, group.leaseMs) };
    if (outcome.kind === 'trouble' && outcome.code === 'ARCHIVE_UNAVAILABLE') {
      const logged = yield* ports.write(lease.request('postpone'));
      return logged instanceof HttpError ? { answer: refusalOf(outcome) } : { postponedBy: refusalOf(outcome) };
    }
    if (outcome.kind !== 'dead' && outcome.kind !== 'lost') {
      yield* ports.write(lease.release()); // If this fails, the lease runs out instead.
      if (outcome.kind === 'deliver') return null;
      return { answer: outcome.kind === 'trouble' ? refusalOf(outcome) : unreadable };
    }
    // If the dead letter is refused, the lease stays, so that this stream fails only one claim in each lease time (R56).
    const skip = lease.skip(outcome);
    if (skip.some(({ messages }) => bytesOf(messages) > maxLetterBytes))
      return { answer: new HttpError('BODY_TOO_LARGE', `a dead letter has at most ${maxLetterBytes} bytes`) };
    const logged = yield* ports.write(skip);
    if (logged instanceof HttpError) return { answer: logged };
    if (logged.kind !== 'refused' || logged.reason === 'leaseLost' || logged.reason === 'groupNotFound') return null;
    return { answer: errorFor(logged, group.name) };
  }

  /** Renews the lease while the read takes its time, because a lease that runs out counts as a failure (R55). */
  *#read(lease: GrantedLease, { leaseMs }: GroupRow): Task<Outcome | RequestError | null> {
    const ports = this.#ports;
    const { clock, queue } = ports;
    const beganAt = clock.now();
    const waitMs = beganAt < queue.archiveHungAt + afterHang.forMs ? afterHang.waitMs : archiveWaitMs;
    const renew = (): void => {
      timer = clock.setTimeout(renew, leaseMs / 3);
      ports.spawn(ports.write(lease.request('renew')));
    };
    let timer = clock.setTimeout(renew, leaseMs / 3);
    try {
      const outcome = yield* lease.read(ports, (range) => ports.read(range, waitMs));
      if (outcome?.kind === 'trouble' && clock.now() - beganAt > archiveWaitMs / 2) queue.archiveHungAt = clock.now();
      return outcome;
    } finally {
      clock.clearTimeout(timer);
    }
  }
}
