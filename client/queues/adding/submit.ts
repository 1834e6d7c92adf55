/**
 * How a job gets in (R125). `add` and `addAll` fix their jobs as they are at the call, and submit them to the client's outbox. That sends
 * them in order, and holds back what the nodes should not get yet (outbox.ts). One function chooses each request's route (routes.ts):
 *
 *   one job                                        an append, which can take the lease for a worker of the same handle (R98)
 *   plain jobs, unless a proxy refuses the route   `add-many`
 *   other jobs, or an `addAll` of one append       a joint append
 *   jobs that `add-many` has left out              appends, which find the reason
 *   calls whose joint append has been refused      an append each
 *
 * A prepared job is a part of its caller's write. Browsers and Cloudflare Workers have no outbox, and append directly (adder.ts).
 */
import { LogError } from '../../common/errors.ts';
import { maxStreamsInWrite } from '../../common/limits.ts';
import type { Nodes } from '../../connection/nodes.ts';
import { type Bounded, type Deadline, deadlineKey } from '../../runtime/deadline.ts';
import type { StreamSource } from '../../streams/calls.ts';
import type { Append, AppendOptions, CallOptions } from '../../types.ts';
import type { PreparedJob } from '../types.ts';
import type { AddCall, Adder } from './adder.ts';
import {
  addBatch,
  addOne,
  appendPrepared,
  batchesOf,
  distinctOf,
  freeze,
  inRounds,
  partly,
  type WriteEach,
} from './adding.ts';
import { checkList } from './listChecks.ts';
import { isMergeable, lengthOfValues } from './merge.ts';
import { newOrder, orderKeysOf, streamKeysOf } from './order.ts';
import { Outbox, weightOf } from './outbox.ts';
import { bytesOf, type OutgoingJob, outgoingJob } from './outgoingJob.ts';
import { chooseRoute, lengthOf, nextPart } from './routes.ts';

const outboxes = /* @__PURE__ */ new WeakMap<Nodes, Outbox>();
const noKeys: readonly string[] = [];

function outboxOf(source: StreamSource): Outbox {
  let outbox = outboxes.get(source.nodes);
  if (!outbox) {
    outbox = new Outbox(source);
    outboxes.set(source.nodes, outbox);
  }
  return outbox;
}

function add({ context, source, options, checking, duplicates }: AddCall, job: OutgoingJob): Promise<boolean> {
  const { append, item, length } = job;
  const isPlain = item !== undefined;
  return outboxOf(source).submit({
    source,
    options: fixed(options),
    checking,
    orderKeys: isPlain ? noKeys : orderKeysOf([append]),
    weight: weightOf(1, length),
    shareable: { queue: context.layout.name, job, duplicates },
    // An asynchronous schema replaces the job's append.
    write: (bounds) =>
      isPlain && context.ownJobs
        ? context.ownJobs.add(source, job.append, bounds)
        : addOne(source, job.append, bounds, duplicates),
  });
}

/** The caller may use the same object for its next call. */
const fixed = <Options extends CallOptions>(options: Options): Options => ({
  ...options,
  signal: options.signal,
  timeoutMs: options.timeoutMs,
});

/** The list keeps its place in its sequences throughout. Each of its writes gets in line anew, so a long list holds nobody up. */
function addAll(call: AddCall, jobs: readonly OutgoingJob[]): Promise<boolean[]> {
  const { context, source, checking } = call;
  // Only the ids that the caller has chosen can repeat.
  const distinct = jobs.some(({ append }) => append.ifNew) ? distinctOf(jobs) : jobs;
  checkList(context.layout.name, distinct, jobs);
  const options = fixed(call.options);
  const orderKeys = orderKeysOf(jobs.filter(({ item }) => !item).map(({ append }) => append));
  const addList = (deadline?: Deadline): Promise<boolean[]> =>
    new List({ ...call, options }, deadline).add(distinct, jobs);
  if (orderKeys.length === 0 && !checking) return addList();
  // A long wait for earlier calls counts against the first write. Otherwise an outage would cost the timeout twice.
  const write = (bounds: Bounded): Promise<boolean[]> =>
    addList(bounds.timeoutMs < 0.9 * (options.timeoutMs ?? source.timeoutMs) ? bounds[deadlineKey] : undefined);
  return outboxOf(source).submit({ source, options, checking, orderKeys, weight: 0, write });
}

/** The writes of one `addAll`. */
class List {
  readonly #call: AddCall;
  readonly #outbox: Outbox;
  readonly #added = new Set<PreparedJob>();
  #firstDeadline: Deadline | undefined;

  constructor(call: AddCall, firstDeadline: Deadline | undefined) {
    this.#call = call;
    this.#firstDeadline = firstDeadline;
    this.#outbox = outboxOf(call.source);
  }

