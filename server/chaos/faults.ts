/**
 * Fault injection: tracks which faults are active and when they heal. `FaultInjector` applies them to the processes.
 *
 * - Every injected fault heals after its duration. A node that exited for another reason stays down until it is revived.
 * - A node, or a pair of nodes, has at most one fault of each kind. A new fault replaces the old one.
 */

import type { ActiveFault } from '../../api/live/protocol.ts';
import type { ChaosOrder } from '../../http/chaos.ts';
import type { NodeId } from '../../protocol/epoch.ts';

/** Applies faults. A method that can fail returns the reason, or undefined on success. */
export interface FaultInjector {
  /** Whether there is a supervisor that can restart a killed node. */
  readonly revives: boolean;
  kill(node: NodeId): string | undefined;
  revive(node: NodeId): string | undefined;
  pause(node: NodeId, ms: number): string | undefined;
  resume(node: NodeId): void;
  cut(node: NodeId, peer: NodeId, oneWay: boolean): string | undefined;
  mend(node: NodeId, peer: NodeId): void;
  changed(active: readonly ActiveFault[]): void;
  /** Prints a human-readable line. */
  say(line: string): void;
}

interface Fault {
  readonly fault: ActiveFault;
  readonly oneWay: boolean;
  readonly timer: NodeJS.Timeout | undefined;
}

export class Faults {
  readonly #hands: FaultInjector;
  readonly #faults = new Map<string, Fault>();

  constructor(hands: FaultInjector) {
    this.#hands = hands;
  }

  get active(): readonly ActiveFault[] {
    return [...this.#faults.values()].map(({ fault }) => fault);
  }

  /** Whether a killed node is scheduled to restart. */
  get willRevive(): boolean {
    return this.active.some(({ what, healsAtWallMs }) => what === 'killed' && healsAtWallMs !== null);
  }

  /** The cuts that this node must be notified of when it starts. */
  cutsOf(node: NodeId): readonly { readonly node: NodeId; readonly peer: NodeId; readonly oneWay: boolean }[] {
    return [...this.#faults.values()].flatMap(({ fault: { what, node: end, peer }, oneWay }) =>
      what === 'cut' && peer !== undefined && (end === node || peer === node) ? [{ node: end, peer, oneWay }] : [],
    );
  }

  order(order: ChaosOrder): string | undefined {
    switch (order.what) {
      case 'heal':
        return this.#healOrdered(order.id);
      case 'revive':
        return this.#revive(order.node);
      case 'kill':
        return this.#kill(order.node, order.ms);
      case 'pause':
        return this.#pause(order.node, order.ms);
      case 'cut':
        return this.#cut(order);
    }
  }

  /** Records that a node exited, for whatever reason. It is no longer paused, and it can be revived. */
  ended(node: NodeId): void {
    this.#drop(`pause:${node}`);
    const id = `killed:${node}`;
    const killed = this.#faults.get(id)?.fault;
    if (killed === undefined) this.#add({ id, what: 'killed', node, healsAtWallMs: null });
    // On a busy machine, the restart may fall due before the exit is noticed. That attempt found the node running, so try again.
    else if (killed.healsAtWallMs !== null && killed.healsAtWallMs <= Date.now()) this.#add(killed);
    this.#notify();
  }

  /** Records that a node is running again, whether it was started here or elsewhere. */
  started(node: NodeId): void {
    if (this.#drop(`killed:${node}`)) this.#notify();
  }

  /** Resumes all paused nodes, so that they can shut down, and forgets all faults. */
  resumeAll(): void {
    for (const { fault, timer } of this.#faults.values()) {
      clearTimeout(timer);
      if (fault.what === 'pause') this.#hands.resume(fault.node);
    }
    this.#faults.clear();
  }

  #kill(node: NodeId, ms: number): string | undefined {
    const why = this.#hands.kill(node);
    if (why !== undefined) return why;
    this.#drop(`pause:${node}`);
    const { revives } = this.#hands;
    this.#add({ id: `killed:${node}`, what: 'killed', node, healsAtWallMs: revives ? Date.now() + ms : null });
    this.#hands.say(`chaos: ${node} was killed${revives ? `; it comes back in ${inWords(ms)}` : ''}`);
    this.#notify();
    return undefined;
  }

  #revive(node: NodeId): string | undefined {
    const why = this.#hands.revive(node);
    if (why !== undefined) return why;
    this.#drop(`killed:${node}`);
    this.#hands.say(`chaos: ${node} was restarted`);
    this.#notify();
    return undefined;
  }

  #pause(node: NodeId, ms: number): string | undefined {
    const why = this.#hands.pause(node, ms);
    if (why !== undefined) return why;
    this.#add(healing({ id: `pause:${node}`, what: 'pause', node }, ms));
    this.#hands.say(`chaos: ${node} is paused for ${inWords(ms)}`);
    this.#notify();
    return undefined;
  }

  #cut({ node, peer, ms, oneWay }: Extract<ChaosOrder, { what: 'cut' }>): string | undefined {
    // A two-way cut has the same id from either end.
    const [from, to] = oneWay || node < peer ? [node, peer] : [peer, node];
    const id = oneWay ? `cut:${from}->${to}` : `cut:${from}-${to}`;
    this.#heal(`cut:${Math.min(node, peer)}-${Math.max(node, peer)}`);
    this.#heal(`cut:${node}->${peer}`);
    this.#heal(`cut:${peer}->${node}`);
    const why = this.#hands.cut(from, to, oneWay);
    if (why === undefined) {
      this.#add(healing({ id, what: 'cut', node: from, peer: to }, ms), oneWay);
      const way = oneWay ? `from ${from} to ${to}` : `between ${from} and ${to}`;
      this.#hands.say(`chaos: the link ${way} is cut for ${inWords(ms)}`);
    }
    this.#notify();
    return why;
  }

  #healOrdered(id: string | null): string | undefined {
    if (id !== null && !this.#faults.has(id)) return `there is no active fault ${id}`;
    const whys = (id === null ? [...this.#faults.keys()] : [id]).map((one) => this.#heal(one));
    this.#notify();
    return whys.find((why) => why !== undefined);
  }

  #heal(id: string): string | undefined {
    const found = this.#faults.get(id);
    if (!found) return undefined;
    const { what, node, peer } = found.fault;
    if (what === 'killed') return this.#revive(node);
    this.#drop(id);
    if (what === 'pause') this.#hands.resume(node);
    else if (peer !== undefined) this.#hands.mend(node, peer);
    this.#hands.say(
      what === 'pause' ? `chaos: ${node} was resumed` : `chaos: the link between ${node} and ${peer} is restored`,
    );
    return undefined;
  }

  #add(fault: ActiveFault, oneWay = false): void {
    this.#drop(fault.id); // A new fault replaces the old one.
    const { id, healsAtWallMs } = fault;
    const heal = (): void => {
      const why = this.#heal(id);
      if (why !== undefined) this.#hands.say(`chaos: ${id} could not be healed: ${why}`);
      this.#notify();
    };
    const timer = healsAtWallMs === null ? undefined : setTimeout(heal, healsAtWallMs - Date.now());
    this.#faults.set(id, { fault, oneWay, timer });
  }

  #drop(id: string): boolean {
    clearTimeout(this.#faults.get(id)?.timer);
    return this.#faults.delete(id);
  }

  #notify(): void {
    this.#hands.changed(this.active);
  }
}

const healing = (fault: Omit<ActiveFault, 'healsAtWallMs'>, ms: number): ActiveFault => ({
  ...fault,
  healsAtWallMs: Date.now() + ms,
});

const inWords = (ms: number): string => `${ms / 1000} s`;
