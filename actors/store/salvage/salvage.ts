/**
 * A salvage is the rescue of a compacted log that is damaged or incomplete (R155). Such a log cannot simply end before the damage:
 * that part may have no checkpoint, and may lack the messages of streams that were deleted later. So a new log is written.
 *
 *   outline --> the table, from the newest complete checkpoint on --> census --> [the operator confirms] --> write --> check --> exchange
 *
 * Nothing in the folder changes before the operator has confirmed, and no old segment is ever deleted.
 */
import { secondsOf } from '../../../database/reading/archiveObject.ts';
import type { StreamSizes } from '../../../database/schema/limits.ts';
import { CommittedStreams } from '../../../database/table/committed.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import { type Index, samePosition } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Identity } from '../../../protocol/formats/identityRecord.ts';
import { floorFormat } from '../../../protocol/formats/logFormats.ts';
import { Configuration } from '../../../protocol/membership/configuration.ts';
import { entryOfRescue, type Gap, leapFrom } from '../../../protocol/membership/rescue.ts';
import { type Task, wait } from '../../../protocol/task.ts';
import type { Disk } from '../../ports.ts';
import { itemBytes, type LogItem } from '../segments/group.ts';
import type { SegmentSizes } from '../segments/segmentSizes.ts';
import { type Recovered, type RecoverOutcome, SegmentedLog, type WriteOutcome } from '../segments/segments.ts';
import { Census, type Cut, type Loss, lossesOf } from './census.ts';
import { closingWrites } from './ending.ts';
import { SalvageError, StagedFiles } from './files.ts';
import { Mending, type MendingPlan } from './mending.ts';
import type { Outline } from './outline.ts';
import { walk } from './remains.ts';

export interface SalvageInput extends SegmentSizes {
  readonly disk: Disk;
  readonly streamSizes?: StreamSizes;
}

export type { Loss };

/** What a salvage loses, besides all that came after the log's last entry. */
export interface Losses {
  /** The entries that cannot be read. Their idempotency keys are lost with them. */
  readonly holes: Outline['holes'];
  /** The last entry whose stream writes are saved, and the wall time then. Null if that is the log's last entry. */
  readonly streamsEnd: { readonly index: Index; readonly seconds: number } | null;
  readonly streams: readonly Loss[];
}

export interface SalvagePlan {
  readonly outline: Outline;
  readonly configuration: Configuration;
  readonly table: StreamTable;
  readonly mending: MendingPlan;
  /** The id after the last plain message that is saved, and the newest gap before it. */
  readonly nextId: number;
  readonly gap: Gap;
  /** The id after the last saved message that is known to be committed. */
  readonly committedId: number;
  readonly cuts: readonly Cut[];
  readonly losses: Losses;
}

const noCheckpoint =
  'its log is compacted, and no complete checkpoint of its streams is left. Rescue another node, or restore a backup or the archive';
const maxGroupBytes = 8 * 1024 * 1024;

/** Applies the log from a checkpoint on, up to the first entry that is missing or compacted. */
function* rebuildTable({ disk, streamSizes }: SalvageInput, outline: Outline): Task<[StreamTable, Index]> {
  const streams = new CommittedStreams(streamSizes, outline.checkpoint);
  let end = outline.checkpoint - 1;
  yield* walk(disk, outline, outline.checkpoint, (batch) => {
    if (batch.baseIndex !== end + 1 || batch.type === 'compacted') return undefined;
    streams.commit(batch.copy());
    end = batch.endIndex;
  });
  return [streams.table, end];
}

export function* planSalvage(input: SalvageInput, outline: Outline): Task<SalvagePlan> {
  const { configuration, firstIndex, holes } = outline;
  if (!configuration || outline.checkpoint === 0 || outline.last.index < firstIndex)
    throw new SalvageError(noCheckpoint);
  const [table, tableEnd] = yield* rebuildTable(input, outline);
  const firstId = firstIndex === configuration.start.index ? configuration.start.firstId : undefined;
  const plan = { firstIndex, firstId, tableEnd, asOf: outline.last.index };
  const mending = new Mending(plan);
  const census = new Census(table);
  let committedId = firstId ?? 1;
  let seconds = 0;
  yield* walk(input.disk, outline, firstIndex, (batch, previousEpoch) => {
    mending.add(batch, previousEpoch);
    if (batch.endIndex <= outline.commit) committedId = mending.nextId;
    if (batch.endIndex > tableEnd) return undefined;
    census.add(batch);
    seconds = Math.max(seconds, secondsOf(batch));
  });
  const streamsEnd = tableEnd < outline.last.index ? { index: tableEnd, seconds } : null;
  const cuts = census.cuts(configuration.startLamport);
  const losses = { holes, streamsEnd, streams: lossesOf(table, cuts) };
  const { nextId, gap } = mending;
  return { outline, configuration, table, mending: plan, nextId, gap, committedId, cuts, losses };
}

