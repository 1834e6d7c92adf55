/**
 * `distributed-log workflows NAME [ID]`: lists, describes, retries or cancels the instances of a workflow.
 *
 * The command has no machine. So it shows each instance as of its last record, and leaves a step that needs the machine to a worker.
 */
import { sourceOf } from '../../../client/runtime/runtime.ts';
import { Instances, maxIdBytes, workflowNameError } from '../../../client/workflows/instances.ts';
import { cancelType, type Message, retryType } from '../../../client/workflows/messages.ts';
import { mismatch } from '../../../client/workflows/mismatch.ts';
import { instanceStatuses, Operator } from '../../../client/workflows/operator.ts';
import type {
  InstanceDescription,
  InstanceStatus,
  InstanceSummary,
  StateValue,
} from '../../../client/workflows/types.ts';
import { quoted } from '../../cluster/shell.ts';
import { called } from '../shared/called.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { ExitError } from '../shared/exitError.ts';
import { hasCode, orUnsure } from '../shared/streamCalls.ts';
import { aligned } from '../shared/table.ts';
import { visible } from '../shared/visible.ts';

export const workflows = clientCommand({
  word: 'workflows',
  summary: 'list, describe, retry or cancel the instances of a workflow',
  usage: 'NAME [--status STATUS | ID [--retry | --cancel]]',
  help: `Lists the instances of the workflow. With an ID, it shows that instance's state, timers, tasks and children.

  --status STATUS       list only the instances that are ${instanceStatuses.join(', ')}
  --retry               continue a failed instance from the step that failed; a worker must be running
  --cancel              end an instance, with its timers, tasks and children
  --json                print a line of JSON for each instance

To retry all failed instances, replay their dead letters: ${called} group NAME --replay`,
  flags: ['retry', 'cancel'],
  values: ['status'],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const [name = '', id, ...more] = given.files;
    const fault = name === '' ? '(nothing given)' : workflowNameError(name);
    if (fault !== null) given.faults.push(`NAME: ${fault}`);
    for (const word of more) given.faults.push(`${word}: unexpected argument`);
    const status = given.oneOf('status', instanceStatuses);
    given.exclude('retry', 'cancel');
    const action = (['retry', 'cancel'] as const).find((flag) => given.has(flag));
    if (action && id === undefined) given.faults.push(`--${action}: needs an ID`);
    if (given.has('status') && id !== undefined) given.faults.push('--status: cannot be combined with an ID');
    if (id !== undefined && Buffer.byteLength(id) > maxIdBytes)
      given.faults.push(`ID: has more than ${maxIdBytes} bytes`);
    return async (context) => {
      const instances = new Instances(sourceOf(context.log), name, () => {
        throw mismatch('its newest events have no record yet', 'see whether a worker is running, and what it reports');
      });
      if (id === undefined) return list(instances, status, context);
      const shown = action
        ? await repair(instances, id, action, context)
        : await new Operator(instances).describe(id, { signal: context.signal });
      await context.report(shown, wordsOf(shown));
    };
  },
});

const rowsInTable = 1_000;

async function list(instances: Instances, status: InstanceStatus | undefined, context: CommandContext): Promise<void> {
  const { signal, isJson, out, progress } = context;
  const rows: string[][] = [];
  const flush = (): Promise<void> =>
    out.say(aligned([['id', 'version', 'status', 'state', 'error'], ...rows.splice(0)]));
  let count = 0;
  for await (const instance of new Operator(instances).list({ status, signal })) {
    count++;
    progress.tell(() => `${count} instances, up to ${visible(instance.id, true)}`);
    if (isJson) await out.say(`${JSON.stringify(instance)}\n`);
    else if (rows.push(rowOf(instance)) === rowsInTable) await flush();
  }
  progress.clear();
  if (rows.length > 0) await flush();
  if (count === 0) context.warn(`The workflow ${instances.name} has no ${status ? `${status} ` : ''}instances.\n`);
}

