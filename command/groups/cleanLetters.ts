/**
 * `distributed-log group NAME --clean`: deletes the group's finished dead letters, which are those that were discarded, or replayed and handled.
 *
 * Finished letters stay readable in `dead/GROUP`, so compaction cannot free them. This truncates that stream before the oldest letter that
 * is still needed: one that is open, waits for its replay, or has not been handled by a group that reads the stream, as `onDead` does.
 *
 * It is safe while workers run. A finished letter is never opened again, and the letters after the tail that we read first are left alone.
 */

import type { ListedStream } from '../../client/node.ts';
import { offsetText, parseOffset } from '../../database/schema/envelopes.ts';
import { deadLettersOf } from '../../database/schema/groupRows.ts';
import { called } from '../shared/called.ts';
import type { CommandContext } from '../shared/clientCommand.ts';
import { counted } from '../shared/counted.ts';
import { StreamCalls } from '../shared/streamCalls.ts';

/** The letters from the offset `before` on must stay. Offsets have a fixed width, so they are compared as text. */
interface Boundary {
  readonly before: string;
  /** The group that needs the first of them, if there are any. */
  readonly neededBy?: string;
}

const offsetAfter = (offset = ''): string => offsetText((parseOffset(offset) ?? 0) + 1);

export async function cleanLetters(group: string, context: CommandContext): Promise<void> {
  const calls = new StreamCalls(context);
  const stream = deadLettersOf(group);
  const old = await findLetterStream(group, calls);
  // This also fails if there is no such group, or if the token may not read its letters.
  const { value: unfinished } = await calls.deadLetters(group, { replaying: true }).next();
  if (!old?.messages) return context.report({ group, truncated: false, left: 0 }, `${stream} has no letters.`);

  const boundaries: Boundary[] = [{ before: offsetAfter(old.tail) }];
  if (unfinished) boundaries.push({ before: unfinished.letter, neededBy: group });
  for (const reader of await calls.listReaders(stream))
    boundaries.push({ before: offsetAfter(reader.position?.acknowledged_to), neededBy: reader.group });
  const { before, neededBy } = boundaries.reduce((first, each) => (each.before < first.before ? each : first));
  await calls.truncate(stream, before);

  const row = await findLetterStream(group, calls);
  const truncated = row?.truncated_to !== old.truncated_to;
  const left = row?.messages ?? 0;
  const outcome = `${truncated ? 'Truncated' : 'Nothing was deleted from'} ${stream}, which has ${counted(left, 'letter')} left.`;
  await context.report({ group, truncated, left, needed_by: neededBy }, outcome + formatObstacle(group, neededBy));
}

function formatObstacle(group: string, neededBy: string | undefined): string {
  if (neededBy === undefined) return '';
  return neededBy === group
    ? `\nThe oldest is open or waits for its replay, and later ones can go only after it. See: ${called} groups ${group} --dead`
    : `\nThe group ${neededBy} has yet to handle the oldest. Run its worker, or if nobody needs it: ${called} group ${neededBy} --delete`;
}

/** Resolves with undefined if the group has never had a letter, or if the token may not read them. */
export async function findLetterStream(group: string, calls: StreamCalls): Promise<ListedStream | undefined> {
  const prefix = deadLettersOf(group);
  const [first] = await calls.listPage({ prefix, limit: 1 });
  return first?.stream === prefix ? first : undefined;
}

/** For the commands after which a user may expect the space of dead letters to be free. It says nothing if it cannot find out. */
export async function warnOfFinishedLetters(group: string, context: CommandContext): Promise<void> {
  const calls = new StreamCalls(context);
  const stream = await findLetterStream(group, calls).catch(() => undefined);
  const status = stream?.messages ? await calls.describeGroup(group).catch(() => undefined) : undefined;
  const finished = stream && status ? stream.messages - status.dead - (status.replaying ?? 0) : 0;
  if (!(finished > 0)) return;
  await context.out.flush();
  context.warn(
    `${deadLettersOf(group)} still holds ${counted(finished, 'discarded or replayed letter')}. ` +
      `To delete such letters: ${called} group ${group} --clean\n`,
  );
}
