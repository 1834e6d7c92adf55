/** Sends a message through the client library and reports the outcome. Also builds the equivalent curl command. */
import type { LogError, Options, Position } from '../../client/index.ts';

export interface Sent {
  readonly kind: 'committed';
  readonly id: number;
  readonly lamport: number;
}
export interface Unsent {
  readonly kind: 'failed';
  readonly code: string | null;
  readonly error: string;
  readonly hint: string | null;
  /** True if the outcome is unknown, so the message may be in the log anyway. */
  readonly mayBeIn: boolean;
}

/** Long enough to keep retrying during an election. */
const timeoutMs = 15_000;

/** Appends a message to the log. The idempotency key ensures that retries add it at most once. */
export async function append(url: string, message: string, key: string, options: Options): Promise<Position> {
  const { connect } = await import('../../client/index.ts'); // Loaded lazily, since few viewers write.
  return connect(url, options).append(message, { key });
}
export const sendOptions = { timeoutMs };

/** The error may also come from loading the library, in which case nothing was sent. */
export const unsent = ({ code, message, hint, outcome }: Partial<LogError>): Unsent => ({
  kind: 'failed',
  code: code ?? null,
  error: message ?? '',
  hint: hint ?? null,
  mayBeIn: outcome === 'unknown',
});

/** Quotes text for a POSIX shell, where nothing is special between single quotes. */
export const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** The command refers to $API_TOKEN instead of containing the token, because copied text can end up anywhere. */
export function curlOf(url: string, type: string, body: string, needsToken: boolean): string {
  const token = needsToken ? ' --header "authorization: Bearer $API_TOKEN"' : '';
  return `curl --header ${quoted(`content-type: ${type}`)}${token} --data-raw ${quoted(body)} ${quoted(url)}`;
}
