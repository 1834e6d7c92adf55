/**
 * Answers the calls to one job from its record, its group and its dead letters. The nodes cannot answer them while the queue is not
 * declared or not ready, and a token for one job cannot declare it. Other code imports only this file of the folder.
 */

import { errorCode } from '../../../protocol/unknown.ts';
import { isMissing } from '../../streams/calls.ts';
import { readPages } from '../../streams/reader.ts';
import type { CallOptions } from '../../types.ts';
import type { QueueContext } from '../context.ts';
import { isOutcome, type Outcome } from '../layout.ts';
import { closedBefore } from '../responses.ts';
import type { JobStatus } from '../types.ts';
import { cancel } from './cancelling.ts';
import { JobLookup } from './lookup.ts';
import { type JobRecord, messagesOf, readRecord } from './records.ts';

export class JobFromStreams {
  readonly #context: QueueContext;
  readonly #lookup: JobLookup;

  constructor(context: QueueContext, id: string) {
    this.#context = context;
    this.#lookup = new JobLookup(context, id);
  }

  async outcome(options: CallOptions): Promise<Outcome> {
    const { stream } = this.#lookup;
    try {
      for await (const { messages } of readPages(this.#context.source(), stream, options, true)) {
        const last = messages.map(({ value }) => value).findLast(isOutcome);
        const outcome =
          last?.state === 'dead' ? ((await this.#lookup.record(options)) ?? { outcome: last }).outcome : last;
        if (outcome) return outcome;
      }
    } catch (error) {
      throw isMissing(error) || errorCode(error) === 'STREAM_REPLACED' ? this.#lookup.notFound() : error;
    }
    throw closedBefore(stream);
  }

  async status(options: CallOptions): Promise<JobStatus> {
    const record = await this.#lookup.record(options);
    const unfinished = record && !record.outcome ? await this.#unfinishedStatus(record, options) : undefined;
    // The job may have finished while we asked its group.
    const now = unfinished?.state === 'waiting' ? await this.#lookup.record(options) : record;
    if (!now) return { state: 'unknown' };
    const { outcome } = now;
    if (!outcome) return unfinished as JobStatus;
    if (outcome.state === 'done') return { state: 'done', result: outcome.result };
    if (outcome.state === 'dead') return { state: 'dead', failures: outcome.failures, error: outcome.error };
    return { state: 'cancelled' };
  }

  async #unfinishedStatus(record: JobRecord, options: CallOptions): Promise<JobStatus> {
    const { at, after_ms: afterMs, sequence } = record.added?.value ?? {};
    if ((at ?? afterMs) !== undefined && !record.hasMore) {
      const until = new Date(at ?? Number(record.added?.time) + Number(afterMs));
      // The timer of a job with a sequence leaves no trace in the record.
      if (!sequence || +until > this.#context.source().runtime.now()) return { state: 'delayed', until };
    }
    const { group, isNext } = await this.#lookup.standing(sequence, options);
    const { worker, failures = 0, error = '', retry_at: retryAt, paused } = group?.position ?? {};
    if (isNext && typeof worker === 'string')
      return { state: 'running', worker, failures, progress: await this.#progressOf(record, options) };
    if (paused || group?.paused) return { state: 'waiting', waitsFor: 'pause' };
    if (!isNext) return { state: 'waiting', waitsFor: 'sequence' };
    if (retryAt) return { state: 'retrying', until: new Date(retryAt), failures, error };
    return { state: 'waiting', waitsFor: group?.position?.waits_for ? 'limit' : 'worker' };
  }

  async progress(options: CallOptions): Promise<unknown> {
    const record = await readRecord(this.#context.source(), this.#lookup.stream, options);
    if (!record) throw this.#lookup.notFound();
    return this.#progressOf(record, options);
  }
  async #progressOf({ added }: JobRecord, options: CallOptions): Promise<unknown> {
    const stream = this.#context.layout.streamOf(this.#lookup.id, 'progress');
    const [last] = await messagesOf(this.#context.source(), stream, { ...options, last: 1 });
    // An earlier job may have had the same id.
    return last && last.offset > (added?.offset ?? '') ? last.value : undefined;
  }

  async cancel(options: CallOptions): Promise<boolean> {
    return cancel(this.#lookup, options);
  }
}
