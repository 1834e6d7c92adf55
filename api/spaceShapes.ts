/** The response to `GET /cluster/space`. Pure. */
import { nodeId, nodeIds } from './nodeShapes.ts';
import {
  about,
  flag,
  integer,
  list,
  named,
  nullable,
  object,
  oneOf,
  optional,
  type TypeOf,
  text,
} from './schema/shapes.ts';

export const holdCauses = [
  'setting',
  'failure',
  'damage',
  'space',
  'catching_up',
  'snapshot',
  'follower',
  'archive',
  'trim',
] as const;

const command = text('The arguments to `distributed-log`.');

const hold = object('What holds compaction back. `distributed-log status` says what to do.', {
  cause: oneOf('`snapshot` is a running backup or listing, and `failure` a rewrite that has failed.', holdCauses),
  node: optional(nodeId('The follower that is behind, or the node that has compaction turned off.')),
});
export type CompactionHold = TypeOf<typeof hold>;

export const compaction = object("Estimates of what this node's log holds. There are none with `COMPACTION=0`.", {
  live_bytes: optional(integer('The part that can still be read.')),
  reclaimable_bytes: optional(
    integer('What compaction can free: the deleted data in files that are at least half dead.'),
  ),
  held_back: optional(hold),
});
export type CompactionView = TypeOf<typeof compaction>;

const limit = object('A size limit to set.', {
  command,
  bytes: integer('The limit.'),
  plain_messages: integer('The number of plain messages. The limit removes the oldest ones.'),
  has_unkept_streams: flag('Whether some streams would lose their oldest messages too.'),
});
export type LimitStep = TypeOf<typeof limit>;

const removal = object('', {
  kind: oneOf('', ['see', 'cancel', 'clean', 'discard', 'truncate', 'delete']),
  command,
});
export type Removal = TypeOf<typeof removal>;

const prefix = object('One of the largest parts of the kept data that the caller may read.', {
  prefix: text('A prefix that ends in a slash, or the name of one stream.'),
  bytes: integer('Its size. With thousands of streams, this is an estimate.'),
  queue: optional(text('The queue whose jobs or dead jobs these are, if any.')),
  steps: list('', removal),
});
export type KeptPrefix = TypeOf<typeof prefix>;

const room = object('How to make room on disks that are full or nearly full.', {
  /** Every running log format can remove messages. */
  needs_upgrade: flag('Always false.'),
  /** Null if no lower limit would help. */
  limit: nullable(limit),
  limit_fits: flag('Whether retention makes room by itself.'),
  trim: nullable(text('The command that removes the older half of a log of plain messages.')),
  missing_bytes: integer('With this much more free space, each full disk accepts writes again. 0 if unknown.'),
  /** Absent if compaction has nothing to free. */
  waiting_helps: optional(
    oneOf('How far compaction makes room by itself, without the steps above.', ['enough', 'partly']),
  ),
  stalled_nodes: optional(
    nodeIds('The followers that can store no further entry, so that compaction cannot free them.'),
  ),
});
export type RoomAdvice = TypeOf<typeof room>;

const kept = object('The kept data is too large for the size limit, or for the disks.', {
  bytes: integer('The size of the kept streams, the timers and the stream table.'),
  log_bytes: integer('The size at which retention can hold the log.'),
  fills_disks: flag('Whether it is too large for the disks.'),
  raise: nullable(text('The command that sets a limit which is high enough, if one fits the disks.')),
  largest: list('', prefix),
});
export type KeptAdvice = TypeOf<typeof kept>;

const deleted = object('Most of a large log is deleted data, no limit is set, and compaction is off.', {
  bytes: integer('A low estimate of the deleted data.'),
  log_bytes: integer('The size of the log.'),
  limit,
});
export type DeletedAdvice = TypeOf<typeof deleted>;

const finishedLetters = object('Discarded and replayed dead letters take much of the log.', {
  stream: text('The stream that has the most, of those that the caller may read.'),
  bytes: integer('Their estimated size.'),
  command,
});
export type FinishedLetters = TypeOf<typeof finishedLetters>;

export const spaceAdvice = named(
  'SpaceAdvice',
  object('What to do about disk space. Advice that does not apply is null.', {
    full_nodes: nodeIds(),
    room: nullable(room),
    needed_bytes: integer(
      'The free space to add on each full disk before a trim can finish, or 0. Only the leader knows it.',
    ),
    kept: nullable(kept),
    deleted: nullable(deleted),
    finished_letters: optional(finishedLetters),
    /** Absent while the node starts. */
    compaction: optional(compaction),
    instead_of_trim: nullable(about('What frees space in a log without plain messages.', limit)),
    start_index: integer('The index of the first entry on the disks. It grows while a trim makes progress.'),
    commit_index: integer('The index of the last committed entry.'),
  }),
);
export type SpaceView = TypeOf<typeof spaceAdvice>;
/** The part of the advice that does not concern `trim`. */
export type SpaceAdvice = Omit<SpaceView, 'instead_of_trim' | 'start_index' | 'commit_index'>;
