/**
 * A write holds the messages of one request. It has the same encoding in a FORWARD and in a batch.
 *
 *   flags u8 | origin u16 | boot varint | n varint | by the flags: stream text | key text, digest of the body | producer: id, epoch,
 *   sequence varint | run: session text, first, count varint | always: seen varint | physical seconds f64 | messages varint
 *   | each message: length varint, UTF-8
 *
 * A run is shorthand for `count` writes, each with one message and one key. The send numbers after the run's own are reserved
 * for those writes (R10e).
 */

import type { LoggedOperation, Operation } from '../../database/schema/operations.ts';
import { requestCodec, type StreamRequest } from '../../database/schema/requests.ts';
import { bytesOf, type Step } from '../../database/schema/steps.ts';
import { bodyHashBytes, bodyHashOf, type KeyRun, keyIn, maxKeyBytes, readRun, writeRun } from '../dedup/keys.ts';
import type { NodeId } from '../epoch.ts';
import { ByteReader, ByteWriter } from './bytes.ts';

export const maxMessagesInWrite = 10_000;
export const maxStreamBytes = 255;
export const defaultStream = 'messages';
/** In place of a stream's name, this marks a write to named streams. Its contents are steps (database/schema/steps.ts). */
export const streamsMark = '*';

/** Identifies one send of a client write. A resend has the same key but a different `n`. */
export interface WriteTag {
  readonly origin: NodeId;
  readonly boot: number;
  readonly n: number;
}

export interface WriteKey {
  /** Chosen by the client; at most `maxKeyBytes` bytes of UTF-8. */
  readonly key: string;
  /** The digest of the body, `bodyHashBytes` long. Reusing a key with a different body is refused. */
  readonly bodyHash: Buffer;
}

/** The sequence position of an idempotent producer. Reserved in the format, but not used yet. */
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
  /** Set instead of `key`, never together with it. */
  readonly run?: KeyRun | undefined;
  readonly producer?: ProducerFields;
  /** The newest id that the origin had committed when it accepted the write (PROTOCOL §8, `seen`). */
  readonly seen: number;
  /** The origin's wall clock in seconds. Informational only. */
  readonly physicalSeconds: number;
  /** One or more messages in UTF-8. */
  readonly contents: readonly Buffer[];
}

const hasStream = 1;
const hasKey = 2;
const hasProducer = 4;
const hasRun = 8;
const areFlags = (flags: number): boolean => flags < 2 * hasRun && !(flags & hasRun && flags & hasKey);

export function encodeWrite(write: Write): Buffer {
  const out = beginWrite(write, write.contents.length, bytesOf(write.contents));
  for (const content of write.contents) out.bytes(content);
  return out.finish();
}

/** Encodes all that comes before the contents, and reserves space for `count` of those with about this many bytes in all. */
export function beginWrite(write: Omit<Write, 'contents'>, count: number, bytes: number): ByteWriter {
  const { tag, key, run, producer } = write;
  const ownStream = write.stream !== defaultStream;
  let size = 40 + count * 3 + bytes + (key ? 2 + key.key.length + bodyHashBytes : 0);
  if (run) size += 12 + run.session.length;
  const out = new ByteWriter(size);
  out.u8((ownStream ? hasStream : 0) | (key ? hasKey : 0) | (producer ? hasProducer : 0) | (run ? hasRun : 0));
  out.u16(tag.origin).varint(tag.boot).varint(tag.n);
  if (ownStream) out.text(write.stream);
  if (key) out.text(key.key).raw(key.bodyHash);
  if (producer) out.varint(producer.id).varint(producer.epoch).varint(producer.sequence);
  if (run) writeRun(out, run);
  return out.varint(write.seen).f64(write.physicalSeconds).varint(count);
}

/** Reads one write. The messages are views of the reader's buffer. Check `reader.ok` for errors. */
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
  const write: { -readonly [Field in keyof Write]: Write[Field] } = { tag, stream, seen, physicalSeconds, contents };
  if (key) write.key = key;
  if (run) write.run = run;
  if (producer) write.producer = producer;
  return write;
}

