/** `distributed-log groups`: shows how far behind consumer groups are. */

import { nameAccepted, namePattern } from '../../api/names.ts';
import { type GroupSummary, LogError } from '../../client/node.ts';
import { jsonText } from '../../client/stored.ts';
import type { GroupSettingsJson } from '../../client/wire.ts';
import { deadLettersOf } from '../../database/schema/groupRows.ts';
import { visible } from '../../server/logging/visible.ts';
import type { Arguments } from '../shared/arguments.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import type { Seen } from '../shared/clusterCalls.ts';
import { counted } from '../shared/counted.ts';
import { spanOf } from '../shared/span.ts';
import { StreamCalls } from '../shared/streamCalls.ts';
import { aligned } from '../shared/table.ts';
import { noteOnRights } from '../shared/target.ts';
import { staleCallsTo } from '../streams/streams.ts';
import { tableOfTenants, wordsOfLimits, wordsOfLimitUse } from './groupLimits.ts';

export function checkGroupName(name: string, place: string, given: Arguments): void {
  if (!namePattern.test(name)) given.faults.push(`${place}: ${name || '(nothing given)'}; accepted: ${nameAccepted}`);
}

export const groups = clientCommand({
  word: 'groups',
  summary: 'show consumer groups and their lag',
  usage: '[NAME [--dead]]',
  help: `Lists the groups. "lag" counts unacknowledged messages, "leased" and "backing off" count streams, and "dead" the dead
letters that are neither replayed nor discarded. With NAME, it also shows that group's settings and limits, the limit
that it waits for, and the 20 tenants and 20 streams with the most lag.

  --dead                list that group's dead letters instead
  --json                print a line of JSON for each group, as GET /v1/groups does`,
  flags: ['dead'],
  values: [],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const [name, ...more] = given.files;
    if (name !== undefined) checkGroupName(name, 'NAME', given);
    for (const word of more) given.faults.push(`${word}: unexpected argument`);
    if (given.has('dead') && name === undefined) given.faults.push('--dead: needs NAME');
    if (given.has('dead')) return (context) => listLetters(name as string, context);
    return (context) => (name === undefined ? list(context) : show(name, context));
  },
});

async function list(context: CommandContext): Promise<void> {
  const rows = await context.log.listGroups({ signal: context.signal });
  if (context.isJson) for (const row of rows) await context.out.say(`${JSON.stringify(row)}\n`);
  else if (rows.length === 0) context.warn(`There are no consumer groups.\n${noteOnRights(context.target)}`);
  else await context.out.say(tableOf(rows));
}

async function show(name: string, context: CommandContext): Promise<void> {
  const group = await context.log.describeGroup(name, { signal: context.signal });
  if (context.isJson) return context.out.say(`${JSON.stringify(group)}\n`);
  await context.out.say(`${tableOf([group])}\n${wordsOfSettings(group)}\n`);
  for (const line of [...wordsOfLimitUse(group), ...wordsOfStall(group)]) await context.out.say(`${line}\n`);
  for (const { stream } of group.pauses ?? []) await context.out.say(`${stream} is paused.\n`);
  for (const { stream, retry_at } of group.behind)
    if (retry_at) await context.out.say(`${stream} backs off until ${retry_at}.\n`);
  if (group.tenants) await context.out.say(`\n${tableOfTenants(group.tenants)}`);
  const rows = group.behind.map(({ stream, lag, failures, worker, error = '' }) => [
    stream,
    `${lag}`,
    `${failures}`,
    worker === null ? '' : visible(worker || '(unnamed)'),
    visible(error),
  ]);
  if (rows.length > 0)
    await context.out.say(`\n${aligned([['stream', 'lag', 'failures', 'worker', 'last error'], ...rows])}`);
  if (rows.length < (group.lagging_streams ?? 0))
    await context.out.say(`These are ${rows.length} of ${group.lagging_streams} streams with lag.\n`);
}

/** Whoever may write to the stream of dead letters can put any value into their fields. */
const cellOf = (field: unknown): string => visible(typeof field === 'string' ? field : jsonText(field));

async function listLetters(name: string, context: CommandContext): Promise<void> {
  const rows: string[][] = [];
  for await (const { line, letter, stream = '', error, lost } of new StreamCalls(context).deadLetters(name)) {
    if (context.isJson) await context.out.say(`${line}\n`);
    else
      rows.push([
        letter,
        cellOf(stream),
        lost ? `${cellOf(lost)} ${lost === 1 ? 'message was' : 'messages were'} trimmed` : cellOf(error ?? ''),
      ]);
  }
  if (rows.length > 0) await context.out.say(aligned([['letter', 'stream', 'error'], ...rows]));
  else if (!context.isJson) context.warn(`The group ${name} has no dead letters.\n`);
}

