/**
 * The key digests (marks) of many batches, packed into one array. Segment summaries store them this way, and the key table loads
 * them without creating an object per batch.
 *
 *   data batch: base index, end Lamport time (two words each) | entries | marks | then the marks
 *   its short-lived keys: the same, with `shortLivedFlag` added to the number of marks
 *   compacted batch: base index | `floorsTag` | its end, its two floors (four words each) | then each key record like a data batch
 *   `keys` entry: index | `checkpointTag`, 0 | batches | volumes + 1, or 0 without the table's state | first epoch, floor, volumes |
 *   then each batch: base index | marks | then the marks
 */
import type { Index, Lamport } from '../epoch.ts';
import type { CheckpointEntry, KeysMemory, LogPlace } from './keyedWrites.ts';
import type { KeyFloors } from './keyPolicy.ts';

/** The marks of one batch. Each has three words for its digest and one for its range of places. */
export interface BatchMarks {
  readonly baseIndex: Index;
  readonly endIndex: Index;
  readonly endLamport: Lamport;
  /** The number of marks, including those of short-lived keys and of key records. */
  readonly count: number;
  readonly words: Uint32Array;
  readonly shortLived: Uint32Array;
  /** Set only for a compacted batch. */
  readonly compacted?: { readonly floors: KeyFloors; readonly records: readonly BatchMarks[] };
  /** Set only for a `keys` entry. */
  readonly told?: {
    readonly memory: KeysMemory | null;
    readonly batches: readonly Pick<BatchMarks, 'baseIndex' | 'words'>[];
  };
}

export const wordsOfMark = 4;
/** The size of the header that precedes the marks of a data batch. */
export const wordsOfBatch = 6;
/** Identifies a `keys` entry. The high word of a Lamport time is never this large. */
const checkpointTag = 0xffff_ffff;
const floorsTag = 0xffff_fffe;
export const shortLivedFlag = 2 ** 31;

const high = (value: number): number => Math.floor(value / 2 ** 32);
const low = (value: number): number => value % 2 ** 32;
export const wholeAt = (words: Uint32Array, at: number): number =>
  (words[at] as number) * 2 ** 32 + (words[at + 1] as number);

const wordsOfPlace = ({ index, lamport }: LogPlace): number[] => [high(index), low(index), high(lamport), low(lamport)];

type Pieces = (readonly number[] | Uint32Array)[];

function addPieces(all: Pieces, marks: BatchMarks): void {
  const { baseIndex, endIndex, endLamport, words, shortLived, told, compacted } = marks;
  const begin = [high(baseIndex), low(baseIndex)];
  if (told) {
    const { memory } = told;
    all.push([...begin, checkpointTag, 0, told.batches.length, memory ? memory.volumes.length + 1 : 0]);
    if (memory) {
      all.push([high(memory.firstEpoch), low(memory.firstEpoch), ...wordsOfPlace(memory.floor)]);
      for (const { count, end } of memory.volumes) all.push([count, ...wordsOfPlace(end)]);
    }
    for (const one of told.batches)
      all.push([high(one.baseIndex), low(one.baseIndex), one.words.length / wordsOfMark], one.words);
  } else if (compacted) {
    const places = [{ index: endIndex, lamport: endLamport }, compacted.floors.all, compacted.floors.shortLived];
    all.push([...begin, floorsTag, ...places.flatMap(wordsOfPlace)]);
    for (const record of compacted.records) addPieces(all, record);
  } else {
    const head = [...begin, high(endLamport), low(endLamport), endIndex - baseIndex];
    if (words.length > 0) all.push([...head, words.length / wordsOfMark], words);
    if (shortLived.length > 0) all.push([...head, shortLivedFlag + shortLived.length / wordsOfMark], shortLived);
  }
}

export function packMarks(batches: readonly BatchMarks[]): Uint32Array {
  const all: Pieces = [];
  for (const marks of batches) addPieces(all, marks);
  const packed = new Uint32Array(all.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const words of all) {
    packed.set(words, at);
    at += words.length;
  }
  return packed;
}

/** Unpacks the floors of the compacted batch that starts at `from`, and says where they end. Returns null for any other batch. */
export function floorsAt(
  words: Uint32Array,
  from: number,
): { readonly floors: KeyFloors; readonly batchEnd: LogPlace; readonly end: number } | null {
  if (words[from + 2] !== floorsTag) return null;
  const placeAt = (at: number): LogPlace => ({ index: wholeAt(words, at), lamport: wholeAt(words, at + 2) });
  const floors = { all: placeAt(from + 7), shortLived: placeAt(from + 11) };
  return { floors, batchEnd: placeAt(from + 3), end: from + 15 };
}

/** Unpacks the `keys` entry that starts at `from`, and says where it ends. Returns null for any other batch. */
export function checkpointAt(
  words: Uint32Array,
  from: number,
): { readonly told: NonNullable<BatchMarks['told']>; readonly end: number } | null {
  if (words[from + 2] !== checkpointTag) return null;
  let at = from + wordsOfBatch;
  const whole = (): number => {
    at += 2;
    return wholeAt(words, at - 2);
  };
  const place = (): LogPlace => ({ index: whole(), lamport: whole() });
  const word = (): number => words[at++] as number;
  const count = words[from + 4] as number;
  const volumes = words[from + 5] as number;
  let memory: CheckpointEntry['memory'] = null;
  if (volumes > 0) {
    const [firstEpoch, floor] = [whole(), place()];
    memory = {
      firstEpoch,
      floor,
      volumes: Array.from({ length: volumes - 1 }, () => ({ count: word(), end: place() })),
    };
  }
  const batches = Array.from({ length: count }, () => {
    const [baseIndex, marks] = [whole(), word()];
    at += marks * wordsOfMark;
    return { baseIndex, words: words.subarray(at - marks * wordsOfMark, at) };
  });
  return { told: { memory, batches }, end: at };
}
