/**
 * `distributed-log trim ID`: deletes the messages before an id.
 *
 * A trim that is refused after it has removed something exits with 4.
 */
import type { LimitStep, SpaceView } from '../../api/spaceShapes.ts';
import { english, limitLines } from '../../diagnosis/cluster/space/words.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { changeCluster, clusterNow, OutcomeUnknown, type Seen, unchanged } from '../shared/clusterCalls.ts';
import { ExitError, exitCodes } from '../shared/exitError.ts';
import { stayInArchive } from '../shared/limits.ts';
import { warnOfUnkeptStreams } from '../streams/streams.ts';
import { spaceAt, textOf } from './space.ts';

export const trim = clientCommand({
  word: 'trim',
  summary: 'permanently delete the messages before an id',
  usage: 'ID [--yes]',
  help: `Deletes the messages before ID from all nodes and frees their disk space. This also works when the disks are full.
Describes the change and asks for confirmation. Make a backup first if you may need the messages again.
Only plain messages have ids. Deleted jobs and streams need no trim, because compaction frees their space.
With an archive, the messages stay in the bucket and can still be read. The command fails if the archive does not have them yet.

  --yes                 do not ask for confirmation
  --json                print JSON: {"first_id":1200000}`,
  flags: ['yes'],
  values: [],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const [text = '', ...more] = given.files;
    const id = /^\d{1,15}$/.test(text) ? Number(text) : 0;
    if (id < 1 || more.length > 0)
      given.faults.push(`ID: ${text || '(nothing given)'}; accepted: the id of one message`);
    return async (context) => {
      const seen = await clusterNow(context);
      const { view } = seen;
      const { first_id: first, archive } = view;
      const space = await spaceAt(seen, context.target);
      if (space?.instead_of_trim) {
        const advice = withoutPlainMessages(space.instead_of_trim);
        // A follower may not have the newest messages yet.
        if (id > first && seen.isLeader) throw unchanged(advice);
        context.warn(`Note that ${advice}\n`);
      }
      // The first id only grows, so a stale view cannot show a trim that has not happened.
      if (id > first) {
        const which = id === first + 1 ? `Message ${first}` : `Messages ${first} to ${id - 1}`;
        const fate = archive
          ? `removed from the disks of all nodes. ${stayInArchive(archive)}`
          : 'permanently deleted from all nodes.';
        context.warn(`${which} will be ${fate}\n`);
        if (!archive) await warnOfUnkeptStreams(seen, context);
        await context.confirm();
        await trimTo(id, { seen, space }, context);
      }
      // A rescue leaves a gap in the ids. A log that is trimmed into the gap begins after it.
      const { first_id: gapStart = 0, next_id: gapEnd = 0 } = view.rescue ?? {};
      const begins = Math.max(first, id, id >= gapStart ? gapEnd : 0);
      const words = archive
        ? `The disks hold the log from message ${begins}, and the archive from message ${archive.first_id}.`
        : `The log begins with message ${begins}.`;
      await context.report({ first_id: begins }, words);
    };
  },
});

const withoutPlainMessages = (limit: LimitStep): string =>
  `the log has no plain messages to trim. Compaction frees the space of deleted jobs and streams. A size limit does so too, but also deletes old messages.\n${textOf(limitLines(limit))}`;

/** The state of the log before the trim. */
interface Before {
  readonly seen: Seen;
  readonly space: SpaceView | undefined;
}

/** A trim goes step by step, so one that is refused may have removed messages already. */
async function refusal(why: string, before: Before, context: CommandContext): Promise<ExitError> {
  const seen = await clusterNow(context).catch(() => undefined);
  if (!seen) return new ExitError('partly', `The trim was refused, but may have removed some messages: ${why}`);
  const space = await spaceAt(seen, context.target);
  const words = space?.needed_bytes ? `${why}\n${english.noRoom(space.needed_bytes)}` : why;
  const { first_id: first } = seen.view;
  const hasMoved =
    first > before.seen.view.first_id || (space && before.space && space.start_index > before.space.start_index);
  if (!hasMoved) return unchanged(words);
  return new ExitError(
    'partly',
    `Some old data was removed, and the log now begins with message ${first}. The rest was refused: ${words}`,
  );
}

/** A node may stop during a request. If more responses than this are lost, something in between is dropping them. */
const lostAnswersMax = 3;

/** The cluster first reads the messages to be trimmed, which can outlast a node's request timeout. In that case we retry. */
async function trimTo(id: number, before: Before, context: CommandContext): Promise<void> {
  let unknown: OutcomeUnknown | undefined;
  let refused: ExitError | undefined;
  for (let lostAnswers = 0; !refused;) {
    try {
      const { url, view } = await clusterNow(context);
      if (view.first_id >= id) return;
      if (before.seen.view.archive && !view.archive)
        throw unchanged('the archive was turned off, so the messages would be lost');
      const result = await changeCluster({ url, view }, { first_id: id }, context);
      if (result.kind === 'done') return;
      // A new leader takes the earlier steps of this trim for someone else's change.
      if (result.code === 'CLUSTER_CHANGED') continue;
      refused = await refusal(result.words, before, context);
    } catch (error) {
      // Once an attempt has had an unknown outcome, we can no longer claim that nothing was changed.
      if (!(error instanceof OutcomeUnknown)) throw unknown && !context.signal.aborted ? unknown : error;
      if (!error.isUnderWay && ++lostAnswers > lostAnswersMax) throw error;
      unknown = error;
      context.progress.tell(() => 'saving the kept streams and the idempotency keys');
    }
  }
  const isUnchanged = refused.code === exitCodes.failed;
  throw unknown && isUnchanged ? unknown : refused;
}
