/** The calls and the wall clock that the tests of timers, job control and reads by time share. */
import * as assert from 'uvu/assert';
import { itemsOf } from '../support/describedApi.ts';
import { callAt, type Listening } from '../support/nodeCalls.ts';

/** The time `ms` after the start of a test. */
export const timeAt = (ms: number): string => new Date(Date.UTC(2030, 0, 31) + ms).toISOString();

/** A wall clock that moves only when a test sets `ms`. */
export class Wall {
  ms = 0;
  readonly ports = { wallClock: { now: () => Date.parse(timeAt(this.ms)) } };
}

export const post = (node: Listening, path: string, body: object = {}, headers = {}) =>
  callAt(node, `/v1/${path}`, { body: JSON.stringify(body), headers });
export const put = (node: Listening, path: string, body: object, headers = {}) =>
  callAt(node, `/v1/${path}`, { method: 'PUT', body: JSON.stringify(body), headers });
export const append = (node: Listening, ...appends: object[]) => post(node, 'append', { appends });

/** Returns the JSON of a successful read, or the list of its lines. */
export async function get<T = Record<string, unknown>[]>(node: Listening, path: string): Promise<T> {
  const { status, headers, body } = await callAt(node, `/v1/${path}`);
  assert.is(status, 200, `${path}: ${body}`);
  const type = String(headers['content-type']);
  return type.includes('ndjson') ? (itemsOf(type, String(body)) as T) : JSON.parse(String(body));
}

/** Asserts that the node's metrics have these lines. */
export async function hasMetrics(node: Listening, ...lines: string[]): Promise<void> {
  const text = String((await callAt(node, '/metrics', { headers: { Accept: 'text/plain' } })).body);
  for (const line of lines) assert.ok(text.includes(`_${line}\n`), line);
}
