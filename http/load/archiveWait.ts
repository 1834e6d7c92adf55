/** Bounds how long a request waits for the archive, so that a bucket which hangs gives the same 503 as one that fails (R67). */

import { errorKind, type RequestError, type StreamsFacade } from '../../actors/facade.ts';
import type { StreamRange } from '../../database/reading/reading.ts';
import type { StreamChunk } from '../../database/schema/chunks.ts';
import { bytesOf } from '../../database/schema/steps.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { ArchivePacing } from './archivePacing.ts';

/** A request's own timeout may be meant for the cluster, and be far too short for any object store. */
export const archiveWaitFor = (timeoutMs: number): number => Math.max(timeoutMs, 1000);

/** There is one for the whole process, like the event loop that it watches. */
const pacing = new ArchivePacing();

const sizeOf = (part: Batch | StreamChunk): number => ('bytes' in part ? part.bytes.length : bytesOf(part.messages));
export const sizeOfParts = (parts: readonly (Batch | StreamChunk)[] | RequestError): number =>
  'kind' in parts ? 0 : parts.reduce((sum, part) => sum + sizeOf(part), 0);

/** After `waitMs`, the read itself goes on and fills the node's cache, so even a slow bucket serves a client that retries. */
export async function archiveRead<Part extends Batch | StreamChunk>(
  read: Promise<readonly Part[] | RequestError>,
  waitMs: number,
): Promise<readonly Part[] | RequestError> {
  let timer: NodeJS.Timeout;
  const late = new Promise<RequestError>((resolve) => {
    const detail = `the object store did not answer within ${waitMs} ms`;
    timer = setTimeout(resolve, waitMs, { kind: errorKind, code: 'ARCHIVE_UNAVAILABLE', outcome: 'not_done', detail });
  });
  const parts = await Promise.race([read, late]).finally(() => clearTimeout(timer));
  if (!('kind' in parts)) await pacing.pay(sizeOfParts(parts));
  return parts;
}

/** Whether the range begins in the archive. It may still turn out that the stream has no messages there. */
export const beginsInArchive = (
  { start, localStart }: { readonly start: Lamport; readonly localStart: Lamport },
  { id, after }: Pick<StreamRange, 'id' | 'after'>,
): boolean => start < localStart && Math.max(after + 1, id) < localStart;

/** Reads a range. If it begins in the archive, the read fails after `waitMs`. */
export function readWithArchiveWait(
  streams: StreamsFacade,
  range: StreamRange,
  waitMs: number,
): ReturnType<StreamsFacade['read']> {
  const view = streams.view();
  const read = streams.read(range);
  return view.kind === 'view' && beginsInArchive(view, range) ? archiveRead(read, waitMs) : read;
}

/** Reads the first ranges, as `readMany` does. One that begins in the archive is read alone, and fails after `waitMs`. */
export function readManyWithArchiveWait(
  streams: StreamsFacade,
  ranges: readonly StreamRange[],
  maxBytes: number,
  waitMs: number,
): ReturnType<StreamsFacade['readMany']> {
  const view = streams.view();
  const archived = view.kind === 'view' ? ranges.findIndex((range) => beginsInArchive(view, range)) : -1;
  if (archived === 0) return archiveRead(streams.read(ranges[0] as StreamRange), waitMs).then((result) => [result]);
  return streams.readMany(archived < 0 ? ranges : ranges.slice(0, archived), maxBytes);
}

/** The same streams, except that each read from the archive fails after `waitMs`. */
export function withArchiveWait(streams: StreamsFacade, waitMs: number): StreamsFacade {
  return {
    ...streams,
    read: (range) => readWithArchiveWait(streams, range, waitMs),
    scan: (after, maxBytes) => {
      const [view, read] = [streams.view(), streams.scan(after, maxBytes)];
      return view.kind === 'view' && after + 1 < view.localStartIndex ? archiveRead(read, waitMs) : read;
    },
  };
}
