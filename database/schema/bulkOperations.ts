/**
 * The four *bulk operations*, which each cover many plain jobs (R97), and their encoding. folding.ts says what they stand for.
 *
 * Each takes as many Lamport times as its expansion, so a job has the same id, offsets and lease number either way. For that, every job
 * but the first has a *tag* where the head of its own operation would be:
 *
 *   addSlots, endSlots     head | message | tag | message | tag | message …     a tag: code u8 | 0 | time | for an end, the job's id
 *   leaseSlots, dropSlots  head | tag | tag …                                   a tag is empty
 *
 * A head begins like a tag. So one job's message can be read without the rest of its operation, from the content before it.
 */

import type { Lamport } from '../../protocol/epoch.ts';
import { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';
import { kinds, type ValueOf, varint } from '../../protocol/formats/layouts.ts';
import type { StreamChunk } from './chunks.ts';
import { type FinishLimits, readFinishLimits, writeFinishLimits } from './finish.ts';
import { maxTextBytes } from './limits.ts';
import { readText, type StreamId, shortText } from './rows.ts';
import type { HeadCodecs } from './steps.ts';

/** The name of job i is `prefix`, followed by `keys[i]`. */
interface Names {
  readonly prefix: string;
  readonly keys: readonly string[];
}

export interface AddSlots extends Names {
  readonly kind: 'addSlots';
  readonly time: number;
}
export interface EndSlots extends Names {
  readonly kind: 'endSlots';
  readonly time: number;
  readonly ids: readonly StreamId[];
  readonly state: 'done' | 'cancelled';
  readonly keep: FinishLimits;
}
export type LeaseSlots = ValueOf<typeof leaseSlots>;
export type DropSlots = ValueOf<typeof dropSlots>;
export type BulkOperation = AddSlots | LeaseSlots | EndSlots | DropSlots;

export const isBulkOperation = (head: { readonly kind: string }): head is BulkOperation =>
  head.kind === 'addSlots' || head.kind === 'leaseSlots' || head.kind === 'endSlots' || head.kind === 'dropSlots';

export const maxJobsInOperation = 128;
const codes = { addSlots: 18, leaseSlots: 19, endSlots: 20, dropSlots: 21 } as const;

// ----------------------------------------------------------------------------------------------------------- tags

export const emptyTag = Buffer.alloc(0);

/** The tag of a new job, or with `id`, that of an outcome. */
export function tagOf(time: number, id?: StreamId): Buffer {
  const out = new ByteWriter(24)
    .u8(id === undefined ? codes.addSlots : codes.endSlots)
    .u8(0)
    .varint(time);
  return (id === undefined ? out : out.varint(id)).finish();
}

function isTag(tag: Buffer, time: number, id?: StreamId): boolean {
  const from = new ByteReader(tag);
  const beginsRight = from.u8() === (id === undefined ? codes.addSlots : codes.endSlots) && from.u8() === 0;
  return beginsRight && from.varint() === time && (id === undefined || from.varint() === id) && from.done;
}

/** Whether `contents` are a message for each job, with the right tags between them. */
function hasTags(contents: readonly Buffer[], { time, keys }: AddSlots | EndSlots, ids?: readonly StreamId[]): boolean {
  if (contents.length !== 2 * keys.length - 1) return false;
  for (let job = 1; job < keys.length; job++)
    if (!isTag(contents[2 * job - 1] as Buffer, time, ids?.[job])) return false;
  return true;
}
const hasEmptyTags = ({ ids }: LeaseSlots | DropSlots, contents: readonly Buffer[]): boolean =>
  contents.length === ids.length - 1 && contents.every(({ length }) => length === 0);

/** Reads one job's message, which has this offset. Returns undefined if the content before it is no head or tag of a bulk operation. */
export function chunkAfter(tag: Buffer, message: Buffer, offset: Lamport): StreamChunk | undefined {
  const isEnd = tag[0] === codes.endSlots;
  if (!isEnd && tag[0] !== codes.addSlots) return undefined;
  const from = new ByteReader(tag, 1);
  from.varint();
  const time = from.varint();
  const at = offset - 1;
  const previous = isEnd ? from.varint() + 1 : at;
  return from.ok ? { at, previous, earlier: Number(isEnd), messages: [message], time, due: undefined } : undefined;
}

// ---------------------------------------------------------------------------------------------------------- heads

/** After the first id, each is written as its distance from the one before, doubled, and less 1 if it is lower. */
function writeIds(out: ByteWriter, ids: readonly StreamId[]): ByteWriter {
  out.varint(ids[0] as StreamId).varint(ids.length - 1);
  for (let i = 1; i < ids.length; i++) {
    const distance = (ids[i] as StreamId) - (ids[i - 1] as StreamId);
    out.varint(distance < 0 ? -2 * distance - 1 : 2 * distance);
  }
  return out;
}
function readIds(from: ByteReader): readonly StreamId[] {
  let id = from.varint();
  const ids = [id];
  const more = from.varint();
  if (more >= maxJobsInOperation) from.fail();
  while (ids.length <= more && from.ok) {
    const code = from.varint();
    id += code % 2 === 0 ? code / 2 : -(code + 1) / 2;
    if (id < 0 || !Number.isSafeInteger(id)) from.fail();
    ids.push(id);
  }
  return ids;
}

/** No key has a slash. */
const writeNames = (out: ByteWriter, { prefix, keys }: Names): ByteWriter => out.text(prefix).text(keys.join('/'));
function readKeys(from: ByteReader, prefix: string): string[] {
  const keys = from.text().split('/', maxJobsInOperation + 1);
  // No character takes more than three bytes for each of its code units.
  const isTooLong = (key: string): boolean =>
    3 * (prefix.length + key.length) > maxTextBytes && Buffer.byteLength(prefix + key) > maxTextBytes;
  if (keys.length > maxJobsInOperation || keys.some(isTooLong)) from.fail();
  return keys;
}

const ofJobs = { time: varint, ids: { write: writeIds, read: readIds } };
const { leaseSlots, dropSlots } = kinds({
  leaseSlots: { code: codes.leaseSlots, hasMessages: true, fields: { ...ofJobs, group: varint, worker: shortText } },
  dropSlots: { code: codes.dropSlots, hasMessages: true, fields: ofJobs },
});

export const bulkOperationCodecs: HeadCodecs<BulkOperation> = {
  leaseSlots: { ...leaseSlots, fits: hasEmptyTags },
  dropSlots: { ...dropSlots, fits: hasEmptyTags },
  addSlots: {
    code: codes.addSlots,
    hasMessages: true,
    write: (out, head) => writeNames(out.varint(head.time), head),
    read: (from) => {
      const time = from.varint();
      const prefix = readText(from);
      return { kind: 'addSlots', time, prefix, keys: readKeys(from, prefix) };
    },
    fits: (head, contents) => hasTags(contents, head),
  },
  endSlots: {
    code: codes.endSlots,
    hasMessages: true,
    write: (out, head) => {
      writeNames(writeIds(out.varint(head.time), head.ids), head);
      writeFinishLimits(out.bool(head.state === 'cancelled'), head.keep);
    },
    read: (from) => {
      const time = from.varint();
      const ids = readIds(from);
      const prefix = readText(from);
      const keys = readKeys(from, prefix);
      const state = from.bool() ? 'cancelled' : 'done';
      return { kind: 'endSlots', time, ids, prefix, keys, state, keep: readFinishLimits(from) };
    },
    fits: (head, contents) => head.ids.length === head.keys.length && hasTags(contents, head, head.ids),
  },
};
