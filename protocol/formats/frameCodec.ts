/**
 * The wire encoding of the frames.
 *
 *   code u8 | crc u32 | lamport f64 | fields of the kind | the bytes of a batch or of writes: APPEND, DATA, FORWARD
 *
 * `crc` is CRC-32 over the code, the Lamport time and the fields. The payload after them has its own checksum, which the fields
 * repeat, so intact halves of two different frames do not pass as a frame. `decodeFrame` never throws. It returns 'malformed'
 * for anything that it cannot read completely, and the connection is then closed.
 */

import { crc32 } from 'node:zlib';
import type { Lamport } from '../epoch.ts';
import { Batch, decodeBatch } from './batch.ts';
import { ByteReader, ByteWriter, owned, readList, writeList } from './bytes.ts';
import {
  declaredFrames,
  diskSpace,
  type Forward,
  type ForwardedWrite,
  type ForwardResult,
  type Frame,
  type FrameKind,
  type FrameOf,
  maxForwarded,
  type Ping,
  position,
  refusals,
  unelectableReasons,
} from './frames.ts';
import { list, varint } from './layouts.ts';
import { vitalsLayout } from './vitals.ts';
import { checkWrite, type EncodedWrite } from './write.ts';

interface Codec<F> {
  readonly code: number;
  write(out: ByteWriter, frame: F): void;
  read(from: ByteReader): Omit<F, 'kind'>;
  /** The payload that follows the fields. It has its own checksum. */
  readonly tail?: (frame: F) => readonly Uint8Array[];
  /** Decodes the payload and adds it to the fields. */
  readonly readTail?: (fields: Omit<F, 'kind'>, tail: Buffer) => Omit<F, 'kind'> | 'malformed';
}

/** A bit in the byte of a ping's `unelectable`. It says that vitals follow the fixed fields. */
const hasVitals = 0x80;
/** The next two bits of that byte hold the ping's `idle`, and the rest hold the reason. */
const idleStates = ['busy', 'alert', 'resting'] as const;
const idleShift = 5;
const reasonBits = 0x1f;

function readPing(from: ByteReader): Omit<Ping, 'kind'> {
  const sentAt = from.finite();
  const echo = from.finite();
  const heldMs = from.finite();
  const receiving = from.bool();
  const quorumConnected = from.bool();
  const standing = from.u8();
  const idle = from.oneOf(idleStates, (standing & ~hasVitals) >> idleShift);
  return {
    sentAt,
    echo,
    heldMs,
    receiving,
    quorumConnected,
    unelectable: from.oneOf(unelectableReasons, standing & reasonBits),
    ...(idle !== 'busy' && { idle }),
    leading: from.integer(),
    promised: from.integer(),
    seenEpoch: from.integer(),
    commit: from.integer(),
    position: position.read(from),
    readRound: from.integer(),
    confirmEpoch: from.integer(),
    confirmRound: from.integer(),
    ...((standing & hasVitals) !== 0 && { vitals: vitalsLayout.read(from) }),
    start: from.left > 0 ? from.integer() : 0,
    space: from.left > 0 ? diskSpace.read(from) : null,
  };
}

const noBatch = new Batch(Buffer.alloc(64));
function withBatch<F>(fields: F & { readonly crc?: number }, tail: Buffer): (F & { batch: Batch }) | 'malformed' {
  const { crc, ...more } = fields;
  const batch = decodeBatch(owned(tail));
  return batch === 'malformed' || batch.crc !== crc ? 'malformed' : ({ ...more, batch } as F & { batch: Batch });
}

