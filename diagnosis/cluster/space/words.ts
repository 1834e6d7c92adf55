/** Puts the advice about disk space into sentences. Pure. The dashboard has the same ones in Spanish. */

import type {
  CompactionHold,
  DeletedAdvice,
  FinishedLetters,
  KeptAdvice,
  LimitStep,
  RoomAdvice,
} from '../../../api/spaceShapes.ts';
import { sizeOf } from './size.ts';

/** If there is a command, the text leads up to it. Otherwise the text is whole sentences. */
export interface Line {
  readonly text: string;
  readonly command?: string;
}

/** Rounds up, because less space than this would not be enough. */
export const megabytesOf = (bytes: number): string => `${Math.ceil(bytes / 1e6)} MB`;

/** The advice of a node of 0.13.0 calls the command `retention` by the name `keep`. */
const withCurrentName = (command: string): string => command.replace(/^keep /, 'retention ');

export const english = {
  limit: (bytes: number) => `To limit the log to ${sizeOf(bytes)}`,
  alsoRemoves: (plainMessages: number, hasUnkept: boolean): string => {
    const others = [
      plainMessages > 0 && `plain messages (the log has ${plainMessages})`,
      hasUnkept && 'messages of streams that are not kept',
    ].filter(Boolean);
    return others.length === 0
      ? 'At present that removes only deleted data, because there are no plain messages and all streams are kept.'
      : `Besides deleted data, that removes the oldest ${others.join(' and the oldest ')}. Jobs and other kept streams stay.`;
  },
  sizes: (live: number, reclaimable: number) => `about ${sizeOf(live)} live, ${sizeOf(reclaimable)} reclaimable`,
  heldBack: 'Compaction is held back',
  holds: {
    setting: (node: number) =>
      `Compaction is turned off at node ${node}, so deleted data stays on the disk. To free it, restart that node without COMPACTION=0, --no-compaction or compaction: false.`,
    failure: () => 'Compaction could not rewrite a file, and will try again. Nothing is lost, and /health says why.',
    damage: () => 'Compaction waits until the damaged log is repaired, as /health describes.',
    space: () => 'Compaction has no room for what it must write first. Free up some other space on the disk.',
    catching_up: () => 'Compaction waits until the node has caught up.',
    snapshot: () => 'Compaction waits for a backup or a listing of streams that is still running.',
    follower: (node: number) =>
      `Compaction waits for node ${node} to catch up, unless that stays away for ten minutes or space gets short.`,
    archive: () => 'Compaction waits for the next chunk of the archive. That is normal, unless its uploads fail.',
    trim: () => 'Compaction waits until a trim has copied the kept streams.',
  },
  waiting: {
    enough: 'Compaction frees enough deleted data by itself, so you need not remove anything.',
    partly: 'Compaction frees some deleted data by itself, but probably not enough.',
  },
  stalled: (nodes: readonly number[]) =>
    `Compaction cannot free the disk of ${nodes.join(', ')}, which has no room even for the entries that say what has been deleted. With room for all that it has missed, a node catches up and compacts by itself.`,
  limitFits: 'The size limit fits the disks, so retention makes room by itself.',
  trim: 'To remove the older half of the plain messages just once',
  addSpace: (bytes: number) =>
    `To make room without removing anything from the log, free up ${bytes > 0 ? `${megabytesOf(bytes)} on each full disk` : 'other space'}, or move the data folder to a larger disk.`,
  noRoom: (bytes: number) =>
    `Trimming is blocked, because there is no room to copy the kept streams. Add ${bytes > 0 ? `${megabytesOf(bytes)} of ` : ''}free space on each full disk. Retention then goes on by itself, but a refused trim must be repeated.`,
  keptFillsDisks: (bytes: number) =>
    `Kept data takes ${sizeOf(bytes)}, which is too much for these disks, and retention never removes it.`,
  keptOverLimit: (bytes: number, logBytes: number) =>
    `Kept data takes ${sizeOf(bytes)}, which is over half of the size limit, so the log can grow to about ${sizeOf(logBytes)}.`,
  raise: 'To set a limit that retention can hold',
  hidden: 'To see where it is, run this with a token that may read all streams',
  prefix: (prefix: string, bytes: number, queue?: string) =>
    `${prefix} holds about ${sizeOf(bytes)}${queue ? ` of jobs of the queue ${queue}` : ''}.`,
  removals: {
    see: 'To see it',
    cancel: 'To cancel jobs that need not run',
    clean: 'To delete the finished and cancelled jobs now',
    discard: 'To discard what has failed for good',
    truncate: 'To delete its messages',
    delete: 'To delete all of it',
  },
  finishedLetters: (stream: string, bytes: number) =>
    `${stream} holds about ${sizeOf(bytes)} of letters that were discarded or replayed. To free their space`,
  deleted: (bytes: number, logBytes: number) =>
    `About ${Math.floor((100 * bytes) / logBytes)} % of the log's ${sizeOf(logBytes)} is deleted data, which stays on the disks without compaction or a retention limit.`,
};

