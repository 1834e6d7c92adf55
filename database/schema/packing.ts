/**
 * The compact encoding of a stream's row with its positions. The table keeps it in memory, and checkpoints of format 6 hold it as it is.
 *
 *   name | id | flags | time | first, tail, count, bytes | the fields that the flags name | positions
 *
 * An order that two groups have handled takes about twenty bytes more than its name.
 */

import { ByteReader, ByteWriter, readList } from '../../protocol/formats/bytes.ts';
import type { Packing } from '../collections/packedMap.ts';
import { readFinish, writeFinish } from './finish.ts';
import { type Position, readPoint, readPosition, startOf, writePoint, writePosition } from './groupRows.ts';
import {
  codeOf,
  readMetadataFields,
  type StoredState,
  stateOfCode,
  storedStates,
  writeMetadataFields,
} from './jobMetadata.ts';
import {
  copyLayout,
  isUsual,
  type ProducerRow,
  producerRowLayout,
  readSettings,
  type StreamId,
  type StreamRow,
  uncut,
  usualSettings,
  writeSettings,
} from './rows.ts';

/** A row, with the positions that groups have in the stream. */
export interface Stream {
  readonly row: StreamRow;
  readonly positions: readonly Position[];
}

const flag = { keep: 1, isClosed: 2, hasSettings: 4, hasUse: 8, hasCopy: 16, hasCut: 32, isDeleted: 64, hasSeq: 128 };
const hasOtherOffsets = 256;
const hasFinish = 512;
const hasSettledBytes = 1024;
/** The bits from this one on are the code of a job's metadata. */
const metadataUnit = 2048;
const metadataCodeIn = (flags: number): number => Math.floor(flags / metadataUnit);

/** The position of a group that has handled all messages, and holds nothing else. */
export const atTailOf = (group: number, { id, tail, count }: Pick<StreamRow, 'id' | 'tail' | 'count'>): Position =>
  startOf(group, id, tail, count);
const isAtTail = (position: Position, { tail, count }: StreamRow): boolean =>
  position.offset === tail &&
  position.count === count &&
  position.failures + position.singleTo === 0 &&
  position.error === null &&
  position.wakeCount === undefined &&
  position.unchargedCrashes + position.place === 0 &&
  !(position.lease || position.isBackingOff || position.backoff) &&
  !(position.isPaused || position.isDead || position.letter || position.hasCrashed);

function write(out: ByteWriter, { row, positions }: Stream): void {
  const { id, settings, first, tail, seq, copy, cut, usedAt, finish, job } = row;
  // Offsets are stored as distances, unless the stream is empty or a fork.
  const base = first >= id && tail >= id ? id : 0;
  const ownFlags =
    (isUsual(settings) ? (settings.keep ? flag.keep : 0) : flag.hasSettings) |
    (row.isClosed ? flag.isClosed : 0) |
    (row.isDeleted ? flag.isDeleted : 0) |
    (usedAt > 0 ? flag.hasUse : 0) |
    (copy ? flag.hasCopy : 0) |
    (cut.count > 0 ? flag.hasCut : 0) |
    (seq === null ? 0 : flag.hasSeq) |
    (base === id ? 0 : hasOtherOffsets) |
    (finish ? hasFinish : 0) |
    (row.settledBytes > 0 ? hasSettledBytes : 0);
  // The result can exceed the 32 bits of a bitwise operation.
  const flags = ownFlags + (job ? metadataUnit * codeOf(job) : 0);
  out.text(row.name).varint(id).varint(flags).varint(row.time);
  out.varint(first - base).varint(tail - base);
  out.varint(row.count).varint(row.bytes);
  if (row.settledBytes > 0) out.varint(row.settledBytes);
  if (flags & flag.hasSettings) writeSettings(out, settings);
  if (usedAt > 0) out.varint(usedAt);
  if (copy) copyLayout.write(out, copy);
  if (cut.count > 0) writePoint(out, cut);
  if (seq !== null) out.text(seq);
  if (finish) writeFinish(out, finish);
  if (job) writeMetadataFields(out, job);
  out.varint(positions.length);
  for (const position of positions)
    if (isAtTail(position, row)) out.varint(position.group);
    else writePosition(out.varint(0), position);
}

export function encodedOf(stream: Stream): Buffer {
  const out = new ByteWriter(128);
  write(out, stream);
  return out.finish();
}

function read(from: ByteReader): Stream {
  const name = from.text();
  const id = from.varint();
  const flags = from.varint();
  const base = flags & hasOtherOffsets ? 0 : id;
  const row = {
    id,
    name,
    time: from.varint(),
    first: base + from.varint(),
    tail: base + from.varint(),
    count: from.varint(),
    bytes: from.varint(),
    settledBytes: flags & hasSettledBytes ? from.varint() : 0,
    settings: flags & flag.hasSettings ? readSettings(from) : usualSettings[flags & flag.keep ? 'kept' : 'plain'],
    usedAt: flags & flag.hasUse ? from.varint() : 0,
    copy: flags & flag.hasCopy ? copyLayout.read(from) : null,
    cut: flags & flag.hasCut ? readPoint(from) : uncut,
    seq: flags & flag.hasSeq ? from.text() : null,
    finish: flags & hasFinish ? readFinish(from) : null,
    job: flags >= metadataUnit ? readMetadataFields(from, metadataCodeIn(flags)) : null,
    isClosed: (flags & flag.isClosed) > 0,
    isDeleted: (flags & flag.isDeleted) > 0,
  };
  const positions: Position[] = [];
  for (let left = from.varint(); left > 0 && from.ok; left--) {
    const group = from.varint();
    positions.push(group > 0 ? atTailOf(group, row) : readPosition(from));
  }
  return { row, positions };
}

