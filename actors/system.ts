/**
 * How the actors of one node speak to each other: by name, in one order.
 *
 * XState delivers depth-first: A sends to B, then to C; when B on that sends to C, C sees B's event first. Several of our
 * rules ("the pipeline hears of a halt before the writer fences") need the order in which things were said. So a node
 * has ONE queue for all events between its actors, timers and ports, first in, first out:
 *
 * A1. If x was sent before y, x is handled before y, whoever sent them to whomever.
 * A2. An actor finishes an event before anybody handles the next; the stack does not grow with a chain of actors.
 *
 * The alternative, "no actor reaches a third by two ways in one turn", would have to be watched in every change. The
 * price is one private method of XState, `system._relay`: its version is pinned exactly, and test/system.test.ts holds A1.
 */
import type { ActorLogic, AnyActorRef, EventObject, Snapshot } from 'xstate';
import type { LinkEvent, Mailboxes, WireEvent } from './events.ts';
import type { NodeId } from './protocol/epoch.ts';

interface Relay {
  _relay(source: AnyActorRef | undefined, target: AnyActorRef, event: EventObject): void;
  get(systemId: string): AnyActorRef | undefined;
}

/** Everything that an actor needs to speak: `self` for the sender's name, `system` for the others'. */
export interface Scope {
  readonly self: unknown;
  readonly system: unknown;
}

export interface Delivery {
  readonly from: string | null;
  readonly to: string;
  readonly event: EventObject;
  /** What the actor was before, and what it is now. */
  readonly before: unknown;
  readonly after: unknown;
  /** Events of all actors that wait behind this one. */
  readonly waiting: number;
}
/** Who hears of every delivery while `delivered` is set: it must change nothing. */
export interface Tap {
  delivered: ((delivery: Delivery) => void) | null;
}
const noTap: Tap = { delivered: null };

/** Puts the queue into a system that has not started yet. `onEvent` sees every delivery: the cheapest trace there is. */
export function deliverInOrder(
  root: { readonly system: unknown },
  onEvent?: (target: string, event: EventObject) => void,
  tap = noTap,
): void {
  const system = root.system as Relay;
  const deliver = system._relay;
  let queue: { from: AnyActorRef | undefined; to: AnyActorRef; next: EventObject }[] = [];
  let draining = false;
  system._relay = (source, target, event) => {
    queue.push({ from: source, to: target, next: event });
    if (draining) return;
    draining = true;
    try {
      for (let i = 0; i < queue.length; i++) {
        const { from, to, next } = queue[i] as (typeof queue)[number];
        onEvent?.(to.id, next);
        const { delivered } = tap;
        const before = delivered && to.getSnapshot();
        deliver(from, to, next);
        if (delivered) {
          const waiting = queue.length - i - 1;
          delivered({ from: from?.id ?? null, to: to.id, event: next, before, after: to.getSnapshot(), waiting });
        }
        if (i === 4095) {
          queue = queue.slice(i + 1); // A long chain must not keep what it has delivered.
          i = -1;
        }
      }
    } finally {
      queue = [];
      draining = false;
    }
  };
}

function relay(scope: Scope, name: string, event: EventObject): void {
  const system = scope.system as Relay;
  const target = system.get(name);
  if (target) system._relay(scope.self as AnyActorRef, target, event);
}

/** Sends to an actor of this node by its name; typed by what that actor takes. */
export function tell<Name extends keyof Mailboxes>(scope: Scope, name: Name, event: Mailboxes[Name]): void {
  relay(scope, name, event);
}
export const tellLink = (scope: Scope, peer: NodeId, event: LinkEvent): void => relay(scope, `link:${peer}`, event);
/** For each frame: a name that is put together anew would be hashed anew. */
const wireNames: string[] = [];
export function tellWire(scope: Scope, peer: NodeId, event: WireEvent): void {
  wireNames[peer] ??= `wire:${peer}`;
  relay(scope, wireNames[peer], event);
}

/** What a service shows of itself, for people. */
export type ServiceSnapshot = Snapshot<unknown> & { readonly context: unknown };

// biome-ignore lint/suspicious/noExplicitAny: XState does not export the type of a system
export type ServiceLogic<Event extends EventObject, Input> = ActorLogic<ServiceSnapshot, Event, Input, any>;

/**
 * A service: an actor that keeps its state in an object of its own and returns the same snapshot, for whatever happens
 * per message or per frame. A statechart's event costs 1.5 to 4 µs, a service's 0.04 µs.
 */
export function service<Event extends EventObject, Input>(
  create: (input: Input, scope: Scope) => { receive(event: Event): void; stop?(): void },
): ServiceLogic<Event, Input> {
  return {
    transition: (snapshot, event) => {
      const actor = snapshot.context as { receive(event: Event): void; stop?(): void };
      if ((event as EventObject).type === 'xstate.stop') {
        actor.stop?.();
        return { ...snapshot, status: 'stopped', error: undefined, output: undefined } as ServiceSnapshot;
      }
      actor.receive(event);
      return snapshot;
    },
    getInitialSnapshot: (scope, input) => ({
      status: 'active',
      output: undefined,
      error: undefined,
      context: create(input, { self: scope.self, system: scope.system }),
    }),
    getPersistedSnapshot: (snapshot) => ({ ...snapshot, context: null }) as unknown as Snapshot<unknown>,
  };
}
