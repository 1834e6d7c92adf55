/**
 * The body of a *compacted batch*, which stands for consecutive `streams` batches of one epoch, the *originals*. It has their range of
 * indexes, and holds only what can still be read of them: their live steps, and a record of their idempotency keys (R133, R138).
 *
 *   last Lamport time, asOf, first and last wall time, f64 each | bytes of the steps u32 | steps | key floors | key records
 *   step:        place | wall time | contents, as they stand in a write, after their length
 *   key record:  place | version u8 | writes | each: stem | digits text | hash of the body | first entry | entries | origin | seen
 *                | is whole bool | if so: wall time | if not, as it may be in format 5: physical seconds f64
 *   place:       entries skipped since the previous place | Lamport times skipped besides those | entries
 *
 * The other numbers are varints. A wall time is the signed distance from the previous one, in milliseconds. A key is split before the
 * digits at its end. Its stem is spelled out once in each batch, after a 0, and later ones give its number. So the key of a session
 * takes about 35 bytes.
 */
import type { KeyedWrite, LogPlace } from '../dedup/keyedWrites.ts';
import type { KeyFloors, KeyRecord } from '../dedup/keyPolicy.ts';
import { bodyHashBytes, maxKeyBytes } from '../dedup/keys.ts';
import type { Index, Lamport } from '../epoch.ts';
import { ByteReader, ByteWriter } from './bytes.ts';

/** Consecutive entries of one original, whose Lamport times are therefore consecutive too. */
interface Place {
  readonly index: Index;
  /** The Lamport time of the first. */
  readonly at: Lamport;
  readonly count: number;
}

/** An operation with its messages (database/schema/steps.ts). */
export interface LiveStep extends Place {
  /** The wall time of its write in milliseconds, or 0 if that has none. */
  readonly time: number;
  /** Its head and its messages, each after its length. */
  readonly contents: Buffer;
}

/** What a compacted batch says about all its entries. */
export interface CompactedFacts {
  readonly endLamport: Lamport;
  /** The commit index of the newest table that has judged it. */
  readonly asOf: Index;
  /** The wall time of the first write and the highest one, in milliseconds, or 0. If the first is unknown, an earlier one stands in. */
  readonly firstTime: number;
  readonly lastTime: number;
  readonly keyFloors: KeyFloors;
}

/** Where a batch begins. */
interface Base {
  readonly baseIndex: Index;
  readonly baseLamport: Lamport;
}

const fixedBytes = 36;
const maxTime = 2 ** 48;

/** The wall time of a write as a compacted batch stores it. From format 6 on, that loses nothing. */
export const wholeMsOf = (physicalSeconds: number): number =>
  Math.min(maxTime, Math.max(0, Math.round(1000 * physicalSeconds)));

export const placeOfRecord = ({ baseIndex, endIndex, endLamport }: KeyRecord): Place => ({
  index: baseIndex,
  at: endLamport - (endIndex - baseIndex),
  count: endIndex - baseIndex + 1,
});

/** Writes or reads the places and wall times of one list, each relative to the previous one. */
class Cursor {
  /** The entry after the previous place, and the lowest Lamport time that it can have. */
  index: Index;
  at: Lamport;
  #time = 0;

  constructor({ baseIndex, baseLamport }: Base) {
    this.index = baseIndex;
    this.at = baseLamport;
  }

  writePlace(out: ByteWriter, place: Place): void {
    const entries = place.index - this.index;
    const times = place.at - this.at - entries;
    if (entries < 0 || times < 0) throw new RangeError(`entry ${place.index} is out of order in its compacted batch`);
    out.varint(entries).varint(times).varint(place.count);
    this.#pass(place);
  }
  readPlace(from: ByteReader): Place {
    const entries = from.varint();
    const place = { index: this.index + entries, at: this.at + entries + from.varint(), count: from.varint() };
    if (place.count === 0) from.fail();
    this.#pass(place);
    return place;
  }
  #pass({ index, at, count }: Place): void {
    this.index = index + count;
    this.at = at + count;
  }

  writeTime(out: ByteWriter, time: number): void {
    const distance = time - this.#time;
    out.varint(distance < 0 ? -2 * distance - 1 : 2 * distance);
    this.#time = time;
  }
  readTime(from: ByteReader): number {
    const code = from.varint();
    this.#time += code % 2 === 0 ? code / 2 : -(code + 1) / 2;
    if (this.#time < 0 || this.#time > maxTime) from.fail();
    return this.#time;
  }
}

// ------------------------------------------------------------------------------------------------------- writing

/** Takes the steps in the order of the log, and likewise the key records. It copies them at once. */
export class CompactedWriter {
  readonly #steps = new ByteWriter();
  readonly #records = new ByteWriter();
  readonly #stepCursor: Cursor;
  readonly #recordCursor: Cursor;
  readonly #stems = new Map<string, number>();

  constructor(base: Base) {
    this.#stepCursor = new Cursor(base);
    this.#recordCursor = new Cursor(base);
  }

  /** The size of the body so far, without its key floors. */
  get bytes(): number {
    return fixedBytes + this.#steps.length + this.#records.length;
  }

  addStep(step: LiveStep): void {
    this.#stepCursor.writePlace(this.#steps, step);
    this.#stepCursor.writeTime(this.#steps, step.time);
    this.#steps.bytes(step.contents);
  }

