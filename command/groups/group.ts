/** `distributed-log group NAME`: creates, changes or deletes a consumer group. The other actions are in groupActions.ts. */

import { settingNames } from '../../api/groupSettings.ts';
import { streamsError } from '../../api/mapping/groupSettings.ts';
import { InvalidAnswer } from '../../client/raw.ts';
import type { GroupBody, GroupSettingsJson } from '../../client/wire.ts';
import { defaultSettings, groupLimits } from '../../database/schema/groupRows.ts';
import { streamsOf } from '../../database/schema/jobNames.ts';
import { called } from '../shared/called.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import { hasCode, orUnsure, StreamCalls } from '../shared/streamCalls.ts';
import { actions, planAction } from './groupActions.ts';
import { changedLimit, isUnchangedPart, type LimitChange, limitChangeIn, limitOptions } from './groupLimits.ts';
import { checkGroupName, wordsOfSettings } from './groups.ts';

const settingOptions = ['streams', 'from', 'lease-ms', 'backoff-ms', 'max-backoff-ms', 'tries', ...limitOptions];
const { minLeaseMs, maxWaitMs, minTries, maxTries } = groupLimits;

export const group = clientCommand({
  word: 'group',
  summary: 'create, change, pause or delete a consumer group, or replay its dead letters',
  usage: 'NAME ([--streams STREAMS] [SETTING …] | --delete | ACTION [--stream STREAM])',
  help: `Creates the group, or changes the settings that you give. Its streams cannot be changed.

  --streams STREAMS     one stream, or with 'orders/*' all streams below orders/; a new group needs this
  --from start|now      whether a new group gets the messages that exist already (default: start)
  --lease-ms N          how long a worker may hold messages without renewing its lease (default: ${defaultSettings.leaseMs})
  --backoff-ms N        how long a stream waits after a failure; it doubles each time (default: ${defaultSettings.backoffMs})
  --max-backoff-ms N    the limit for that wait (default: ${defaultSettings.maxBackoffMs})
  --tries N             after N failures, a message goes to dead/NAME; with 0, never (default: ${defaultSettings.tries})
  --delete              permanently delete the group and its positions, but not its streams or dead letters
  --json                print the settings as JSON, as PUT /v1/groups/NAME does

A limit is a setting that holds for all workers together. With "none", each of these options removes its limit:

  --concurrency N       lease at most N streams at a time
  --rate N/TIME         start at most N messages in any such time: 10/s, 5/250ms, 100/15min, 1000/h or 5000/d
  --tenant-concurrency N, --tenant-rate N/TIME
                        the same for each tenant

An ACTION applies to the whole group, unless you choose a stream or a letter:

  --pause, --resume     stop or start granting leases; resuming the group also ends its holds
  --retry               end back-offs now
  --replay              deliver dead letters again, to this group only
  --discard             permanently give up on dead letters; they keep their disk space until --clean
  --clean               delete the discarded and replayed letters, up to the oldest letter that a group still needs
  --stream STREAM       only this stream
  --letter OFFSET       only this dead letter
  --yes                 with --delete or --discard, do not ask for confirmation`,
  flags: ['delete', 'yes', ...actions],
  values: [...settingOptions, 'stream', 'letter'],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const [name = '', ...more] = given.files;
    checkGroupName(name, 'NAME', given);
    for (const word of more) given.faults.push(`${word}: unexpected argument`);
    const action = actions.find((each) => given.has(each));
    const alone = action ?? 'delete';
    for (const option of [...settingOptions, 'delete', ...actions]) if (option !== alone) given.exclude(alone, option);
    if (!action && ![...settingOptions, 'delete'].some((option) => given.has(option)))
      given.faults.push('--streams, a setting or --delete: (nothing given)');
    for (const option of action ? [] : ['stream', 'letter'].filter((each) => given.has(each)))
      given.faults.push(`--${option}: needs an action, such as --replay`);
    if (given.has('yes') && !given.has('delete') && action !== 'discard')
      given.faults.push('--yes: needs --delete or --discard');
    if (given.has('from') && !given.has('streams'))
      given.faults.push('--from: needs --streams, because it does not move an existing group');
    const act = action && planAction(name, action, given);
    const streams = given.text('streams');
    const fault = streams === undefined ? null : streamsError(name, streams);
    if (fault !== null) given.faults.push(fault.replace('"streams"', '--streams'));
    const isTries = (n: number): boolean => Number.isInteger(n) && (n === 0 || (n >= minTries && n <= maxTries));
    const wanted = {
      streams,
      from: given.oneOf('from', ['start', 'now']),
      lease_ms: given.integer('lease-ms', { min: minLeaseMs, max: maxWaitMs }),
      backoff_ms: given.integer('backoff-ms', { min: 0, max: groupLimits.maxBackoffMs }),
      max_backoff_ms: given.integer('max-backoff-ms', { min: 0, max: groupLimits.maxBackoffMs }),
      tries: given.number('tries', `0, or integer ${minTries}..${maxTries}`, isTries),
      limit: limitChangeIn(given, ''),
      tenant_limit: limitChangeIn(given, 'tenant-'),
    };
    return async (context) => {
      try {
        const change = act ? act(context) : given.has('delete') ? remove(name, context) : put(name, wanted, context);
        await orUnsure(change, `${called} groups ${name}`, context);
      } catch (error) {
        if (hasCode(error, 'GROUP_NOT_FOUND'))
          throw new ExitError('failed', `There is no group ${name}. To create it, add --streams.`);
        throw error;
      }
    };
  },
});

