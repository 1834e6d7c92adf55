/** HTTP calls that set streams up and read them back. They are not part of any measured load. */

import { json, pathOf } from './streamWays.ts';
import type { Endpoint } from './systems.ts';

/** Returns the response body. Throws unless the status is 2xx. */
export async function request({ host, port }: Endpoint, method: string, path: string, body?: string): Promise<string> {
  const response = await fetch(`http://${host}:${port}${path}`, {
    method,
    headers: { 'content-type': json, 'accept-encoding': 'identity' },
    body: body ?? null,
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path} returned ${response.status}: ${text.slice(0, 300)}`);
  return text;
}

/** Calls `use` for each item, with at most `atOnce` calls in flight. */
export async function forEach<Item>(
  items: readonly Item[],
  use: (item: Item) => Promise<unknown>,
  atOnce = 16,
): Promise<void> {
  const queue = items.values();
  const worker = async (): Promise<void> => {
    for (const item of queue) await use(item);
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
}

export const createStreams = (at: Endpoint, names: readonly string[]): Promise<void> =>
  forEach(names, (name) => request(at, 'PUT', pathOf(name)));

export const textsIn = (body: string): string[] =>
  (JSON.parse(body) as { message: string }[]).map(({ message }) => message);

export const readTexts = async (at: Endpoint, name: string): Promise<string[]> =>
  textsIn(await request(at, 'GET', pathOf(name)));

export async function listStreams(at: Endpoint, prefix: string): Promise<string[]> {
  const names: string[] = [];
  for (;;) {
    const after = names.length === 0 ? '' : `&after=${names.at(-1)}`;
    const lines = (await request(at, 'GET', `/v1/streams?prefix=${prefix}${after}`)).split('\n').filter(Boolean);
    if (lines.length === 0) return names;
    for (const line of lines) names.push((JSON.parse(line) as { stream: string }).stream);
  }
}
