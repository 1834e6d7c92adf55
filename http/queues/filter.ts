/** Which jobs a call on many jobs is about, and the cursor that leads from one of its steps to the next. Pure. */
import { crc32 } from 'node:zlib';
import { invalid } from '../../api/errors.ts';
import type { ShownState } from '../../database/schema/jobNames.ts';
import type { ActionRequest } from '../../database/schema/jobRequests.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { objectIn } from '../../protocol/formats/json.ts';

export interface Filter {
  readonly queue: string;
  readonly action: ActionRequest['action'];
  readonly state: ShownState | null;
  readonly tenant: string | null;
  /** A text that the job's error must contain. */
  readonly error: string | null;
  readonly ids: readonly string[] | null;
}

type FilterBody = { readonly [Name in 'state' | 'tenant' | 'error' | 'ids']: Filter[Name] | undefined };

/** The filter that a request's body asks for. */
export function filterOf(queue: string, action: Filter['action'], body: FilterBody): Filter {
  const { state = null, tenant = null, error = null, ids = null } = body;
  // Without a state, the leader would also cancel a job that has begun another try since it was chosen for its error.
  const implied = action === 'cancel' && error !== null ? 'retrying' : null;
  return { queue, action, state: state ?? implied, tenant, error, ids };
}

/** A job without an error matches only a filter without one. */
export const matchesError = (error: string | undefined, wanted: string | null | undefined): boolean =>
  !wanted || !!error?.includes(wanted);

/** How far a call has come. It goes through the timers by due time, the records by name, and the dead letters by offset. */
export interface Cursor {
  /** When the call began, or the last letter that it can mean. */
  readonly upTo: Lamport;
  readonly after: readonly [dueAt: number, setAt: Lamport] | string | Lamport;
}

/** A cursor is valid only with the filter that it was made for. */
const checkOf = ({ queue, action, state, tenant, error, ids }: Filter): number =>
  crc32(JSON.stringify([queue, action, state, tenant, ids]) + (error ?? ''));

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
