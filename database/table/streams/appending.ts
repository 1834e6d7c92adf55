/** What an append makes of a stream's row. Pure. */
import type { Lamport } from '../../../protocol/epoch.ts';
import type { AppendOperation } from '../../schema/operations.ts';
import { type Settings, type StreamRow, uncut, withRouting } from '../../schema/rows.ts';
import { bytesOf } from '../../schema/steps.ts';

/** The row with which a new stream begins. */
export const emptyRow = ({ id, name, previous }: AppendOperation, settings: Settings): StreamRow => ({
  id,
  name,
  time: 0,
  first: settings.fork?.first ?? 0,
  tail: previous,
  count: 0,
  bytes: 0,
  settledBytes: 0,
  settings,
  usedAt: 0,
  copy: null,
  cut: uncut,
  seq: null,
  finish: null,
  job: null,
  isClosed: false,
  isDeleted: false,
});

/** `at` is the Lamport time of the append. */
export function rowAfter(row: StreamRow, append: AppendOperation, messages: readonly Buffer[], at: Lamport): StreamRow {
  const { id, time, usedAt, finish } = append;
  const hasMessages = messages.length > 0;
  const tail = hasMessages ? at + messages.length : row.tail;
  const count = row.count + messages.length;
  // Every field is named, because spreading the row takes several times as long.
  return {
    id,
    name: row.name,
    time,
    first: row.first === 0 && hasMessages ? at + 1 : row.first,
    tail,
    count,
    bytes: row.bytes + bytesOf(messages),
    settledBytes: row.settledBytes,
    settings: settingsAfter(row.settings, append),
    usedAt,
    copy: row.copy,
    cut: row.cut,
    seq: append.seq ?? row.seq,
    finish: finish
      ? {
          offset: tail,
          count,
          at: at + messages.length,
          keepSeconds: finish.keepSeconds,
          keepStreams: finish.keepStreams,
        }
      : row.finish,
    job: append.job ?? (hasMessages ? null : row.job),
    isClosed: append.close,
    isDeleted: row.isDeleted,
  };
}

function settingsAfter(settings: Settings, { keeps, routing }: AppendOperation): Settings {
  const kept = keeps ? { ...settings, keep: true } : settings;
  return routing ? withRouting(kept, routing) : kept;
}
