/** The steps that move a running cluster to TLS and to a new secret. Each step is a rolling restart, with the leader last. */
import { type RealCluster, type RealNode, until } from './realCluster.ts';

export const oldSecret = 'the-secret-that-was';
export const newSecret = 'the-secret-that-will-be';

export interface Step {
  readonly words: string;
  readonly change: (node: RealNode) => void;
}
const setting =
  (values: NodeJS.ProcessEnv): Step['change'] =>
  (node) =>
    void Object.assign(node.env, values);

/** The steps for a cluster that starts out on an earlier release with the old secret. */
export const steps: readonly Step[] = [
  {
    words: 'to this release',
    change: (node) => {
      node.release = undefined;
    },
  },
  { words: 'to PEER_TLS=required', change: setting({ PEER_TLS: 'required' }) },
  { words: 'to both secrets', change: setting({ CLUSTER_SECRET: `${oldSecret} ${newSecret}` }) },
  { words: 'to the new secret', change: setting({ CLUSTER_SECRET: newSecret }) },
];

export async function roll(
  cluster: RealCluster,
  { change }: Step,
  after: () => Promise<void> = async () => {},
): Promise<void> {
  const leading = Math.max(...cluster.ids);
  for (const id of cluster.ids) {
    await cluster.kill(id, 'SIGTERM');
    change(cluster.node(id));
    cluster.start(id);
    await cluster.ready(id);
    await after();
  }
  await cluster.leads(leading);
}

/** For each node, one digit per peer connection that shows whether it is encrypted. */
export const encrypted = async ({ nodes }: RealCluster): Promise<readonly string[]> =>
  Promise.all(
    nodes.map((node) =>
      until(`${node.id} to be connected with all`, async () => {
        const text = (await node.call('/metrics', { headers: { Accept: 'text/plain' } })).body.toString();
        const found = [...text.matchAll(/^dlog_peer_encrypted\{peer="\d+"\} (\d)$/gm)].map(([, value]) => value);
        return found.length === nodes.length - 1 ? found.join('') : undefined;
      }),
    ),
  );
