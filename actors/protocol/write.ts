/**
 * Writes: the messages of one request, as they stand in a FORWARD and in a batch.
 *
 *   flags u8 | origin u16 | boot varint | n varint | by the flags: stream text | key text, digest of the body | producer: id, epoch,
 *   sequence varint | run: session text, first, count varint | always: seen varint | physical seconds f64 | messages varint
 *   | of each: length varint, UTF-8
 *
 * A1. A run is short for so many writes of one message with a key each. Their sends have the numbers behind its own (R10e).
 */
import { ByteReader, ByteWriter } from './bytes.ts';
import type { NodeId } from './epoch.ts';
import { bodyHashBytes, bodyHashOf, type KeyRun, keyIn, maxKeyBytes, readRun, writeRun } from './keys.ts';

export const maxMessagesInWrite = 10_000;
export const maxStreamBytes = 255;
export const defaultStream = 'messages';

/** Says which client write this is: resends of a write have the same key, and another n. */
export interface WriteTag {
  readonly origin: NodeId;
  readonly boot: number;
  readonly n: number;
}

export interface WriteKey {
  /** Chosen by the client; at most `maxKeyBytes` bytes of UTF-8. */
  readonly key: string;
  /** Digest of the body, `bodyHashBytes` long: the same key with another body is refused. */
  readonly bodyHash: Buffer;
}

/** An idempotent producer's place in its own sequence: kept in the format, not used yet. */
export interface ProducerFields {
  readonly id: number;
  readonly epoch: number;
  readonly sequence: number;
}

/** What one client sent in one request. */
export interface Write {
  readonly tag: WriteTag;
  readonly stream: string;
  readonly key?: WriteKey | undefined;
  /** In place of a key. */
  readonly run?: KeyRun | undefined;
  readonly producer?: ProducerFields;
  /** The newest id that the origin had committed when it took the write (PROTOCOL §8, `seen`). */
  readonly seen: number;
  /** Wall clock of the origin in seconds, for people only. */
  readonly physicalSeconds: number;
  /** UTF-8, one or more. */
  readonly contents: readonly Buffer[];
}

const hasStream = 1;
const hasKey = 2;
const hasProducer = 4;
const hasRun = 8;
const areFlags = (flags: number): boolean => flags < 2 * hasRun && !(flags & hasRun && flags & hasKey);

export function encodeWrite(write: Write): Buffer {
  const { tag, key, run, producer } = write;
  const ownStream = write.stream !== defaultStream;
  let size = 40 + write.contents.length * 3 + (key ? 2 + key.key.length + bodyHashBytes : 0);
  if (run) size += 12 + run.session.length;
  for (const content of write.contents) size += content.length;
  const out = new ByteWriter(size);
  out.u8((ownStream ? hasStream : 0) | (key ? hasKey : 0) | (producer ? hasProducer : 0) | (run ? hasRun : 0));
  out.u16(tag.origin).varint(tag.boot).varint(tag.n);
  if (ownStream) out.text(write.stream);
  if (key) out.text(key.key).raw(key.bodyHash);
  if (producer) out.varint(producer.id).varint(producer.epoch).varint(producer.sequence);
  if (run) writeRun(out, run);
  out.varint(write.seen).f64(write.physicalSeconds).varint(write.contents.length);
  for (const content of write.contents) out.bytes(content);
  return out.finish();
}

/** Reads one write; the messages are views of the same memory. Faults show in `reader.ok`. */
export function readWrite(reader: ByteReader): Write {
  const flags = reader.u8();
  if (!areFlags(flags)) reader.fail();
  const tag = { origin: reader.u16(), boot: reader.varint(), n: reader.varint() };
  const stream = flags & hasStream ? reader.text(maxStreamBytes) : defaultStream;
  const key = flags & hasKey ? readKey(reader) : undefined;
  const producer =
    flags & hasProducer ? { id: reader.varint(), epoch: reader.varint(), sequence: reader.varint() } : undefined;
  const run = flags & hasRun ? readRun(reader) : undefined;
  const seen = reader.varint();
  const physicalSeconds = reader.finite();
  const count = readCount(reader, run);
  const contents: Buffer[] = [];
  for (let i = 0; i < count && reader.ok; i++) contents.push(reader.bytes());
  return {
    tag,
    stream,
    seen,
    physicalSeconds,
    contents,
    ...(key && { key }),
    ...(run && { run }),
    ...(producer && { producer }),
  };
}

function readCount(reader: ByteReader, run: KeyRun | undefined): number {
  const count = reader.varint();
  if (count < 1 || count > maxMessagesInWrite || (run && run.count !== count)) reader.fail();
  return count;
}

/** What most who read a write want of it. */
export interface Outline {
  readonly tag: WriteTag;
  /** Of messages. */
  readonly count: number;
  /** Where its key stands, with the digest behind it; 0 without one. */
  readonly keyAt: number;
  readonly run: KeyRun | undefined;
}

/** Passes over one write. It finds the faults that `readWrite` finds, and makes nothing for a message. */
export function skimWrite(reader: ByteReader): Outline {
  const flags = reader.u8();
  if (!areFlags(flags)) reader.fail();
  const tag = { origin: reader.u16(), boot: reader.varint(), n: reader.varint() };
  if (flags & hasStream) reader.skipText(maxStreamBytes);
  const keyAt = flags & hasKey ? reader.at : 0;
  if (keyAt > 0) {
    reader.skipText(maxKeyBytes);
    reader.skip(bodyHashBytes);
  }
  for (let left = flags & hasProducer ? 3 : 0; left > 0; left--) reader.varint();
  const run = flags & hasRun ? readRun(reader) : undefined;
  reader.varint();
  reader.finite();
  const count = readCount(reader, run);
  for (let left = count; left > 0 && reader.ok; left--) reader.skip(reader.varint());
  return { tag, count, keyAt, run };
}

/** Of exactly one write. */
export function checkWrite(bytes: Buffer): EncodedWrite | 'malformed' {
  const reader = new ByteReader(bytes);
  const { tag, count, keyAt, run } = skimWrite(reader);
  if (!reader.done) return 'malformed';
  if (run) return { bytes, tag, count, run };
  return keyAt === 0 ? { bytes, tag, count } : { bytes, tag, count, key: readKey(new ByteReader(bytes, keyAt)) };
}

const readKey = (reader: ByteReader): WriteKey => ({
  key: reader.text(maxKeyBytes),
  bodyHash: reader.raw(bodyHashBytes),
});

/** The encoded form of a write, with what its leader has to know to append it. */
export interface EncodedWrite {
  readonly bytes: Buffer;
  readonly tag: WriteTag;
  readonly count: number;
  readonly key?: WriteKey | undefined;
  readonly run?: KeyRun | undefined;
}

/** A1: the writes that a run stands for. */
export function partsOfRun({ bytes }: EncodedWrite): readonly EncodedWrite[] {
  const { run, tag: whole, stream, seen, physicalSeconds, contents: all } = readWrite(new ByteReader(bytes));
  if (!run) throw new RangeError('this write is no run');
  return all.map((content, i) => {
    const tag = { ...whole, n: whole.n + 1 + i };
    const contents = [content];
    const key = { key: keyIn(run, i), bodyHash: bodyHashOf(contents) };
    return { bytes: encodeWrite({ tag, stream, key, seen, physicalSeconds, contents }), tag, count: 1, key };
  });
}
