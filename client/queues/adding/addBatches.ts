/**
 * Sends the plain jobs that `add` gets in batches, which all sessions of a client share. A plain job has no sequence, delay or unique key.
 * Only the full client has this.
 *
 * - A batch is never regrouped under another key. A job goes alone only once it is certain that its batch has not added it.
 * - A job that is invalid, or that its token may not add, is left out by the nodes. It then goes alone, which finds the reason.
 * - A caller who aborts cannot take its job out of a batch that has been sent, so its outcome is unknown.
 */
import { queueNameOf } from '../../../actors/database/schema/jobNames.ts';
import { InvalidAnswer, LogError, withOutcome } from '../../common/errors.ts';
import { formatOfBatches, shortestTryMs } from '../../common/limits.ts';
import { Attempts } from '../../connection/attempts.ts';
import type { Nodes } from '../../connection/nodes.ts';
import type { ReplyHeaders } from '../../connection/request.ts';
import { SessionPosition } from '../../connection/sessionPosition.ts';
import type { InContext } from '../../runtime/asyncContext.ts';
import { Batcher, type Member, refusedForMs } from '../../runtime/batcher.ts';
import { isWorker } from '../../runtime/cloudflare.ts';
import { type Deadline, deadlineKey, deadlineOf, type StepOptions, withOneDeadline } from '../../runtime/deadline.ts';
import { Stop, whenAborted, within } from '../../runtime/waiting.ts';
import { ask, type Duplicates, jsonType, keyFor, type StreamSource } from '../../streams/calls.ts';
import type { CallOptions } from '../../types.ts';
import { json } from '../../values/codec.ts';
import type { AddedJobs } from '../../wire.ts';
import { lastDeclarations } from '../declaring.ts';
import type { PreparedJob } from '../types.ts';
import { addOne } from './adding.ts';
import type { OwnJobs } from './ownJobs.ts';

interface Add extends Member {
  readonly source: StreamSource;
  readonly own: OwnJobs | undefined;
  readonly job: PreparedJob;
  /** The job's message as it was at the call. The caller may change its value afterwards. */
  readonly message: string;
  readonly signal: AbortSignal | undefined;
  /** A job that goes alone is sent in its caller's async context. */
  readonly inContext: InContext;
  readonly resolve: (isNew: boolean | Promise<boolean>) => void;
  readonly reject: (error: unknown) => void;
}

/** What a node has said about a batch. */
interface BatchResponse extends AddedJobs {
  readonly headers: ReplyHeaders;
  readonly wroteAt: number;
}

interface ClientBatches {
  /** By queue, timeout and log. */
  readonly batchers: Map<string, Batcher<Add>>;
  refusedUntil: number;
  /** It is set while a new client's batches wait to learn the log format. */
  learning?: Promise<unknown> | undefined;
}
/** A new client that gets this many jobs at once waits to learn the log format. Fewer are better off going alone. */
const minFirstBatch = 16;

const ofClient = /* @__PURE__ */ new WeakMap<Nodes, ClientBatches>();
const { encode } = json();

/** Like `addOne`, but a plain job joins a batch if it can. */
export function add(
  source: StreamSource,
  job: PreparedJob,
  options: CallOptions,
  duplicates: Duplicates,
  own: OwnJobs | undefined,
): Promise<boolean> {
  const isPlain = !job.finish && !job.unique;
  const { format } = source.nodes;
  const mayHaveBatches = format === 0 || format >= formatOfBatches;
  // A request of a Cloudflare Worker must not wait for the call of another.
  if (isPlain && mayHaveBatches && !options.signal?.aborted && !isWorker) return join(source, own, job, options);
  sendOpen(source);
  return addOne(source, job, options, duplicates);
}

function join(
  source: StreamSource,
  own: OwnJobs | undefined,
  job: PreparedJob,
  options: CallOptions,
): Promise<boolean> {
  const { signal } = options;
  const { id, tenant, priority, values } = job;
  const message = encode(values?.[0]);
  // A `toJSON` that returns nothing leaves a message without a value.
  if (!message.startsWith('{"value":')) return addAlone({ source, own, job, message, signal }, options);
  const json = `${JSON.stringify({ id, tenant, priority }).slice(0, -1)},${message.slice(1)}`;
  const batcher = batcherFor(source, queueNameOf(job.stream) as string, options);
  const inContext = source.runtime.captureContext();
  return new Promise((resolve, reject) =>
    batcher.add({ json, source, own, job, message, signal, inContext, resolve, reject }),
  );
}

/** Call it before jobs are added in another way, so that those do not overtake the earlier ones. */
export function sendOpen({ nodes }: StreamSource): void {
  for (const batcher of ofClient.get(nodes)?.batchers.values() ?? []) batcher.close();
}

function addAlone(
  { source, own, job, message, signal }: Pick<Add, 'source' | 'own' | 'job' | 'message' | 'signal'>,
  bounds: StepOptions,
): Promise<boolean> {
  const encoded = { ...job, jsons: [message] };
  const options = withOneDeadline(source, { ...bounds, signal });
  return own ? own.add(source, encoded, options) : addOne(source, encoded, options, {});
}

function batcherFor({ nodes, runtime, memory }: StreamSource, queue: string, options: StepOptions): Batcher<Add> {
  const client = ofClient.get(nodes) ?? { batchers: new Map<string, Batcher<Add>>(), refusedUntil: 0 };
  // A call that is under way has a `timeoutMs` too, but that does not say whether a sleep extends it.
  const key = `${queue} ${options.timeoutMs} ${deadlineKey in options} ${memory.sharingKey}`;
  const known = client.batchers.get(key);
  if (known) return known;
  const batcher = runtime.detached(
    () =>
      new Batcher<Add>(
        runtime,
        ({ source }) => new AddBatch(source, client, queue, deadlineOf(source, options)).send,
        () => client.batchers.delete(key),
      ),
  );
  client.batchers.set(key, batcher);
  ofClient.set(nodes, client);
  return batcher;
}

