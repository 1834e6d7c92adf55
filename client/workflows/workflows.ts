/** Implements `workflows()`. An instance is a kept stream of events, and its state is their fold (fold.ts). */

import type { AnyEventObject, AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { Attempts } from '../connection/attempts.ts';
import { LogError } from '../errors.ts';
import { byteLength } from '../messages/write.ts';
import { randomName, runtimeOf, standardRuntime } from '../runtime/runtime.ts';
import { within } from '../runtime/waiting.ts';
import type { AppendOptions, CallOptions, Logic, Replica, Session } from '../types.ts';
import { reasonOf } from '../workers/reasons.ts';
import { checkDurable, checkXState } from './checks.ts';
import { fold, type Instance, isOver, isReserved, started, startType, stepped } from './fold.ts';
import type { Task, WorkflowOptions, Workflows } from './types.ts';
import { runningTasks, WorkflowWorker } from './worker.ts';

/** With a name of 50 characters, this leaves room for the names of the tasks' streams. */
const maxIdBytes = 150;

/** Call this with the first argument of a promise actor or a named action. Outside a workflow, every call gets a new key. */
export const taskOf = ({ self, signal }: { readonly self: object; readonly signal?: AbortSignal }): Task =>
  runningTasks.get(self) ?? {
    key: randomName(standardRuntime, 3),
    signal: signal ?? new AbortController().signal,
    retries: 0,
  };

/**
 * Runs a machine durably: its state, delays and promise actors outlast any process. This call does not contact a node. It throws if the
 * machine uses something that cannot be durable. See docs/workflows.md.
 *
 * @param name The instances are the streams `NAME/ID`. Their workers use the groups `NAME` and `NAME.tasks`.
 */
export function workflows<M extends AnyStateMachine, T>(
  log: Session<T>,
  name: string,
  machine: M,
  options: WorkflowOptions,
): Workflows<M>;
export function workflows(
  log: Session<unknown>,
  name: string,
  machine: AnyStateMachine,
  { version, older = {}, finishedTtlSeconds }: WorkflowOptions,
): Workflows<AnyStateMachine> {
  if (!/^[a-z\d][\w-]{0,49}$/i.test(name) || ['tasks', 'dead', 'snapshots'].includes(name))
    throw new TypeError(
      'the name of a workflow has 1 to 50 letters, digits, "_" or "-", and is not tasks, dead or snapshots',
    );
  if (typeof version !== 'string' || Object.hasOwn(older, version))
    throw new TypeError('a workflow needs a version, such as "v1", that differs from those of its older machines');
  if (finishedTtlSeconds !== undefined && !(Number.isSafeInteger(finishedTtlSeconds) && finishedTtlSeconds >= 0))
    throw new TypeError('finishedTtlSeconds must be a whole number');
  const runtime = runtimeOf(log);
  const machines = new Map<unknown, AnyStateMachine>([...Object.entries(older), [version, machine]]);
  for (const each of machines.values()) {
    checkXState(each);
    checkDurable(each);
  }

  function machineOf(wanted: unknown): AnyStateMachine {
    const found = machines.get(wanted);
    if (found) return found;
    throw new Error(
      `this process has no machine for the version ${JSON.stringify(wanted)} of ${name}; add it to \`older\``,
    );
  }
  function streamOf(id: string): string {
    if (typeof id === 'string' && byteLength(id) <= maxIdBytes) return `${name}/${id}`;
    throw new TypeError(`the id of an instance must be a string of at most ${maxIdBytes} bytes`);
  }
  const logic: Logic<Instance | null, AnyEventObject> = {
    initial: null,
    reduce: (instance, event) => fold(instance, event, machineOf),
    // Trying the event makes `send` reject with what the machine throws. In the stream, that would end the instance.
    accepts: (instance, event) =>
      typeof event?.type === 'string' &&
      !isReserved(event.type) &&
      instance?.snapshot.status === 'active' &&
      instance.snapshot.can(event) &&
      !!stepped(instance, event),
  };

  async function start(id: string, input: unknown, options: CallOptions = {}): Promise<boolean> {
    const event = JSON.parse(JSON.stringify({ type: startType, version, run: randomName(runtime, 3), input }));
    const { snapshot } = started(machine, event.run, event.input);
    if (snapshot.status === 'error') throw snapshot.error;
    const stream = log.stream(streamOf(id), { keep: true });
    for (let expected = '-1'; ; ) {
      try {
        await stream.append([event], { ...options, expected });
        return true;
      } catch (error) {
        if (Object(error).code !== 'OFFSET_CONFLICT') throw error;
      }
      // If an instance is deleted while a task runs, the task's outcome creates the stream again.
      for await (const { offset, value } of stream.read(options)) {
        if (Object(value).type === startType) return false;
        expected = offset;
      }
    }
  }

  async function open(id: string): Promise<Replica<AnyMachineSnapshot, AnyEventObject>> {
    const stream = streamOf(id);
    const replica = await log.state(stream, logic);
    if (!replica.state) {
      replica.close();
      throw new LogError('STREAM_NOT_FOUND', `${stream} has not been started, or has been deleted`, {
        outcome: 'not_done',
        stream,
      });
    }
    const snapshotOf = (instance: Instance | null): AnyMachineSnapshot => (instance as Instance).snapshot;
    return {
      get state() {
        return snapshotOf(replica.state);
      },
      get offset() {
        return replica.offset;
      },
      send: (command, options) =>
        replica
          .send(typeof command === 'function' ? (state) => command(snapshotOf(state)) : command, options)
          .then(snapshotOf),
      subscribe: (changed, failed) => replica.subscribe((state) => changed(snapshotOf(state)), failed),
      close: () => replica.close(),
    };
  }

  /** The deadline and the signal cover both reading the instance and appending the event. */
  async function send(id: string, event: AnyEventObject, options: AppendOptions = {}): Promise<AnyMachineSnapshot> {
    const { signal, timeoutMs } = options;
    const until = runtime.now() + (timeoutMs ?? Infinity);
    const opening = open(id);
    const replica = await within(runtime, until - runtime.now(), opening, signal);
    if (!replica) {
      opening.then(
        (late) => late.close(),
        () => {},
      );
      const tries = new Attempts('write');
      throw signal?.aborted ? tries.aborted(signal.reason) : tries.late;
    }
    const rest = timeoutMs === undefined ? options : { ...options, timeoutMs: until - runtime.now() };
    return replica.send(event, rest).finally(replica.close);
  }

  async function result(id: string, { signal, timeoutMs = Infinity }: CallOptions = {}): Promise<unknown> {
    const stream = streamOf(id);
    const late = new AbortController();
    const cancelTimer = timeoutMs < 2 ** 31 ? runtime.setTimer(timeoutMs, () => late.abort(), true) : undefined;
    const ended = signal ? AbortSignal.any([signal, late.signal]) : late.signal;
    let instance: Instance | null = null;
    try {
      for await (const { value } of log.stream(stream).follow({ signal: ended })) {
        instance = fold(instance, value, machineOf);
        if (!isOver(instance)) continue;
        const { status, output, error: cause } = (instance as Instance).snapshot;
        if (status === 'done') return output;
        throw new LogError('WORKFLOW_FAILED', `${stream} has failed: ${reasonOf(cause)}`, { stream, cause });
      }
    } catch (error) {
      if (!late.signal.aborted || Object(error).code !== 'ABORTED') throw error;
      throw new LogError('TIMEOUT', `${stream} has not finished within ${timeoutMs} ms; is a worker running?`, {
        stream,
      });
    } finally {
      cancelTimer?.();
    }
    throw new LogError('CLOSED', `the client or the stream was closed before ${stream} had finished`, { stream });
  }

  return {
    start,
    open,
    result,
    send,
    work: (options = {}) => new WorkflowWorker({ runtime, log, name, machineOf, finishedTtlSeconds }, options).consumer,
  } as Workflows<AnyStateMachine>;
}
