/** A chunk is what one write added to one stream. A part of a copy holds several, under their old offsets (R51). */
import type { Lamport } from '../../protocol/epoch.ts';
import { ByteReader, ByteWriter, readList, writeList } from '../../protocol/formats/bytes.ts';

/** Message i has the offset `at + 1 + i`. */
export interface StreamChunk {
  readonly at: Lamport;
  /** The stream's tail and message count before these messages. */
  readonly previous: Lamport;
  readonly earlier: number;
  readonly messages: readonly Buffer[];
  /** When they were appended, in milliseconds, or 0 if that was before format 6. */
  readonly time: number;
  /** If a schedule has appended its message, the time for which that was planned. */
  readonly due?: number | undefined;
}

export const lastOffsetOf = ({ at, messages }: StreamChunk): Lamport => at + messages.length;

/** The chunks without the messages up to an offset, which must be that of a message, or lie before all. */
export const chunksAfter = (chunks: readonly StreamChunk[], offset: Lamport): StreamChunk[] =>
  chunks
    .filter((chunk) => lastOffsetOf(chunk) > offset)
    .map((chunk) => {
      const { at, earlier, messages, time } = chunk;
      const cut = offset - at;
      return cut > 0
        ? { at: offset, previous: offset, earlier: earlier + cut, messages: messages.slice(cut), time }
        : chunk;
    });

export function encodeChunks(chunks: readonly StreamChunk[]): Buffer {
  const out = new ByteWriter();
  writeList(out, chunks, (_, { at, previous, earlier, messages }) =>
    writeList(out.varint(at).varint(previous).varint(earlier), messages, (_, message) => out.bytes(message)),
  );
  if (chunks.some(({ time }) => time > 0)) for (const { time } of chunks) out.varint(time);
  if (chunks.some(({ due }) => due)) for (const { due = 0 } of chunks) out.varint(due);
  return out.finish();
}

export function decodeChunks(bytes: Buffer): StreamChunk[] | 'malformed' {
  const from = new ByteReader(bytes);
  const chunks = readList(from, () => ({
    at: from.varint(),
    previous: from.varint(),
    earlier: from.varint(),
    messages: readList(from, () => from.bytes()),
    time: 0,
  }));
  if (from.left > 0) {
    for (const chunk of chunks) chunk.time = from.varint();
    if (chunks.every(({ time }) => time === 0)) from.fail();
  }
  if (from.left > 0) {
    const dues = chunks.map(() => from.varint());
    if (dues.every((due) => due === 0)) from.fail();
    for (const [i, due] of dues.entries()) if (due > 0) Object.assign(chunks[i] as StreamChunk, { due });
  }
  return from.done ? chunks : 'malformed';
}