/** A text of up to 16 KiB has one or two bytes of length before it. */
const textStartAt = (bytes: Buffer, at: number): number => at + ((bytes[at] as number) < 0x80 ? 1 : 2);
function textEndAt(bytes: Buffer, at: number): number {
  const low = bytes[at] as number;
  return low < 0x80 ? at + 1 + low : at + 2 + (low & 0x7f) + 0x80 * (bytes[at + 1] as number);
}
export const textAt = (bytes: Buffer, at: number): string =>
  bytes.toString('utf8', textStartAt(bytes, at), textEndAt(bytes, at));

/** Compares a text with an encoded one, as `<` would. It decodes that only if it meets a character beyond ASCII. */
export function compareTextAt(text: string, bytes: Buffer, at: number): number {
  const start = textStartAt(bytes, at);
  const length = textEndAt(bytes, at) - start;
  const shared = Math.min(length, text.length);
  for (let i = 0; i < shared; i++) {
    const byte = bytes[start + i] as number;
    if (byte >= 0x80) return compareTexts(text, textAt(bytes, at));
    const order = text.charCodeAt(i) - byte;
    if (order !== 0) return order;
  }
  return text.length - length;
}
const compareTexts = (a: string, b: string): number => (a < b ? -1 : Number(a > b));

/** A search by id tries a whole page, and the id's first byte rules out most rows. */
export const hasIdAt = (id: StreamId, bytes: Buffer, at: number): boolean =>
  ((bytes[textEndAt(bytes, at)] as number) & 0x7f) === (id & 0x7f) && idAt(bytes, at) === id;

/** Reads the id without decoding the rest. */
export function idAt(bytes: Buffer, at: number): StreamId {
  let id = 0;
  for (let i = textEndAt(bytes, at), scale = 1; ; i++, scale *= 0x80) {
    const byte = bytes[i] as number;
    id += (byte & 0x7f) * scale;
    if (byte < 0x80) return id;
  }
}

const noWeights = [0, 0, 0, 0, 0, 0];
/** Which of a page's sums adds up the sizes of the streams. */
export const sumOfBytes = 5;
/** Which of a page's sums counts the jobs in this state. */
export const sumOfState = (state: StoredState): number => 1 + noWeights.length + storedStates.indexOf(state);

/** A row is weighed whenever it enters or leaves a page, and copying one of these lists is much cheaper than growing one. */
const weightsOfState = Object.fromEntries(
  storedStates.map((state, i) => [state, [...noWeights, ...Array(i).fill(0), 1]]),
) as Record<StoredState, number[]>;

/** What a row adds to the totals of a range, in the order of the fields of `Totals`. A job also counts for its state. */
export function weightsOf(
  count: number,
  truncated: number,
  bytes: number,
  passed: number,
  state?: StoredState,
): number[] {
  const weights = (state ? weightsOfState[state] : noWeights).slice();
  weights[0] = 1;
  weights[1] = count > passed ? 1 : 0;
  weights[2] = count;
  weights[3] = truncated;
  weights[4] = bytes;
  weights[5] = passed;
  return weights;
}
const weigh = ({ row }: Stream): readonly number[] =>
  row.isDeleted ? noWeights : weightsOf(row.count, row.cut.count, row.bytes, row.finish?.count ?? 0, row.job?.state);

/** The fields that lie between `bytes` and the finish, and the flag that changes all weights. */
const rareFlags =
  flag.isDeleted | flag.hasCut | flag.hasSettings | flag.hasUse | flag.hasCopy | flag.hasSeq | hasSettledBytes;

function weighAt(bytes: Buffer, at: number): readonly number[] {
  const from = new ByteReader(bytes, afterVarints(bytes, textEndAt(bytes, at), 1));
  const flags = from.varint();
  if (flags & (flags & hasFinish ? rareFlags : flag.isDeleted | flag.hasCut))
    return weigh(read(new ByteReader(bytes, at)));
  from.skip(afterVarints(bytes, from.at, 3) - from.at); // These are `time`, `first` and `tail`.
  const count = from.varint();
  const size = from.varint();
  const passed = flags & hasFinish ? readFinish(from).count : 0;
  return weightsOf(count, 0, size, passed, flags >= metadataUnit ? stateOfCode(metadataCodeIn(flags)) : undefined);
}
function afterVarints(bytes: Buffer, from: number, count: number): number {
  let at = from;
  for (let left = count; left > 0; at++) if ((bytes[at] as number) < 0x80) left--;
  return at;
}

export const streamPacking: Packing<string, Stream> = {
  keyOf: ({ row }) => row.name,
  keyAt: textAt,
  compareAt: compareTextAt,
  write,
  read,
  weigh,
  weighAt,
};

interface PackedStream {
  readonly encoded: Buffer;
  readonly producers: readonly ProducerRow[];
  decode(): Stream;
}

/** Decodes every stream in a part of a checkpoint. A node does that once, when the part arrives. */
export function isWellPacked(packed: Buffer): boolean {
  const from = new ByteReader(packed);
  while (from.ok && from.left > 0) {
    const stream = new ByteReader(from.bytes());
    read(stream);
    if (!stream.done) return false;
    readList(from, producerRowLayout.read);
  }
  return from.done;
}

/** The streams in a part of a checkpoint of format 6, each with its producers. */
export function* packedIn(packed: Buffer): Iterable<PackedStream> {
  for (const from = new ByteReader(packed); from.left > 0;) {
    const encoded = from.bytes();
    const producers = readList(from, producerRowLayout.read);
    if (!from.ok) throw new Error('a checkpoint holds a malformed stream');
    yield { encoded, producers, decode: () => streamPacking.read(new ByteReader(encoded)) };
  }
}
