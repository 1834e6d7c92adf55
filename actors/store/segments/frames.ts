/** Reads the frames of one segment in order, block by block, for as long as the checksum chain continues. */

import type { Batch } from '../../../protocol/formats/batch.ts';
import {
  decodeFrameBatch,
  decodeFrameHeader,
  type FrameHeader,
  frameHeaderBytes,
  type Place,
} from '../../../protocol/formats/record.ts';
import type { DiskError, DiskFile } from '../../ports.ts';

export type EndOfFrames =
  /** No frame continues the log at `at`. */
  | { readonly kind: 'end'; readonly at: Place; readonly chain: number }
  | { readonly kind: 'unsupported'; readonly at: Place }
  /** `take` rejected the frame at `at`. */
  | { readonly kind: 'refused'; readonly at: Place; readonly why: string }
  | { readonly kind: 'failed'; readonly error: DiskError };

export interface FrameWalk {
  readonly file: DiskFile;
  readonly from: Place;
  /** The crc of the preceding frame. */
  readonly chain: number;
  readonly blockBytes: number;
  /** Accepts a frame by returning null, or returns why it is invalid here. The batch is a view of a large block. */
  readonly take: (header: FrameHeader, batch: Batch | null, place: Place) => string | null;
  /** Called between blocks, so that a background reader can pause. */
  readonly rest?: (goOn: () => void) => void;
  readonly done: (end: EndOfFrames) => void;
}

export function walkFrames({ file, from, take, done, rest = (goOn) => goOn(), ...walk }: FrameWalk): void {
  const { segment } = from;
  let { chain } = walk;
  /** Processes a block. Returns the offset of the next frame and how many bytes to read there, or 0 bytes at the end. */
  const takeAll = (block: Buffer, start: number): { readonly offset: number; readonly wanted: number } => {
    for (let offset = start; ;) {
      const at = offset - start;
      const left = block.length - at;
      const place = { segment, offset };
      const end = (result: EndOfFrames) => {
        done(result);
        return { offset, wanted: 0 };
      };
      if (left < frameHeaderBytes && start + block.length < file.bytes) return { offset, wanted: walk.blockBytes };
      const header = decodeFrameHeader(block, at, place);
      if (header === 'unsupported') return end({ kind: 'unsupported', at: place });
      if (header === 'malformed' || header.previousCrc !== chain || offset + header.bytes > file.bytes)
        return end({ kind: 'end', at: place, chain });
      if (header.bytes > left) return { offset, wanted: Math.max(walk.blockBytes, header.bytes) };
      const batch = decodeFrameBatch(block, at, header);
      if (batch === 'unsupported') return end({ kind: 'unsupported', at: place });
      if (batch === 'malformed') return end({ kind: 'end', at: place, chain });
      const why = take(header, batch, place);
      if (why) return end({ kind: 'refused', at: place, why });
      chain = header.crc;
      offset += header.bytes;
    }
  };
  const go = (offset: number, bytes: number): void =>
    file.read(offset, Math.min(bytes, file.bytes - offset), (outcome) => {
      if (!outcome.ok) return done({ kind: 'failed', error: outcome.error });
      const next = takeAll(outcome.value, offset);
      if (next.wanted > 0) rest(() => go(next.offset, next.wanted));
    });
  go(from.offset, walk.blockBytes);
}
