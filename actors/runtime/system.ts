/**
 * The actor runtime: how the actors of one node send events to each other, by name and in a single order.
 *
 * XState delivers events depth-first. Suppose that A sends to B and then to C, and B reacts by sending to C. Then C sees B's
 * event before A's. Several of our rules need events in the order in which they were sent; for example, the pipeline must halt
 * before the writer persists a new promise. So each node has ONE first-in, first-out queue for all events from its actors,
 * timers and ports:
 *
 * - If x was sent before y, then x is handled before y, regardless of sender and receiver.
 * - An actor finishes handling an event before the next one is delivered, so a chain of actors does not grow the stack.
 *
 * The alternative is a rule that no actor may reach another by two paths in one turn, which every change would have to be
 * checked against. The price of the queue is that we override a private XState method, `system._relay`. XState is therefore
 * pinned to an exact version, and test/system.test.ts checks the ordering. That version is installed as `xstate-pinned`, which
 * leaves the name `xstate` to the application's own copy.
 */
import type { ActorLogic, AnyActorRef, EventObject, Snapshot } from 'xstate-pinned';
import type { NodeId } from '../../protocol/epoch.ts';
import type { LinkEvent, Mailboxes, WireEvent } from './events.ts';

interface Relay {
  _relay(source: AnyActorRef | undefined, target: AnyActorRef, event: EventObject): void;
  get(systemId: string): AnyActorRef | undefined;
}

/** What an actor needs to send events: `self` identifies the sender, and `system` looks up the receiver. */
export interface Scope {
  readonly self: unknown;
  readonly system: unknown;
}

export interface Delivery {
  readonly from: string | null;
  readonly to: string;
  readonly event: EventObject;
  /** The receiver's snapshots before and after the event. */
  readonly before: unknown;
  readonly after: unknown;
  /** The number of events still in the queue, for all actors. */
  readonly waiting: number;
}
/** A hook that sees every delivery while `delivered` is set. It must not affect the actors. */
export interface Tap {
  delivered: ((delivery: Delivery) => void) | null;
}
const noTap: Tap = { delivered: null };

/** Installs the queue in a system that has not started yet. `onEvent` is a cheap way to trace every delivery. */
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
          queue = queue.slice(i + 1); // Free the delivered events during a long chain.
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

/** Sends an event to one of this node's actors. The actor's name determines which event types are allowed. */
export function tell<Name extends keyof Mailboxes>(scope: Scope, name: Name, event: Mailboxes[Name]): void {
  relay(scope, name, event);
}
export const tellLink = (scope: Scope, peer: NodeId, event: LinkEvent): void => relay(scope, `link:${peer}`, event);
/** Cached because this runs for every frame, and a newly built string would have to be hashed each time. */
const wireNames: string[] = [];
export function tellWire(scope: Scope, peer: NodeId, event: WireEvent): void {
  wireNames[peer] ??= `wire:${peer}`;
  relay(scope, wireNames[peer], event);
}

/** The snapshot of a service actor. Its context is the service's state object, which is exposed for monitoring. */
export type ServiceSnapshot = Snapshot<unknown> & { readonly context: unknown };

// biome-ignore lint/suspicious/noExplicitAny: XState does not export the type of a system
export type ServiceLogic<Event extends EventObject, Input> = ActorLogic<ServiceSnapshot, Event, Input, any>;

/**
 * Turns a plain object into a service actor, which mutates its own state and always returns the same snapshot. We use services
 * for everything that happens per message or per frame: an event costs 0.04 µs, compared with 1.5 to 4 µs in a statechart.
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
