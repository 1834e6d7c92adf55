/** What a queue needs to add jobs, and the plain way to do it. submit.ts has the way of the full client. */
import { byteLength } from '../../messages/write.ts';
import { withOneDeadline } from '../../runtime/deadline.ts';
import type { Duplicates, StreamSource } from '../../streams/calls.ts';
import type { Append, AppendOptions, CallOptions } from '../../types.ts';
import { checkedCopy } from '../checks.ts';
import type { QueueContext } from '../context.ts';
import type { Layout } from '../layout.ts';
import type { JobOptions, PreparedJob } from '../types.ts';
import { addBatch, addOne, appendPrepared, batchesOf, distinctOf, freeze, inRounds, partly } from './adding.ts';
import { jobAppend } from './appends.ts';
import { inOrder, orderKeysOf, streamKeysOf } from './order.ts';

/** What a call of `add` or `addAll` has besides its jobs. */
export interface AddCall {
  readonly context: QueueContext;
  readonly source: StreamSource;
  readonly options: CallOptions;
  /** The result of an asynchronous schema. The call takes its place in the order without waiting for it. */
  readonly checking: Promise<unknown> | undefined;
  /** Gets the jobs that are left out because of their unique keys. */
  readonly duplicates: Duplicates;
}

export type NamedJob = Pick<PreparedJob, 'id' | 'stream'>;

/** The way in which a client's jobs reach the nodes. `add` and `addAll` resolve with whether each job is new. */
export interface Adder<Job extends NamedJob = NamedJob> {
  /** Fixes a job, whose value has been checked, as it is now. */
  prepare(layout: Layout, value: unknown, options: JobOptions, newId: () => string): Job;
  add(call: AddCall, job: Job): Promise<boolean>;
  addAll(call: AddCall, jobs: readonly Job[]): Promise<boolean[]>;
  /** Implements a session's `appendAll`, whose appends can be prepared jobs. */
  appendAll(source: StreamSource, appends: readonly Append[], options: AppendOptions): Promise<string[]>;
}

/** Each call makes its own requests. A browser's bundle has no space for an outbox, and the requests of a Cloudflare Worker cannot share one. */
export const directAdder: Adder<PreparedJob> = {
  prepare: (layout, value, options, newId) => jobAppend(layout, checkedCopy(value), options, newId),

  add({ source, options, checking, duplicates }, job) {
    const bounds = withOneDeadline(source, options);
    return inOrder(source, orderKeysOf([job]), bounds, () => addOne(source, job, bounds, duplicates), checking);
  },

  async addAll({ context, source, options, checking, duplicates }, jobs) {
    const batches = batchesOf(distinctOf(jobs), (job) => byteLength(JSON.stringify(job)));
    const added = new Set<PreparedJob>();
    const write = (): Promise<void> =>
      inRounds(batches, (batch) => addBatch(source, batch, added, options, duplicates).catch(context.rethrow)).catch(
        (error) => {
          throw batches.length > 1 || added.size > 0 ? partly(error, added.size, jobs.length) : error;
        },
      );
    await inOrder(source, orderKeysOf(jobs), options, write, checking);
    return jobs.map((job) => added.has(job));
  },

  appendAll(source, appends, options) {
    const frozen = freeze(appends);
    // The key may be inherited, so a spread of the options would lose it.
    const bounds = { ...withOneDeadline(source, options), key: options.key } as AppendOptions;
    return inOrder(source, [...orderKeysOf(appends), ...streamKeysOf(appends)], bounds, () =>
      appendPrepared(source, frozen, bounds),
    );
  },
};
