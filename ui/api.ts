/** Calls the node that serves this page, with the session cookie. */
import { parseJson } from '../client/stored.ts';
import { checkSession } from './access.ts';
import { basePath } from './basePath.ts';
import { type Polled, usePolled } from './usePolled.ts';

export const nodeUrl = `${location.origin}${basePath}`;

export const fetchInSession: typeof fetch = async (url, options) => {
  const asked = new URL(String(url));
  // Looking at a stream is not using it, so it does not restart the stream's time to live.
  if (asked.searchParams.has('envelope')) asked.searchParams.set('touch', 'false');
  const response = await fetch(asked, options);
  // The token may have been withdrawn, or its rights may have changed.
  if (response.status === 401 || response.status === 403) void checkSession();
  return response;
};

/** Rejects with the node's error and its `code`, unless the call succeeds. */
export async function call(path: string, options: RequestInit): Promise<Response> {
  const response = await fetchInSession(nodeUrl + path, options);
  if (response.ok) return response;
  const { error = `HTTP ${response.status}`, detail, code } = await response.json().catch(() => ({}));
  throw Object.assign(new Error(detail ? `${error}: ${detail}` : error), { code });
}

export const post = (path: string, body: object): Promise<Response> =>
  call(path, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });

type Query = Readonly<Record<string, string | number | boolean>>;

/** Reads a response that is a JSON array, or has one JSON object per line. A paused node never answers, so there is a deadline. */
export async function listAt<T>(path: string, query: Query, signal: AbortSignal, timeoutMs: number): Promise<T[]> {
  const url = `${path}?timeout=4000&${new URLSearchParams(query as Record<string, string>)}`;
  const text = await (await call(url, { signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]) })).text();
  return parseJson(text.startsWith('[') ? text : `[${text.trim().replaceAll('\n', ',')}]`);
}

/** Keeps a list up to date. It is read every second or, if it is expensive, only when its `version` has changed. */
export function useList<T>(path: string | null, query: Query = {}, version?: string): Polled<readonly T[]> {
  const key = JSON.stringify([path, query]);
  const { value, ...rest } = usePolled<{ readonly of: string; readonly list: readonly T[] }>(
    async (signal, before) => {
      if (version && before?.of === key + version) return before;
      return { of: key + version, list: path ? await listAt(path, query, signal, version ? 60_000 : 5000) : [] };
    },
    { pauseMs: () => (path ? 1000 : Infinity), inputs: [key] },
  );
  return value ? { ...rest, value: value.list } : rest;
}
