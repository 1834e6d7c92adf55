/** Parses the filters and the cursor of a listing of jobs. Pure. */
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { objectIn } from '../../actors/protocol/formats/json.ts';
import { type JobState, jobStates } from '../../actors/protocol/jobs/marks.ts';
import { prefixOf } from '../../actors/protocol/jobs/names.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import { integerOf, nameIn, type Query } from '../request/query.ts';
import { routingOf } from '../request/routing.ts';

export const pageSizes = { min: 1, max: 1_000, otherwise: 100 };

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
  readonly cursor: Cursor | undefined;
}

export function listingIn(queue: string, query: Query): Listing | HttpError {
  const word = query.get('state');
  const state = jobStates.find((each) => each === word);
  if (word !== undefined && !state)
    return invalid(`state must be one of ${jobStates.join(', ')}, but it is ${nameIn(word)}`);
  const tenant = query.get('tenant');
  const routing = routingOf(tenant, undefined);
  if (typeof routing === 'string') return invalid(routing);
  const id = query.get('id');
  if (id !== undefined && state !== 'dead') return invalid('id needs state=dead; for any other job, use /job');
  const limit = integerOf(query, 'limit', pageSizes);
  if (limit instanceof HttpError) return limit;
  const listing = { queue, state, tenant, id, limit, cursor: undefined };
  const text = query.get('cursor');
  if (text === undefined) return listing;
  const { cursor } = objectIn(Buffer.from(text, 'base64url'));
  if (isCursorOf(listing, cursor) && cursorText(listing, cursor) === text) return { ...listing, cursor };
  return invalid('cursor must come from an earlier page with the same queue, state and tenant');
}

export const includesDead = ({ state }: Listing): boolean => state === undefined || state === 'dead';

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
