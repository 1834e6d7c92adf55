/** Reads the body of a call, and counts it in the call's holding. */
import { HttpError, orThrow } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { readBody } from '../request/body.ts';
import type { Holding } from './callMemory.ts';

/** Returns a promise only if the body has yet to arrive. That resolves to undefined if the client has disconnected. */
export function bodyOf(
  { limits, bodyRoom }: Edge,
  ctx: Exchange,
  holding: Holding,
  maxBytes: number,
): Buffer | Promise<Buffer | undefined> {
  if (!ctx.whole)
    return readBody(ctx.req, ctx.res, { maxBytes, stallMs: limits.stallMs, room: bodyRoom }).then((outcome) => {
      const body = orThrow(outcome);
      if (body) holding.addBody(body);
      return body;
    });
  if (ctx.whole.length > maxBytes)
    throw new HttpError('BODY_TOO_LARGE', `this endpoint accepts at most ${maxBytes} bytes`);
  holding.addBody(ctx.whole);
  return ctx.whole;
}
