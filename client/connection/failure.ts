/** What a try that failed means: its error, what became of a write, and whether another try can help. */

import { asRecord } from '../../protocol/unknown.ts';
import { InvalidAnswer, LogError } from '../common/errors.ts';
import type { Reply, ReplyHeaders } from './request.ts';

export interface Failure {
  readonly error: LogError;
  /** Who may still succeed: any address, only the other addresses, or none. */
  readonly retry: 'anywhere' | 'elsewhere' | 'never';
  /** How long the node asks the client to wait. */
  readonly waitMs: number;
}

/** These say that the address is wrong or its node is too old, not that the call is. UNREACHABLE is a proxy's refusal. */
const addressCodes = ['HTTPS_REQUIRED', 'REDIRECTED', 'FOREIGN_HOST', 'UNKNOWN_PARAMETER', 'UNREACHABLE'];
const retryAfterRefusal = ({ code }: LogError): Failure['retry'] =>
  addressCodes.includes(code) ? 'elsewhere' : 'never';

/** The JSON object in a text; empty if there is none, as in a proxy's error page. */
export function objectIn(text: string): ReturnType<typeof JSON.parse> {
  try {
    return asRecord(JSON.parse(text));
  } catch {
    return {};
  }
}

/** Whether a node has refused a call because it has too many. */
export type LacksRoom = (error: LogError) => boolean;
export const lacksRoom: LacksRoom = ({ code }) => /^(OVERLOADED|TOO_MANY_(TAILS|CONNECTIONS))$/.test(code);

/** An error response from a node or a proxy. `now` is the wall time. */
export async function failureOfResponse(response: Reply, now: number): Promise<Failure> {
  const { status, statusText, headers } = response;
  const said: Record<string, unknown> = objectIn(await response.text());
  const { code, outcome, hint, detail, stream, tail, retry_after_ms: retryAfterMs, first_id: firstId } = said;
  const isOurs = typeof code === 'string';
  const message = isOurs ? `${said.error}${detail === undefined ? '' : `: ${detail}`}` : `HTTP ${status} ${statusText}`;
  const willPass = status >= 500 || status === 408 || status === 429;
  const error = new LogError(isOurs ? code : 'UNREACHABLE', message.trim(), {
    outcome: outcome === 'not_done' || outcome === 'unknown' ? outcome : willPass ? 'unknown' : 'not_done',
    hint: typeof hint === 'string' ? hint : undefined,
    firstId: typeof firstId === 'number' ? firstId : undefined,
    lastId: typeof said.last_id === 'number' ? said.last_id : undefined,
    stream: typeof stream === 'string' ? stream : undefined,
    tail: typeof tail === 'string' ? tail : undefined,
    proxyStatus: isOurs ? undefined : status,
  });
  return {
    error,
    retry: willPass ? 'anywhere' : retryAfterRefusal(error),
    waitMs: typeof retryAfterMs === 'number' ? retryAfterMs : retryAfterMsIn(headers, now),
  };
}

/** Retry-After has seconds or a date (RFC 9110 §10.2.3). A date is by the sender's clock, which may differ from ours. */
function retryAfterMsIn(headers: ReplyHeaders, now: number): number {
  const value = headers.get('retry-after') ?? '';
  const ms = Number.isNaN(+value) ? Date.parse(value) - (Date.parse(headers.get('date') ?? '') || now) : +value * 1000;
  return ms > 0 ? ms : 0;
}

/** A try that threw. `isAccepted`: a node's headers had already announced success. `whyLate`: the try timed out. */
export function failureOfThrow(
  cause: unknown,
  isAccepted: boolean,
  whyLate: string | undefined,
  neverSent: RegExp | undefined,
): Failure {
  if (cause instanceof LogError) return { error: cause, retry: retryAfterRefusal(cause), waitMs: 0 };
  const isDone = isAccepted && !(cause instanceof InvalidAnswer);
  // fetch wraps the error that says what happened.
  const reason = asRecord(cause).cause ?? cause;
  const { code, message } = asRecord(reason);
  const details = {
    outcome: isDone ? 'done' : neverSent?.test(String(code ?? message)) ? 'not_done' : 'unknown',
    cause,
  } as const;
  const error =
    whyLate === undefined
      ? new LogError('UNREACHABLE', String(message || (code ?? reason)), details)
      : new LogError('TIMEOUT', whyLate, details);
  return { error, retry: 'anywhere', waitMs: 0 };
}
