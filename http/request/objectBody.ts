/** Reads the body of an admin request: a small JSON object, whatever its Content-Type says. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { HttpError, invalid } from '../answer/errors.ts';
import { type BodyBounds, readBody } from './body.ts';
import { utf8Of } from './text.ts';

/** An empty body counts as an empty object. Resolves to undefined if the client has disconnected. */
export async function objectIn(
  { req, res }: { readonly req: IncomingMessage; readonly res: ServerResponse },
  bounds: BodyBounds,
): Promise<Readonly<Record<string, unknown>> | HttpError | undefined> {
  const body = await readBody(req, res, bounds);
  if (body === undefined || body instanceof HttpError) return body;
  const bytes = utf8Of(body);
  if (bytes instanceof HttpError) return bytes;
  if (bytes.length === 0) return {};
  let said: unknown;
  try {
    said = JSON.parse(bytes.toString('utf8'));
  } catch {
    return new HttpError('MALFORMED_JSON');
  }
  if (typeof said === 'object' && said !== null && !Array.isArray(said)) return said as Record<string, unknown>;
  return invalid('the body must be a JSON object');
}
