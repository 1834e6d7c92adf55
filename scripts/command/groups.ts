/** `distributed-log groups`: shows how far behind consumer groups are. */
import { deadLettersOf } from '../../actors/protocol/groups/rows.ts';
import type { GroupSummary } from '../../client/node.ts';
import { type CommandContext, clientCommand } from './clientCommand.ts';
import { checkGroupName, type GroupSettings } from './groupCalls.ts';
import { withUpgradeHint } from './streamCalls.ts';
import { aligned } from './table.ts';
import { visible } from './visible.ts';

export const groups = clientCommand({
  word: 'groups',
  summary: 'show consumer groups and their lag',
  usage: '[NAME]',
  help: `Lists the groups. "lag" counts unacknowledged messages, "leased" and "backing off" count streams, and "dead" counts the
messages in dead/NAME. With NAME, it also shows that group's settings and the 20 streams with the most lag.

  --json                print a line of JSON for each group, as GET /v1/groups does`,
  flags: [],
  values: [],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const [name, ...more] = given.files;
    if (name !== undefined) checkGroupName(name, 'NAME', given);
    for (const word of more) given.faults.push(`${word}: unexpected argument`);
    return (talk) => withUpgradeHint(name === undefined ? list(talk) : show(name, talk));
  },
});

async function list(talk: CommandContext): Promise<void> {
  const rows = await talk.log.listGroups({ signal: talk.signal });
  if (talk.isJson) for (const row of rows) await talk.out.say(`${JSON.stringify(row)}\n`);
  else if (rows.length === 0) process.stderr.write('There are no consumer groups.\n');
  else await talk.out.say(tableOf(rows));
}

async function show(name: string, talk: CommandContext): Promise<void> {
  const group = await talk.log.describeGroup(name, { signal: talk.signal });
  if (talk.isJson) return talk.out.say(`${JSON.stringify(group)}\n`);
  await talk.out.say(`${tableOf([group])}\n${wordsOfSettings(group)}\n`);
  const rows = group.behind.map(({ stream, lag, failures, worker, error = '' }) => [
    stream,
    `${lag}`,
    `${failures}`,
    worker === null ? '' : visible(worker || '(unnamed)'),
    visible(error),
  ]);
  if (rows.length > 0)
    await talk.out.say(`\n${aligned([['stream', 'lag', 'failures', 'worker', 'last error'], ...rows])}`);
}

const tableOf = (rows: readonly GroupSummary[]): string =>
  aligned([
    ['group', 'streams', 'lag', 'leased', 'backing off', 'dead'],
    ...rows.map((row) => [row.group, row.streams, row.lag, row.leased, row.backing_off, row.dead].map(String)),
  ]);

export function wordsOfSettings({ group, lease_ms, backoff_ms, tries }: GroupSettings): string {
  const end =
    tries === 0
      ? 'A message is tried until it succeeds.'
      : `After ${tries} failures, a message goes to ${deadLettersOf(group)}.`;
  return `A lease lasts ${lease_ms} ms, and the first back-off ${backoff_ms} ms. ${end}`;
}