/** `close()` waits for a batch from the moment that it opens. */
class AddBatch {
  readonly idle: Promise<void>;
  readonly #source: StreamSource;
  readonly #client: ClientBatches;
  readonly #queue: string;
  readonly #deadline: Deadline;
  readonly #stop = new Stop();
  #isSent = false;
  #ended: (() => void) | undefined;

  constructor(source: StreamSource, client: ClientBatches, queue: string, deadline: Deadline) {
    this.#source = source;
    this.#client = client;
    this.#queue = queue;
    this.#deadline = deadline;
    this.idle = new Promise((resolve) => {
      this.#ended = resolve;
    });
    source.busy.add(this);
  }

  abandon(reason: unknown): void {
    this.#stop.abort(reason);
  }

  get #leftMs(): number {
    return this.#deadline.leftMs;
  }

  readonly send = async (all: readonly Add[]): Promise<void> => {
    const { nodes, runtime, busy } = this.#source;
    const unsubscribe = this.#watchAborts(all);
    try {
      const learning = this.#learnFormat(all.length);
      if (learning) await learning;
      const adds = all.filter(({ signal }) => !signal?.aborted);
      const canBatch = nodes.format >= formatOfBatches && runtime.monotonicNow() >= this.#client.refusedUntil;
      const alone = canBatch && adds.length > 1 ? await this.#addTogether(adds) : adds;
      if (this.#stop.aborted) throw new Attempts('write').aborted(this.#stop.reason);
      unsubscribe();
      const bounds = { [deadlineKey]: this.#deadline };
      await Promise.all(alone.map((add) => add.inContext(() => addAlone(add, bounds)).then(add.resolve, add.reject)));
    } catch (error) {
      unsubscribe();
      for (const { reject } of all) reject(errorForOne(error));
    } finally {
      busy.delete(this);
      this.#ended?.();
    }
  };

  /** Rejects each call as soon as it aborts, and ends the batch once all have. Returns the function that stops this. */
  #watchAborts(adds: readonly Add[]): () => void {
    let waiting = adds.length;
    const subscriptions = adds.flatMap(({ signal, reject }) => {
      const abort = (): void => {
        reject(withOutcome(new Attempts('write').aborted(signal?.reason), this.#isSent ? 'unknown' : 'not_done'));
        if (--waiting === 0) this.#stop.abort();
      };
      return signal ? whenAborted(signal, abort) : [];
    });
    return () => {
      for (const unsubscribe of subscriptions) unsubscribe();
    };
  }

  /** Later batches share the wait, so that they keep their order. */
  #learnFormat(size: number): Promise<unknown> | undefined {
    const { nodes, runtime } = this.#source;
    const client = this.#client;
    const declaration = nodes.format === 0 && size >= minFirstBatch && lastDeclarations.get(nodes);
    if (declaration)
      client.learning ??= within(runtime, this.#leftMs / 4, declaration, this.#stop).then(() => {
        client.learning = undefined;
      });
    return client.learning && within(runtime, this.#leftMs / 2, client.learning, this.#stop);
  }

  /** Resolves with the jobs that must still go alone. */
  async #addTogether(adds: readonly Add[]): Promise<readonly Add[]> {
    this.#isSent = true;
    try {
      return settle(adds, await this.#ask(adds));
    } catch (error) {
      const isRefusal = Object(error).outcome === 'not_done' && !this.#stop.aborted && this.#leftMs > shortestTryMs;
      if (!isRefusal) throw error;
      this.#client.refusedUntil = this.#source.runtime.monotonicNow() + refusedForMs;
      return adds;
    }
  }

  #ask(adds: readonly Add[]): Promise<BatchResponse> {
    // The write must come after all that any of the sessions has seen.
    const memory = new SessionPosition(this.#source.memory.bookmark);
    for (const { source } of adds) {
      memory.noteTime(source.memory.lamport);
      memory.wroteAt = Math.max(memory.wroteAt, source.memory.wroteAt);
    }
    const source = { ...this.#source, memory };
    const body = `{"jobs":[${adds.map(({ json }) => json)}]}`;
    const tries = new Attempts('write');
    return ask(source, {
      deadline: this.#deadline,
      key: keyFor(source),
      signal: this.#stop,
      tries,
      hasFallback: () => !tries.isDoubtful,
      call: (tryMs) => ({ path: `/v1/queues/${this.#queue}/add-many?timeout=${tryMs}`, headers: jsonType, body }),
      read: async ({ response }) => {
        const { known, left_out } = Object(await response.json());
        if (!Array.isArray(known) || !Array.isArray(left_out)) throw new InvalidAnswer();
        return { known, left_out, headers: response.headers, wroteAt: memory.wroteAt };
      },
    });
  }
}

/** Returns the jobs that were left out. */
function settle(adds: readonly Add[], response: BatchResponse): Add[] {
  const known = new Set(response.known);
  const leftOut = new Set(response.left_out);
  let memory: SessionPosition | undefined;
  for (const [place, { source, resolve }] of adds.entries()) {
    if (memory !== source.memory) source.memory.noteResponse(response.headers);
    memory = source.memory;
    memory.wroteAt = response.wroteAt;
    if (!leftOut.has(place)) resolve(!known.has(place));
  }
  return adds.filter((_, place) => leftOut.has(place));
}

/** Each caller gets an error of its own. A batch that is known to be committed may still have left this job out. */
const errorForOne = (error: unknown): unknown =>
  error instanceof LogError ? withOutcome(error, error.outcome === 'done' ? 'unknown' : error.outcome) : error;
