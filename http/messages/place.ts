/**
 * Works out where a read starts and ends. The URL decides, except when a live tail reconnects: a browser repeats its original URL
 * and sends the last id that it received in `Last-Event-ID`. The node keeps no state about clients.
 *
 * - `limit` counts from the client's original start. That is the URL's start, unless `Last-Event-ID` is outside the URL's range.
 * - An `EventSource` remembers for us which log it has read, through a position marker with the id `7@<Log-Id>`. The marker has
 *   no data, so applications never see it as an event.
 */
import type { IncomingMessage } from 'node:http';
import type { NodeFacade, ReadPoint } from '../../actors/facade.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import { integerOf, parseInteger, type Query } from '../request/query.ts';
import type { Range } from './encode.ts';
import { idAhead, idBeforeLast } from './ids.ts';

export interface TailPlace extends Range {
  readonly limit: number;
  /** The log in which the client has read up to `afterId`, if the client names one. */
  readonly logId: string | undefined;
  /** True for `?last=`. The URL then does not fix the start, so every client needs position markers to resume. */
  readonly isFromEnd: boolean;
}

const without = (names: string): HttpError => invalid(`${names} cannot be combined`);
const noLimit = Number.MAX_SAFE_INTEGER;

/** Without `after` or `last`, a read starts at the oldest retained message. */
export function rangeOf(
  node: NodeFacade,
  query: Query,
  { lastId }: ReadPoint,
): (Range & { readonly limit: number }) | HttpError {
  const after = integerOf(query, 'after', { otherwise: 0 });
  if (after instanceof HttpError) return after;
  const last = integerOf(query, 'last', { otherwise: 0 });
  if (last instanceof HttpError) return last;
  const limit = integerOf(query, 'limit', { otherwise: noLimit });
  if (limit instanceof HttpError) return limit;
  if (query.has('last') && query.has('after')) return without('last and after');
  const first = query.has('last') ? idBeforeLast(node, lastId, last) : node.idsAfter(0).first - 1;
  const afterId = query.has('after') ? after : first;
  return { afterId, upToId: idAhead(node, afterId, limit), limit };
}

export function tailPlaceOf(
  node: NodeFacade,
  query: Query,
  point: ReadPoint,
  { headers }: IncomingMessage,
): TailPlace | HttpError {
  const range = rangeOf(node, query, point);
  if (range instanceof HttpError) return range;
  // After a reconnect, we could not tell where the tail had started, so we could not count `limit` from there.
  if (query.has('last') && query.has('limit')) return without('in a live tail, last and limit');
  const said = headers['last-event-id'];
  const isFromEnd = query.has('last');
  if (typeof said !== 'string' || said === '') return { ...range, logId: undefined, isFromEnd };
  const [id = '', logId] = said.split('@', 2);
  const afterId = parseInteger(id);
  if (afterId === undefined) return new HttpError('HEADER_INVALID', 'Last-Event-ID must be a message id');
  const { limit } = range;
  const isBack = afterId >= range.afterId && afterId <= range.upToId; // The client is resuming a tail of this URL.
  return { afterId, upToId: isBack ? range.upToId : idAhead(node, afterId, limit), limit, logId, isFromEnd };
}

/** The `id:` line of a position marker, which is an event without data. */
export const positionMarkerOf = (id: number, logId: string | null): string =>
  `id: ${id}${logId === null ? '' : `@${logId}`}\n`;
