/** The names of the log's files, and operations on whole files. */

import { compactedHeaderBytes, decodeSegmentHeader, type SegmentHeader } from '../../../protocol/formats/record.ts';
import type { Disk, DiskCallback, DiskFile } from '../../ports.ts';

const prefix = 'segment-';
const quarantine = 'quarantined-';

export const segmentName = (segment: number): string => `${prefix}${String(segment).padStart(10, '0')}`;

/** A summary's name has more digits than its segment's (summaries.ts). */
export const summaryName = (segment: number): string => `${prefix}${String(segment).padStart(20, '0')}`;
export const indexName = (segment: number): string => `index-${String(segment).padStart(10, '0')}`;

/** The numbers of the segments among these files, in ascending order. */
export const segmentsAmong = (names: readonly string[]): number[] =>
  names
    .filter((name) => /^segment-\d{10}$/.test(name))
    .map((name) => Number(name.slice(prefix.length)))
    .sort((a, b) => a - b);

const quarantineNumbers = (names: readonly string[]): number[] =>
  names
    .filter((name) => name.startsWith(quarantine))
    .map((name) => Number.parseInt(name.slice(quarantine.length), 10) || 0);

/** The prefixes of the files that have been set aside, oldest first. */
export const quarantinesAmong = (names: readonly string[]): string[] =>
  [...new Set(quarantineNumbers(names))].sort((a, b) => a - b).map((number) => `${quarantine}${number}-`);

/** A file name prefix that is not in use yet, such as `quarantined-3-`. */
export const freeQuarantine = (names: readonly string[]): string =>
  `${quarantine}${quarantineNumbers(names).reduce((a, b) => Math.max(a, b), 0) + 1}-`;

export function readHeader(disk: Disk, segment: number, done: DiskCallback<SegmentHeader>): void {
  const name = segmentName(segment);
  disk.open(name, (opened) => {
    if (!opened.ok) return done(opened);
    opened.value.read(0, compactedHeaderBytes, (read) => {
      opened.value.close();
      if (!read.ok) return done(read);
      const header = decodeSegmentHeader(read.value, segment);
      if (typeof header === 'object') done({ ok: true, value: header });
      else done({ ok: false, error: { kind: 'failed', message: `the header of the file ${name} is ${header}` } });
    });
  });
}

const blockBytes = 1024 * 1024;
export const zeros = Buffer.alloc(blockBytes);

const isZero = (block: Buffer): boolean => block.equals(zeros.subarray(0, block.length));

/** Buffers of zeros that add up to `bytes`. */
export function zeroParts(bytes: number): Buffer[] {
  const parts: Buffer[] = [];
  for (let left = bytes; left > 0; left -= blockBytes) parts.push(zeros.subarray(0, Math.min(left, blockBytes)));
  return parts;
}

/** Finds the end of the last non-zero block at or after `from`. Yields `from` if all blocks are zero. */
export function endOfData(file: DiskFile, from: number, done: DiskCallback<number>): void {
  let end = from;
  const next = (at: number): void => {
    if (at >= file.bytes) {
      done({ ok: true, value: end });
      return;
    }
    file.read(at, Math.min(blockBytes, file.bytes - at), (outcome) => {
      if (!outcome.ok) return done(outcome);
      const block = outcome.value;
      if (!isZero(block)) end = at + block.length;
      next(block.length === 0 ? file.bytes : at + block.length);
    });
  };
  next(from);
}

/** Copies the first `bytes` of a file to a new name. The copy is durable when `done` is called. */
export function copyFile(disk: Disk, from: DiskFile, bytes: number, name: string, done: DiskCallback): void {
  disk.create(name, bytes, (created) => {
    if (!created.ok) return done(created);
    const to = created.value;
    const next = (at: number): void => {
      if (at >= bytes) {
        to.close();
        done({ ok: true, value: undefined });
        return;
      }
      from.read(at, Math.min(blockBytes, bytes - at), (read) => {
        if (!read.ok) return done(read);
        to.write(at, [read.value], (written) => (written.ok ? next(at + read.value.length) : done(written)));
      });
    };
    next(0);
  });
}
