/** Calls the node that serves this page, with the session cookie. The compiler checks each call against its declaration in `api/`. */

import { buildRequest } from '../client/connection/routes.ts';
import type { ListedStream } from '../client/index.ts';
import { parseJson } from '../client/stored.ts';
import type { Route, RouteAnswer, RouteInput, RouteLine, StreamsLine } from '../client/wire.ts';
import { checkSession, mount } from './access.ts';
import { basePath } from './basePath.ts';
import { type Polled, usePolled } from './usePolled.ts';

export const nodeUrl = `${location.origin}${basePath}`;

export const fetchInSession: typeof fetch = async (url, options) => {
  const asked = new URL(String(url));
  // Looking at a stream is not using it, so it does not restart the stream's time to live.
  if (asked.searchParams.has('envelope')) asked.searchParams.set('touch', 'false');
  const response = await fetch(asked, options);
  // A login before the node may answer with a page of its own, whose status must not pass for the call's success.
  const isLoginPage = response.redirected || (mount.value && response.headers.get('content-type')?.includes('html'));
  // The token may have been withdrawn, or its rights may have changed.
  if (isLoginPage || response.status === 401 || response.status === 403) void checkSession();
  if (isLoginPage) return Response.json({ error: 'The login has ended', code: 'TOKEN_REQUIRED' }, { status: 401 });
  return response;
};

export type Input<R extends Route> = RouteInput<R> & {
  readonly signal?: AbortSignal;
  /** A paused node accepts a request and never answers it. Default: 5,000 ms for a read, and a minute for any other call. */
  readonly timeoutMs?: number;
};

/** How long a read may wait for the leader. */
const leaderTimeoutMs = 4000;

/** Rejects with the node's error and its `code`, unless the call succeeds. */
export async function send<R extends Route>(route: R, input: Input<R>): Promise<Response> {
  const { path, ...request } = buildRequest(route, input, route.startsWith('GET /v1/') ? leaderTimeoutMs : undefined);
  const deadline = AbortSignal.timeout(input.timeoutMs ?? (request.method ? 60_000 : 5000));
  const signal = AbortSignal.any([deadline, input.signal ?? deadline]);
  const response = await fetchInSession(nodeUrl + path, { ...request, signal });
  if (response.ok) return response;
  const { error = `HTTP ${response.status}`, detail, code } = await response.json().catch(() => ({}));
  throw Object.assign(new Error(detail ? `${error}: ${detail}` : error), { code });
}

/** Resolves with the response's JSON. */
export async function call<R extends Route>(route: R, input: Input<R>): Promise<RouteAnswer<R>> {
  return parseJson(await (await send(route, input)).text());
}

/** Reads a response that has one JSON object per line. */
export async function list<R extends Route>(route: R, input: Input<R>): Promise<RouteLine<R>[]> {
  const text = await (await send(route, input)).text();
  return parseJson(`[${text.trim().replaceAll('\n', ',')}]`);
}

/** Keeps a list up to date. It is read every second or, if it is expensive, only when its `version` has changed. Without input, it is empty. */
export function useList<R extends Route>(
  route: R,
  input: (RouteInput<R> & object) | null,
  version?: string,
): Polled<readonly RouteLine<R>[]> {
  const key = JSON.stringify([route, input]);
  const timeoutMs = version ? 60_000 : 5000;
  const { value, ...rest } = usePolled<{ readonly of: string; readonly list: readonly RouteLine<R>[] }>(
    async (signal, before) => {
      if (version && before?.of === key + version) return before;
      return { of: key + version, list: input ? await list<R>(route, { ...input, signal, timeoutMs }) : [] };
    },
    { pauseMs: () => (input ? 1000 : Infinity), inputs: [key] },
  );
  return value ? { ...rest, value: value.list } : rest;
}

export const isStream = (line: StreamsLine): line is StreamsLine & ListedStream => 'stream' in line;

/** Lists streams without folders, timers or groups. */
export const listStreams = async (input: Input<'GET /v1/streams'>): Promise<ListedStream[]> =>
  (await list('GET /v1/streams', input)).filter(isStream);

/** The row of one stream, if it exists. A stream is the first name with its own prefix. */
export async function findStream(
  name: string,
  signal: AbortSignal,
  timeoutMs = 5000,
): Promise<ListedStream | undefined> {
  const [first] = await listStreams({ query: { prefix: name, limit: 1 }, signal, timeoutMs });
  return first?.stream === name ? first : undefined;
}