const tableOf = (rows: readonly GroupSummary[]): string =>
  aligned([
    ['group', 'streams', 'lag', 'leased', 'backing off', 'dead'],
    ...rows.map(({ group, paused, streams, lag, leased, backing_off, dead }) =>
      [paused ? `${group} (paused)` : group, streams, lag, leased, backing_off, dead].map(String),
    ),
  ]);

export function wordsOfSettings(settings: Omit<GroupSettingsJson, 'managed'>): string {
  const { group, lease_ms, backoff_ms, tries } = settings;
  const end =
    tries === 0
      ? 'A message is tried until it succeeds.'
      : `After ${counted(tries, 'failure')}, a message goes to ${deadLettersOf(group)}.`;
  const times = `A lease lasts ${lease_ms} ms, and the first back-off ${backoff_ms} ms.`;
  return [`${times} ${end}`, ...wordsOfLimits(settings)].join('\n');
}

/** The nodes add `queue` to the summary of a queue's group. */
type Summary = GroupSummary & { readonly queue?: { readonly ready: boolean; readonly deleting?: boolean } };

/** Says why workers without steps get no job of this queue (R162), if that is so. */
export function wordsOfStepsGate({ group: queue, jobs_with_steps: count }: GroupSummary): string | undefined {
  if (!count) return undefined;
  return (
    'Start a worker that uses steps. ' +
    `Workers without steps get none of its jobs, because they would repeat the stored steps of ${counted(count, 'unfinished job')}. ` +
    'If you have rolled back to such workers, keep a newer one running until those jobs have finished, or cancel them. ' +
    `To find them: distributed-log jobs ${queue} --list`
  );
}

function wordsOfQueueStall(summary: Summary, stall: NonNullable<Summary['stalled']>): string {
  const { group: queue, lag, paused } = summary;
  const jobs = `distributed-log jobs ${queue}`;
  const advice = {
    paused: paused
      ? `It is paused. To resume it: ${jobs} --resume`
      : `Its jobs have been paused one by one. To see them: distributed-log groups ${queue}`,
    leased: `Its workers have jobs, but finish none. Check whether they hang, or the disks are full. To see the jobs: ${jobs} --list --state running`,
    unclaimed: `No worker is taking its jobs. ${wordsOfStepsGate(summary) ?? 'Start one.'}`,
    backing_off: `Its jobs have failed, and wait for their next try. To see why: ${jobs} --list --state retrying`,
  }[stall.cause];
  return `The queue ${queue} makes no progress: it has ${counted(lag, 'job')} to run, and the oldest has waited ${spanOf(stall.oldest_seconds)}. ${advice}`;
}

function wordsOfStall(summary: Summary): string[] {
  const { group, lag, stalled, queue } = summary;
  if (!stalled) return [];
  if (queue) return [wordsOfQueueStall(summary, stalled)];
  const advice = {
    paused: 'The group or its streams are paused.',
    leased: 'Its workers hold leases, but acknowledge nothing. Check whether they hang, or the disks are full.',
    unclaimed: 'No worker is claiming its messages. Start one.',
    backing_off: `Its messages have failed. To see why: distributed-log groups ${group}`,
  }[stalled.cause];
  return [
    `The group ${group} makes no progress: its lag is ${lag}, and its oldest waiting message is ${spanOf(stalled.oldest_seconds)} old. ${advice}`,
  ];
}

export const wordsOfDeletions = (all: readonly Summary[]): string[] =>
  all
    .filter(({ queue }) => queue?.deleting)
    .map(
      ({ group }) =>
        `The queue ${group} is being deleted. If that was interrupted, finish it: distributed-log jobs ${group} --delete`,
    );

/** What `status` says about the groups that the token may see. */
export async function stalledGroups({ url }: Seen, context: CommandContext): Promise<string[]> {
  try {
    const all = await staleCallsTo(url, context).listGroups();
    return [...wordsOfDeletions(all), ...all.flatMap(wordsOfStall)];
  } catch (error) {
    if (!(error instanceof LogError)) throw error;
    return [`Cannot check the queues and consumer groups: ${error.message}`];
  }
}
