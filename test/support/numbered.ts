/** Numbered messages for append stream tests, and checks that the log contains each of them once and in order. */
import * as assert from 'uvu/assert';
import { messagesIn } from '../history/messages.ts';
import type { RealCluster } from './realCluster.ts';
import type { StreamClient } from './streamClient.ts';

export const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => `message ${i + 1}`);

/** Returns the log's messages, after asserting that all nodes have the same log. */
export async function logOf(cluster: RealCluster): Promise<string[]> {
  const [first, ...others] = await Promise.all(cluster.nodes.map((node) => node.messages()));
  for (const other of others) assert.ok(first?.equals(other), 'all nodes have the same log');
  return messagesIn(first ?? Buffer.alloc(0)).map(({ text }) => text);
}

/** Asserts equality but reports only the first difference, because a diff of thousands of messages would take minutes. */
export function same(log: readonly string[], messages: readonly string[]): void {
  const at = messages.findIndex((message, i) => log[i] !== message);
  assert.is(at, -1, `place ${at} has ${log[at]} instead of ${messages[at]}`);
  assert.is(log.length, messages.length);
}

/** Sends messages `from` to `to` (counted from 1) with short pauses, so that faults can happen during the stream. */
export async function sendSlowly(
  client: StreamClient,
  messages: readonly string[],
  from: number,
  to = messages.length,
): Promise<void> {
  await client.opened();
  for (let n = from; n <= to && !client.isClosed; n++) {
    client.send(messages[n - 1] as string);
    if (n % 10 === 0) await new Promise((resolve) => setTimeout(resolve, 2));
  }
}
