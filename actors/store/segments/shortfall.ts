/**
 * Finds out whether a log that seems clean or torn has lost its end, because its newest file was removed or cut (R-D3).
 *
 * The proof is the extent in the identity file. Images and summaries prove nothing: a leader can commit a batch before its own disk
 * has it, and a summary outlives the quarantine of later segments.
 */
import type { Extent } from '../../../protocol/formats/identityRecord.ts';
import {
  decodeFrameHeader,
  frameHeaderBytes,
  type Place,
  segmentHeaderBytes,
} from '../../../protocol/formats/record.ts';
import type { OpenSegments } from './openSegments.ts';
import { segmentName } from './segmentFiles.ts';

const cutTo = (segment: number, bytes: number): string =>
  `the file ${segmentName(segment)} has been cut to ${bytes} bytes`;

/** The frames stop at `end`. `rest` is the rest of that file, or empty if that is all zeros. Yields what is wrong, or null. */
export function findShortfall(
  segments: OpenSegments,
  end: Place,
  rest: Buffer,
  extent: Extent | undefined,
  then: (why: string | null) => void,
): void {
  if (!extent) return findEvidentCut(segments, end, rest, then);
  const { segment } = extent;
  if (end.segment > segment) return then(null);
  if (!segments.has(segment)) return then(`the file ${segmentName(segment)} is missing`);
  segments.open(segment, ({ bytes }) => {
    const endsEarly = end.segment < segment || end.offset < extent.offset;
    // If zeros follow the last frame, a cut has taken only unused space.
    const isEndVisible = end.offset > 0 && rest.length === 0 && end.offset + frameHeaderBytes <= bytes;
    if (bytes < extent.fileBytes && (endsEarly || !isEndVisible)) then(cutTo(segment, bytes));
    else then(endsEarly ? `the file ${segmentName(segment)} lacks entries that it once held` : null);
  });
}

/** For an identity without an extent. A file is created at its full length, and is shortened only once the next one exists. */
function findEvidentCut(segments: OpenSegments, end: Place, rest: Buffer, then: (why: string | null) => void): void {
  const segment = segments.has(end.segment + 1) ? end.segment + 1 : end.segment;
  segments.open(segment, ({ bytes }) => {
    const frame = decodeFrameHeader(rest, 0, end);
    const endsInFrame = segment === end.segment && typeof frame === 'object' && end.offset + frame.bytes > bytes;
    then(bytes < segmentHeaderBytes || endsInFrame ? cutTo(segment, bytes) : null);
  });
}