function readCount(reader: ByteReader, run: KeyRun | undefined): number {
  const count = reader.varint();
  if (count < 1 || count > maxMessagesInWrite || (run && run.count !== count)) reader.fail();
  return count;
}

/** The few fields of a write that most callers need. */
export interface Outline {
  readonly tag: WriteTag;
  /** The number of messages. */
  readonly count: number;
  /** The offset of the key, which is followed by the body digest, or 0 if there is no key. */
  readonly keyAt: number;
  readonly run: KeyRun | undefined;
  readonly physicalSeconds: number;
  /** The offset of the first message's length. */
  readonly contentsAt: number;
}

/** Skips over one write. It detects the same errors as `readWrite`, but allocates nothing per message. */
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
  const physicalSeconds = reader.finite();
  const count = readCount(reader, run);
  const contentsAt = reader.at;
  for (let left = count; left > 0 && reader.ok; left--) reader.skip(reader.varint());
  return { tag, count, keyAt, run, physicalSeconds, contentsAt };
}

/** Validates bytes that must hold exactly one write. */
export function checkWrite(bytes: Buffer): EncodedWrite | 'malformed' {
  const reader = new ByteReader(bytes);
  const { tag, count, keyAt, run } = skimWrite(reader);
  if (!reader.done) return 'malformed';
  if ((bytes[0] as number) & hasStream) {
    const write = readWrite(new ByteReader(bytes));
    if (write.stream === streamsMark) return run ? 'malformed' : streamWriteOf(write, bytes);
  }
  if (run) return { bytes, tag, count, run };
  return keyAt === 0 ? { bytes, tag, count } : { bytes, tag, count, key: readKey(new ByteReader(bytes, keyAt)) };
}

/** Decodes the requests of a write to named streams. `bytes` is the encoding of the whole write. */
export function streamWriteOf(write: Write, bytes: Buffer): EncodedWrite | 'malformed' {
  const { tag, key, contents } = write;
  const requests = requestCodec.decode(contents);
  if (requests === 'malformed') return requests;
  return { bytes, tag, count: contents.length, key, isStreams: true, decoded: { write, requests } };
}

const readKey = (reader: ByteReader): WriteKey => ({
  key: reader.text(maxKeyBytes),
  bodyHash: reader.raw(bodyHashBytes),
});

/** An encoded write, with the fields that the leader needs in order to append it. */
export interface EncodedWrite {
  readonly bytes: Buffer;
  readonly tag: WriteTag;
  readonly count: number;
  readonly key?: WriteKey | undefined;
  readonly run?: KeyRun | undefined;
  /** The contents are requests to named streams, which the leader must decide. */
  readonly isStreams?: true;
  /** Such a write is decoded once, when it enters the node. */
  readonly decoded?: { readonly write: Write; readonly requests: readonly Step<StreamRequest>[] };
  /** The operations that the leader has encoded in this write, and where they begin in `bytes`. It need not decode them again. */
  readonly decided?:
    | {
        readonly steps: readonly Step<Operation>[];
        readonly storedSteps: readonly Step<LoggedOperation>[];
        readonly contentsAt: number;
      }
    | undefined;
}

/** Expands a run into the single-message writes that it stands for. */
export function partsOfRun({ bytes }: EncodedWrite): readonly EncodedWrite[] {
  const { run, tag: whole, stream, seen, physicalSeconds, contents: all } = readWrite(new ByteReader(bytes));
  if (!run) throw new RangeError('this write is not a run');
  return all.map((content, i) => {
    const tag = { ...whole, n: whole.n + 1 + i };
    const contents = [content];
    const key = { key: keyIn(run, i), bodyHash: bodyHashOf(contents) };
    return { bytes: encodeWrite({ tag, stream, key, seen, physicalSeconds, contents }), tag, count: 1, key };
  });
}