  /** Writes `jobs`, which are the distinct ones of `all`. Resolves with whether each of `all` is new. */
  async add(jobs: readonly OutgoingJob[], all: readonly OutgoingJob[]): Promise<boolean[]> {
    const arePlain = jobs.every(({ item }) => item);
    const isAtomic = jobs.length <= maxStreamsInWrite && splitIntoAppends(jobs).length <= 1;
    try {
      for (let done = 0; done < jobs.length;) {
        const route = chooseRoute({ count: jobs.length - done, arePlain, isAtomic }, this.#outbox.addMany.isAvailable);
        const part = route === 'add-many' ? nextPart(jobs, done) : jobs.slice(done);
        await (route === 'add-many' ? this.#addMany(part) : this.#append(part)).catch(this.#call.context.rethrow);
        done += part.length;
      }
    } catch (error) {
      throw isAtomic && this.#added.size === 0 ? error : failureOfList(error, this.#added.size, all.length);
    }
    return all.map(({ append }) => this.#added.has(append));
  }

  async #addMany(jobs: readonly OutgoingJob[]): Promise<void> {
    const { source, context } = this.#call;
    const verdicts = await this.#submit(weightOf(jobs.length, lengthOf(jobs)), (bounds) =>
      this.#outbox.addMany.send(source, context.layout.name, jobs, bounds),
    );
    const rest: OutgoingJob[] = [];
    for (const [place, job] of jobs.entries()) {
      const verdict = verdicts?.[place];
      if (verdict === 'added') this.#added.add(job.append);
      else if (verdict !== 'known') rest.push(job);
    }
    if (rest.length > 0) await this.#append(rest);
  }

  #append(jobs: readonly OutgoingJob[]): Promise<void> {
    const { source, options, duplicates } = this.#call;
    const writeEach = concurrently(source);
    // A job that must go by itself has a timeout of its own, and not what its batch has left.
    const addAlone = async (job: PreparedJob): Promise<void> => {
      if (await addOne(source, job, options, duplicates)) this.#added.add(job);
    };
    const lengths = new Map(jobs.map(({ append, length }) => [append, length]));
    return inRounds(splitIntoAppends(jobs), (batch) => {
      const length = batch.reduce((sum, append) => sum + (lengths.get(append) as number), 0);
      const write = (bounds: Bounded): Promise<void> =>
        addBatch(source, batch, this.#added, bounds, duplicates, (each) => writeEach(each, addAlone));
      return this.#submit(weightOf(batch.length, length), write);
    });
  }

  /** Each write has a timeout of its own, which covers its wait in line as that of an `add` does. */
  #submit<R>(weight: number, write: (bounds: Bounded) => Promise<R>): Promise<R> {
    const { source } = this.#call;
    const options = { ...this.#call.options, [deadlineKey]: this.#firstDeadline };
    this.#firstDeadline = undefined;
    return this.#outbox.submit({ source, options, orderKeys: noKeys, weight, write });
  }
}

/** Like `partly`, but a TypeError gets the count and the outcome too. */
export function failureOfList(error: unknown, added: number, all: number): unknown {
  if (!(error instanceof TypeError)) return partly(error, added, all);
  const { message, outcome, hint } = partly(new LogError('', error.message), added, all) as LogError;
  return Object.assign(new TypeError(message, { cause: error }), { outcome, hint });
}

/** Only the jobs of one sequence wait for each other, unless there are unique keys. */
const concurrently =
  (source: StreamSource): WriteEach =>
  async (jobs, write) => {
    if (jobs.some(({ unique }) => unique)) return inRounds(jobs, write);
    const order = newOrder();
    let failure: unknown;
    const writeUnlessFailed = async (job: PreparedJob): Promise<void> => {
      try {
        if (!failure) await write(job);
      } catch (error) {
        failure ??= error;
      }
    };
    await Promise.all(
      jobs.map((job) => order.run(source, orderKeysOf([job]), { timeoutMs: Infinity }, () => writeUnlessFailed(job))),
    );
    if (failure) throw failure;
  };

function splitIntoAppends(jobs: readonly OutgoingJob[]): PreparedJob[][] {
  const appends = jobs.map(({ append }) => append);
  return batchesOf(appends, bytesOf);
}

/** Sends the jobs that the session has added, so that its next write does not overtake them. Returns false if some must still wait. */
export const flushJobs = ({ nodes, memory }: Pick<StreamSource, 'nodes' | 'memory'>): boolean =>
  outboxes.get(nodes)?.flush(memory) ?? true;

/** A session's `appendAll` waits behind the jobs that the session has in line, and behind the earlier writes to its streams and sequences (R127). */
function appendAll(source: StreamSource, appends: readonly Append[], options: AppendOptions): Promise<string[]> {
  const jobKeys = orderKeysOf(appends);
  const frozen = freeze(appends);
  const { key } = options;
  return outboxOf(source).submit({
    source,
    options: { ...fixed(options), ...(key !== undefined && { key }) },
    orderKeys: jobKeys.concat(streamKeysOf(appends)),
    skipsLine: flushJobs(source) && jobKeys.length === 0,
    mergeable: key === undefined && isMergeable(appends) ? frozen : undefined,
    weight: weightOf(Math.max(appends.length, 1), lengthOfValues(frozen)),
    write: (bounds) => appendPrepared(source, frozen, { ...bounds, ...(key !== undefined && { key }) }),
  });
}

export const outboxAdder: Adder<OutgoingJob> = { prepare: outgoingJob, add, addAll, appendAll };
