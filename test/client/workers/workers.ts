/** Workers whose calls a test can see and intercept. */
import type { Test } from 'uvu';
import type { Append, Delivery } from '../../../client/node.ts';
import type { TestClusterOptions } from '../../../testing/cluster.ts';
import { callAt } from '../../support/nodeCalls.ts';
import { untilTrue } from '../../support/waiting.ts';
import { type ClientOptions, clientTests, type World } from '../world.ts';

export const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

interface Request {
  /** `claim`, `renew`, `ack` or `fail`. */
  readonly action: string;
  readonly body: { appends: Append[]; error?: string };
  readonly key: string | null;
}
type Intercept = (request: Request, send: () => Promise<Response>) => Promise<Response>;

/** A client that records its calls to groups, without the retries of those that have a key. */
export function aWorker({ client }: World, { intercept, ...options }: ClientOptions & { intercept?: Intercept } = {}) {
  const requests: Request[] = [];
  const recording: typeof fetch = (url, init) => {
    const [, action] = /\/v1\/groups\/[^/]+\/(\w+)/.exec(String(url)) ?? [];
    if (!action || !init?.body) return fetch(url, init);
    const key = new Headers(init?.headers).get('idempotency-key');
    const request = { action, key, body: JSON.parse(String(init?.body)) };
    if (!key || !requests.some((earlier) => earlier.key === key)) requests.push(request);
    return intercept ? intercept(request, () => fetch(url, init)) : fetch(url, init);
  };
  const sent = (name: string) => requests.filter(({ action }) => action === name);
  return { ...client({ ...options, fetch: recording }), sent };
}

interface Status {
  readonly lag: number;
  readonly leased: number;
  readonly lease_ms: number;
  readonly backoff_ms: number;
  readonly tries: number;
  readonly behind: readonly { worker: string | null; failures: number; error?: string }[];
}

function withGroups(world: World) {
  const status = async (group: string) =>
    (await callAt(world.cluster.node(2), `/v1/groups/${group}`)).json as unknown as Status;
  const drained = (group: string) => untilTrue(`${group} to catch up`, async () => (await status(group)).lag === 0);
  return { ...world, ...aWorker(world), status, drained };
}
/** Like `clientTests`, for tests of workers. */
export function workerTests(suite: Test, options?: TestClusterOptions) {
  const test = clientTests(suite, options);
  return (name: string, run: (world: ReturnType<typeof withGroups>) => Promise<void>, own?: TestClusterOptions): void =>
    test(name, (world) => run(withGroups(world)), own);
}

/** A promise that the test resolves. */
export function aGate<T = void>() {
  const { promise: opened, resolve: open } = Promise.withResolvers<T>();
  return { open, opened };
}
export const copyTo =
  (stream: string) =>
  ({ value }: Delivery<unknown>): Append[] => [{ stream, values: [value] }];
