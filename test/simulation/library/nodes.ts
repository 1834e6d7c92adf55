/** A simulated cluster whose nodes have their real HTTP servers. It also follows the leases through the committed log. */

import type { NodeId } from '../../../actors/protocol/epoch.ts';
import type { Batch } from '../../../actors/protocol/formats/batch.ts';
import { streamWritesOf } from '../../../actors/protocol/streams/logged.ts';
import type { Operation } from '../../../actors/protocol/streams/operations.ts';
import type { Step } from '../../../actors/protocol/streams/steps.ts';
import type { CommitAdvanced } from '../../../actors/runtime/events.ts';
import { createHttpServer, type HttpServer } from '../../../http/server.ts';
import { type ClusterOptions, type Ending, SimulatedCluster } from '../../support/simulatedCluster.ts';
import { Leases, type LeaseWatch } from './leases.ts';
import type { Link, Server } from './link.ts';
import { Host } from './scheduler.ts';

export interface NodesWatch extends LeaseWatch {
  logged?(head: Operation): void;
  wrote?(steps: readonly Step<Operation>[]): void;
  ended(id: NodeId, how: Ending): void;
}

/** No real port is opened. */
const firstPort = 8000;

export class Nodes {
  readonly cluster: SimulatedCluster;
  readonly urls: readonly string[];
  readonly links = new Set<Link>();
  readonly leases: Leases;
  readonly #watch: NodesWatch;
  readonly #running = new Map<NodeId, { readonly host: Host; http?: HttpServer; isLeaving?: true }>();
  #commit = 0;

  constructor(options: ClusterOptions, watch: NodesWatch) {
    this.#watch = watch;
    this.leases = new Leases(() => this.cluster.clock.now(), watch);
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
      for (const { head } of steps) this.#watch.logged?.(head);
      this.leases.wrote(steps, tag.origin === 0);
    }
  }
}
