/** HTTP requests to a local port. */
import { type HttpAnswer, type HttpCall, httpCall } from '../../command/localCluster/httpCall.ts';

export type { HttpAnswer, HttpCall };

/** Uses HTTPS if `ca` is set. Rejects if no complete response arrives. */
export const call = (port: number, path: string, options: HttpCall = {}): Promise<HttpAnswer> =>
  httpCall(`http://127.0.0.1:${port}`, path, options);

/** Describes why a call got no response. If it could not even connect, the node cannot have seen the request. */
export function failureOf(error: unknown): { readonly code: string; readonly isUnsent: boolean } {
  const { code, message, syscall } = error as NodeJS.ErrnoException;
  return { code: code === 'ABORT_ERR' ? 'no answer in time' : (code ?? message), isUnsent: syscall === 'connect' };
}
