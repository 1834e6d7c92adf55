/** The filters of a listing of jobs, and the cursor that leads from one of its pages to the next. Pure. */

import { invalid } from '../../api/errors.ts';
import { includesDead } from '../../api/jobs.ts';
import type { ShownState } from '../../database/schema/jobNames.ts';
import { prefixOf } from '../../database/schema/jobNames.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { objectIn } from '../../protocol/formats/json.ts';
import { asRecord } from '../../protocol/unknown.ts';
import type { ErrorFilter } from './filter.ts';

/** The dead letters after an offset. A listing ends at `upTo`, so that it does not chase jobs that are retried and die again. */
export interface LetterRange {
  readonly after: Lamport;
  readonly upTo: Lamport;
}
/** The records after this name. */
export interface RecordRange {
  readonly after: string;
  /** The commit and the last dead letter when the listing began. It leaves out later jobs, so that it ends even if its reader replaces each. */
  readonly began: readonly [commit: Lamport, lastLetter: Lamport];
}
export type Cursor = RecordRange | LetterRange;
export const isAmongRecords = (cursor: Cursor): cursor is RecordRange => typeof cursor.after === 'string';

export interface Listing {
  readonly queue: string;
  readonly state: ShownState | undefined;
  readonly tenant: string | undefined;
  readonly error: ErrorFilter | null;
  /** These two are only for dead jobs. */
  readonly id?: string | undefined;
  readonly idPrefix?: string | undefined;
  readonly limit: number;
}

/** Throws an `HttpError` unless `cursorText` has made the text for this listing. */
export function parseCursor(listing: Listing, text: string): Cursor {
  const { cursor } = objectIn(Buffer.from(text, 'base64url'));
  if (isCursorOf(listing, cursor) && cursorText(listing, cursor) === text) return cursor;
  throw invalid('cursor must come from an earlier page with the same queue and filters');
}

/** Rights are checked for the filters, so a cursor must not lead outside them. */
function isCursorOf(listing: Listing, cursor: unknown): cursor is Cursor {
  const { after, upTo, ...others } = asRecord(cursor);
  if (typeof after === 'string') {
    const { began } = others;
    const areTimes = Array.isArray(began) && began.length === 2 && began.every(Number.isSafeInteger);
    return areTimes && listing.state !== 'dead' && after.startsWith(prefixOf(listing.queue));
  }
  return (
    includesDead(listing) &&
    Number.isSafeInteger(after) &&
    Number.isSafeInteger(upTo) &&
    Object.keys(others).length === 0
  );
}

export function cursorText({ queue, state, tenant, error }: Listing, place: Cursor): string {
  const cursor = isAmongRecords(place) ? { after: place.after, began: place.began } : place;
  return Buffer.from(JSON.stringify({ queue, state, tenant, error: error ?? undefined, cursor })).toString('base64url');
}
