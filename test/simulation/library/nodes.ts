/** A simulated cluster whose nodes have their real HTTP servers. It also follows the leases through the committed log. */

import type { NodeId } from '../../../actors/protocol/epoch.ts';
import type { Batch } from '../../../actors/protocol/formats/batch.ts';
import type { Position } from '../../../actors/protocol/groups/rows.ts';
import { streamWritesOf } from '../../../actors/protocol/streams/logged.ts';
import type { Operation } from '../../../actors/protocol/streams/operations.ts';
import type { Step } from '../../../actors/protocol/streams/steps.ts';
import type { CommitAdvanced } from '../../../actors/runtime/events.ts';
import { createHttpServer, type HttpServer } from '../../../http/server.ts';
import { type ClusterOptions, type Ending, SimulatedCluster } from '../../support/simulatedCluster.ts';
import type { Link, Server } from './link.ts';
import { Host } from './scheduler.ts';

/** A lease that has run out, or has been withdrawn. */
export interface LostLease {
  readonly stream: string;
  /** The name of the worker's process. */
  readonly worker: string;
  readonly grantedAt: number;
  readonly endedAt: number;
  readonly isWithdrawn?: true;
}

export interface NodesWatch {
  granted(): void;
  logged?(head: Operation): void;
  wrote?(steps: readonly Step<Operation>[]): void;
  ranOut(lease: LostLease): void;
  /** An append has finished the stream of this lease. */
  withdrawn?(lease: LostLease): void;
  ended(id: NodeId, how: Ending): void;
}

/** No real port is opened. */
const firstPort = 8000;

export class Nodes {
  readonly cluster: SimulatedCluster;
  readonly urls: readonly string[];
  readonly links = new Set<Link>();
  readonly #watch: NodesWatch;
  readonly #running = new Map<NodeId, { readonly host: Host; http?: HttpServer; isLeaving?: true }>();
  readonly #streamNames = new Map<number, string>();
  readonly #leases = new Map<string, { readonly worker: string; readonly grantedAt: number }>();
  #commit = 0;

  constructor(options: ClusterOptions, watch: NodesWatch) {
    this.#watch = watch;
    this.cluster = new SimulatedCluster({
      ...options,
      watch: {
        began: (id) => this.#began(id),
        ended: (id, how) => this.#ended(id, how),
        event: (_, target, event) => {
          if (target === 'ingress' && event.type === 'commit.advanced')
            for (const batch of (event as unknown as CommitAdvanced).batches) this.#committed(batch);
        },
      },
    });
    this.urls = this.cluster.nodes.map((id) => `http://127.0.0.1:${firstPort + id}`);
  }

  serverAt(port: number): Server | undefined {
    const { host, http, isLeaving } = this.#running.get(port - firstPort) ?? {};
    return host && http && !isLeaving ? { host, accept: (end) => http.server.emit('connection', end) } : undefined;
  }

  /** Brings the nodes' wall clocks, which begin up to 100 seconds ahead of the application's, to within a third of a second. */
  narrowSkew(): void {
    for (const id of this.cluster.nodes) this.cluster.jumpWall(id, -0.997 * this.cluster.wallSkewOf(id));
  }

  /** Ends a node as SIGTERM does: it drains its clients, and then transfers leadership. */
  stop(id: NodeId): void {
    const node = this.#running.get(id);
    if (!node || node.isLeaving) return;
    node.isLeaving = true;
    node.host.soon(() => void node.http?.leave().then(() => this.cluster.stop(id)));
  }

  #began(id: NodeId): void {
    const host = new Host(this.cluster.processOf(id));
    const { facade } = this.cluster.node(id);
    const log = {
      write: (_level: string, event: string, message: string, { stack }: { stack?: unknown } = {}) => {
        if (event === 'http_bug') this.cluster.invariants.report('I15', `${stack ?? message}`);
      },
    };
    this.#running.set(id, { host });
    host.soon(() => this.#running.set(id, { host, http: createHttpServer({ node: facade, log, port: 0 }) }));
  }

  /** After a power cut, the clients get no reset. */
  #ended(id: NodeId, how: Ending): void {
    const host = this.#running.get(id)?.host;
    this.#running.delete(id);
    for (const { connections } of this.links)
      for (const connection of connections)
        if (connection.server === host && how !== 'power') connection.resetBy('server');
    this.#watch.ended(id, how);
  }

  #committed(batch: Batch): void {
    if (batch.endIndex <= this.#commit) return;
    this.#commit = batch.endIndex;
    for (const { tag, steps } of batch.type === 'streams' ? streamWritesOf(batch.copy()) : []) {
      this.#watch.wrote?.(steps);
      for (const { head } of steps) {
        this.#watch.logged?.(head);
        if (head.kind === 'append') this.#streamNames.set(head.id, head.name);
        if (head.kind === 'position') this.#placed(head.position, tag.origin === 0);
      }
      for (const { head } of steps) if (head.kind === 'append' && head.finish) this.#finished(head.id, head.name);
    }
  }

  #finished(id: number, stream: string): void {
    for (const [key, lease] of this.#leases) {
      if (!key.endsWith(` ${id}`)) continue;
      this.#leases.delete(key);
      this.#watch.withdrawn?.({ ...lease, stream, endedAt: this.cluster.clock.now(), isWithdrawn: true });
    }
  }

  #placed({ group, stream, lease }: Position, isByLeader: boolean): void {
    const key = `${group} ${stream}`;
    const known = this.#leases.get(key);
    const now = this.cluster.clock.now();
    if (!lease) this.#leases.delete(key);
    else if (!known) {
      this.#leases.set(key, { worker: lease.worker, grantedAt: now });
      this.#watch.granted();
    }
    if (known && !lease && isByLeader)
      this.#watch.ranOut({ ...known, stream: this.#streamNames.get(stream) ?? '', endedAt: now });
  }
}
