/**
 * The file that holds an image of the stream table (R79). database/table/image.ts encodes the table into its blocks.
 *
 *   header, in a sector of its own: magic u32 | crc u32 | length u32 | the fields of `ImageHeader`
 *   each block: length u32 | crc u32 | the bytes
 *
 * - The header is written last, so a file whose writing was interrupted has none.
 * - Each block's checksum continues that of the previous block, and the first continues that of the named batch. So blocks cannot
 *   change places, or come from another image.
 * - The name is like that of an index file, with more digits.
 */

import { crc32 } from 'node:zlib';
import { decodeImage, imageLayout } from '../../../database/table/image.ts';
import type { TableImage } from '../../../database/table/table.ts';
import type { Index } from '../../../protocol/epoch.ts';
import { ByteReader, ByteWriter } from '../../../protocol/formats/bytes.ts';
import { decode, encode, struct, text, u32, type ValueOf, varint } from '../../../protocol/formats/layouts.ts';
import { type Task, wait } from '../../../protocol/task.ts';
import type { Disk, DiskFile, DiskOutcome } from '../../ports.ts';

export const imageName = (index: Index): string => `index-${String(index).padStart(20, '0')}`;
export const isImageName = (name: string): boolean => /^index-\d{20}$/.test(name);

/** The number of the image's layout is added to this. */
const magic = 0x1a6e_0000;
export const imageHeaderBytes = 512;
export const blockHeaderBytes = 8;

/** The process that vouches for an image: the one that wrote it, or the last one that started from it. */
export type Owner = Pick<ImageHeader, 'clusterId' | 'incarnation' | 'boot'>;

const headerLayout = struct({
  clusterId: text(),
  incarnation: text(),
  boot: varint,
  /** The last batch that the table has applied. It was committed. */
  batch: struct({ epoch: varint, index: varint, crc: u32 }),
  bytesSinceCheckpoint: varint,
});
export type ImageHeader = ValueOf<typeof headerLayout>;

function encodeHeader(header: ImageHeader): Buffer {
  const fields = encode(headerLayout, header);
  return new ByteWriter()
    .u32(magic + imageLayout)
    .u32(crc32(fields))
    .u32(fields.length)
    .raw(fields)
    .finish();
}
function decodeHeader(bytes: Buffer): ImageHeader | null {
  const frame = new ByteReader(bytes);
  if (frame.u32() !== magic + imageLayout) return null;
  const crc = frame.u32();
  const fields = frame.raw(frame.u32());
  const header = decode(headerLayout, fields);
  return header !== 'malformed' && crc32(fields) === crc ? header : null;
}

/** An open image file. It reports a disk error like damage, because the node can do without the file. */
export class ImageFile {
  readonly #file: DiskFile;

  private constructor(file: DiskFile) {
    this.#file = file;
  }
  static *open(disk: Disk, name: string): Task<ImageFile | null> {
    const opened = yield* wait<DiskOutcome<DiskFile>>((done) => disk.open(name, done));
    return opened.ok ? new ImageFile(opened.value) : null;
  }
  static *create(disk: Disk, name: string, bytes: number): Task<ImageFile | null> {
    const created = yield* wait<DiskOutcome<DiskFile>>((done) => disk.create(name, bytes, done));
    return created.ok ? new ImageFile(created.value) : null;
  }
  close(): void {
    this.#file.close();
  }

  *readHeader(): Task<ImageHeader | null> {
    const bytes = yield* this.#read(0, imageHeaderBytes);
    return bytes && decodeHeader(bytes);
  }
  writeHeader(header: ImageHeader): Task<boolean> {
    return this.#write(0, [encodeHeader(header)]);
  }

  *readTable({ batch }: ImageHeader): Task<TableImage | null> {
    const decoding = decodeImage();
    let step = decoding.next();
    let offset = imageHeaderBytes;
    let chain = batch.crc;
    while (!step.done) {
      const head = yield* this.#read(offset, blockHeaderBytes);
      const block = head && (yield* this.#read(offset + blockHeaderBytes, head.readUInt32BE(0)));
      if (!head || !block) return null;
      chain = crc32(block, chain);
      if (chain !== head.readUInt32BE(4)) return null;
      offset += blockHeaderBytes + block.length;
      step = decoding.next(block);
    }
    return step.value !== 'malformed' && offset === this.#file.bytes ? step.value : null;
  }
  /** Writes one block at a time, and then the header. Returns false if that failed, or was cancelled. */
  *writeTable(header: ImageHeader, blocks: Iterable<Buffer>, isCancelled: () => boolean): Task<boolean> {
    let offset = imageHeaderBytes;
    let chain = header.batch.crc;
    for (const block of blocks) {
      chain = crc32(block, chain);
      const head = new ByteWriter(blockHeaderBytes).u32(block.length).u32(chain).finish();
      if (isCancelled() || !(yield* this.#write(offset, [head, block]))) return false;
      offset += blockHeaderBytes + block.length;
    }
    return yield* this.writeHeader(header);
  }

  *#read(offset: number, length: number): Task<Buffer | null> {
    if (length === 0 || offset + length > this.#file.bytes) return null;
    const outcome = yield* wait<DiskOutcome<Buffer>>((done) => this.#file.read(offset, length, done));
    return outcome.ok && outcome.value.length === length ? outcome.value : null;
  }
  *#write(offset: number, parts: readonly Buffer[]): Task<boolean> {
    return (yield* wait<DiskOutcome>((done) => this.#file.write(offset, parts, done))).ok;
  }
}