  addKeyRecord(record: KeyRecord): void {
    const out = this.#records;
    const place = placeOfRecord(record);
    this.#recordCursor.writePlace(out, place);
    out.u8(record.version).varint(record.writes.size);
    for (const [key, { bodyHash, firstLamport, count, origin, seen, physicalSeconds }] of record.writes) {
      this.#writeKey(key);
      out.raw(Buffer.from(bodyHash, 'latin1')).varint(firstLamport - place.at);
      out.varint(count).varint(origin).varint(seen);
      const time = wholeMsOf(physicalSeconds);
      const isWhole = time / 1000 === physicalSeconds;
      if (isWhole) this.#recordCursor.writeTime(out.bool(true), time);
      else out.bool(false).f64(physicalSeconds);
    }
  }
  #writeKey(key: string): void {
    const stem = stemOf(key);
    const number = this.#stems.get(stem);
    this.#records.varint(number ?? 0);
    if (number === undefined) {
      this.#records.text(stem);
      this.#stems.set(stem, this.#stems.size + 1);
    }
    this.#records.text(key.slice(stem.length));
  }

  finish({ endLamport, asOf, firstTime, lastTime, keyFloors }: CompactedFacts): Buffer {
    const out = new ByteWriter(this.bytes + 64);
    out.f64(endLamport).f64(asOf).f64(firstTime).f64(lastTime).u32(this.#steps.length).raw(this.#steps.finish());
    for (const { index, lamport } of [keyFloors.all, keyFloors.shortLived]) out.varint(index).varint(lamport);
    return out.raw(this.#records.finish()).finish();
  }
}

/** The key without the digits at its end. */
export function stemOf(key: string): string {
  let end = key.length;
  while (end > 0 && key.charCodeAt(end - 1) >= 48 && key.charCodeAt(end - 1) <= 57) end--;
  return key.slice(0, end);
}

// ------------------------------------------------------------------------------------------------------- reading

interface Header extends Base {
  readonly firstId: number;
  readonly count: number;
}

/** Reads a body. Its lists are decoded on every call, and only those of a well-formed body can be trusted. */
export class CompactedBody implements CompactedFacts {
  readonly endLamport: Lamport;
  readonly asOf: Index;
  readonly firstTime: number;
  readonly lastTime: number;
  readonly keyFloors: KeyFloors;
  /** Whether the fields above are sound. */
  readonly hasValidFacts: boolean;
  readonly #header: Header;
  readonly #steps: Buffer;
  readonly #records: Buffer;

  constructor(header: Header, bytes: Buffer) {
    const from = new ByteReader(bytes);
    const readFloor = (): LogPlace => ({ index: from.varint(), lamport: from.varint() });
    this.#header = header;
    this.endLamport = from.integer();
    this.asOf = from.integer();
    this.firstTime = from.integer();
    this.lastTime = from.integer();
    this.#steps = from.raw(from.u32());
    this.keyFloors = { all: readFloor(), shortLived: readFloor() };
    this.#records = from.raw(from.left);
    this.hasValidFacts = from.ok && this.#holds(new Cursor(header));
  }

  get steps(): LiveStep[] {
    return this.#readSteps(new ByteReader(this.#steps));
  }
  get keyRecords(): KeyRecord[] {
    return this.#readRecords(new ByteReader(this.#records));
  }

  /** Checks all but the contents of the steps. */
  get isWellFormed(): boolean {
    const steps = new ByteReader(this.#steps);
    const records = new ByteReader(this.#records);
    this.#readSteps(steps);
    this.#readRecords(records);
    return this.hasValidFacts && steps.done && records.done;
  }

  /** Whether all places up to the cursor lie within the batch, and leave a Lamport time for each entry that follows. */
  #holds({ index, at }: Cursor): boolean {
    const entriesLeft = this.#header.baseIndex + this.#header.count - index;
    return entriesLeft >= 0 && at + entriesLeft <= this.endLamport + 1;
  }

  #readSteps(from: ByteReader): LiveStep[] {
    const cursor = new Cursor(this.#header);
    const steps: LiveStep[] = [];
    while (from.left > 0) {
      const { index, at, count } = cursor.readPlace(from);
      steps.push({ index, at, count, time: cursor.readTime(from), contents: from.bytes() });
    }
    if (!this.#holds(cursor)) from.fail();
    return steps;
  }

  #readRecords(from: ByteReader): KeyRecord[] {
    const cursor = new Cursor(this.#header);
    const stems: string[] = [];
    const records: KeyRecord[] = [];
    while (from.left > 0) {
      const place = cursor.readPlace(from);
      const version = from.u8();
      const writes = new Map<string, KeyedWrite>();
      for (let left = from.varint(); left > 0 && from.ok; left--)
        writes.set(readKey(from, stems), this.#readWrite(from, place, cursor));
      if (writes.size === 0) from.fail();
      const { index, at, count } = place;
      records.push({ baseIndex: index, endIndex: index + count - 1, endLamport: at + count - 1, version, writes });
    }
    if (!this.#holds(cursor)) from.fail();
    return records;
  }

  #readWrite(from: ByteReader, original: Place, cursor: Cursor): KeyedWrite {
    const bodyHash = from.raw(bodyHashBytes).toString('latin1');
    const first = from.varint();
    const count = from.varint();
    const origin = from.varint();
    const seen = from.varint();
    if (count === 0 || first + count > original.count || origin > 0xffff) from.fail();
    const physicalSeconds = from.bool() ? cursor.readTime(from) / 1000 : from.finite();
    const { firstId } = this.#header;
    return { firstId, firstLamport: original.at + first, count, origin, seen, physicalSeconds, bodyHash };
  }
}

/** Adds a new stem to `stems`. */
function readKey(from: ByteReader, stems: string[]): string {
  const number = from.varint() || stems.push(from.text(maxKeyBytes));
  const key = (stems[number - 1] ?? '') + from.text(maxKeyBytes);
  if (number > stems.length || Buffer.byteLength(key) > maxKeyBytes) from.fail();
  return key;
}
