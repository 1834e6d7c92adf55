/** Builds the writes of `call` and `callAll`. Each adds its children together with the message that names them, so they are added once. */
import { digestValues, type Step, stepLimits } from '../../database/schema/stepEntries.ts';
import { byteLength } from '../messages/write.ts';
import { checkedHeaders } from '../queues/checks.ts';
import { checkWithHints } from '../queues/optionHints.ts';
import type { JobOptions, PreparedJob } from '../queues/types.ts';
import { reasonOf } from '../workers/reasons.ts';
import { findSequence, maxStreams } from '../workers/results.ts';
import type { StepWrite } from './stepStream.ts';
import type { CallAllMode, CallChildOptions, ChildQueue } from './types.ts';

/** With a sequence, the nodes store each job twice. */
const maxBytesInWrite = 1024 * 1024;
const commonOptions = ['sequence', 'at', 'afterMs', 'headers', 'tenant', 'priority', 'cost', 'detached'];
const modeOptions = ['settled', 'failFast'];

export interface Parent {
  /** The name of its record. */
  readonly record: string;
  /** The nodes pass on a job's tenant and priority. Its headers are in its message, which the leader does not read. */
  readonly headers: JobOptions['headers'];
}

export interface Children {
  readonly parent: Parent;
  readonly queue: ChildQueue<unknown, unknown>;
}

type OptionsOfEach = (value: unknown, index: number) => CallChildOptions;

/** The arguments of a `callAll`. */
export interface Batch {
  readonly values: readonly unknown[];
  readonly options: (CallChildOptions & CallAllMode) | OptionsOfEach;
  readonly mode: CallAllMode | undefined;
}

/** The child's queue has refused its value or its options. That can depend on data, so the handler may catch it like any final failure. */
export class InvalidChild extends Error {
  constructor(cause: unknown) {
    super(reasonOf(cause), { cause });
  }
}

export function writeOfCall(
  name: string,
  children: Children,
  value: unknown,
  options: CallChildOptions & { readonly relay?: boolean },
): StepWrite {
  checkWithHints('call', options, ['id', 'relay', ...commonOptions]);
  const { relay = false, ...childOptions } = options;
  if (typeof relay !== 'boolean') throw new TypeError(`relay must be true or false, not ${relay}`);
  const queue = nameOf(children.queue);
  const prepared = childOf(children, value, childOptions);
  const child = relay ? { ...prepared, job: { ...prepared.job, relay: name } } : prepared;
  return { name, entry: { call: name, queue, jobs: [child.id] }, appends: [child] };
}

/** Returns the writes that are left to do. A crash may have come between two of them, so `stored` can have some of the children. */
export function writesOfCallAll(name: string, children: Children, batch: Batch, stored: Step | undefined): StepWrite[] {
  const { values } = batch;
  const { optionsOf, failFast, settled } = parseOptions(batch);
  if (stored?.isFinal && !stored.call) return [];
  if (values.length >= stepLimits.messages)
    throw new TypeError(
      `a job can have fewer than ${stepLimits.messages} children; let each child call a part of them`,
    );
  const queue = values.length > 0 ? nameOf(children.queue) : '';
  const added = stored?.call?.children.length ?? 0;
  const jobs = (stored?.isFinal ? [] : values.slice(added)).map((value, i) =>
    childOf(children, value, optionsOf(value, added + i), failFast ? name : undefined),
  );
  if (new Set(jobs.map(({ id }) => id)).size < jobs.length) throw new TypeError('two of its children have the same id');
  const digest = digestValues(values);
  // A long list that was stored over HTTP may have no digest.
  const { size = values.length, queue: oldQueue = queue, digest: oldDigest = digest } = stored?.call ?? {};
  if (size !== values.length || (size > 0 && oldQueue !== queue) || oldDigest !== digest)
    throw new TypeError(
      'an earlier run has stored it with another queue or other values. Compute the values in a step, or rename this one if the change is intended',
    );

  const parts = values.length === 0 && !stored ? [[]] : partsOf(jobs);
  const mode = { fail_fast: failFast || undefined, settled: settled || undefined };
  let next = added;
  return parts.map((appends) => {
    const from = next;
    next += appends.length;
    const jobs = appends.map(({ id }) => id);
    return { name, entry: { call: name, queue, jobs, from, of: size, digest, ...mode }, appends };
  });
}

function parseOptions({ options, mode }: Batch): CallAllMode & { readonly optionsOf: OptionsOfEach } {
  if (typeof options !== 'function') {
    if (mode !== undefined) throw new TypeError('callAll takes a fifth argument only after a function');
    checkWithHints('callAll', options, [...commonOptions, ...modeOptions]);
    const { settled, failFast, ...common } = options;
    return { optionsOf: () => common, failFast, settled };
  }
  checkWithHints('callAll', mode ?? {}, modeOptions);
  const optionsOf: OptionsOfEach = (value, index) => {
    const own = options(value, index);
    checkWithHints('a job', own, ['id', ...commonOptions]);
    return own;
  };
  return { ...mode, optionsOf };
}

function nameOf(queue: Children['queue']): string {
  if (typeof queue?.prepare === 'function' && typeof queue.name === 'string') return queue.name;
  throw new TypeError('a child needs a queue, as queue() and stepQueue() return');
}

/** `failFast` is the name of the call, if that fails fast. */
function childOf(
  { parent, queue }: Children,
  value: unknown,
  options: CallChildOptions,
  failFast?: string,
): PreparedJob {
  const { detached, ...jobOptions } = options;
  const child = prepareChild({ parent, queue }, value, jobOptions);
  const job = { ...child.job, parent: parent.record, detached: detached ? true : undefined, fail_fast: failFast };
  return { ...child, job };
}

function prepareChild({ parent, queue }: Children, value: unknown, options: JobOptions): PreparedJob {
  try {
    const headers = { ...parent.headers, ...checkedHeaders(options.headers) };
    return queue.prepare(value, Object.keys(headers).length > 0 ? { ...options, headers } : options);
  } catch (error) {
    throw new InvalidChild(error);
  }
}

function partsOf(jobs: readonly PreparedJob[]): PreparedJob[][] {
  const parts: PreparedJob[][] = [];
  let partBytes = 0;
  let streams = new Set<string>();
  for (const job of jobs) {
    const bytes = byteLength(JSON.stringify(job));
    const last = parts.at(-1);
    partBytes += bytes;
    // The job may need two streams, and the parent's steps need one.
    if (last && streams.size + 3 <= maxStreams && partBytes <= maxBytesInWrite) last.push(job);
    else {
      parts.push([job]);
      partBytes = bytes;
      streams = new Set();
    }
    streams.add(job.stream).add(findSequence(job) ?? job.stream);
  }
  return parts;
}
