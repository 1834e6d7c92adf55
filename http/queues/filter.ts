/** Parses the body of a call on many jobs. A mistake must never widen the filter, so `null` is an error here. Pure. */
import { crc32 } from 'node:zlib';
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { objectIn, parsed } from '../../actors/protocol/formats/json.ts';
import { statesFor } from '../../actors/protocol/jobs/actions.ts';
import type { JobState } from '../../actors/protocol/jobs/marks.ts';
import { type ActionRequest, maxJobsInStep } from '../../actors/protocol/jobs/requests.ts';
import type { HttpError } from '../answer/errors.ts';
import { Fields } from '../request/fields.ts';

export interface Filter {
  readonly queue: string;
  readonly action: ActionRequest['action'];
  readonly state: JobState | null;
  readonly tenant: string | null;
  readonly ids: readonly string[] | null;
}

/** How far a call has come. It goes through the timers by due time, the records by name, and the dead letters by offset. */
export interface Cursor {
  /** When the call began, or the last letter that it can mean. */
  readonly upTo: Lamport;
  readonly after: readonly [dueAt: number, setAt: Lamport] | string | Lamport;
}

/** A cursor is valid only with the filter that it was made for. */
const checkOf = ({ queue, action, state, tenant, ids }: Filter): number =>
  crc32(JSON.stringify([queue, action, state, tenant, ids]));

export const cursorText = (filter: Filter, { upTo, after }: Cursor): string =>
  Buffer.from(JSON.stringify({ check: checkOf(filter), upTo, after })).toString('base64url');

const isTime = (value: unknown): value is Lamport => Number.isSafeInteger(value) && (value as number) >= 0;

function parseCursor(filter: Filter, text: string): Cursor | undefined {
  const { check, upTo, after } = objectIn(Buffer.from(text, 'base64url'));
  if (check !== checkOf(filter) || !isTime(upTo)) return undefined;
  if (Array.isArray(after))
    return isTime(after[0]) && isTime(after[1]) ? { upTo, after: [after[0], after[1]] } : undefined;
  return typeof after === 'string' || isTime(after) ? { upTo, after } : undefined;
}

const filters = ['state', 'tenant', 'ids'];

export function filterIn(
  queue: string,
  action: Filter['action'],
  body: Buffer,
): { readonly filter: Filter; readonly cursor: Cursor | undefined } | HttpError {
  const fields = new Fields(body, [...filters, 'cursor']);
  if (!filters.some((name) => fields.has(name))) fields.fail(`${action} needs a filter: "state", "tenant" or "ids"`);
  for (const name of filters)
    if (fields.has(name) && fields.raw(name) === undefined) fields.fail(`"${name}" cannot be null`);
  const states: readonly JobState[] = [...statesFor[action], 'dead'];
  const state = states.find((each) => each === fields.text('state')) ?? null;
  if (fields.has('state') && state === null)
    fields.fail(`to ${action} jobs, "state" must be one of ${states.join(', ')}`);
  const tenant = fields.text('tenant');
  if (tenant === '') fields.fail('"tenant" must not be empty');
  const listed = fields.list('ids', maxJobsInStep).map(parsed);
  const ids = listed.filter((id) => typeof id === 'string').filter((id) => id !== '');
  if (ids.length < listed.length) fields.fail('"ids" must list strings that are not empty');
  const filter = { queue, action, state, tenant, ids: fields.has('ids') ? ids : null };
  const text = fields.text('cursor');
  const cursor = text === null ? undefined : parseCursor(filter, text);
  if (text !== null && !cursor) fields.fail('"cursor" must come from an answer to this call with the same filter');
  return fields.error ?? { filter, cursor };
}
