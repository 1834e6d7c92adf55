/** What the tests of replicas share. */
import type { Test } from 'uvu';
import type { Log, LogError, Logic, Replica } from '../../../client/node.ts';
import type { TestCluster, TestClusterOptions } from '../../../testing/cluster.ts';
import { until, untilTrue } from '../../support/waiting.ts';
import { all } from '../outcomes.ts';
import { type Client, clientTests, type World } from '../world.ts';

export const account: Logic<number, number> = {
  initial: 0,
  reduce: (sum, amount) => sum + amount,
  accepts: (sum, amount) => sum + amount >= 0,
};
export const ones = (count: number): number[] => Array(count).fill(1);
export const valuesIn = async <V>(log: Log<string>, name: string): Promise<V[]> =>
  (await all(log.stream<V>(name).read())).map(({ value }) => value);
export function failure(replica: Replica<number, number>): Promise<LogError> {
  const errors: Error[] = [];
  replica.subscribe(
    () => {},
    (error) => errors.push(error),
  );
  return until('the replica to fail', () => errors[0] as LogError | undefined);
}
export const brief = ({ code, outcome }: LogError): string => `${code} ${outcome}`;

/** A client whose requests a test can watch and disturb. */
export interface Watched extends Client {
  /** The status of each append that was answered. */
  readonly appends: number[];
  /** While this is set, long polls are held back until `resume`, so that replicas fall behind. */
  isHolding: boolean;
  readonly held: (() => void)[];
  resume(): void;
  /** Runs once, in place of the next append's request. */
  onAppend?: ((send: () => Promise<Response>) => Promise<Response>) | undefined;
}

function watched({ client: connect }: World): Watched {
  const client: Watched = {
    appends: [],
    isHolding: false,
    held: [],
    resume: () => {
      client.isHolding = false;
      for (const release of client.held) release();
    },
    ...connect({
      fetch: async (url, init) => {
        if (client.isHolding && String(url).includes('long-poll'))
          await new Promise<void>((release) => {
            client.held.push(release);
            init?.signal?.addEventListener('abort', () => release());
          });
        if (!String(url).includes('/v1/append')) return fetch(url, init);
        const { onAppend = (send) => send() } = client;
        client.onAppend = undefined;
        const response = await onAppend(() => fetch(url, init));
        client.appends.push(response.status);
        return response;
      },
    }),
  };
  return client;
}

/** Opens a replica that learns of new events only when a send makes it catch up, or after `client.resume()`. */
export async function stale<S, E>(client: Watched, stream: string, logic: Logic<S, E>): Promise<Replica<S, E>> {
  client.isHolding = true;
  const replica = await client.log.state(stream, logic);
  await untilTrue('a long poll', () => client.held.length > 0);
  return replica;
}

type ReplicaTest = (log: Log<string>, client: () => Watched, cluster: TestCluster) => Promise<void>;

/** Like `clientTests`, with clients that the test can watch. */
export function replicaTests(suite: Test, options?: TestClusterOptions) {
  const test = clientTests(suite, options);
  return (name: string, run: ReplicaTest, own?: TestClusterOptions): void =>
    test(name, (world) => run(world.log, () => watched(world), world.cluster), own);
}