export const limitLines = (limit: LimitStep, words = english): Line[] => [
  { text: words.limit(limit.bytes), command: withCurrentName(limit.command) },
  { text: words.alsoRemoves(limit.plain_messages, limit.has_unkept_streams) },
];

/** A node of another release may name a cause that this one does not know. */
export const holdText = ({ cause, node = 0 }: CompactionHold, words = english): string =>
  words.holds[cause]?.(node) ?? `${words.heldBack} (${cause}).`;

/** The steps that remove live data are left out where waiting is enough. */
export const roomLines = (room: RoomAdvice, words = english): Line[] => [
  ...(room.stalled_nodes ? [{ text: words.stalled(room.stalled_nodes) }] : []),
  ...(room.waiting_helps ? [{ text: words.waiting[room.waiting_helps] }] : []),
  ...(room.waiting_helps === 'enough' ? [] : stepsToMakeRoom(room, words)),
];

const stepsToMakeRoom = (room: RoomAdvice, words: typeof english): Line[] => [
  ...(room.limit ? limitLines(room.limit, words) : []),
  ...(room.limit_fits ? [{ text: words.limitFits }] : []),
  ...(room.trim ? [{ text: words.trim, command: room.trim }] : []),
  { text: words.addSpace(room.missing_bytes) },
];

export const keptLines = (kept: KeptAdvice, words = english): Line[] => [
  { text: kept.fills_disks ? words.keptFillsDisks(kept.bytes) : words.keptOverLimit(kept.bytes, kept.log_bytes) },
  ...(kept.raise ? [{ text: words.raise, command: withCurrentName(kept.raise) }] : []),
  ...(kept.largest.length === 0 ? [{ text: words.hidden, command: 'status' }] : []),
  ...kept.largest.flatMap(({ prefix, bytes, queue, steps }) => [
    { text: words.prefix(prefix, bytes, queue) },
    ...steps.map(({ kind, command }) => ({ text: words.removals[kind], command })),
  ]),
];

export const letterLines = ({ stream, bytes, command }: FinishedLetters, words = english): Line[] => [
  { text: words.finishedLetters(stream, bytes), command },
];

export const deletedLines = (deleted: DeletedAdvice, words = english): Line[] => [
  { text: words.deleted(deleted.bytes, deleted.log_bytes) },
  ...limitLines(deleted.limit, words),
];

/** The lowest `retention.gb` that `openLog` accepts. */
const minOptionGb = 0.27;

/** The same advice in one line, for a program's own log. A program that uses `openLog` sets the limit with an option. */
export function warningOfDeleted(
  { bytes, log_bytes, limit }: DeletedAdvice,
  hold: CompactionHold,
  isEmbedded: boolean,
): string {
  const gb = limit.bytes / 1e9;
  const largerDisk = gb < minOptionGb ? 'move the folder to a larger disk, and ' : '';
  const step = isEmbedded
    ? `To limit the log, ${largerDisk}add this option to openLog(): retention: { gb: ${Math.max(gb, minOptionGb)} }`
    : `${english.limit(limit.bytes)}, run: distributed-log ${limit.command}`;
  return `${english.deleted(bytes, log_bytes)} ${holdText(hold)} ${step}. ${english.alsoRemoves(limit.plain_messages, limit.has_unkept_streams)}`;
}
