/** The requests that the differential test sends to both nodes. */
import type { SceneName } from './scenes.ts';
import type { TokenName } from './tokens.ts';

export type Headers = Readonly<Record<string, string | string[]>>;

/** `{{name}}` in the URL, a header or the body stands for a value that each node has given in its scene, such as a receipt. */
export interface Request {
  readonly method: string;
  readonly url: string;
  readonly headers?: Headers;
  readonly body?: string | undefined;
  /** Turns the body into bytes. Default: UTF-8. */
  readonly encode?: (body: string) => Buffer;
  /** Default: the owner's token, if the node has tokens. */
  readonly token?: TokenName;
  /** Sends the request as a call on `/v1/socket`, with these additions to its head. */
  readonly socket?: Readonly<Record<string, unknown>>;
  /** Sends these frames on a WebSocket of their own to `url`, and takes one message for each as the response. */
  readonly frames?: readonly string[];
  /** This request is sent first, and its response is ignored. */
  readonly after?: Request;
  /** Reads an endless response up to the end of this pattern. Without it, only the headers of such a response count. */
  readonly until?: RegExp;
}

/** A request with a few words that say how it differs from the one that it was made from. */
export type Variation = readonly [change: string, request: Request];

export interface Case {
  readonly operation: string;
  /** Says what is special about the request, such as `dry run: body.dry_run twice, on the socket`. */
  readonly label: string;
  readonly scene: SceneName;
  readonly request: Request;
}

export const jsonHeaders: Headers = { 'Content-Type': 'application/json' };

export const get = (url: string, headers: Headers = {}): Request => ({ method: 'GET', url, headers });

export const send = (method: string, url: string, json?: unknown, headers: Headers = {}): Request =>
  json === undefined
    ? { method, url, headers }
    : { method, url, headers: { ...jsonHeaders, ...headers }, body: JSON.stringify(json) };

export const post = (url: string, json?: unknown, headers?: Headers): Request => send('POST', url, json, headers);

export const withHeaders = (request: Request, headers: Headers): Request => ({
  ...request,
  headers: { ...request.headers, ...headers },
});

export const pathOf = ({ url }: Request): string => url.split('?', 1)[0] ?? '';

/** Each parameter as `name=value`, still encoded. */
export const queryOf = ({ url }: Request): readonly string[] => url.split('?')[1]?.split('&') ?? [];

export const withQuery = (request: Request, query: readonly string[]): Request => ({
  ...request,
  url: query.length > 0 ? `${pathOf(request)}?${query.join('&')}` : pathOf(request),
});

/** Gives the parameter each of these values, in place of those that it had. */
export const withParameter = (request: Request, name: string, ...values: readonly string[]): Request =>
  withQuery(request, [
    ...queryOf(request).filter((pair) => !pair.startsWith(`${name}=`)),
    ...values.map((value) => `${name}=${value}`),
  ]);

export const withPath = (request: Request, path: string): Request =>
  withQuery({ ...request, url: path }, queryOf(request));

export const brief = (text: string, length = 40): string =>
  text.length > length ? `${text.slice(0, length)}… (${text.length} characters)` : text;

export function requestText({ method, url, headers = {}, body, token, socket, frames }: Request): string {
  const extras = { ...headers, ...(token && { token }), ...(socket && { socket }), ...(frames && { frames }) };
  return `${method} ${brief(url, 200)} ${brief(JSON.stringify(extras), 300)} ${brief(body ?? '', 300)}`;
}
