/** Implements `workflows()`. An instance is a kept stream of events, and each event carries the record of its step (history.ts). */

import type { AnyStateMachine } from 'xstate';
import { appendOptions, callOptions, checkOptions } from '../common/options.ts';
import { sourceOf } from '../copies.ts';
import { randomName, standardRuntime } from '../runtime/runtime.ts';
import type { StreamSource } from '../streams/calls.ts';
import { Turns } from '../streams/turns.ts';
import { warnUser } from '../streams/warning.ts';
import type { CallOptions, Session } from '../types.ts';
import { beforeWriting } from './calls.ts';
import { checkClasses, checkDurable, checkXState } from './checks.ts';
import { foldWith } from './fold.ts';
import { History, thrownIn } from './history.ts';
import { testsOf } from './identity.ts';
import { runMark } from './instance.ts';
import { Instances } from './instances.ts';
import { messageOf, startType } from './messages.ts';
import { mismatch } from './mismatch.ts';
import { Operator } from './operator.ts';
import { patrol, patrolAfterMs } from './patrol.ts';
import { publishStructures } from './publishing.ts';
import { InstanceReplica } from './replica.ts';
import { resultOf } from './result.ts';
import { taskKey } from './runner.ts';
import { send } from './sending.ts';
import { checkContinues } from './snapshots.ts';
import { structurePrefix } from './structure.ts';
import type { Task, WorkflowOptions, Workflows } from './types.ts';
import { work } from './worker.ts';

/** Call this with the first argument of a promise actor or an action. Outside a workflow, every call gets a new key. */
export const taskOf = ({ self, signal }: { readonly self: object; readonly signal?: AbortSignal }): Task =>
  (self as { readonly [taskKey]?: Task })[taskKey] ?? {
    key: randomName(standardRuntime, 3),
    signal: signal ?? new AbortController().signal,
    retries: 0,
  };

const maxWarnings = 100;
/** Programs may call `workflows` for every request, so this is kept for each client. */
const warned = new WeakMap<StreamSource['nodes'], Set<string>>();

/** A client sends to an instance one event at a time, because concurrent sends would conflict and have to start again. */
const sendTurns = new WeakMap<StreamSource['nodes'], Turns>();

function warningOnce({ nodes, runtime }: StreamSource, name: string): (text: string) => void {
  const texts = warned.get(nodes) ?? new Set();
  warned.set(nodes, texts);
  return (text) => {
    const whole = `workflow ${name}: ${text}`;
    if (texts.has(whole) || texts.size === maxWarnings) return;
    texts.add(whole);
    warnUser({ nodes, runtime }, whole);
  };
}

/**
 * Runs a machine durably: its state, delays, promise actors and child machines outlast any process. This call does not contact a node. It
 * throws if the machine uses something that cannot be durable. See docs/workflows.md.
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
  options: WorkflowOptions,
): Workflows<AnyStateMachine> {
  checkOptions('workflows', options, ['version', 'older', 'finishedTtlSeconds', 'classes', 'values']);
  const { version, older = {}, finishedTtlSeconds, classes, values = 'typed' } = options;
  const machines = new Map<string, AnyStateMachine>([...Object.entries(older), [version, machine]]);
  function machineOf(wanted: string): AnyStateMachine {
    const found = machines.get(wanted);
    if (found) return found;
    throw mismatch(
      `this process has no machine for the version ${JSON.stringify(wanted)} of ${name}`,
      'add it to `older`',
    );
  }
  if (typeof version !== 'string' || Object.hasOwn(older, version))
    throw new TypeError('a workflow needs a version, such as "v1", that differs from those of its older machines');
  if (finishedTtlSeconds !== undefined && !(Number.isSafeInteger(finishedTtlSeconds) && finishedTtlSeconds >= 0))
    throw new TypeError('finishedTtlSeconds must be a whole number');
  if (values !== 'typed' && values !== 'json') throw new TypeError(`values must be 'typed' or 'json', not ${values}`);
  checkClasses(classes);
  for (const each of machines.values()) {
    checkXState(each);
    checkDurable(each);
  }
  const source = sourceOf<StreamSource>(log);
  const program = { machineOf, classes, warn: warningOnce(source, name) };
  const fold = foldWith(machineOf, program);
  const instances = new Instances(source, name, fold);
  const operator = new Operator(instances, (instance) =>
    checkContinues(machineOf(instance.version), instance, classes),
  );
  const turns = sendTurns.get(source.nodes) ?? new Turns('the instance is busy with earlier sends of this client');
  sendTurns.set(source.nodes, turns);

  async function start(id: string, input: unknown, options: CallOptions = {}): Promise<boolean> {
    checkOptions('start', options, callOptions);
    const stream = instances.streamOf(id);
    if (id.startsWith(structurePrefix))
      throw new TypeError(`the id of an instance cannot begin with "${structurePrefix}", which the library uses`);
    const run = `${randomName(instances.source.runtime, 3)}${runMark}`;
    const message = messageOf(
      { type: startType, version, run, input, values: values === 'json' ? values : undefined },
      { classes, testedClasses: testsOf(machine).classes },
    );
    const started = await instances.update(stream, new History(fold), instances.boundsOf(options), (history) => {
      // If an instance is deleted while a task runs, the task's outcome may create the stream again.
      if (history.recorded || history.start) return undefined;
      const decision = instances.decide(history, [message]);
      if (decision.instance.failure) throw thrownIn.get(decision.instance.failure);
      return decision;
    });
    return started !== undefined;
  }

  const flow: Workflows<AnyStateMachine> = {
    start: (id, ...[input, options]) => start(id, input, options),
    async send(id, command, options = {}) {
      const stream = instances.streamOf(id);
      const bounds = instances.boundsOf(checkOptions('send', options, appendOptions));
      return turns.run(source, [stream], { ...options, ...bounds() }, async () => {
        const history = await beforeWriting(instances.read(stream, bounds), options.key);
        return send({ instances, program, stream, command, bounds, key: options.key }, history);
      });
    },
    async open(id) {
      const stream = instances.streamOf(id);
      return new InstanceReplica(
        instances,
        program,
        stream,
        await beforeWriting(instances.read(stream, instances.boundsOf())),
      );
    },
    result: async (id, options = {}) =>
      resultOf(instances, program, instances.streamOf(id), checkOptions('result', options, callOptions)),
    list: (options) => operator.list(options),
    describe: async (id, options = {}) => operator.describe(id, checkOptions('describe', options, callOptions)),
    retry: async (id, options = {}) => operator.retry(id, checkOptions('retry', options, callOptions)),
    cancel: async (id, options = {}) => operator.cancel(id, checkOptions('cancel', options, callOptions)),
    match: async (id, choice, options = {}) => operator.match(id, choice, checkOptions('match', options, callOptions)),
    delete: async (id, options = {}) => operator.delete(id, checkOptions('delete', options, callOptions)),
    work(options = {}) {
      const consumer = work({ ...program, log, instances, finishedTtlSeconds }, options);
      const ended = new AbortController();
      const { runtime } = source;
      const startPatrol = (): void => void patrol(instances, program, ended.signal);
      // The test kit has no alerts, and would fail a test for an instance that the test has left alone.
      const cancelPatrol = runtime.workflowThrew ? undefined : runtime.setTimer(patrolAfterMs, startPatrol, true);
      const end = (): void => {
        cancelPatrol?.();
        ended.abort();
      };
      consumer.done.then(end, end);
      void publishStructures(instances, machines, ended.signal);
      return consumer;
    },
  };
  return flow;
}
