/** `distributed-log streams`: lists named streams, or deletes one. */
import { covers } from '../../actors/protocol/groups/rows.ts';
import { formatOfStreams, nameError, streamLimits } from '../../actors/protocol/streams/limits.ts';
import { type ListedStream, LogError } from '../../client/node.ts';
import { called } from './called.ts';
import { type CommandContext, clientCommand } from './clientCommand.ts';
import type { Seen } from './clusterCalls.ts';
import { ExitError } from './exitError.ts';
import type { NodeAnswer } from './nodes.ts';
import { isMissing, StreamCalls, withUpgradeHint } from './streamCalls.ts';
import { counted } from './streamsFile.ts';
import { aligned } from './table.ts';

export const streams = clientCommand({
  word: 'streams',
  summary: 'list named streams, or delete one',
  usage: '[PREFIX | --delete NAME]',
  help: `Lists the streams whose names begin with PREFIX, by default all. The counts include messages that have been trimmed, but
not those that a fork inherits.

  --delete NAME         permanently delete this stream and its messages
  --json                print a line of JSON for each stream, as GET /v1/streams does`,
  flags: [],
  values: ['delete'],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const [prefix = '', ...more] = given.files;
    const name = given.text('delete');
    const fault = name === undefined ? null : nameError(name);
    if (fault !== null) given.faults.push(`--delete: ${fault}`);
    for (const word of name === undefined ? more : given.files) given.faults.push(`${word}: unexpected argument`);
    // No name contains a star, so `chat/*` can only mean what it means to `read`.
    return (context) =>
      withUpgradeHint(name === undefined ? list(prefix.replace(/\*$/, ''), context) : remove(name, context));
  },
});

async function list(prefix: string, context: CommandContext): Promise<void> {
  let rows: ListedStream[] = [];
  // The first page has all streams. The next one shows that no proxy cut it off.
  for (let count = -1; rows.length > count; ) {
    count = rows.length;
    const after = rows.at(-1)?.stream ?? '';
    rows = rows.concat(
      await context.log.listStreams({ prefix, after, limit: streamLimits.streams, signal: context.signal }),
    );
  }
  if (context.isJson) for (const row of rows) await context.out.say(`${JSON.stringify(row)}\n`);
  else if (rows.length === 0) context.warn(prefix ? `No stream begins with ${prefix}\n` : 'There are no streams.\n');
  else await context.out.say(aligned([['stream', 'messages', 'bytes', 'type', 'notes'], ...rows.map(cellsOf)]));
}

function cellsOf(row: ListedStream): readonly string[] {
  const notes = [
    row.keep && 'kept',
    row.closed && 'closed',
    row.timers && counted(row.timers, 'timer'),
    row.ttl_seconds !== undefined && `expires after ${row.ttl_seconds} s without use`,
    row.expires_at && `expires at ${row.expires_at}`,
    row.forked_from && `fork of ${row.forked_from}`,
  ];
  return [row.stream, `${row.messages}`, `${row.bytes}`, row.content_type, notes.filter(Boolean).join(', ')];
}

async function remove(name: string, context: CommandContext): Promise<void> {
  const unsure = `The stream may or may not be deleted. To check: ${called} streams`;
  let deleted = true;
  try {
    await new StreamCalls(context).delete(name);
  } catch (error) {
    if (context.signal.aborted) throw new ExitError('interrupted', unsure);
    if (isMissing(error)) deleted = false;
    else if (error instanceof LogError && error.outcome === 'unknown')
      throw new ExitError('partly', `${error.message}\n${unsure}`);
    else throw error;
  }
  const words = deleted ? `The stream ${name} is deleted.` : `There is no stream ${name}.`;
  await context.out.say(`${context.isJson ? JSON.stringify({ stream: name, deleted }) : words}\n`);
}

const staleCallsTo = (url: string, context: CommandContext): StreamCalls =>
  new StreamCalls({ ...context, target: { ...context.target, urls: [url] } }, { isStale: true });

/** Tells the user of `keep` or `trim` what happens to streams and groups. It needs no quorum and never stops them: they free a full disk. */
export async function warnOfUnkeptStreams({ url, view }: Seen, context: CommandContext): Promise<void> {
  const { warn } = context;
  if (view.format.agreed < formatOfStreams) return;
  try {
    const calls = staleCallsTo(url, context);
    const [{ rows }, groups] = await Promise.all([calls.list(), calls.listGroups()]);
    const unkept = rows.filter(({ keep }) => !keep);
    const count = unkept.length;
    const fate = count === 1 ? 'is not kept, and loses its' : 'are not kept, and lose their';
    if (count > 0) warn(`${count} of ${rows.length} named streams ${fate} old messages too.\n`);
    const readers = groups.filter(({ streams }) => unkept.some(({ stream }) => covers(streams, stream)));
    const names = readers.map(({ group, lag }) => `${group} (lag ${lag})`).join(', ');
    if (names !== '') warn(`Messages are deleted even if these consumer groups have not handled them: ${names}\n`);
  } catch (error) {
    if (!(error instanceof LogError)) throw error;
    warn(`Named streams that are not kept lose their old messages too. They could not be counted: ${error.message}\n`);
  }
}

/** /health gives only the id of a stream that blocks a trim. Its name comes from the listing, which checks the token's rights. */
export async function nameBlockingStream(nodes: readonly NodeAnswer[], context: CommandContext): Promise<string[]> {
  for (const { url, health } of nodes) {
    const id = health?.troubles?.find(({ code }) => code === 'TRIM_BLOCKED')?.stream_id;
    if (id === undefined) continue;
    try {
      const { rows } = await staleCallsTo(url, context).list();
      const row = rows.find((each) => each.id === id);
      return [
        row
          ? `Stream ${id} is ${row.stream}, with ${row.bytes} bytes.`
          : `Stream ${id} has been deleted, but its forks still need its messages.`,
      ];
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
      return [`Cannot look up the name of stream ${id}: ${error.message}`];
    }
  }
  return [];
}
