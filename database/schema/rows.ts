/**
 * The rows of the stream table, and their encoding. Rows are immutable.
 *
 * An offset is a Lamport time. A stream's id is the time of its creation, so a stream that is deleted and created again under
 * the same name is a different stream.
 */

import type { Lamport } from '../../protocol/epoch.ts';
import type { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';
import {
  bool,
  checked,
  constant,
  type Layout,
  list,
  nullable,
  struct,
  text,
  trailing,
  type ValueOf,
  varint,
} from '../../protocol/formats/layouts.ts';
import type { Finish } from './finish.ts';
import type { JobMetadata } from './jobMetadata.ts';
import { maxTextBytes } from './limits.ts';

export type StreamId = Lamport;

/** A fork refers to the beginning of another stream instead of copying it (R48). */
const forkLayout = struct({
  source: varint,
  /** The fork inherits the source's messages up to this offset. */
  upTo: varint,
  /** The offset of the first inherited message, or 0 if there is none. */
  first: varint,
  /** The fork point as the client gave it. A repeated request to create the fork must give the same one. */
  offset: varint,
  subOffset: varint,
});
export type Fork = ValueOf<typeof forkLayout>;

export const defaultPriority = 3;
/** Priority 1 goes first. */
export const worstPriority = 5;
export const maxTenantBytes = 128;
export const maxCost = 1_000_000_000;

/** Where a stream waits in the ready queues of its groups (R83), and for how much of a rate (R84). Most streams have no such field. */
export interface Routing {
  readonly tenant?: string | undefined;
  readonly priority?: number | undefined;
  /** What each message counts against a rate. A job has it in its record, also if it is delivered from a sequence. Default: 1. */
  readonly cost?: number | undefined;
}
export const hasRouting = ({ tenant, priority, cost }: Routing): boolean => (tenant ?? priority ?? cost) !== undefined;
/** The settings with the fields that `routing` gives. */
export const withRouting = (settings: Settings, { tenant, priority, cost }: Routing): Settings => ({
  ...settings,
  ...(tenant !== undefined && { tenant }),
  ...(priority !== undefined && { priority }),
  ...(cost !== undefined && { cost }),
});

/** What a stream is created with. Only `keep`, the expiry and the routing can change later. */
export interface Settings extends Routing {
  readonly contentType: string;
  /** The stream expires after this long without a read or write (R47). */
  readonly ttlSeconds: number | null;
  /** The stream expires at this wall time, in RFC 3339 notation as the client wrote it. */
  readonly expiresAt: string | null;
  /** The messages outlive retention (R51). */
  readonly keep: boolean;
  readonly fork: Fork | null;
}

/** `at` is the time of the part's `copy` operation, and `last` is the offset of its last message. */
const copyPart = struct({ at: varint, last: varint });
export type CopyPart = ValueOf<typeof copyPart>;

/** A copy of a kept stream's first messages (R51). All its parts, and the stream's other messages, lie after the time `upTo` in the log. */
export const copyLayout = struct({ upTo: varint, parts: list(copyPart) });
export type Copy = ValueOf<typeof copyLayout>;

export interface StreamRow {
  readonly id: StreamId;
  readonly name: string;
  readonly settings: Settings;
  /** The offset of the first message, including inherited ones, or 0 if there is none. */
  readonly first: Lamport;
  /** The offset of the last message. Without one of its own, it is the stream's id or, for a fork, the fork point. */
  readonly tail: Lamport;
  /** The number of the stream's own messages, including truncated ones, and the size of the others. */
  readonly count: number;
  readonly bytes: number;
  /** The part of that size which a copy leaves out: the contents of finished dead letters (R74). It is 0 before log format 8. */
  readonly settledBytes: number;
  /** The offset of the last truncated message, and how many there are (R77). */
  readonly cut: { readonly offset: Lamport; readonly count: number };
  /** The wall time of the last write, or 0 if that was before format 6. */
  readonly time: number;
  /** With a time to live, the stream clock at the last read or write (R47). */
  readonly usedAt: number;
  readonly isClosed: boolean;
  /** A deleted stream stays in the table for as long as it has forks. */
  readonly isDeleted: boolean;
  /** The last `Stream-Seq` that a writer gave. */
  readonly seq: string | null;
  readonly copy: Copy | null;
  /** Where the stream was last finished, if ever (R86). */
  readonly finish: Finish | null;
  /** If the stream is the record of a job, its state (R89). */
  readonly job: JobMetadata | null;
}

export const unsettledBytesOf = ({ bytes, settledBytes }: StreamRow): number => bytes - settledBytes;

/** Every lease of a job passes here. Every field is named, because spreading the row takes several times as long. */
export const withMetadata = (row: StreamRow, job: JobMetadata): StreamRow => ({
  id: row.id,
  name: row.name,
  time: row.time,
  first: row.first,
  tail: row.tail,
  count: row.count,
  bytes: row.bytes,
  settledBytes: row.settledBytes,
  settings: row.settings,
  usedAt: row.usedAt,
  copy: row.copy,
  cut: row.cut,
  seq: row.seq,
  finish: row.finish,
  job,
  isClosed: row.isClosed,
  isDeleted: row.isDeleted,
});

export const uncut: StreamRow['cut'] = { offset: 0, count: 0 };

/** An idempotent producer's position in one stream. */
export interface Producer {
  readonly id: string;
  readonly epoch: number;
  readonly sequence: number;
}
export interface ProducerRow extends Producer {
  /** The time of its last write. When there are too many producers, the one that has been silent longest is forgotten. */
  readonly writtenAt: Lamport;
}

/** Compares content types without case and parameters, so `application/json; charset=utf-8` is JSON. */
export const mediaTypeOf = (contentType: string): string => (contentType.split(';')[0] ?? '').trim().toLowerCase();

// ------------------------------------------------------------------------------------------------------- encoding

export function writeOptional<T>(out: ByteWriter, value: T | null, write: (out: ByteWriter, value: T) => void): void {
  out.bool(value !== null);
  if (value !== null) write(out, value);
}
export const readOptional = <T>(from: ByteReader, read: (from: ByteReader) => T): T | null =>
  from.bool() ? read(from) : null;

/** Each value has one encoding, so a field that may be left out at the end must not be empty there. */
export function given<T>(from: ByteReader, value: T): T {
  if (from.left === 0 && (!value || (value as { length?: number }).length === 0)) from.fail();
  return value;
}

export const writeText = (out: ByteWriter, text: string): void => void out.text(text);
export const readText = (from: ByteReader): string => from.text(maxTextBytes);
export const shortText = text(maxTextBytes);
export const writeNumber = (out: ByteWriter, value: number): void => void out.varint(value);
export const readNumber = (from: ByteReader): number => from.varint();

/** A number at the end, which is left out while it is 0. */
export const lastNumber = trailing(
  checked(varint, (value) => value > 0),
  0,
);

/** From log format 11, this bit is added to the priority if a cost follows. */
const hasCost = 8;

export function writeRouting(out: ByteWriter, { tenant = '', priority = 0, cost }: Routing): void {
  out.text(tenant).u8(priority | (cost ? hasCost : 0));
  if (cost) out.varint(cost);
}
export function readRouting(from: ByteReader): Routing {
  const tenant = from.text(maxTenantBytes);
  const code = from.u8();
  const priority = code & ~hasCost;
  const routing: { -readonly [Name in keyof Routing]: Routing[Name] } = {};
  if (tenant !== '') routing.tenant = tenant;
  if (priority > 0) routing.priority = priority;
  if (code & hasCost) routing.cost = from.varint();
  if (priority > worstPriority || routing.cost === 0 || !hasRouting(routing)) from.fail();
  return routing;
}

/** Before format 7, this byte is only `keep`. */
const settingsFlags = { keep: 1, hasRouting: 2 };

export function writeSettings(out: ByteWriter, settings: Settings): void {
  const { contentType, ttlSeconds, expiresAt, keep, fork } = settings;
  out.text(contentType).u8((keep ? settingsFlags.keep : 0) | (hasRouting(settings) ? settingsFlags.hasRouting : 0));
  writeOptional(out, ttlSeconds, writeNumber);
  writeOptional(out, expiresAt, writeText);
  writeOptional(out, fork, forkLayout.write);
  if (hasRouting(settings)) writeRouting(out, settings);
}
export function readSettings(from: ByteReader): Settings {
  const contentType = readText(from);
  const flags = from.u8();
  if (flags >= 2 * settingsFlags.hasRouting) from.fail();
  const keep = (flags & settingsFlags.keep) > 0;
  const ttlSeconds = readOptional(from, readNumber);
  const expiresAt = readOptional(from, readText);
  const fork = readOptional(from, forkLayout.read);
  const settings = { contentType, keep, ttlSeconds, expiresAt, fork };
  if (flags & settingsFlags.hasRouting) return Object.assign(settings, readRouting(from));
  return isUsual(settings) ? usualSettings[keep ? 'kept' : 'plain'] : settings;
}
export function isUsual(settings: Settings): boolean {
  const { contentType, ttlSeconds, expiresAt, fork } = settings;
  return (
    contentType === 'application/json' &&
    ttlSeconds === null &&
    expiresAt === null &&
    fork === null &&
    !hasRouting(settings)
  );
}
/** Most streams have one of these, so their rows share them. */
const plain = { contentType: 'application/json', keep: false, ttlSeconds: null, expiresAt: null, fork: null };
export const usualSettings = { plain, kept: { ...plain, keep: true } };

export const settingsLayout: Layout<Settings> = { write: writeSettings, read: readSettings };

/** Every append of an idempotent producer has one. */
export const producerLayout: Layout<Producer> = {
  write: (out, { id, epoch, sequence }) => out.text(id).varint(epoch).varint(sequence),
  read: (from) => ({ id: readText(from), epoch: from.varint(), sequence: from.varint() }),
};
export const producerRowLayout: Layout<ProducerRow> = struct({
  id: shortText,
  epoch: varint,
  sequence: varint,
  writtenAt: varint,
});

/** A row in a checkpoint of format 5. */
export const oldRowLayout: Layout<StreamRow> = struct({
  id: varint,
  name: shortText,
  settings: settingsLayout,
  first: varint,
  tail: varint,
  count: varint,
  bytes: varint,
  isClosed: bool,
  isDeleted: bool,
  seq: nullable(shortText),
  copy: nullable(copyLayout),
  cut: constant(uncut),
  settledBytes: constant(0),
  finish: constant(null),
  job: constant(null),
  time: constant(0),
  usedAt: constant(0),
});
