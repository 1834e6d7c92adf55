/** The filters of a listing of jobs, and the cursor that leads from one of its pages to the next. Pure. */
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { objectIn } from '../../actors/protocol/formats/json.ts';
import type { JobState } from '../../actors/protocol/jobs/marks.ts';
import { prefixOf } from '../../actors/protocol/jobs/names.ts';
import { invalid } from '../answer/errors.ts';
import { includesDead } from '../api/jobs.ts';

/** The dead letters after an offset. A listing ends at `upTo`, so that it does not chase jobs that are retried and die again. */
export interface LetterRange {
  readonly after: Lamport;
  readonly upTo: Lamport;
}
/** A listing goes on after the record with this name, or among the dead letters. */
export type Cursor = string | LetterRange;

export interface Listing {
  readonly queue: string;
  readonly state: JobState | undefined;
  readonly tenant: string | undefined;
  /** Finds a dead job whose record has been cleaned up. */
  readonly id: string | undefined;
  readonly limit: number;
}

/** Throws an `HttpError` unless `cursorText` has made the text for this listing. */
export function parseCursor(listing: Listing, text: string): Cursor {
  const { cursor } = objectIn(Buffer.from(text, 'base64url'));
  if (isCursorOf(listing, cursor) && cursorText(listing, cursor) === text) return cursor;
  throw invalid('cursor must come from an earlier page with the same queue, state and tenant');
}

/** Rights are checked for the filters, so a cursor must not lead outside them. */
function isCursorOf(listing: Listing, cursor: unknown): cursor is Cursor {
  if (typeof cursor === 'string') return listing.state !== 'dead' && cursor.startsWith(prefixOf(listing.queue));
  const { after, upTo, ...others } = Object(cursor);
  return (
    includesDead(listing) &&
    Number.isSafeInteger(after) &&
    Number.isSafeInteger(upTo) &&
    Object.keys(others).length === 0
  );
}

export const cursorText = ({ queue, state, tenant }: Listing, cursor: Cursor): string =>
  Buffer.from(JSON.stringify({ queue, state, tenant, cursor })).toString('base64url');
