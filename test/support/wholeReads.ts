/** Reads whole streams and groups from a real node, and expects every call to succeed. */
import * as assert from 'uvu/assert';
import type { HttpAnswer, RealNode } from './realCluster.ts';
import { type Envelope, type Lease, postJson } from './shopLoad.ts';

export async function ok(call: Promise<HttpAnswer>): Promise<HttpAnswer> {
  const answer = await call;
  assert.is(answer.status, 200, String(answer.body));
  return answer;
}

export const textAt = async (node: RealNode, path: string): Promise<string> => String((await ok(node.call(path))).body);

/** Reads a stream or a prefix to its end. It joins the responses, whose boundaries may differ after a trim. */
export async function forwards(node: RealNode, stream: string): Promise<Envelope[]> {
  const all: Envelope[] = [];
  for (let offset = '-1'; ;) {
    const { json, headers } = await ok(node.call(`/v1/stream/${stream}?envelope=true&offset=${offset}`));
    all.push(...(json as unknown as Envelope[]));
    if (headers['stream-up-to-date']) return all;
    offset = String(headers['stream-next-offset']);
  }
}

export const valuesOf = async (node: RealNode, stream: string): Promise<unknown[]> =>
  (await forwards(node, stream)).map(({ value }) => value);

/** Scrolls back through a stream, and returns the pages. */
export async function backwards(node: RealNode, stream: string): Promise<string[]> {
  const pages: string[] = [];
  for (let before = ''; ;) {
    const page = await textAt(node, `/v1/stream/${stream}?envelope=true&last=170${before}`);
    const [oldest] = JSON.parse(page) as Envelope[];
    if (!oldest) return pages;
    pages.push(page);
    before = `&before=${oldest.offset}`;
  }
}

/** Acknowledges all that a group has left, and returns it sorted by offset. */
export async function drain(node: RealNode, group: string): Promise<Envelope[]> {
  const all: Envelope[] = [];
  while ((await ok(node.call(`/v1/groups/${group}`))).json.lag !== 0) {
    const { messages } = (await ok(postJson(node, `/v1/groups/${group}/claim`, { max: 700 }))).json as unknown as Lease;
    await ok(postJson(node, `/v1/groups/${group}/ack`, { receipt: messages.at(-1)?.receipt }));
    all.push(...messages.map(({ receipt, ...envelope }) => envelope));
  }
  return all.sort((a, b) => a.offset.localeCompare(b.offset));
}
