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
import type { QueryOf } from '../../api/call.ts';
import { HttpError, invalid } from '../../api/errors.ts';
import type { listMessages } from '../../api/messages.ts';
import { parseInteger } from '../../api/parsing/query.ts';
import type { Range } from './encode.ts';
import { idAhead, idBeforeLast } from './ids.ts';

export interface TailPlace extends Range {
  readonly limit: number;
  /** The log in which the client has read up to `afterId`, if the client names one. */
  readonly logId: string | undefined;
  /** True for `?last=`. The URL then does not fix the start, so every client needs position markers to resume. */
  readonly isFromEnd: boolean;
}

type Query = QueryOf<typeof listMessages>;

const without = (names: string): HttpError => invalid(`${names} cannot be combined`);
const noLimit = Number.MAX_SAFE_INTEGER;

/** Without `after` or `last`, a read starts at the oldest retained message. */
export function rangeOf(
  node: NodeFacade,
  { after, last, limit = noLimit }: Query,
  { lastId }: ReadPoint,
): Range & { readonly limit: number } {
  if (last !== undefined && after !== undefined) throw without('last and after');
  const afterId = after ?? (last === undefined ? node.idsAfter(0).first - 1 : idBeforeLast(node, lastId, last));
  return { afterId, upToId: idAhead(node, afterId, limit), limit };
}

export function tailPlaceOf(node: NodeFacade, query: Query, point: ReadPoint, { headers }: IncomingMessage): TailPlace {
  const range = rangeOf(node, query, point);
  const isFromEnd = query.last !== undefined;
  // After a reconnect, we could not tell where the tail had started, so we could not count `limit` from there.
  if (isFromEnd && query.limit !== undefined) throw without('in a live tail, last and limit');
  const said = headers['last-event-id'];
  if (typeof said !== 'string' || said === '') return { ...range, logId: undefined, isFromEnd };
  const [id = '', logId] = said.split('@', 2);
  const afterId = parseInteger(id);
  if (afterId === undefined) throw new HttpError('HEADER_INVALID', 'Last-Event-ID must be a message id');
  const { limit } = range;
  const isBack = afterId >= range.afterId && afterId <= range.upToId; // The client is resuming a tail of this URL.
  return { afterId, upToId: isBack ? range.upToId : idAhead(node, afterId, limit), limit, logId, isFromEnd };
}

/** The `id:` line of a position marker, which is an event without data. */
export const positionMarkerOf = (id: number, logId: string | null): string =>
  `id: ${id}${logId === null ? '' : `@${logId}`}\n`;
