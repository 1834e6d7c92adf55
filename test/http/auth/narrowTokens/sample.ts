/** A sample is a valid request, together with the least rights that the manual asks for it. */
import type { Grant } from '../../../../api/rights.ts';
import type { Headers, Request } from './sending.ts';

export interface Sample extends Request {
  readonly rights: readonly Grant[];
  /** Whether the response is 409. Such a sample tries what an error reveals, and does not count as a use of its options. */
  readonly isConflict?: true;
}

/** `line` is the method and the URL. A body is sent as JSON, unless the headers give another type. */
export function sample(rights: readonly Grant[], line: string, body?: unknown, headers: Headers = {}): Sample {
  const [method = '', url = ''] = line.split(' ');
  if (body === undefined || 'Content-Type' in headers)
    return { rights, method, url, headers, body: body as string | undefined };
  return {
    rights,
    method,
    url,
    headers: { 'Content-Type': 'application/json', ...headers },
    body: JSON.stringify(body),
  };
}

export const conflicting = (request: Sample): Sample => ({ ...request, isConflict: true });

export const later = '2031-01-01T00:00:00Z';
export const earlier = '2029-01-01T00:00:00Z';