/** A placeholder for a write whose bytes follow after the fields. `count` temporarily holds its length. */
const unread = (bytes: number): EncodedWrite => ({
  bytes: noBytes,
  count: bytes,
  tag: { origin: 0, boot: 0, n: 0 },
});
const noBytes = Buffer.alloc(0);
function withWrites(
  fields: Omit<Forward, 'kind'> & { readonly crc?: number },
  tail: Buffer,
): Omit<Forward, 'kind'> | 'malformed' {
  if (crc32(tail) !== fields.crc) return 'malformed';
  const writes: ForwardedWrite[] = [];
  const all = new ByteReader(tail);
  for (const { firstTry, write } of fields.writes) {
    const checked = checkWrite(all.raw(write.count));
    if (checked === 'malformed') return checked;
    writes.push({ firstTry, write: checked });
  }
  return all.done ? { epoch: fields.epoch, writes } : 'malformed';
}

function writeResult(out: ByteWriter, { n, firstId, firstLamport, earlier }: ForwardResult): void {
  out.varint(n).varint(firstId).varint(firstLamport);
  out.bool(earlier !== null);
  if (earlier) out.u16(earlier.origin).varint(earlier.seen).f64(earlier.physicalSeconds);
}
const readResult = (from: ByteReader): ForwardResult => ({
  n: from.varint(),
  firstId: from.varint(),
  firstLamport: from.varint(),
  earlier: from.bool() ? { origin: from.u16(), seen: from.varint(), physicalSeconds: from.finite() } : null,
});

const sendNumbers = list(varint, maxForwarded);

const codecs: { readonly [K in FrameKind]: Codec<FrameOf<K>> } = {
  ...declaredFrames,
  ping: {
    code: 4,
    write: (out, f) => {
      out.f64(f.sentAt).f64(f.echo).f64(f.heldMs).bool(f.receiving).bool(f.quorumConnected);
      const idle = idleStates.indexOf(f.idle ?? 'busy') << idleShift;
      out.u8(unelectableReasons.indexOf(f.unelectable) | idle | (f.vitals ? hasVitals : 0));
      out.f64(f.leading).f64(f.promised).f64(f.seenEpoch).f64(f.commit);
      position.write(out, f.position);
      out.f64(f.readRound).f64(f.confirmEpoch).f64(f.confirmRound);
      if (f.vitals) vitalsLayout.write(out, f.vitals);
      if (f.start > 0 || f.space) out.f64(f.start);
      if (f.space) diskSpace.write(out, f.space);
    },
    read: readPing,
  },
  data: {
    code: 14,
    write: (out, f) => {
      out.f64(f.epoch);
      position.write(out, f.after);
      out.u8((f.more ? 1 : 0) | (f.begins ? 2 : 0)).u32(f.batch.crc);
    },
    read: (from) => {
      const [epoch, after, flags, crc] = [from.integer(), position.read(from), from.u8(), from.u32()];
      if (flags > 3) from.fail();
      return {
        epoch,
        after,
        more: (flags & 1) === 1,
        crc,
        batch: noBatch,
        ...(flags > 1 && { begins: true as const }),
      };
    },
    tail: (f) => [f.batch.bytes],
    readTail: withBatch,
  },
  append: {
    code: 15,
    write: (out, f) => {
      out.f64(f.epoch).u8(f.batch === null ? 0 : f.begins ? 2 : 1);
      position.write(out, f.previous);
      out
        .f64(f.commit)
        .f64(f.readRound)
        .bool(f.quiet)
        .u32(f.batch?.crc ?? 0);
    },
    read: (from) => {
      const [epoch, batches] = [from.integer(), from.u8()];
      if (batches > 2) from.fail();
      return {
        epoch,
        batch: batches > 0 ? noBatch : null,
        previous: position.read(from),
        commit: from.integer(),
        readRound: from.integer(),
        quiet: from.bool(),
        crc: from.u32(),
        ...(batches > 1 && { begins: true as const }),
      };
    },
    tail: (f) => (f.batch ? [f.batch.bytes] : []),
    readTail: (fields, tail) => {
      // Copy field by field. This runs for every batch, and an object rest pattern would cost more than all of the decoding.
      const { epoch, previous, commit, readRound, quiet, begins, crc } = fields as typeof fields & { crc?: number };
      const batch = fields.batch && decodeBatch(owned(tail), true, true);
      if (batch === 'malformed' || crc !== (batch?.crc ?? 0) || (!batch && tail.length > 0)) return 'malformed';
      const whole = { epoch, previous, commit, readRound, quiet, batch };
      return begins ? { ...whole, begins } : whole;
    },
  },
  ack: {
    code: 16,
    write: (out, f) => out.f64(f.epoch).f64(f.match).f64(f.readRound).bool(f.learner),
    read: (from) => ({ epoch: from.integer(), match: from.integer(), readRound: from.integer(), learner: from.bool() }),
  },
  forward: {
    code: 18,
    write: (out, f) => {
      out
        .f64(f.epoch)
        .u32(f.writes.reduce((crc, { write }) => crc32(write.bytes, crc), 0))
        .varint(f.writes.length);
      for (const { write, firstTry } of f.writes) out.f64(firstTry).u32(write.bytes.length);
    },
    read: (from) => ({
      epoch: from.integer(),
      crc: from.u32(),
      writes: readList(from, () => ({ firstTry: from.integer(), write: unread(from.u32()) }), maxForwarded),
    }),
    tail: (f) => f.writes.map(({ write }) => write.bytes),
    readTail: withWrites,
  },
  forwardOk: {
    code: 19,
    write: (out, f) => writeList(out, f.results, writeResult),
    read: (from) => ({ results: readList(from, readResult, maxForwarded) }),
  },
  forwardNo: {
    code: 20,
    write: (out, f) => {
      sendNumbers.write(out, f.ns);
      // 'overloaded' is always certain, so the unused combination of 'overloaded' and not certain encodes `keysFull`.
      const isFull = f.reason === 'keysFull';
      out.bool(f.certain && !isFull).u8(refusals.indexOf(isFull ? 'overloaded' : f.reason));
    },
    read: (from) => {
      const ns = sendNumbers.read(from);
      const certain = from.bool();
      const reason = from.oneOf(refusals);
      return reason === 'overloaded' && !certain ? { ns, certain: true, reason: 'keysFull' } : { ns, certain, reason };
    },
  },
};

