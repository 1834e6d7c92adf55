/** Which jobs a call on many jobs is about, and the cursor that leads from one of its steps to the next. Pure. */
import { crc32 } from 'node:zlib';
import { invalid } from '../../api/errors.ts';
import { kindOfError } from '../../database/schema/errorKinds.ts';
import type { ShownState } from '../../database/schema/jobNames.ts';
import type { ActionRequest } from '../../database/schema/jobRequests.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { objectIn } from '../../protocol/formats/json.ts';

export interface ErrorFilter {
  /** A text that the job's error must contain. */
  readonly error: string | undefined;
  readonly error_kind: string | undefined;
}

export const errorFilterOf = ({ error, error_kind }: ErrorFilter): ErrorFilter | null =>
  (error ?? error_kind) === undefined ? null : { error, error_kind };

export interface Filter {
  readonly queue: string;
  readonly action: ActionRequest['action'];
  readonly state: ShownState | null;
  readonly tenant: string | null;
  readonly error: ErrorFilter | null;
  readonly ids: readonly string[] | null;
}

type FilterBody = ErrorFilter & { readonly [Name in 'state' | 'tenant' | 'ids']: Filter[Name] | undefined };

/** The filter that a request's body asks for. */
export function filterOf(queue: string, action: Filter['action'], body: FilterBody): Filter {
  const { state = null, tenant = null, ids = null } = body;
  const error = errorFilterOf(body);
  // Without a state, the leader would also cancel a job that has begun another try since it was chosen for its error.
  const implied = action === 'cancel' && error !== null ? 'retrying' : null;
  return { queue, action, state: state ?? implied, tenant, error, ids };
}

/** A job without an error matches only a filter without one. */
export function matchesError(error: string | undefined, wanted: ErrorFilter | null): boolean {
  if (wanted === null) return true;
  if (!error?.includes(wanted.error ?? '')) return false;
  return wanted.error_kind === undefined || wanted.error_kind === kindOfError(error);
}

/** How far a call has come. It goes through the timers by due time, the records by name, and the dead letters by offset. */
export interface Cursor {
  /** When the call began, or the last letter that it can mean. */
  readonly upTo: Lamport;
  readonly after: readonly [dueAt: number, setAt: Lamport] | string | Lamport;
}

/** A cursor is valid only with the filter that it was made for. */
const checkOf = ({ queue, action, state, tenant, error, ids }: Filter): number =>
  crc32(JSON.stringify([queue, action, state, tenant, ids]) + (error ? JSON.stringify(error) : ''));

export const cursorText = (filter: Filter, { upTo, after }: Cursor): string =>
  Buffer.from(JSON.stringify({ check: checkOf(filter), upTo, after })).toString('base64url');

const isTime = (value: unknown): value is Lamport => Number.isSafeInteger(value) && (value as number) >= 0;

/** Throws an `HttpError` unless `cursorText` has made the text for this filter. */
export function parseCursor(filter: Filter, text: string): Cursor {
  const { check, upTo, after } = objectIn(Buffer.from(text, 'base64url'));
  if (check === checkOf(filter) && isTime(upTo)) {
    if (typeof after === 'string' || isTime(after)) return { upTo, after };
    if (Array.isArray(after) && isTime(after[0]) && isTime(after[1])) return { upTo, after: [after[0], after[1]] };
  }
  throw invalid('"cursor" must come from an answer to this call with the same filter');
}
