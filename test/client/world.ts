/** Clients of a cluster that runs in this process. */
import type { Test } from 'uvu';
import { connect, type Log, type Options } from '../../client/node.ts';
import type { TestCluster, TestClusterOptions, TestNode } from '../../testing/cluster.ts';
import { clusterTests } from '../support/nodeCalls.ts';
import { all } from './outcomes.ts';

export interface Client {
  readonly log: Log<string>;
  readonly notices: string[];
}
export interface ClientOptions extends Options {
  /** The client starts at this node, because the others seem to be down until it has sent its first request. */
  readonly first?: TestNode;
}

export interface World extends Client {
  readonly cluster: TestCluster;
  /** Makes another client, which is closed when the test ends. */
  client(options?: ClientOptions): Client;
  /** Reads the values of a stream or a prefix. */
  values<V>(name: string): Promise<V[]>;
}

export async function withClients(cluster: TestCluster, use: (world: World) => Promise<void>): Promise<void> {
  const logs: Log<string>[] = [];
  let isOver = false;
  const client = ({ first, ...options }: ClientOptions = {}): Client => {
    if (isOver) throw new Error('a client was made after its test had ended, so nobody would close it');
    const notices: string[] = [];
    let hasStarted = first === undefined;
    const { fetch: send = fetch } = options;
    const hiding: typeof fetch = (url, init) => {
      hasStarted ||= !String(url).endsWith('/health');
      const isHidden = !hasStarted && !String(url).startsWith(`${first?.url}/`);
      return isHidden ? Promise.reject(new Error('hidden')) : send(url, init);
    };
    const log = connect(cluster.urls, {
      ...options,
      notice: (text) => notices.push(text),
      ...(first && { fetch: hiding }),
    });
    logs.push(log);
    return { log, notices };
  };
  const own = client();
  const values = async <V>(name: string) => (await all(own.log.stream<V>(name).read())).map(({ value }) => value);
  await use({ ...own, cluster, client, values }).finally(() => {
    isOver = true;
    return Promise.all(logs.map((log) => log.close({ timeoutMs: 0 })));
  });
}

/** Like `clusterTests`, for tests that use the client. */
export function clientTests(suite: Test, options?: TestClusterOptions) {
  const test = clusterTests(suite, options);
  return (name: string, run: (world: World) => Promise<void>, own?: TestClusterOptions): void =>
    test(name, (_, cluster) => withClients(cluster, run), own);
}
