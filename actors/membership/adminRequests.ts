/**
 * Admin requests: sends cluster-wide requests, such as a membership change, to the leader and returns its answer (R28).
 *
 * - Requests are idempotent: a later leader sees what has already been done. They are retried until answered, so a leader
 *   change does not lose them.
 * - Each request has a nonce that is unique across restarts, because a leader may still hold a request from an earlier boot.
 * - Each request is settled exactly once. If its deadline passes first, the outcome is unknown.
 */

import type { NodeId } from '../../protocol/epoch.ts';
import type { OrderAnswer } from '../../protocol/formats/frames.ts';
import type { Order } from '../../protocol/membership/changes.ts';
import type { OrderOutcome } from '../facade.ts';
import type { Clock } from '../ports.ts';
import type { AdminRequestsEvent } from '../runtime/events.ts';
import { send } from '../runtime/post.ts';
import { type Scope, type ServiceLogic, service, tell } from '../runtime/system.ts';
import { Wake } from '../runtime/wake.ts';

export interface AdminRequestsInput {
  readonly self: NodeId;
  readonly boot: number;
  readonly clock: Clock;
}

interface Pending {
  readonly order: Order;
  readonly settle: (outcome: OrderOutcome) => void;
  readonly deadlineAt: number;
}

/** A change takes two round trips to a majority, and a leadership transfer may happen between them. */
const requestTimeoutMs = 15_000;
const askAgainMs = 250;
/** Each boot gets its own range of nonces, larger than it can use up. No leader holds a request until the ranges wrap around. */
const noncesPerBoot = 2 ** 32;
const bootsApart = 2 ** 20;

export class AdminRequests {
  readonly #input: AdminRequestsInput;
  readonly #scope: Scope;
  readonly #pending = new Map<number, Pending>();
  readonly #wake: Wake;
  #leader: NodeId | null = null;
  #nonce: number;

  constructor(input: AdminRequestsInput, scope: Scope) {
    this.#input = input;
    this.#scope = scope;
    this.#nonce = (input.boot % bootsApart) * noncesPerBoot;
    this.#wake = new Wake(input.clock, () => tell(scope, 'council', { type: 'order.due' }));
  }

  receive(event: AdminRequestsEvent): void {
    const { clock } = this.#input;
    switch (event.type) {
      case 'order.given': {
        const nonce = ++this.#nonce;
        this.#pending.set(nonce, {
          order: event.order,
          settle: event.settle,
          deadlineAt: clock.now() + requestTimeoutMs,
        });
        this.#ask(nonce, event.order);
        return this.#wake.by(clock.now() + askAgainMs);
      }
      case 'leader.changed':
        this.#leader = event.leader;
        for (const [nonce, { order }] of this.#pending) this.#ask(nonce, order);
        return;
      case 'told.received':
        return this.#answered(event.frame.nonce, event.frame.answer);
      case 'order.answered':
        return this.#answered(event.nonce, event.answer);
      case 'order.due':
        return this.#retryOrExpire();
    }
  }
  stop(): void {
    this.#wake.cancel();
  }

  #ask(nonce: number, order: Order): void {
    if (this.#leader === this.#input.self) tell(this.#scope, 'pipeline', { type: 'order.asked', nonce, order });
    else if (this.#leader !== null) send(this.#scope, this.#leader, { kind: 'ask', nonce, order });
  }

  #answered(nonce: number, answer: OrderAnswer): void {
    const pending = this.#pending.get(nonce);
    if (!pending || answer.kind === 'notLeader') return; // The request is retried with the next leader.
    this.#pending.delete(nonce);
    pending.settle(answer);
  }

  /** Expires overdue requests and resends the rest, which may have been lost with a connection. The leader ignores duplicates. */
  #retryOrExpire(): void {
    const now = this.#input.clock.now();
    for (const [nonce, { order, settle, deadlineAt }] of this.#pending) {
      if (now < deadlineAt) this.#ask(nonce, order);
      else {
        this.#pending.delete(nonce);
        settle({ kind: 'unknown' });
      }
    }
    if (this.#pending.size > 0) this.#wake.by(now + askAgainMs);
  }
}

export const adminRequests: ServiceLogic<AdminRequestsEvent, AdminRequestsInput> = service(
  (input: AdminRequestsInput, scope) => new AdminRequests(input, scope),
);
