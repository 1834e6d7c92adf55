/** Tests at the nodes of a cluster in this process, and the HTTP calls that several of them make. */
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Grant } from '../../api/rights.ts';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import type { TestCluster, TestClusterOptions, TestNode } from '../../testing/cluster.ts';
import { call, type HttpAnswer, type HttpCall } from './httpCall.ts';
import { aTestCluster, withTestCluster } from './testCluster.ts';

export interface Listening {
  readonly port: number;
}

export const callAt = ({ port }: Listening, path: string, options?: HttpCall): Promise<HttpAnswer> =>
  call(port, path, options);
export const errorOf = ({ status, json }: HttpAnswer): string => `${status} ${json.code}`;

type Nodes = readonly [TestNode, TestNode, TestNode];
type ClusterTest = (nodes: Nodes, cluster: TestCluster) => Promise<void>;

/** Makes a test that gets a new cluster. */
export const atNodes =
  (run: ClusterTest, options: TestClusterOptions = {}) =>
  (): Promise<void> =>
    withTestCluster(options, (cluster) => run(cluster.nodes as Nodes, cluster));

/**
 * Returns a function that adds tests to the suite. They share one cluster, so each needs stream names of its own. A test that
 * injects faults passes `own`, the options for a cluster of its own.
 */
export function clusterTests(suite: Test, options?: TestClusterOptions) {
  let shared: TestCluster | undefined;
  suite.after(() => shared?.close());
  return (name: string, run: ClusterTest, own?: TestClusterOptions): void =>
    suite(name, async () => {
      if (own) return atNodes(run, own)();
      shared ??= await aTestCluster(options);
      await run(shared.nodes as Nodes, shared);
    });
}

/** Advances the clock until the response comes, for a call that ends with a node's timeout. */
export async function whileAdvancing<T>(cluster: TestCluster, answer: Promise<T>): Promise<T> {
  while (!(await Promise.race([answer.then(() => true), cluster.advance(100)])));
  return answer;
}

/** Trims all that the log holds so far. */
export async function trimAll(node: Listening): Promise<void> {
  const { json } = await callAt(node, '/messages', { body: '["the old start","the new start"]' });
  const body = JSON.stringify({ first_id: Number(json.first_id) + 1 });
  assert.is((await callAt(node, '/cluster', { method: 'PATCH', body })).status, 200);
}

/** Returns the log as NDJSON, after asserting that these nodes answer with the same bytes. */
export async function logAt(nodes: readonly Listening[]): Promise<Buffer> {
  const headers = { Accept: 'application/x-ndjson' };
  const answers = await Promise.all(
    nodes.map((node) => callAt(node, '/messages?consistency=linearizable', { headers })),
  );
  const { body } = answers[0] as HttpAnswer;
  for (const answer of answers) assert.ok(answer.status === 200 && answer.body.equals(body), 'the logs differ');
  return body;
}

export const ownerToken = 'the-token-of-the-owner-of-this-log';

/** Makes a token for each list of rights, and the options for one node at which every call needs a token. */
export function tokensFor(...rights: readonly (readonly Grant[])[]): [TestClusterOptions, ...string[]] {
  const made = rights.map((may, i) => makeToken(`token-${i}`, may));
  const tokens = tokensIn(made.map(({ line }) => line).join('\n'));
  return [{ nodes: 1, http: { apiToken: ownerToken, tokenFor: 'all', tokens } }, ...made.map(({ token }) => token)];
}
export const bearer = (token = ''): Record<string, string> => ({ Authorization: `Bearer ${token}` });
