/** What the tests in this folder ask the nodes of a `TestCluster`. */
import type { TestCluster, TestNode } from '../../testing/cluster.ts';
import { messagesIn } from '../history/messages.ts';
import { call, type HttpAnswer } from '../support/httpCall.ts';

export const post = ({ port }: TestNode, message: string, headers: Record<string, string> = {}): Promise<HttpAnswer> =>
  call(port, '/', { body: JSON.stringify({ message }), headers });

/** The messages that this node has committed. */
export async function textsAt({ port }: TestNode): Promise<string[]> {
  const { body } = await call(port, '/messages', { headers: { Accept: 'application/x-ndjson' } });
  return messagesIn(body).map(({ text }) => text);
}

/** Makes a call with a timeout of half a second, and advances the clock. Fails if the default of ten seconds applies instead. */
export async function timedOut(
  cluster: TestCluster,
  { port }: TestNode,
  path: string,
  message?: string,
): Promise<HttpAnswer> {
  const request = message === undefined ? {} : { body: JSON.stringify({ message }) };
  const calling = call(port, `${path}${path.includes('?') ? '&' : '?'}timeout=500`, request);
  for (let ms = 0; ms < 9_000; ms += 100) {
    const answer = await Promise.race([calling, cluster.advance(100)]);
    if (answer) return answer;
  }
  throw new Error(`${path} was not answered within its timeout`);
}
