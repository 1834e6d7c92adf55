/**
 * Duplicate nodes: handles two processes that run as the same node, because a data directory was copied or a NODE_ID was used
 * twice (R25a).
 *
 * A peer that both processes dial detects them (link.ts), keeps the one that connected first, and notifies every node it can
 * reach.
 *
 * The second process stops participating as soon as it is notified. Its data is as old as the copy, so its promises and
 * acknowledgements could contradict those of the first process. It stays out until it is restarted. Its disk is also marked as
 * damaged (R-D3), so that it then votes only after its log matches a leader's.
 *
 * No peer ever dials a copy of the lowest id at a new address. So that copy goes undetected, and only reports that it has no majority.
 */

import type { NodeId } from '../../protocol/epoch.ts';
import type { Clock, LogLines } from '../ports.ts';
import type { DuplicateNodesEvent } from '../runtime/events.ts';
import { send } from '../runtime/post.ts';
import { type Scope, type ServiceLogic, service, tell } from '../runtime/system.ts';
import type { DuplicateNode } from '../status.ts';

export interface DuplicateNodesInput {
  readonly self: NodeId;
  /** The peers that have a link. The set can grow later. */
  readonly peers: ReadonlySet<NodeId>;
  readonly clock: Clock;
  readonly log: LogLines;
}

/** How long a duplicate stays reported. While the second process runs, it redials about once a second. */
const recentMs = 15_000;

export class DuplicateNodes {
  readonly #input: DuplicateNodesInput;
  readonly #scope: Scope;
  readonly #known = new Map<NodeId, { readonly duplicate: DuplicateNode; readonly until: number }>();

  constructor(input: DuplicateNodesInput, scope: Scope) {
    this.#input = input;
    this.#scope = scope;
  }

  /** The recently seen duplicates of this node and of other nodes. */
  get known(): readonly DuplicateNode[] {
    const now = this.#input.clock.now();
    return [...this.#known.values()].flatMap(({ duplicate, until }) => (until >= now ? [duplicate] : []));
  }

  receive(event: DuplicateNodesEvent): void {
    if (event.type === 'double.found') {
      const { duplicate } = event;
      this.#note(duplicate);
      for (const peer of this.#input.peers) send(this.#scope, peer, { kind: 'doubled', ...duplicate, toSecond: false });
      return;
    }
    const { node, first, second, toSecond } = event.frame;
    this.#note({ node, first, second }, toSecond);
    if (!toSecond) return;
    tell(this.#scope, 'formation', { type: 'voice.lost', peers: [...this.#input.peers] });
    tell(this.#scope, 'writer', { type: 'voice.lost' });
  }

  #note(duplicate: DuplicateNode, forGood = false): void {
    const { node, first, second } = duplicate;
    const isNews = !this.known.some((known) => known.node === node);
    const until = forGood ? Number.POSITIVE_INFINITY : this.#input.clock.now() + recentMs;
    this.#known.set(node, { duplicate, until: Math.max(until, this.#known.get(node)?.until ?? 0) });
    if (!isNews) return;
    const words =
      `two processes run as node ${node}: the first at ${first}, the second at ${second}. The second is ignored. ` +
      'Stop one of them. If you stop the first, restart the second';
    this.#input.log.write('error', 'two_processes', words, { node, first, second });
  }
}

export const duplicateNodes: ServiceLogic<DuplicateNodesEvent, DuplicateNodesInput> = service(
  (input: DuplicateNodesInput, scope) => new DuplicateNodes(input, scope),
);
