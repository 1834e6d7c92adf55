/** The Helm release `log` in a namespace of its own: what an operator does to it, and what can be seen of it. */
import { deepStrictEqual } from 'node:assert';
import { isDeepStrictEqual } from 'node:util';
import type { ClusterView } from '../../api/cluster.ts';
import type { Ended } from '../image/ownPodman.ts';
import { getObject, isReady, listObjects, type WithConditions } from './api.ts';
import { apply, waitFor } from './kubernetes.ts';
import { attempt, messageOf, run } from './shell.ts';
import { readAll, Traffic } from './traffic.ts';

type Pod = WithConditions & {
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string };
  readonly status: { readonly containerStatuses?: readonly { readonly restartCount: number }[] };
};

export const idsUpTo = (replicas: number): readonly number[] =>
  Array.from({ length: replicas }, (_, index) => index + 1);

export class Release {
  readonly namespace: string;
  /** The run's temporary folder. */
  readonly folder: string;
  readonly traffic = new Traffic();
  scheme: 'http' | 'https' = 'http';

  constructor(namespace: string, folder: string) {
    this.namespace = namespace;
    this.folder = folder;
  }

  /** Creates the namespace with the strictest Pod Security profile, and makes it the default of kubectl and helm. */
  async createNamespace(): Promise<void> {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: this.namespace, labels } });
    await run(['kubectl', 'config', 'set-context', '--current', `--namespace=${this.namespace}`]);
  }

  /** The address of the Service. Its name resolves to the cluster IP. */
  get url(): string {
    return `${this.scheme}://log.${this.namespace}.svc:8080`;
  }

  urlOf(id: number): string {
    return `${this.scheme}://log-${id}.log-peers.${this.namespace}.svc:8080`;
  }

  async #get<T>(path: string): Promise<T> {
    const found = await getObject<T>(`/api/v1/namespaces/${this.namespace}/${path}`);
    if (found === undefined) throw new Error(`${path} does not exist in the namespace ${this.namespace}`);
    return found;
  }

  async token(): Promise<string> {
    const { data } = await this.#get<{ data: { 'api-token': string } }>('secrets/log-keys');
    return Buffer.from(data['api-token'], 'base64').toString().trim();
  }

  /** Returns the name of the volume that holds a node's data. */
  async volumeOf(id: number): Promise<string> {
    return (await this.#get<{ spec: { volumeName: string } }>(`persistentvolumeclaims/data-log-${id}`)).spec.volumeName;
  }

  pods(): Promise<readonly Pod[]> {
    const selector = 'labelSelector=apps.kubernetes.io/pod-index';
    return listObjects<Pod>(`/api/v1/namespaces/${this.namespace}/pods?${selector}`);
  }

  /** Returns the uid of each pod, in the order of their ids. A pod that is created again gets a new one. */
  async uids(): Promise<readonly string[]> {
    return (await this.pods()).map(({ metadata }) => metadata.uid);
  }

  /** Returns the cluster as a node sees it. Fails if the node does not answer. */
  async view(id = 1): Promise<ClusterView> {
    const headers = { authorization: `Bearer ${await this.token()}` };
    const response = await fetch(`${this.urlOf(id)}/cluster`, { headers, signal: AbortSignal.timeout(30_000) });
    const text = await response.text();
    if (!response.ok) throw new Error(`GET /cluster at log-${id} returned ${response.status}: ${text}`);
    return JSON.parse(text) as ClusterView;
  }

  /** Waits until exactly the pods 1 to `replicas` are ready, and each of them sees a leader and all of them as the voters. */
  async settled(replicas: number): Promise<void> {
    const ids = idsUpTo(replicas);
    await waitFor(`${replicas} ready pods`, async () => {
      const pods = await this.pods();
      return pods.length === replicas && pods.every((pod) => isReady(pod) && !pod.metadata.deletionTimestamp);
    });
    for (const id of ids) {
      let seen = '';
      const agrees = async (): Promise<boolean> => {
        const { nodes, is_changing } = await this.view(id);
        seen = JSON.stringify(nodes);
        const voters = nodes.filter(({ role }) => role === 'votes');
        const areUp = voters.every(({ is_up }) => is_up) && voters.some(({ is_leader }) => is_leader);
        return areUp && !is_changing && isDeepStrictEqual(voters.map((voter) => voter.id).sort(), ids);
      };
      const look = (): Promise<boolean> =>
        agrees().catch((error) => {
          seen = messageOf(error);
          return false;
        });
      await waitFor(`log-${id} to see a leader and the voters ${ids}`, look).catch((error) => {
        throw new Error(`${messageOf(error)}\nIts last answer: ${seen}`);
      });
    }
    const crashed = (await this.pods()).filter(({ status }) => status.containerStatuses?.[0]?.restartCount !== 0);
    deepStrictEqual(
      crashed.map(({ metadata }) => `${metadata.name} has crashed`),
      [],
    );
  }

  /** Waits until the leader has uploaded all that is committed. Returns the name of its timeline. */
  async archived(): Promise<string> {
    const headers = { authorization: `Bearer ${await this.token()}` };
    let timeline = '';
    await waitFor('the archive to catch up', async () => {
      const { nodes, archive } = await this.view();
      const leader = nodes.find(({ is_leader }) => is_leader);
      if (!leader || !archive) return false;
      timeline = archive.timeline;
      const response = await fetch(`${this.urlOf(leader.id)}/health`, { headers, signal: AbortSignal.timeout(30_000) });
      return ((await response.json()) as { archive_lag_seconds?: number }).archive_lag_seconds === 0;
    });
    return timeline;
  }

  /** Asks the Eviction API to remove a pod, as `kubectl drain` does. */
  evict(id: number): Promise<Ended> {
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: `log-${id}` } };
    const path = `/api/v1/namespaces/${this.namespace}/pods/log-${id}/eviction`;
    return attempt(['kubectl', 'create', `--raw=${path}`, '--filename=-'], { input: JSON.stringify(eviction) });
  }

  /** Waits until the PodDisruptionBudget, which lags behind the pods, allows one eviction. */
  async mayEvict(): Promise<void> {
    const path = `/apis/policy/v1/namespaces/${this.namespace}/poddisruptionbudgets/log`;
    await waitFor('the disruption budget to allow one eviction', async () => {
      return (await getObject<{ status: { disruptionsAllowed: number } }>(path))?.status.disruptionsAllowed === 1;
    });
  }

  /** Stops the traffic, and checks that every pod has exactly the messages that were written. */
  async audit(): Promise<string> {
    const written = await this.traffic.finish();
    const ids = idsUpTo((await this.pods()).length);
    for (const id of ids) deepStrictEqual(await readAll(this.urlOf(id), await this.token()), written);
    return `${written.length} messages, each once and in order, on every pod`;
  }

  /** Describes the pods, the recent events and the end of each pod's log, to explain a failure. */
  async describe(): Promise<string> {
    const show = async (lines: number, ...args: readonly string[]): Promise<string> => {
      const { stdout, stderr } = await attempt(['kubectl', '--request-timeout=20s', ...args]);
      return [`$ kubectl ${args.join(' ')}`, ...`${stdout}${stderr}`.split('\n').slice(-lines)].join('\n');
    };
    const parts = [await show(40, 'get', 'pods,pvc,pdb'), await show(30, 'get', 'events', '--sort-by=.lastTimestamp')];
    parts.push(await show(25, 'logs', '--selector=job-name', '--tail=25'));
    for (const { metadata, status } of await this.pods().catch(() => [])) {
      if (status.containerStatuses?.[0]?.restartCount) parts.push(await show(15, 'logs', metadata.name, '--previous'));
      parts.push(await show(25, 'logs', metadata.name));
    }
    return parts.join('\n');
  }

  /** Frees the machine for the next scenario. */
  async remove(): Promise<void> {
    await this.traffic.close();
    await attempt(['kubectl', 'delete', 'namespace', this.namespace, '--wait=false']);
  }
}
