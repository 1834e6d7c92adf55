/**
 * A small shop as load on a real cluster: keyed messages, orders in named streams, and a consumer group that writes an invoice for
 * each order. It remembers what was acknowledged, and carries on through failures until it is stopped.
 */
import * as assert from 'uvu/assert';
import { ClosedLoop, type LoopClient } from '../../command/shared/closedLoop.ts';
import type { HttpAnswer, RealNode } from './realCluster.ts';
import { pause } from './waiting.ts';

export interface Envelope {
  readonly stream: string;
  readonly offset: string;
  readonly time?: string;
  readonly value: unknown;
}
export interface Lease {
  readonly receipt: string;
  readonly messages: readonly (Envelope & { readonly receipt: string })[];
}

export interface Acknowledged {
  readonly messages: { readonly key: string; readonly answer: HttpAnswer['json'] }[];
  /** Orders and invoices. */
  readonly appends: Envelope[];
}

export const postJson = (node: RealNode, path: string, body: object = {}): Promise<HttpAnswer> =>
  node.call(path, { body: JSON.stringify(body) });

export async function createGroup(node: RealNode, name: string, settings: object): Promise<void> {
  const { status, body } = await node.call(`/v1/groups/${name}`, { method: 'PUT', body: JSON.stringify(settings) });
  assert.is(status, 201, String(body));
}

/** Claims orders for the group `billing`, and acknowledges them with their invoices. Returns those that were written. */
export async function bill(node: RealNode): Promise<Envelope[]> {
  const claimed = await postJson(node, '/v1/groups/billing/claim?timeout=100', { max: 5 });
  if (claimed.status !== 200) return [];
  const { messages } = claimed.json as unknown as Lease;
  const { stream: orders, receipt, value } = messages.at(-1) as Lease['messages'][number];
  const stream = orders.replace('orders/', 'invoices/');
  const appends = [{ stream, values: messages.map((order) => order.value) }];
  const acked = await postJson(node, '/v1/groups/billing/ack', { receipt, appends });
  return acked.status === 200 ? [{ stream, offset: offsetIn(acked), value }] : [];
}

const offsetIn = ({ json }: HttpAnswer): string => (json.offsets as string[])[0] as string;

export function startShop(nodes: readonly RealNode[]): { acknowledged: Acknowledged; stop(): Promise<void> } {
  const acknowledged: Acknowledged = { messages: [], appends: [] };
  const repeat = (step: (n: number) => Promise<unknown>): LoopClient => ({
    call: async (n) => void (await step(n).catch(() => pause(20))), // The node may be dead.
  });
  const clients = nodes.flatMap((node) => [
    repeat(async (n) => {
      const key = `key-${node.id}-${n}`;
      const { status, json } = await node.post(key, { key });
      if (status === 200) acknowledged.messages.push({ key, answer: json });
    }),
    repeat(async (n) => {
      const [stream, value] = [`orders/${n % 4}`, `order-${node.id}-${n}`];
      const answer = await postJson(node, '/v1/append', { appends: [{ stream, values: [value] }] });
      if (answer.status === 200) acknowledged.appends.push({ stream, offset: offsetIn(answer), value });
    }),
    repeat(async () => acknowledged.appends.push(...(await bill(node)))),
  ]);
  const loop = new ClosedLoop().start(clients);
  return { acknowledged, stop: async () => void (await loop.stop()) };
}
