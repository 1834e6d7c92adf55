/**
 * The examples of a call. Pure.
 *
 * Every example can be sent to a node unchanged, in the order of the calls, and a test does so. Its response has the same fields as
 * the real one. Only a receipt must be replaced by the one that the claim really returned.
 */

import { mediaTypes } from './content.ts';
import { type ErrorCode, errors } from './errors.ts';

export interface ExampleBody {
  readonly type: string;
  readonly text: string;
}

export interface Example {
  /** The path, including the query string. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: ExampleBody;
  /** Undefined if the node exits instead of responding. */
  readonly status: number | undefined;
  /** The value of a JSON response, or the text of any other. Error responses are generated from `code`. */
  readonly answer?: unknown;
  /** The media type of the response. Default: JSON. */
  readonly type?: string;
  readonly code?: ErrorCode;
  readonly detail?: string;
}

export const exampleTime = '2030-01-31T14:05:00.000Z';

export const sentJson = (text: string): ExampleBody => ({ type: mediaTypes.json, text });

/** An example with a JSON body. */
export const example = (path: string, body: object, status: number, answer?: unknown): Example => ({
  path,
  body: sentJson(JSON.stringify(body)),
  status,
  answer,
});

/** An example of a request that fails. */
export const refused = (
  path: string,
  code: ErrorCode,
  detail: string,
  request?: Pick<Example, 'headers' | 'body'>,
): Example => ({ path, ...request, status: errors[code].status, code, detail });
