/**
 * `distributed-log streams --erase NAME`: deletes a stream and the copies of its data, and says when the bytes will be gone.
 *
 * A refused write would log the name again, so it deletes only what it has seen. It can be repeated at any time.
 *
 * It exits with 1, and names the remedy, if the data can still be read somewhere:
 *
 * - There is a fork of the stream or of `dead/GROUP`, which must be deleted.
 * - Earlier jobs of the job's sequence are unfinished. They must finish, or be cancelled.
 * - The job's result, error or relayed output is in the streams of its parent, which must be erased too. Only the job's record names that parent, so a
 *   later run no longer finds it.
 * - The dead letters belong to a deleted group. Then `dead/GROUP` must be deleted, or the group created again.
 * - `dead/GROUP` has an older letter of another stream, which is open or waits for its replay. It must be discarded, or replayed and
 *   handled.
 *
 * For a job, the copies are its progress, its attempts, its steps, its output, its timer, its dead letter, and its message in a sequence.
 */

import type { ClusterView } from '../../api/cluster.ts';
import { readStream } from '../../client/raw.ts';
import { placeOf, siblingOf } from '../../database/schema/jobNames.ts';
import { nameError } from '../../database/schema/limits.ts';
import { outputType } from '../../database/schema/outputEntries.ts';
import { quoted } from '../localCluster/shell.ts';
import { called } from '../shared/called.ts';
import type { CommandContext } from '../shared/clientCommand.ts';
import { clusterNow } from '../shared/clusterCalls.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import { ageIn, secondsInDay } from '../shared/limits.ts';
import { hasCode, isMissing, orUnsure, StreamCalls } from '../shared/streamCalls.ts';
import { eraseCopies } from './eraseCopies.ts';
import { LetterEraser } from './eraseLetters.ts';
import { holdsSteps, obstaclesInParent, parentOf } from './eraseSteps.ts';

export async function erase(stream: string, context: CommandContext): Promise<void> {
  const { view } = await clusterNow(context);
  const again = `${called} streams --erase ${quoted(stream)}`;
  // A stream with a very long name cannot have a snapshot.
  const own = [stream, `snapshots/${stream}`].filter((name) => nameError(name) === null);
  const names = [...own, ...(await helpersOf(stream, context))];
  const { deleted, letters, obstacles } = await orUnsure(removeAll(names, context), again, context);
  const words = [
    deleted.length > 0 ? `Deleted ${deleted.join(' and ')}.` : `There is no stream ${stream}.`,
    `Discarded ${counted(letters, 'dead letter')}.`,
    ...(obstacles.length > 0 ? [] : wordsOfDeadline(view)),
  ];
  const deadline = obstacles.length > 0 ? { disks: null, archive: view.archive && null } : secondsUntilGone(view);
  const json = { stream, deleted, letters, disks_seconds: deadline.disks, archive_seconds: deadline.archive };
  await context.report(json, words.join('\n'));
  if (obstacles.length > 0) throw new ExitError('failed', `${obstacles.join('\n')}\nThen run again: ${again}`);
}

/** The streams with a job's progress, attempts, steps and output. A queue always finishes them, which tells them from other streams of those names. */
async function helpersOf(stream: string, context: CommandContext): Promise<string[]> {
  const place = placeOf(stream);
  if (!place || place.folder) return [];
  const calls = new StreamCalls(context, { touches: false });
  const found: string[] = [];
  for (const folder of ['progress', 'attempts', 'steps', 'output'] as const) {
    const name = siblingOf(stream, folder);
    if (nameError(name) !== null) continue;
    const [first] = await calls.listPage({ prefix: name, limit: 1 });
    if (first?.stream !== name || !first.finish) continue;
    if (folder === 'output' && first.content_type !== outputType) continue;
    if (folder !== 'steps' || (await holdsSteps(name, calls, context.signal))) found.push(name);
  }
  return found;
}

async function removeAll(names: readonly string[], context: CommandContext) {
  const calls = new StreamCalls(context, { touches: false });
  const { signal } = context;
  const deleted: string[] = [];
  const obstacles: string[] = [];
  const record = names[0] as string;
  const parent = await parentOf(record, calls, signal);
  const eraser = new LetterEraser(names, calls, context);
  const letters = await eraser.countUnfinished();
  // The nodes delete a job's other streams with its record, so we look at all streams before we delete one.
  for (const name of names) if ((await stateOf(name, calls, signal)) === 'exists') deleted.push(name);
  for (const name of names) {
    if ((await stateOf(name, calls, signal)) === 'exists') await calls.delete(name);
    if ((await stateOf(name, calls, signal)) === 'held')
      obstacles.push(
        `Forks still hold the messages of ${name}. Delete the streams that are listed as "fork of ${name}".`,
      );
  }
  for (const name of names) obstacles.push(...(await eraseCopies(name, calls, signal)));
  obstacles.push(...(await obstaclesInParent(record, parent, calls, signal)));
  // The streams are gone, so only dead letters can still bring their messages to a worker.
  await eraser.run();
  return { deleted, letters, obstacles: [...obstacles, ...eraser.obstacles] };
}

/** A deleted stream is `held` for as long as forks need its messages. */
async function stateOf(name: string, { source }: StreamCalls, signal: AbortSignal) {
  try {
    for await (const _ of readStream(source, name, { after: 'now', signal }, false)) break;
    return 'exists';
  } catch (error) {
    if (!isMissing(error)) throw error;
    return hasCode(error, 'STREAM_GONE') ? 'held' : 'missing';
  }
}

/** Null stands for never. The archive's limit counts from the time at which the data has left the disks (R78). */
function secondsUntilGone({ keep, archive }: ClusterView) {
  const disks = keep.seconds > 0 ? keep.seconds + secondsInDay : null;
  return { disks, archive: archive && (disks !== null && archive.seconds > 0 ? disks + archive.seconds : null) };
}

function wordsOfDeadline(view: ClusterView): string[] {
  const { disks, archive } = secondsUntilGone(view);
  const never = (place: string, command: string): string =>
    `The data may never leave ${place}, because no age limit is set. To set one: ${called} ${command} --days N`;
  const within = (place: string, seconds: number): string =>
    `The data will leave ${place} within ${ageIn({ seconds })}.`;
  if (disks === null) return [never(view.archive ? 'the disks and the archive' : 'the disks', 'retention')];
  const inArchive = archive ? within('the archive', archive) : never('the archive', 'archive retention');
  return [within('the disks of all running nodes', disks), ...(view.archive ? [inArchive] : [])];
}