const kindByCode = new Map(Object.entries(codecs).map(([kind, codec]) => [codec.code, kind as FrameKind]));
const fieldsAt = 5;
const checksum = (head: Buffer): number => crc32(head.subarray(fieldsAt), head[0]);

export function encodeFrame<K extends FrameKind>(frame: FrameOf<K>, lamport: Lamport): Buffer {
  const codec = codecs[frame.kind as K] as Codec<FrameOf<K>>;
  const out = new ByteWriter(128);
  out.u8(codec.code).u32(0).f64(lamport);
  codec.write(out, frame);
  const head = out.finish();
  head.writeUInt32BE(checksum(head), 1);
  const tail = codec.tail?.(frame) ?? [];
  return tail.length === 0 ? head : Buffer.concat([head, ...tail]);
}

export interface Received {
  readonly frame: Frame;
  readonly lamport: Lamport;
}

export function decodeFrame(bytes: Buffer): Received | 'malformed' {
  const kind = bytes.length < fieldsAt + 8 ? undefined : kindByCode.get(bytes[0] as number);
  if (kind === undefined) return 'malformed';
  const codec = codecs[kind] as Codec<Frame>;
  const from = new ByteReader(bytes, fieldsAt);
  const lamport = from.integer();
  let fields: Omit<Frame, 'kind'> | 'malformed' = codec.read(from);
  if (!from.ok || checksum(bytes.subarray(0, from.at)) !== bytes.readUInt32BE(1)) return 'malformed';
  if (codec.readTail) fields = codec.readTail(fields, bytes.subarray(from.at));
  else if (from.left > 0) return 'malformed';
  if (fields === 'malformed') return 'malformed';
  (fields as { kind?: FrameKind }).kind = kind;
  return { frame: fields as Frame, lamport };
}
