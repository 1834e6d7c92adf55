/**
 * One write for several calls of `add`, or for several appends that have waited for each other. They may come from several sessions (R125).
 *
 * - A job takes another route only once it is certain that this write has not added it.
 * - A caller who aborts cannot take its job out of a write that has been sent, so its outcome is unknown.
 */

import { asRecord, errorCode } from '../../../protocol/unknown.ts';
import { LogError, withOutcome } from '../../common/errors.ts';
import { shortestTryMs } from '../../common/limits.ts';
import { SessionPosition } from '../../connection/sessionPosition.ts';
import { type Deadline, deadlineKey, withOneDeadline } from '../../runtime/deadline.ts';
import { appendAll, type Duplicates, type StreamSource } from '../../streams/calls.ts';
import { flatten } from '../../streams/conditional.ts';
import type { CallOptions } from '../../types.ts';
import type { AddMany, Verdict } from './addMany.ts';
import { Merge } from './merge.ts';
import { newOrder } from './order.ts';
import type { PendingCall, Shareable } from './pendingCall.ts';
import { Batch } from './routes.ts';

/** What a write needs from the outbox. */
export interface Sender {
  readonly addMany: AddMany;
  deadlineFor(call: PendingCall): Deadline;
  /** Never rejects. */
  sendAlone(call: PendingCall): Promise<void>;
  noteSuccess(): void;
}

/** The refusals of a joint append that one of its jobs can cause. The callers of the others must not get them. */
const codesOfOneJob = /^(PARAMETER_INVALID|RIGHT_MISSING|OFFSET_CONFLICT|(STREAM|TIMER|JOB)_.*|.*_TOO_LARGE)$/;

const refusedInDoubt = (cause: unknown): LogError =>
  new LogError('OUTCOME_UNKNOWN', 'a write that this call shared got no response, and the nodes refused its repeat', {
    outcome: 'unknown',
    cause,
  });

/** The verdict on a job, or the offsets of merged appends. */
type Result = Verdict | string[];

const shareOf = ({ submission }: PendingCall): Shareable => submission.shareable as Shareable;

export class SharedWrite {
  readonly calls: PendingCall[] = [];
  readonly #sender: Sender;
  readonly #batch: Batch;
  /** A write of appends has this, and its batch stays empty. */
  #merge: Merge | undefined;

  constructor(sender: Sender, hasAddMany: boolean) {
    this.#sender = sender;
    this.#batch = new Batch(hasAddMany);
  }

