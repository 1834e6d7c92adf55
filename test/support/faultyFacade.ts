/** Wraps the facade of a real node, so that a test can see its calls, inject errors and hold responses back. */
import type {
  AppendRequest,
  CommitListener,
  MetricsReading,
  NodeFacade,
  OrderOutcome,
  ReadRequest,
  RequestError,
  RequestErrorCode,
  ViewListener,
} from '../../actors/facade.ts';
import type { SeenView, Wanted } from '../../actors/observation.ts';
import type { ClusterStatus, NodeStatus } from '../../actors/status.ts';
import { bodyHashOf, keyIn } from '../../protocol/dedup/keys.ts';
import type { Order } from '../../protocol/membership/changes.ts';

export const requestError = (code: RequestErrorCode, more: Partial<RequestError> = {}): RequestError => ({
  kind: 'trouble',
  code,
  outcome: 'not_done',
  detail: `${code} by order of the test`,
  ...more,
});

class Controls {
  /** What the HTTP layer has asked for. A run is listed as one append per message. */
  readonly appends: AppendRequest[] = [];
  readonly reads: ReadRequest[] = [];
  readonly orders: Order[] = [];
  readonly listeners = new Set<CommitListener>();
  readonly watchers = new Map<ViewListener, Wanted>();
  readCalls = 0;
  bytesRead = 0;

  writeError: RequestError | undefined;
  readError: RequestError | undefined;
  /** Fails only linearizable reads. */
  confirmError: RequestError | undefined;
  /** Refuses every write before its body is read. */
  refusing: RequestError | null = null;
  /** Thrown by appends, to simulate a bug. */
  bug: Error | undefined;
  /** Called just before each append, which it can fail. Runs are then split into single appends. */
  judge: ((request: AppendRequest) => RequestError | undefined) | undefined;
  /** Answers admin requests in place of the node. */
  orderOutcome: OrderOutcome | undefined;
  /** Reads of earlier ids first wait for `bucket`, and fail if it resolves to an error. */
  archivedBefore = 0;
  bucket: (id: number) => Promise<RequestError | undefined> = async () => undefined;
  statusPatch: Partial<NodeStatus> = {};
  metricsPatch: Partial<MetricsReading> = {};
  clusterPatch: Partial<ClusterStatus> = {};

  /** While this is set, appends wait for `release`. */
  holding = false;
  /** While this is set, subscribers get only the views that the test passes to `show`. */
  holdingViews = false;
}
export type FaultyFacade = NodeFacade & Controls & { release(): void; show(...views: readonly SeenView[]): void };

/** Changes the facade in place, because the node's HTTP server already uses it. */
export function injectFaults(facade: NodeFacade): FaultyFacade {
  const real = { ...facade };
  const node = Object.assign(facade, new Controls());
  const held: (() => void)[] = [];
  const submit = async <T>(requests: readonly AppendRequest[], write: () => Promise<T>): Promise<T> => {
    for (const request of requests) node.appends.push(request);
    if (node.bug) throw node.bug;
    if (node.holding) await new Promise<void>((resolve) => held.push(resolve));
    return write();
  };
  const append = async (request: AppendRequest) => node.writeError ?? node.judge?.(request) ?? real.append(request);
  const { write } = real.streams;
  node.streams.write = async (...args) => node.writeError ?? write(...args);

  return Object.assign(node, {
    release: () => {
      node.holding = false;
      for (const go of held.splice(0)) go();
    },
    show: (...views) => {
      for (const listener of node.watchers.keys()) listener(views);
    },
    append: (request) => submit([request], () => append(request)),
    appendRun: (run) => {
      const { session, first, ...shared } = run;
      const singles = run.contents.map((content, i) => {
        const key = { key: keyIn({ session, first }, i), bodyHash: bodyHashOf([content]) };
        return { ...shared, contents: [content], key };
      });
      return submit(singles, () =>
        node.writeError || node.judge ? Promise.all(singles.map(append)) : real.appendRun(run),
      );
    },
    writeRefusal: (bytes) => node.refusing ?? real.writeRefusal(bytes),
    readPoint: async (request) => {
      node.reads.push(request);
      return node.readError ?? ((request.linearizable && node.confirmError) || real.readPoint(request));
    },
    isArchived: (id) => id < node.archivedBefore || real.isArchived(id),
    read: async (afterId, upToId, maxBytes) => {
      node.readCalls++;
      const failure = afterId < upToId && afterId + 1 < node.archivedBefore && (await node.bucket(afterId + 1));
      const batches = failure || (await real.read(afterId, upToId, maxBytes));
      if (!('kind' in batches)) for (const { bytes } of batches) node.bytesRead += bytes.length;
      return batches;
    },
    order: async (order) => {
      node.orders.push(order);
      return node.orderOutcome ?? real.order(order);
    },
    status: () => ({ ...real.status(), ...node.statusPatch }),
    metrics: () => ({ ...real.metrics(), ...node.metricsPatch }),
    cluster: () => ({ ...real.cluster(), ...node.clusterPatch }),
    onCommit: (listener) => {
      const end = real.onCommit(listener);
      node.listeners.add(listener);
      return () => {
        node.listeners.delete(listener);
        end();
      };
    },
    watch: (wanted, listener) => {
      const watching = real.watch(wanted, (views) => node.holdingViews || listener(views));
      node.watchers.set(listener, wanted);
      return {
        want: (other) => {
          node.watchers.set(listener, other);
          watching.want(other);
        },
        end: () => {
          node.watchers.delete(listener);
          watching.end();
        },
      };
    },
  } satisfies Partial<FaultyFacade>);
}