/** The compacted batches were judged up to their `asOf`, so the lost nodes had at least that many entries. */
export const entriesBeyond = ({ asOf, last }: Outline): number => Math.max(0, asOf - last.index);

/** Writes committed batches in large groups. */
class GroupWriter {
  readonly #segments: SegmentedLog;
  #group: LogItem[] = [];
  #bytes = 0;

  constructor(segments: SegmentedLog) {
    this.#segments = segments;
  }

  *add(items: readonly LogItem[]): Task {
    for (const item of items) {
      if (this.#bytes + itemBytes(item) > Math.min(maxGroupBytes, this.#segments.maxGroupBytes)) yield* this.flush();
      this.#group.push(item);
      this.#bytes += itemBytes(item);
    }
  }
  *flush(): Task {
    const group = this.#group.splice(0);
    const commit = group.at(-1)?.batch.endIndex;
    this.#bytes = 0;
    if (commit === undefined) return;
    const outcome = yield* wait<WriteOutcome>((done) => this.#segments.write(group, commit, done));
    if (outcome.kind !== 'written') throw cannotWrite(outcome.error.message);
  }
}

const cannotWrite = (why: string): SalvageError =>
  new SalvageError(
    `the rescued log cannot be written beside the old one: ${why}. Copy the folder to a disk with room for both`,
  );

function* recover(segments: SegmentedLog): Task<Recovered> {
  const outcome = yield* wait<RecoverOutcome>((done) => segments.recover({}, done));
  if (outcome.kind === 'failed') throw cannotWrite(outcome.error.message);
  return outcome;
}

/** Returns the rescue's entry, which is the last one. */
function* writeLog(input: SalvageInput, plan: SalvagePlan, identity: Identity, writer: GroupWriter): Task<Batch> {
  const { outline, table, configuration, nextId, cuts } = plan;
  const gap = identity.rescue as Gap;
  const format = Math.max(floorFormat, configuration.format);
  // The hole before the checkpoint reaches past every `asOf`, so no node waits for a lost entry (R135).
  const hole = entriesBeyond(outline) + 1;
  const index = outline.last.index + hole + 1;
  const now = gap.wallTime * 1000;
  const at = leapFrom(outline.lamport + hole);
  const moment = { at, now, latest: now, clock: table.clock, start: configuration.startLamport };
  const closing = closingWrites(table, cuts, { epoch: identity.promised, index, nextId, moment, format });
  const last = closing.at(-1) as Batch;

  const mending = new Mending({ ...plan.mending, asOf: last.endIndex + 1 });
  yield* walk(input.disk, outline, outline.firstIndex, (batch, epoch) => writer.add(mending.add(batch, epoch)));
  for (const batch of closing) yield* writer.add(mending.append(batch, batch.epoch));
  const { previous: beginning, batch: first } = mending.first as LogItem;
  const log = { beginning, lowestId: first.firstId, lowestLamport: first.baseLamport, hasStreams: true };
  const newest = new Configuration({ ...configuration, format, tableFrom: index });
  const entry = entryOfRescue(identity, gap, newest, { last: last.end, lastLamport: last.endLamport, log });
  yield* writer.add(mending.append(entry, entry.epoch));
  yield* writer.flush();
  return entry;
}

/** Writes the new log into staged files, and reads it back. `identity` is the rescued one, which is not saved yet. */
export function* stageSalvage(input: SalvageInput, plan: SalvagePlan, identity: Identity): Task {
  const { segmentBytes, firstSegmentBytes } = input;
  const staged = new StagedFiles(input.disk, identity.incarnation);
  const open = (): SegmentedLog => new SegmentedLog(staged.disk, { segmentBytes, firstSegmentBytes, cacheBytes: 0 });
  try {
    const segments = open();
    yield* recover(segments);
    const entry = yield* writeLog(input, plan, identity, new GroupWriter(segments));
    yield* staged.close();
    const { verdict, last } = yield* recover(open());
    if (verdict.kind !== 'clean' || !samePosition(last, entry.end))
      throw new SalvageError('the rescued log does not read back as it was written. Try another disk');
  } finally {
    yield* staged.close();
  }
}