  get #first(): PendingCall {
    return this.calls[0] as PendingCall;
  }

  /** The write must have a call already. */
  accepts(call: PendingCall): boolean {
    const { shareable, mergeable, source, options } = call.submission;
    const first = this.#first;
    if (options.timeoutMs !== first.submission.options.timeoutMs) return false;
    if (source.memory.sharingKey !== first.submission.source.memory.sharingKey) return false;
    // The write ends at the earliest of its calls' deadlines, which must not cost the others much of their time.
    const gapMs = Math.abs(this.#sender.deadlineFor(call).leftMs - this.#sender.deadlineFor(first).leftMs);
    if (gapMs > call.timeoutMs / 10) return false;
    if (this.#merge) return !!mergeable && this.#merge.accepts(mergeable);
    return !!shareable && call.stretch === first.stretch && this.#batch.accepts(shareable.job);
  }

  add(call: PendingCall): void {
    const { mergeable } = call.submission;
    this.calls.push(call);
    if (mergeable) this.#merge = (this.#merge ?? new Merge()).add(mergeable);
    else this.#batch.add(shareOf(call).job);
  }

  /** Resolves when all calls have their outcome, and never rejects. */
  send(): Promise<void> {
    if (this.calls.length === 1) return this.#sender.sendAlone(this.#first);
    return this.#first.submission.source.nodes.detached(() => this.#sendTogether());
  }

  async #sendTogether(): Promise<void> {
    const { calls } = this;
    const source = { ...this.#first.submission.source, memory: positionAfterAll(calls) };
    const deadlines = calls.map((call) => this.#sender.deadlineFor(call));
    const deadline = deadlines.reduce((one, other) => (other !== one && other.leftMs < one.leftMs ? other : one));
    const bounds = withOneDeadline(source, { signal: signalOfAll(calls), [deadlineKey]: deadline });
    const isAddMany = !this.#merge && this.#batch.route === 'add-many';
    for (const call of calls) if (call.state === 'waiting') call.state = 'shared';
    try {
      const verdicts = await (isAddMany
        ? this.#addMany(source, bounds)
        : this.#appendJointly(source, bounds, deadline));
      if (verdicts) this.#settle(verdicts, source.memory);
      const rest = calls.filter(({ state }) => state === 'shared');
      for (const call of rest) call.state = 'waiting';
      if (rest.length > 0) await (isAddMany && !verdicts ? this.#regroup(rest) : this.#sendEach(rest));
    } catch (error) {
      for (const call of calls) call.reject(errorForOne(error));
    }
  }

  #addMany(source: StreamSource, bounds: CallOptions): Promise<Verdict[] | undefined> {
    const jobs = this.calls.map((call) => shareOf(call).job);
    return this.#sender.addMany.send(source, shareOf(this.#first).queue, jobs, bounds);
  }

  /** Resolves with undefined if the write has certainly been refused. One job is enough for that. */
  async #appendJointly(source: StreamSource, bounds: CallOptions, deadline: Deadline): Promise<Result[] | undefined> {
    try {
      return await (this.#merge?.send(source, bounds) ?? this.#appendJobs(source, bounds));
    } catch (error) {
      const code = errorCode(error);
      const { outcome } = asRecord(error);
      const mayBeOfOneJob = codesOfOneJob.test(code);
      const hasTime = code !== 'ABORTED' && deadline.leftMs > shortestTryMs;
      if (outcome === 'not_done' && (mayBeOfOneJob || hasTime)) return undefined;
      throw mayBeOfOneJob ? refusedInDoubt(error) : error;
    }
  }

  async #appendJobs(source: StreamSource, bounds: CallOptions): Promise<Verdict[]> {
    const shares = this.calls.map(shareOf);
    const jobs = shares.map(({ job }) => job.append);
    const dropped: Duplicates = {};
    await appendAll(source, flatten(jobs, new Set()), bounds, dropped);
    return shares.map(({ job, duplicates }) => {
      const existing = dropped[job.stream];
      if (existing) duplicates[job.stream] = existing;
      return existing ? 'known' : 'added';
    });
  }

  #settle(results: readonly Result[], position: SessionPosition): void {
    this.#sender.noteSuccess();
    const headers = new Headers(position.headers);
    let memory: SessionPosition | undefined;
    for (const [place, call] of this.calls.entries()) {
      if (memory !== call.submission.source.memory) {
        memory = call.submission.source.memory;
        memory.noteResponse(headers);
        memory.wroteAt = position.wroteAt;
      }
      const result = results[place];
      if (result !== 'left out') call.resolve(Array.isArray(result) ? result : result === 'added');
    }
  }

  /** Sends the jobs in the writes that the cluster still takes. */
  #regroup(calls: readonly PendingCall[]): Promise<unknown> {
    const writes: SharedWrite[] = [];
    for (const call of calls) {
      if (!writes.at(-1)?.accepts(call)) writes.push(new SharedWrite(this.#sender, this.#sender.addMany.isAvailable));
      writes.at(-1)?.add(call);
    }
    return Promise.all(writes.map((write) => write.send()));
  }

  /** Each call finds its own outcome. Those of one stream or sequence go one after another. */
  #sendEach(calls: readonly PendingCall[]): Promise<unknown> {
    const order = newOrder();
    const send = (call: PendingCall): Promise<void> => {
      const { source, orderKeys } = call.submission;
      return order.run(source, orderKeys, { timeoutMs: Infinity }, () => this.#sender.sendAlone(call));
    };
    return Promise.all(calls.map(send));
  }
}

/** The write must come after all that any of the sessions has seen. */
function positionAfterAll(calls: readonly PendingCall[]): SessionPosition {
  const position = new SessionPosition(calls[0]?.submission.source.memory.bookmark);
  for (const { submission } of calls) {
    const { lamport, wroteAt } = submission.source.memory;
    position.noteTime(lamport);
    position.wroteAt = Math.max(position.wroteAt, wroteAt);
  }
  return position;
}

/** Aborts once all of the calls have. */
function signalOfAll(calls: readonly PendingCall[]): AbortSignal | undefined {
  if (!calls.every(({ submission }) => submission.options.signal)) return undefined;
  const controller = new AbortController();
  let waiting = calls.length;
  const onAbort = (): void => {
    if (--waiting === 0) controller.abort();
  };
  for (const call of calls) call.onAbort = onAbort;
  return controller.signal;
}

/** Each caller gets an error of its own. A write that is known to be committed may still have left this job out. */
const errorForOne = (error: unknown): unknown =>
  error instanceof LogError ? withOutcome(error, error.outcome === 'done' ? 'unknown' : error.outcome) : error;
