/** Implements a job's handle: `result`, `status`, `progress` and `cancel`. */
import { LogError } from '../errors.ts';
import {
  appendAll,
  confirmed,
  isMissing,
  isOvertaken,
  jsonHeaders,
  lacksRight,
  type StreamSource,
  withOneDeadline,
  write,
} from '../streams/calls.ts';
import { askLines } from '../streams/lines.ts';
import { readPages } from '../streams/reader.ts';
import { waitUntilFinished } from '../streams/waits.ts';
import type { CallOptions, GroupPosition, GroupSummary } from '../types.ts';
import { isOutcome, type Layout, type Outcome, ownTimer } from './layout.ts';
import { type JobRecord, messagesOf, readRecord } from './records.ts';
import type { Job, JobStatus, Stored } from './types.ts';

/** What the parts of a queue share. `source` throws once the client is closed. */
export interface QueueContext {
  readonly layout: Layout;
  source(): StreamSource;
}

type Standing = GroupSummary & { readonly position?: GroupPosition & { readonly acknowledged_to?: string } };

export class JobHandle<Result> implements Job<Result> {
  readonly id: string;
  readonly #context: QueueContext;

  constructor(context: QueueContext, id: string) {
    this.id = id;
    this.#context = context;
  }
  get #stream(): string {
    return this.#context.layout.streamOf(this.id);
  }

  async result(options: CallOptions = {}): Promise<Stored<Result>> {
    const stream = this.#stream;
    const { runtime } = this.#context.source();
    const outcome = await waitUntilFinished(runtime, stream, options, (bounds) => this.#waitForOutcome(bounds));
    if (outcome.state === 'done') return outcome.result as Stored<Result>;
    if (outcome.state === 'dead') throw new LogError('JOB_DEAD', `${stream} has failed: ${outcome.error}`, { stream });
    throw new LogError('JOB_CANCELLED', `${stream} has been cancelled`, { stream });
  }

  async #waitForOutcome(options: CallOptions): Promise<Outcome> {
    const stream = this.#stream;
    try {
      for await (const { messages } of readPages(this.#context.source(), stream, options, true)) {
        const last = messages.map(({ value }) => value).findLast(isOutcome);
        const outcome = last?.state === 'dead' ? ((await this.#read(options)) ?? { outcome: last }).outcome : last;
        if (outcome) return outcome;
      }
    } catch (error) {
      throw isMissing(error) || Object(error).code === 'STREAM_REPLACED' ? this.#notFound() : error;
    }
    throw new LogError('CLOSED', `the client was closed before ${stream} had finished`, { stream });
  }

  async status(callOptions: CallOptions = {}): Promise<JobStatus<Result>> {
    const options = withOneDeadline(this.#context.source(), callOptions);
    const record = await this.#read(options);
    const unfinished = record && !record.outcome ? await this.#unfinishedStatus(record, options) : undefined;
    // The job may have finished while we asked its group.
    const now = unfinished?.state === 'waiting' ? await this.#read(options) : record;
    if (!now) return { state: 'unknown' };
    const { outcome } = now;
    if (!outcome) return unfinished as JobStatus<Result>;
    if (outcome.state === 'done') return { state: 'done', result: outcome.result as Stored<Result> };
    if (outcome.state === 'dead') return { state: 'dead', failures: outcome.failures, error: outcome.error };
    return { state: 'cancelled' };
  }

  async #unfinishedStatus(record: JobRecord, options: CallOptions): Promise<JobStatus<Result>> {
    const { at, after_ms: afterMs, sequence } = record.added?.value ?? {};
    if ((at ?? afterMs) !== undefined && !record.hasMore) {
      const until = new Date(at ?? Number(record.added?.time) + Number(afterMs));
      // The timer of a job with a sequence leaves no trace in the record.
      if (!sequence || +until > this.#context.source().runtime.now()) return { state: 'delayed', until };
    }
    const { group, isNext } = await this.#standing(sequence, options);
    const { worker, failures = 0, error = '', retry_at: retryAt, paused } = group?.position ?? {};
    if (isNext && typeof worker === 'string')
      return { state: 'running', worker, failures, progress: await this.#progressOf(record, options) };
    if (paused || group?.paused) return { state: 'waiting', waitsFor: 'pause' };
    if (!isNext) return { state: 'waiting', waitsFor: 'sequence' };
    if (retryAt) return { state: 'retrying', until: new Date(retryAt), failures, error };
    return { state: 'waiting', waitsFor: group?.waits_for ? 'limit' : 'worker' };
  }

  /** The group's position in the stream from which the job is delivered, and whether no other job is before it there. */
  async #standing(sequence: string | undefined, options: CallOptions) {
    const { layout } = this.#context;
    const source = this.#context.source();
    const stream = sequence ? layout.streamOf(sequence, 'sequences') : this.#stream;
    const groups = await askLines<Standing>(source, `/v1/groups?${new URLSearchParams({ stream })}`, options, 'group');
    const group = groups.find((each) => each.group === layout.name);
    if (!sequence) return { stream, group, isNext: true };
    const after = group?.position?.acknowledged_to ?? 'first';
    try {
      for await (const { messages } of readPages(source, stream, { ...options, after }, false))
        return { stream, group, isNext: !messages[0] || Object(messages[0].value).id === this.id };
    } catch (error) {
      if (!isMissing(error) && Object(error).code !== 'OFFSET_GONE') throw error;
    }
    return { stream, group: undefined, isNext: true };
  }

  async progress(callOptions: CallOptions = {}): Promise<unknown> {
    const options = withOneDeadline(this.#context.source(), callOptions);
    const record = await readRecord(this.#context.source(), this.#stream, options);
    if (!record) throw this.#notFound();
    return this.#progressOf(record, options);
  }
  async #progressOf({ added }: JobRecord, options: CallOptions): Promise<unknown> {
    const stream = this.#context.layout.streamOf(this.id, 'progress');
    const [last] = await messagesOf(this.#context.source(), stream, { ...options, last: 1 });
    // An earlier job may have had the same id.
    return last && last.offset > (added?.offset ?? '') ? last.value : undefined;
  }

  async cancel(callOptions: CallOptions = {}): Promise<boolean> {
    const options = withOneDeadline(this.#context.source(), callOptions);
    for (;;) {
      const record = await this.#read(options);
      if (!record) throw this.#notFound();
      if (record.outcome) return record.outcome.state === 'cancelled';
      const cancelled = this.#context.layout.last(this.#stream, { state: 'cancelled' }, record.tail);
      try {
        await appendAll(this.#context.source(), [{ ...cancelled, timers: { [ownTimer]: null } }], options);
      } catch (error) {
        if (isOvertaken(error as LogError)) continue;
        throw error;
      }
      const sequence = record.added?.value.sequence;
      // The job is cancelled whether this works or not.
      if (sequence) await this.#endBackoff(sequence, options).catch(() => {});
      return true;
    }
  }

  /** A cancelled job must not hold up its sequence until its next try would have been due. */
  async #endBackoff(sequence: string, options: CallOptions): Promise<void> {
    const { stream, group, isNext } = await this.#standing(sequence, options);
    if (!isNext || !group?.position?.retry_at) return;
    const source = this.#context.source();
    const headers = jsonHeaders(source);
    const body = JSON.stringify({ stream });
    await write(source, options, {
      call: (tryMs) => ({ path: `/v1/groups/${group.group}/retry?timeout=${tryMs}`, headers, body }),
      read: confirmed,
    });
  }

  /** A dead job has no outcome while its letter is being replayed. */
  async #read(options: CallOptions): Promise<JobRecord | undefined> {
    const source = this.#context.source();
    const record = await readRecord(source, this.#stream, options);
    if (record?.outcome?.state !== 'dead') return record;
    const { letter } = record.outcome;
    try {
      if (await this.#isListed(letter, false, options)) return record;
      if (await this.#isListed(letter, true, options)) return { ...record, outcome: undefined };
    } catch (error) {
      if (!lacksRight(error) && Object(error).code !== 'GROUP_NOT_FOUND') throw error;
    }
    return readRecord(source, this.#stream, options); // A replay may just have ended.
  }

  async #isListed(letter: string, replaying: boolean, options: CallOptions): Promise<boolean> {
    const after = letter.replace(/\d+/, (digits) => `${Number(digits) - 1}`.padStart(digits.length, '0'));
    const path = `/v1/groups/${this.#context.layout.name}/dead?after=${after}&limit=1&replaying=${replaying}`;
    const [first] = await askLines<{ letter: string }>(this.#context.source(), path, options, 'letter');
    return first?.letter === letter;
  }

  #notFound(): LogError {
    return new LogError('JOB_NOT_FOUND', `${this.#stream} was never added, or has finished and been cleaned up`, {
      stream: this.#stream,
      outcome: 'not_done',
      hint: "To keep finished jobs longer, raise keepFinished in the workers' queue().",
    });
  }
}
