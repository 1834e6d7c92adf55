/**
 * `distributed-log workflows NAME [ID]`: lists, describes, repairs or deletes the instances of a workflow.
 *
 * The command has no machine. So it shows each instance as of its last record, and leaves a step that needs the machine to a worker.
 */

import { sourceOf } from '../../client/raw.ts';
import { jsonText } from '../../client/stored.ts';
import {
  type InstanceStatus,
  Instances,
  instanceStatuses,
  maxIdBytes,
  mismatch,
  Operator,
  workflowNameError,
} from '../../client/workflows/inspection.ts';
import { visible } from '../../server/logging/visible.ts';
import { called } from '../shared/called.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { aligned } from '../shared/table.ts';
import { match, remove, repair } from './repairs.ts';
import { rowOf, wordsOf } from './words.ts';

export const workflows = clientCommand({
  word: 'workflows',
  summary: 'list, describe, repair or delete the instances of a workflow',
  usage: 'NAME [--status STATUS | ID [--retry | --cancel | --match CHOICE | --delete]]',
  help: `Lists the instances of the workflow. With an ID, it shows that instance's state, timers, tasks and children.

  --status STATUS       list only the instances that are ${instanceStatuses.join(', ')}
  --retry               continue a failed instance from the step that failed; a worker must be running
  --cancel              end an instance, with its timers, tasks and children
  --match CHOICE        say which match is right for an instance that waits after a deploy; a worker must be running
  --delete              cancel an instance, and delete it with its tasks and states
  --yes                 with --delete, do not ask for confirmation
  --json                print a line of JSON for each instance

To retry all failed instances, replay their dead letters: ${called} group NAME --replay`,
  flags: ['retry', 'cancel', 'delete', 'yes'],
  values: ['status', 'match'],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const [name = '', id, ...more] = given.files;
    const fault = name === '' ? '(nothing given)' : workflowNameError(name);
    if (fault !== null) given.faults.push(`NAME: ${fault}`);
    for (const word of more) given.faults.push(`${word}: unexpected argument`);
    const status = given.oneOf('status', instanceStatuses);
    const [action, ...others] = (['retry', 'cancel', 'match', 'delete'] as const).filter((flag) => given.has(flag));
    for (const other of others) given.exclude(`${action}`, other);
    if (given.has('yes') && action !== 'delete') given.faults.push('--yes: needs --delete');
    if (action && id === undefined) given.faults.push(`--${action}: needs an ID`);
    if (given.has('status') && id !== undefined) given.faults.push('--status: cannot be combined with an ID');
    if (id !== undefined && Buffer.byteLength(id) > maxIdBytes)
      given.faults.push(`ID: has more than ${maxIdBytes} bytes`);
    return async (context) => {
      const instances = new Instances(sourceOf(context.log), name, () => {
        throw mismatch('its newest events have no record yet', 'see whether a worker is running, and what it reports');
      });
      if (id === undefined) return list(instances, status, context);
      if (action === 'delete') return remove(instances, id, context);
      if (action === 'match') await match(instances, id, `${given.text('match')}`, context);
      else if (action) await repair(instances, id, action, context);
      const shown = await new Operator(instances).describe(id, { signal: context.signal });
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
    if (isJson) await out.say(`${jsonText(instance)}\n`);
    else if (rows.push(rowOf(instance)) === rowsInTable) await flush();
  }
  progress.clear();
  if (rows.length > 0) await flush();
  if (count > 0) return;
  const isUsed =
    status && (await context.log.listStreams({ prefix: `${instances.name}/`, limit: 1, signal })).length > 0;
  context.warn(
    `The workflow ${instances.name} has no ${isUsed ? `${status} instances.` : 'instances. Check its name.'}\n`,
  );
}
