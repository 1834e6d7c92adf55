/**
 * `POST /v1/groups/NAME/retry` with `all`: ends the back-offs that a group has when the call begins.
 *
 * Many back-offs take several writes. Each write leaves out the streams that have run again since, so the call does not chase them.
 */
import { isError, type StreamsView } from '../../actors/facade.ts';
import type { ControlRequest } from '../../actors/protocol/groups/requests.ts';
import type { Position } from '../../actors/protocol/groups/rows.ts';
import type { Step } from '../../actors/protocol/streams/steps.ts';
import { refuse, sendJson } from '../answer/answer.ts';
import { HttpError, refusalOf } from '../answer/errors.ts';
import type { LiveExchange } from '../answer/exchange.ts';
import { nextToken } from '../request/lamportTime.ts';
import type { Call } from '../request/writes.ts';
import { type WriteNeeds, write } from '../streams/calls.ts';
import { errorFor, groupFor } from './calls.ts';
import { waitsForRetry } from './listing.ts';

const retriesInWrite = 500;

export async function retryAll(edge: WriteNeeds, ctx: LiveExchange, name: string, call: Call): Promise<void> {
  if (call.key !== undefined)
    return refuse(
      ctx,
      new HttpError('HEADER_INVALID', '"all" takes several writes, so it cannot have an Idempotency-Key'),
    );
  const group = await groupFor(edge, ctx, name, { timeoutMs: call.timeoutMs, linearizable: true });
  if (group instanceof HttpError) return refuse(ctx, group);
  const backoffs = [...group.held.values()].filter(waitsForRetry);
  let count = 0;
  const fail = (error: HttpError): void => {
    const detail = `${error.detail ?? 'a write failed'}; ${count} back-offs were ended before that`;
    refuse(ctx, count === 0 ? error : new HttpError(error.code, detail, undefined, { outcome: 'unknown' }), true);
  };
  for (let next = 0; !ctx.res.closed; ) {
    const view = edge.node.streams.view();
    if (isError(view)) return fail(refusalOf(view));
    if (next >= backoffs.length)
      return sendJson(ctx, 200, { streams: count }, ['Lamport-Time', `${nextToken(call.lamportTime, view.commit)}`]);
    const steps = backoffs.slice(next, next + retriesInWrite).flatMap((position) => retryOf(view, position) ?? []);
    const result = steps.length > 0 ? await write(edge, steps, call) : undefined;
    if (result instanceof HttpError) return fail(result);
    if (result?.head?.kind === 'refused') {
      if (result.head.reason !== 'streamNotInGroup') return fail(errorFor(result.head, name));
      continue; // A stream has just been deleted, and the next view leaves it out.
    }
    count += steps.length;
    next += retriesInWrite;
  }
}

/** Returns undefined unless the stream is still in the same back-off. */
function retryOf({ table }: StreamsView, then: Position): Step<ControlRequest> | undefined {
  const row = table.get(then.stream);
  const now = table.groups.get(then.group)?.held.get(then.stream);
  if (!row || row.isDeleted || !now || !waitsForRetry(now)) return undefined;
  if (now.count !== then.count || now.failures !== then.failures || now.backoff?.until !== then.backoff?.until)
    return undefined;
  return { head: { kind: 'control', group: then.group, action: 'retry', stream: row.name }, messages: [] };
}