interface Wanted {
  readonly streams: string | undefined;
  readonly from: GroupBody['from'];
  readonly limit: LimitChange | undefined;
  readonly tenant_limit: LimitChange | undefined;
}

/** Adds what a node needs beside the changes: the group's streams, and the parts of its limits that stay, with their owners. */
async function bodyOf(name: string, wanted: Wanted, calls: StreamCalls): Promise<GroupBody> {
  const { streams, limit, tenant_limit } = wanted;
  if (streams !== undefined && !limit && !tenant_limit) return { ...wanted, streams, limit, tenant_limit };
  const existing = await calls.describeGroup(name).catch((error: unknown): undefined => {
    if (streams === undefined || !hasCode(error, 'GROUP_NOT_FOUND')) throw error;
  });
  const managed = settingNames.filter((name) => existing?.managed?.includes(name) && isUnchangedPart(name, wanted));
  return {
    ...wanted,
    ...(managed.length > 0 && { managed }),
    streams: streams ?? (existing?.streams as string),
    limit: limit && changedLimit(existing?.limit, limit),
    tenant_limit: tenant_limit && changedLimit(existing?.tenant_limit, tenant_limit),
  };
}

async function put(name: string, wanted: Wanted, context: CommandContext): Promise<void> {
  const calls = new StreamCalls(context);
  const body = await bodyOf(name, wanted, calls);
  const { settings, isNew } = await calls.call('PUT /v1/groups/:name', {
    params: { name },
    body,
    read: ({ status, json }) => {
      const settings = json();
      if (!('lease_ms' in settings)) throw new InvalidAnswer('a confirmation of this write');
      return { settings: settings as GroupSettingsJson, isNew: status === 201 };
    },
  });
  if (wanted.from !== undefined && !isNew) context.warn('The group exists already, so --from does not move it.\n');
  const words = `The group ${settings.group} reads ${settings.streams}.\n${wordsOfSettings(settings)}`;
  await context.report(settings, words);
}

async function remove(name: string, context: CommandContext): Promise<void> {
  const calls = new StreamCalls(context);
  let deleted = true;
  try {
    const { streams, lag } = await calls.describeGroup(name);
    if (streams === streamsOf(name))
      throw new ExitError(
        'failed',
        `The group ${name} belongs to a queue. To delete that: ${called} jobs ${name} --delete`,
      );
    await context.confirm(
      `The group ${name} will be permanently deleted, with its positions in ${streams} and a lag of ${counted(lag, 'message')}. ` +
        'A worker that starts afterwards creates it anew, and may handle all messages again.',
    );
    await calls.call('DELETE /v1/groups/:name', { params: { name } });
  } catch (error) {
    if (!hasCode(error, 'GROUP_NOT_FOUND')) throw error;
    deleted = error.outcome === 'unknown'; // An earlier attempt got no response.
  }
  const words = deleted ? `The group ${name} is deleted.` : `There is no group ${name}.`;
  await context.report({ group: name, deleted }, words);
}