const rowOf = ({ id, version, status, state, error, problem }: InstanceSummary): string[] =>
  [id, version, status, textOf(state), error ?? problem ?? ''].map((text) => visible(text, true));

function textOf(state: StateValue | undefined): string {
  if (typeof state === 'string') return state;
  const regions = Object.entries(state ?? {}).map(([name, inner]) => [name, textOf(inner)].filter(Boolean).join('.'));
  return regions.length > 1 ? `(${regions.join(', ')})` : regions.join('');
}

function wordsOf({ id, version, status, state, error, problem, timers, tasks, children }: InstanceDescription): string {
  const table = (head: string[], rows: string[][]): string[] =>
    rows.length > 0
      ? ['', aligned([head, ...rows.map((row) => row.map((text) => visible(text, true)))]).trimEnd()]
      : [];
  const inChild = (name: string, child: string | undefined): string =>
    child === undefined ? name : `${child}: ${name}`;
  const sentences = [
    `${id} (${version}) ${status === 'failed' ? 'has' : 'is'} ${status}, in the state ${textOf(state) || '(none)'}.`,
    ...(error === undefined ? [] : [`The error was: ${error}`]),
    ...(problem === undefined ? [] : [`It may have moved on, because ${problem}.`]),
  ];
  return [
    ...sentences.map((text) => visible(text, true)),
    ...table(
      ['timer', 'due'],
      timers.map(({ event, child, at }) => [inChild(event, child), at.toISOString()]),
    ),
    ...table(
      ['task', 'status', 'tries', 'next run', 'last error'],
      tasks.map((task) => [
        inChild(task.name, task.child),
        task.status,
        `${task.tries}`,
        task.nextRunAt?.toISOString() ?? '',
        task.error ?? '',
      ]),
    ),
    ...table(
      ['child', 'status', 'state'],
      children.map((child) => [child.name, child.status, textOf(child.state)]),
    ),
  ].join('\n');
}

/** Resolves with the instance after the step. */
async function repair(
  instances: Instances,
  id: string,
  action: 'retry' | 'cancel',
  context: CommandContext,
): Promise<InstanceDescription> {
  const { signal } = context;
  const operator = new Operator(instances);
  const stream = instances.streamOf(id);
  const look = `${called} workflows ${instances.name} ${quoted(id)}`;
  const before = await operator.describe(id, { signal });
  if (before.status !== 'failed' && (action === 'retry' || before.status !== 'active'))
    throw new ExitError('failed', `${visible(id, true)} is ${before.status}, so there is nothing to ${action}.`);

  const needsWorker = action === 'retry' || before.problem !== undefined;
  const step = needsWorker
    ? leaveToWorker(stream, action === 'retry' ? retryType : cancelType, look, context)
    : operator.cancel(id, { signal });
  await orUnsure<unknown>(step, look, context);
  const after = await operator.describe(id, { signal });
  if (action === 'cancel' ? after.status !== 'cancelled' : after.status === 'failed')
    throw new ExitError(
      'failed',
      `${action === 'cancel' ? 'It has finished first' : 'It has failed again'}: ${wordsOf(after)}`,
    );
  return after;
}

/** Appends the event, and waits for its record. */
async function leaveToWorker(
  stream: string,
  type: string,
  look: string,
  { log, signal, target }: CommandContext,
): Promise<void> {
  const events = log.stream<Message>(stream);
  const after = await events.append([{ type }], { signal });
  const late = AbortSignal.timeout(target.timeoutMs);
  try {
    for await (const { value } of events.follow({ after, signal: AbortSignal.any([signal, late]) }))
      if (Object(value).$step) return;
  } catch (error) {
    if (!late.aborted || !hasCode(error, 'ABORTED')) throw error;
  }
  throw new ExitError(
    'failed',
    `The request is stored, but no worker has taken it yet. It takes effect when one does. See: ${look}`,
  );
}
