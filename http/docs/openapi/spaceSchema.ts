/** The answer to `GET /cluster/space`. */
import type { Removal } from '../../../diagnosis/cluster/space/spaceView.ts';
import { enumOf, fields, listOf, nodeId, object, type Schema, whole } from './legacySchema.ts';

const orNull = (schema: Schema): Schema => ({ anyOf: [schema, { type: 'null' }] });
const flag = (description: string): Schema => ({ type: 'boolean', description });
const command: Schema = { type: 'string', description: 'The arguments to `distributed-log`.' };
const commandOrNull = (description: string): Schema => ({ type: ['string', 'null'], description });

const limit = object('A size limit to set.', {
  command,
  bytes: whole('The limit.'),
  plain_messages: whole('The number of plain messages. The limit removes the oldest ones.'),
  has_unkept_streams: flag('Whether some streams would lose their oldest messages too.'),
});
const kind = enumOf<Removal['kind']>({
  see: true,
  cancel: true,
  clean: true,
  discard: true,
  truncate: true,
  delete: true,
});
const prefix = object('One of the largest parts of the kept data that the caller may read.', {
  prefix: { type: 'string', description: 'A prefix that ends in a slash, or the name of one stream.' },
  bytes: whole('Its size. With thousands of streams, this is an estimate.'),
  steps: listOf(fields({ kind, command })),
});

export const spaceSchema = object('What to do about disk space. Advice that does not apply is null.', {
  full_nodes: listOf(nodeId),
  room: orNull(
    object('How to make room on disks that are full or nearly full.', {
      needs_upgrade: flag('Whether the log format is too old to remove anything.'),
      limit: orNull(limit),
      limit_fits: flag('Whether retention makes room by itself.'),
      trim: commandOrNull('The command that removes the older half of a log of plain messages.'),
      missing_bytes: whole('With this much more free space, each full disk accepts writes again. 0 if unknown.'),
    }),
  ),
  needed_bytes: whole(
    'The free space to add on each full disk before a trim can finish, or 0. Only the leader knows it.',
  ),
  kept: orNull(
    object('The kept data is too large for the size limit, or for the disks.', {
      bytes: whole('The size of the kept streams, the timers and the stream table.'),
      log_bytes: whole('The size at which retention can hold the log.'),
      fills_disks: flag('Whether it is too large for the disks.'),
      raise: commandOrNull('The command that sets a limit which is high enough, if one fits the disks.'),
      largest: listOf(prefix),
    }),
  ),
  deleted: orNull(
    object('Most of a log of over 1 GiB is deleted data, and no limit is set.', {
      bytes: whole('A low estimate of the deleted data.'),
      log_bytes: whole('The size of the log.'),
      limit,
    }),
  ),
  instead_of_trim: orNull({ ...limit, description: 'What frees space in a log without plain messages.' }),
  start_index: whole('The index of the first entry on the disks. It grows while a trim makes progress.'),
  commit_index: whole('The index of the last committed entry.'),
});
