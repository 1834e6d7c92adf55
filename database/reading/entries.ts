/** Decodes the writes that a stream index has located, and groups those that lie close enough together to share a read. */
import { crc32 } from 'node:zlib';
import { owned } from '../../protocol/formats/bytes.ts';
import { chunkAfter } from '../schema/bulkOperations.ts';
import { decodeChunks, type StreamChunk } from '../schema/chunks.ts';
import { operationCodec } from '../schema/operations.ts';
import { contentsIn } from '../schema/steps.ts';
import type { Entry } from './segmentIndex.ts';

export const endOf = ({ fileOffset, bytes }: Entry): number => fileOffset + bytes;

export function groupsOf<E extends Entry & { readonly segment?: number }>(
  entries: readonly E[],
  { maxGapBytes, maxReadBytes }: { readonly maxGapBytes: number; readonly maxReadBytes: number },
): E[][] {
  const groups: E[][] = [];
  for (const entry of entries) {
    const group = groups.at(-1) ?? [];
    const [first, last] = [group[0], group.at(-1)];
    const isClose = last && last.segment === entry.segment && entry.fileOffset - endOf(last) <= maxGapBytes;
    if (first && isClose && endOf(entry) - first.fileOffset <= maxReadBytes) group.push(entry);
    else groups.push([entry]);
  }
  return groups;
}

/** The messages own their memory, so that a small one does not keep a large read alive. */
export function chunksIn(bytes: Buffer, { crc, tail }: Entry): StreamChunk[] | 'malformed' {
  if (crc32(bytes) !== crc) return 'malformed';
  const contents = contentsIn(owned(bytes));
  const ofJob = contents.length === 2 && chunkAfter(contents[0] as Buffer, contents[1] as Buffer, tail);
  if (ofJob) return [ofJob];
  const steps = operationCodec.decode(contents);
  const step = steps !== 'malformed' && steps.length === 1 ? steps[0] : undefined;
  if (step?.head.kind === 'copy' && step.messages[0]) return decodeChunks(step.messages[0]);
  if (step?.head.kind === 'reply')
    return [{ at: tail - step.messages.length, previous: 0, earlier: 0, messages: step.messages, time: 0 }];
  if (step?.head.kind !== 'append') return 'malformed';
  const { head, messages } = step;
  return [
    {
      at: tail - messages.length,
      previous: head.previous,
      earlier: head.earlier,
      messages,
      time: head.time,
      due: head.due,
    },
  ];
}
