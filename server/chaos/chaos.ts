/**
 * Executes a node's fault injection requests. If the cluster script started this node, it forwards them to that script. Otherwise
 * it can only inject faults into this node.
 *
 * A request that the cluster script does not answer within `replyTimeoutMs` is reported as refused, although it may have taken effect.
 */

import type { ActiveFault } from '../../api/live/protocol.ts';
import type { Chaos, ChaosOrder } from '../../http/chaos.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Logger } from '../logging/logger.ts';
import type { CuttableLinks } from './cuttableLinks.ts';
import { Faults } from './faults.ts';
import { isToNode, type ToCluster, type ToNode } from './messages.ts';

const replyTimeoutMs = 5_000;
/** The delay before a node kills or pauses itself, so that the response can still be sent. */
const beforeItMs = 50;

export interface NodeChaosOptions {
  readonly nodeId: NodeId;
  readonly links: CuttableLinks;
  readonly logger: Pick<Logger, 'write'>;
  /** Flushes the log file synchronously, so that it records who requested a kill. */
  readonly flushLog: () => void;
}

export class NodeChaos implements Chaos {
  /** True once the cluster script has announced itself. An IPC channel alone proves nothing, since any parent can provide one. */
  supervised = false;
  readonly #options: NodeChaosOptions;
  readonly #own: Faults;
  readonly #listeners = new Set<() => void>();
  readonly #asked = new Map<number, (why: string | undefined) => void>();
  #active: readonly ActiveFault[] = [];
  #asks = 0;

  constructor(options: NodeChaosOptions) {
    this.#options = options;
    this.#own = this.#makeOwn();
    process.on('message', (message: unknown) => {
      if (isToNode(message)) this.#receive(message);
    });
  }

  active(): readonly ActiveFault[] {
    return this.#active;
  }
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
  async order(order: ChaosOrder): Promise<string | undefined> {
    if (order.what === 'kill') this.#options.flushLog();
    return this.supervised ? this.#ask(order) : this.#own.order(order);
  }

  #ask(order: ChaosOrder): Promise<string | undefined> {
    const ask = ++this.#asks;
    const message: ToCluster = { type: 'chaos.order', ask, order };
    return new Promise((resolve) => {
      const done = (why: string | undefined): void => {
        clearTimeout(late);
        this.#asked.delete(ask);
        resolve(why);
      };
      const late = setTimeout(() => done('the cluster script did not answer'), replyTimeoutMs);
      this.#asked.set(ask, done);
      process.send?.(message, undefined, undefined, (error) => {
        if (error) done('the cluster script has exited');
      });
    });
  }

  #receive(message: ToNode): void {
    const { links, logger } = this.#options;
    switch (message.type) {
      case 'chaos.answer':
        return this.#asked.get(message.ask)?.(message.why ?? undefined);
      case 'chaos.active':
        this.supervised = true;
        return this.#setActive(message.active);
      case 'chaos.cut': {
        const { peer, cut } = message;
        logger.write('warn', 'chaos_cut', `the link to ${peer} is cut, ${cut}`, { peer });
        return links.cut(peer, cut);
      }
      case 'chaos.mend': {
        const { peer } = message;
        logger.write('warn', 'chaos_mended', `the link to ${peer} is restored`, { peer });
        return links.mend(peer);
      }
    }
  }

  #setActive(active: readonly ActiveFault[]): void {
    this.#active = active;
    for (const listener of this.#listeners) listener();
  }

  /** Without a supervisor, a node can kill itself, pause itself, and cut its own links. */
  #makeOwn(): Faults {
    const { nodeId, links, logger } = this.#options;
    const other = (node: NodeId): string | undefined =>
      node === nodeId ? undefined : `this node cannot do that to ${node}: only npm start can`;
    return new Faults({
      revives: false,
      kill: (node) => other(node) ?? soon(() => process.kill(process.pid, 'SIGKILL')),
      revive: (node) => other(node) ?? `${node} is already running`,
      pause: (node, ms) => other(node) ?? soon(() => blockFor(ms)),
      resume: () => {},
      cut: (node, peer, oneWay) => {
        const isOwn = node === nodeId || (peer === nodeId && !oneWay);
        if (!isOwn) return other(node);
        links.cut(node === nodeId ? peer : node, oneWay ? 'outgoing' : 'both ways');
        return undefined;
      },
      mend: (node, peer) => links.mend(node === nodeId ? peer : node),
      changed: (active) => this.#setActive(active),
      say: (line) => logger.write('warn', 'chaos', line),
    });
  }
}

const soon = (act: () => void): undefined => {
  setTimeout(act, beforeItMs);
};

/** A process that sends itself SIGSTOP cannot resume itself. Blocking the event loop has the same effect. */
function blockFor(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
