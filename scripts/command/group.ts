/** `distributed-log group NAME`: creates, changes or deletes a consumer group. */
import { defaultSettings, groupLimits } from '../../actors/protocol/groups/rows.ts';
import { objectIn } from '../../client/failure.ts';
import { groupPathOf } from '../../client/groupCalls.ts';
import { LogError } from '../../client/node.ts';
import { streamsError } from '../../http/groups/bodies.ts';
import { called } from './called.ts';
import { type CommandContext, clientCommand } from './clientCommand.ts';
import { ExitError } from './exitError.ts';
import { checkGroupName, type GroupSettings, wordsOfSettings } from './groups.ts';
import { hasCode, StreamCalls, withUpgradeHint } from './streamCalls.ts';

const settingOptions = ['streams', 'from', 'lease-ms', 'backoff-ms', 'tries'];
const { minLeaseMs, maxWaitMs, minTries, maxTries } = groupLimits;

export const group = clientCommand({
  word: 'group',
  summary: 'create, change or delete a consumer group',
  usage: 'NAME ([--streams STREAMS] [SETTING …] | --delete)',
  help: `Creates the group, or changes the settings that you give. Its streams cannot be changed.

  --streams STREAMS     one stream, or with 'orders/*' all streams below orders/; a new group needs this
  --from start|now      whether a new group gets the messages that exist already (default: start)
  --lease-ms N          how long a worker may hold messages without renewing its lease (default: ${defaultSettings.leaseMs})
  --backoff-ms N        how long a stream waits after a failure; it doubles each time (default: ${defaultSettings.backoffMs})
  --tries N             after N failures, a message goes to dead/NAME; with 0, never (default: ${defaultSettings.tries})
  --delete              permanently delete the group and its positions, but not its streams or dead letters
  --json                print the settings as JSON, as PUT /v1/groups/NAME does`,
  flags: ['delete'],
  values: settingOptions,
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const [name = '', ...more] = given.files;
    checkGroupName(name, 'NAME', given);
    for (const word of more) given.faults.push(`${word}: unexpected argument`);
    for (const option of settingOptions) given.exclude('delete', option);
    if (![...settingOptions, 'delete'].some((option) => given.has(option)))
      given.faults.push('--streams, a setting or --delete: (nothing given)');
    const streams = given.text('streams');
    const fault = streams === undefined ? null : streamsError(name, streams);
    if (fault !== null) given.faults.push(fault.replace('"streams"', '--streams'));
    const isTries = (n: number): boolean => Number.isInteger(n) && (n === 0 || (n >= minTries && n <= maxTries));
    const wanted = {
      streams,
      from: given.oneOf('from', ['start', 'now']),
      lease_ms: given.integer('lease-ms', { min: minLeaseMs, max: maxWaitMs }),
      backoff_ms: given.integer('backoff-ms', { min: 0, max: maxWaitMs }),
      tries: given.number('tries', `0, or integer ${minTries}..${maxTries}`, isTries),
    };
    return async (context) => {
      try {
        await withUpgradeHint(given.has('delete') ? remove(name, context) : put(name, wanted, context));
      } catch (error) {
        const unsure = `The change may or may not have been made. To check: ${called} groups ${name}`;
        if (context.signal.aborted) throw new ExitError('interrupted', unsure);
        if (error instanceof LogError && error.outcome === 'unknown')
          throw new ExitError('partly', `${error.message}\n${unsure}`);
        if (hasCode(error, 'GROUP_NOT_FOUND'))
          throw new ExitError('failed', `There is no group ${name}. To create it, add --streams.`);
        throw error;
      }
    };
  },
});

interface Wanted {
  readonly streams: string | undefined;
  readonly from: string | undefined;
}

async function put(name: string, wanted: Wanted, context: CommandContext): Promise<void> {
  const { isJson, out, warn } = context;
  const calls = new StreamCalls(context);
  const body = JSON.stringify({ ...wanted, streams: wanted.streams ?? (await calls.describeGroup(name)).streams });
  const headers = { 'Content-Type': 'application/json' };
  const { settings, isNew } = await calls.write(
    { method: 'PUT', path: groupPathOf(name), headers, body },
    ({ status }, text) => {
      const settings: GroupSettings = objectIn(text);
      return 'lease_ms' in settings ? { settings, isNew: status === 201 } : undefined;
    },
  );
  if (wanted.from !== undefined && !isNew) warn('The group exists already, so --from does not move it.\n');
  const words = `The group ${settings.group} reads ${settings.streams}.\n${wordsOfSettings(settings)}`;
  await out.say(`${isJson ? JSON.stringify(settings) : words}\n`);
}

async function remove(name: string, context: CommandContext): Promise<void> {
  const { isJson, out } = context;
  let deleted = true;
  try {
    await new StreamCalls(context).write(
      { method: 'DELETE', path: groupPathOf(name) },
      ({ status }) => status === 204 || undefined,
    );
  } catch (error) {
    if (!hasCode(error, 'GROUP_NOT_FOUND')) throw error;
    deleted = error.outcome === 'unknown'; // An earlier attempt got no answer.
  }
  const words = deleted ? `The group ${name} is deleted.` : `There is no group ${name}.`;
  await out.say(`${isJson ? JSON.stringify({ group: name, deleted }) : words}\n`);
}
