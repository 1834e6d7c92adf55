/** Content negotiation by the `Accept` header (RFC 9110 §12.5.1). Pure. Parameters other than q are ignored. */
import type { IncomingHttpHeaders } from 'node:http';

/**
 * Whether the request comes from a browser's `EventSource` or a compatible library. These always send `no-cache` (HTML §9.2.2).
 * They give up for good on any status other than 200, and do not show the response to the application.
 */
export const isEventSource = ({ accept, 'cache-control': cache }: IncomingHttpHeaders): boolean =>
  accept?.includes('text/event-stream') === true && cache?.includes('no-cache') === true;

/** Returns the offered type that the client prefers (the earlier one in a tie), or undefined if it accepts none. */
export function negotiate<T extends string>(accept: string | undefined, offered: readonly T[]): T | undefined {
  if (accept === undefined || accept === '*/*' || accept === '') return offered[0];
  const ranges = accept.split(',').map(rangeOf);
  let best: T | undefined;
  let bestQuality = 0;
  for (const type of offered) {
    const quality = qualityOf(type, ranges);
    if (quality > bestQuality) [best, bestQuality] = [type, quality];
  }
  return best;
}

interface Range {
  readonly type: string;
  readonly quality: number;
}

export function rangeOf(text: string): Range {
  const [type = '', ...parameters] = text.split(';').map((part) => part.trim().toLowerCase());
  const q = parameters.find((parameter) => parameter.startsWith('q='));
  const quality = q === undefined ? 1 : Number(q.slice(2));
  return { type, quality: quality >= 0 && quality <= 1 ? quality : 0 };
}

/** The most specific range decides. Among equally specific ranges, the highest quality wins. */
function qualityOf(type: string, ranges: readonly Range[]): number {
  const family = `${type.slice(0, type.indexOf('/'))}/*`;
  for (const pattern of [type, family, '*/*']) {
    const matching = ranges.filter((range) => range.type === pattern);
    if (matching.length > 0) return Math.max(...matching.map((range) => range.quality));
  }
  return 0;
}
