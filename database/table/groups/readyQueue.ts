/**
 * The streams of a group that can be leased, and whose turn it is (R83). The best priority goes first. Within it, the tenants take turns,
 * one lease each. The streams without a tenant count as one tenant, whose name is empty.
 *
 * Only the leader's draft checks limits. It *parks* the queue of a tenant that is at its limit, so that it need not look at that queue again
 * until one of the tenant's leases has changed, or its time has come.
 *
 * Invariants:
 * - A tenant queue that has streams is either parked or in the turns of its priority. An empty one is in neither, and has no backlog.
 * - `#tenants` has only tenants with lag, leases or ready streams, besides the one without a name.
 */

import type { Lamport } from '../../../protocol/epoch.ts';
import { invariant } from '../../../protocol/logicalLog.ts';
import { Heap } from '../../collections/heap.ts';
import type { Usage } from '../../schema/groupLimits.ts';
import { defaultPriority, type Routing, type StreamId, worstPriority } from '../../schema/rows.ts';
import { FifoList, TenantQueue, type TenantQueueImage } from './tenantQueue.ts';

export class Tenant implements Usage {
  readonly name: string;
  /** Its tenant queues, by priority. */
  readonly lanes: (TenantQueue | undefined)[] = [];
  lag = 0;
  leased = 0;
  reserved = 0;
  /** While any of its queues is parked, when to look at it again. */
  wakesAt: number | undefined;

  constructor(name: string) {
    this.name = name;
  }
}

export interface ReadyImage {
  readonly tenants: readonly (readonly [name: string, lag: number])[];
  readonly lanes: readonly TenantQueueImage[];
}

export class ReadyQueue {
  size = 0;
  readonly #nameless = new Tenant('');
  readonly #tenants = new Map([['', this.#nameless]]);
  readonly #turns = Array.from({ length: worstPriority + 1 }, () => new FifoList<TenantQueue>());
  readonly #alarms = new Heap<{ readonly tenant: Tenant; readonly at: number }>(
    (a, b) => a.at < b.at,
    ({ tenant, at }) => tenant.wakesAt === at,
  );

  image(): ReadyImage {
    const tenants = Array.from(this.#tenants.values(), ({ name, lag }) => [name, lag] as const);
    return { tenants, lanes: Array.from(this.lanes(), (queue) => queue.image()) };
  }
  load({ tenants, lanes }: ReadyImage): void {
    for (const [name, lag] of tenants) this.tenantOf({ tenant: name }).lag = lag;
    for (const image of lanes) {
      const queue = this.queueOf(image);
      queue.load(image);
      this.size += queue.size;
      this.#turnsOf(queue).add(queue);
    }
  }

  check(): void {
    let size = 0;
    for (const { lanes, wakesAt } of this.#tenants.values())
      for (const queue of lanes) {
        if (!queue) continue;
        queue.check();
        size += queue.size;
        const hasTurn = this.#turnsOf(queue).items.has(queue);
        if (queue.size > 0)
          invariant(hasTurn || wakesAt !== undefined, 'R83', 'a tenant queue is neither parked nor has a turn');
        else invariant(!hasTurn && !queue.backlog, 'R83', 'an empty tenant queue has a turn or a backlog');
      }
    invariant(size === this.size, 'R83', 'a ready queue has miscounted its streams');
  }

  get tenants(): ReadonlyMap<string, Tenant> {
    return this.#tenants;
  }
  /** Call `tidy` after changing what it returns. */
  tenantOf({ tenant: name }: Routing): Tenant {
    if (!name) return this.#nameless;
    const known = this.#tenants.get(name);
    const tenant = known ?? new Tenant(name);
    if (!known) this.#tenants.set(name, tenant);
    return tenant;
  }
  queueOf(routing: Routing): TenantQueue {
    const { name, lanes } = this.tenantOf(routing);
    const { priority = defaultPriority } = routing;
    lanes[priority] ??= new TenantQueue(name, priority);
    return lanes[priority];
  }
  tidy(tenant: Tenant): void {
    if (tenant === this.#nameless || tenant.lag + tenant.leased > 0 || tenant.lanes.some((queue) => queue?.size))
      return;
    tenant.wakesAt = undefined;
    this.#tenants.delete(tenant.name);
  }

  /** The tenant queues that have streams: first in the order of their turns, and then those that are parked. */
  *lanes(): Iterable<TenantQueue> {
    for (const turns of this.#turns) yield* turns.items;
    for (const { lanes, wakesAt } of this.#tenants.values())
      if (wakesAt !== undefined)
        for (const queue of lanes) if (queue?.size && !this.#turnsOf(queue).items.has(queue)) yield queue;
  }
  *[Symbol.iterator](): Iterator<StreamId> {
    for (const queue of this.lanes()) yield* queue;
  }
  /** The tenant queue whose turn it is. */
  get firstQueue(): TenantQueue | undefined {
    for (const turns of this.#turns) if (turns.items.size > 0) return turns.first;
    return undefined;
  }
  get first(): StreamId | undefined {
    return this.firstQueue?.first;
  }
  hasLessUrgentThan(priority: number): boolean {
    return this.#turns.some((turns, each) => each > priority && turns.items.size > 0);
  }

  add(queue: TenantQueue, id: StreamId, isRetry: boolean, place: Lamport): void {
    const before = queue.size;
    queue.add(id, isRetry, place);
    this.size += queue.size - before;
    if (before === 0) this.#turnsOf(queue).add(queue);
  }
  /** A tenant queue that has got a lease goes to the back. */
  remove(queue: TenantQueue, id: StreamId, isLeased: boolean): void {
    queue.remove(id);
    this.size--;
    const turns = this.#turnsOf(queue);
    if (queue.size === 0) turns.remove(queue);
    else if (isLeased && turns.items.size > 1 && turns.remove(queue)) turns.add(queue);
  }

  /** @param until On the stream clock. With Infinity, only a change of the tenant's leases wakes it. */
  park(queue: TenantQueue, until: number): void {
    const tenant = this.tenantOf(queue);
    this.#turnsOf(queue).remove(queue);
    tenant.wakesAt = until;
    if (until < Infinity) this.#alarms.add({ tenant, at: until });
  }
  wake(tenant: Tenant): void {
    if (tenant.wakesAt === undefined) return;
    tenant.wakesAt = undefined;
    for (const queue of tenant.lanes) if (queue?.size) this.#turnsOf(queue).add(queue);
  }
  wakeDue(clock: number): void {
    for (let next = this.#alarms.first; next && next.at <= clock; next = this.#alarms.first) this.wake(next.tenant);
  }
  get nextAlarmAt(): number {
    return this.#alarms.first?.at ?? Infinity;
  }

  #turnsOf({ priority }: TenantQueue): FifoList<TenantQueue> {
    return this.#turns[priority] as FifoList<TenantQueue>;
  }
}
