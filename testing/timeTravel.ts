/**
 * Implements `advance()` of the test kit: settle, jump to the next due moment, and repeat.
 *
 * Only the jumps count towards `ms`. The real time that handlers take comes on top, so a chain of delays that add up to `ms` ends in time.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { StreamsView } from '../actors/facade.ts';
import type { GroupRequest } from '../actors/protocol/groups/requests.ts';
import { rangeBelow } from '../actors/protocol/streams/streamMap.ts';
import { LogError } from '../client/errors.ts';
import type { Session } from '../client/types.ts';
import type { TestCluster } from './cluster.ts';

/** How long we wait for handlers that make no progress, in real time. */
const patienceMs = 2_000;
const maxAdvanceMs = 100 * 365 * 86_400_000;

type Consume = Session<unknown>['consume'];
/** A lease by its number, or a group by its name if it has ready streams or does not exist yet. */
type Work = number | string;

export class TimeTravel {
  readonly #cluster: TestCluster;
  readonly #consumers = new Set<{ readonly group: string }>();
  /** The leases whose handlers are running. */
  readonly #running = new Set<number>();
  /** What this call of `advance` has stopped waiting for, until its handler returns. */
  readonly #stalled = new Set<Work>();
  #handled = 0;

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
  }

  /** Wraps `consume`, so that `advance` waits for its consumers. */
  watching(consume: Consume): Consume {
    return (group, options, handle) => {
      const watched: typeof handle = async (message) => {
        this.#running.add(message.lease);
        try {
          return await handle(message);
        } finally {
          this.#running.delete(message.lease);
          for (const work of [message.lease, group]) this.#stalled.delete(work);
          this.#handled++;
        }
      };
      const consumer = consume(group, options, typeof handle === 'function' ? watched : handle);
      const entry = { group };
      this.#consumers.add(entry);
      consumer.done.catch(() => {}).then(() => this.#consumers.delete(entry));
      return consumer;
    };
  }

  async advance(ms: number): Promise<void> {
    if (typeof ms !== 'number' || !(ms >= 0 && ms <= maxAdvanceMs))
      throw new TypeError(`advance takes a number of milliseconds from 0 to 100 years, not the ${typeof ms} ${ms}`);
    this.#stalled.clear();
    await this.#settle();
    for (let leftMs = Math.ceil(ms); leftMs > 0; await this.#settle()) {
      if (this.#running.size > 0) await this.#extendLeases();
      const stepMs = Math.max(0, Math.min(leftMs, this.#nextDueMs));
      this.#cluster.jump(stepMs);
      leftMs -= stepMs;
    }
  }

  get #view(): StreamsView {
    const node = this.#cluster.node(1);
    const view = node.isRunning ? node.parts.facade.streams.view() : undefined;
    if (view?.kind === 'view') return view;
    throw new LogError('CLOSED', 'the test log was closed; await advance() before you call close()');
  }

  /** The time until the next timer is due or the next back-off ends. */
  get #nextDueMs(): number {
    const { table, wallClock } = this.#view;
    let [{ dueAt } = { dueAt: Infinity }] = table.timers.inTurn();
    for (const { held } of table.groups.all)
      for (const { isBackingOff, backoff } of held.values())
        if (isBackingOff && backoff) dueAt = Math.min(dueAt, backoff.until);
    return dueAt - wallClock.now();
  }

  *#work(): Iterable<Work> {
    for (const { group: name } of this.#consumers) {
      const group = this.#view.table.groups.named(name);
      if (!group || group.readyCount > 0) yield name;
      for (const { lease } of group?.held.values() ?? []) if (lease) yield lease.number;
    }
  }

  async #settle(): Promise<void> {
    for (let seen = '', seenAt = 0; ; await sleep(1)) {
      const { table } = this.#view;
      const { lastId, lastIndex, commitIndex } = this.#cluster.node(1).parts.facade.status();
      const work = [...this.#work()].filter((each) => !this.#stalled.has(each));
      if (work.length === 0 && this.#nextDueMs > 0 && commitIndex === lastIndex) return;
      // Not every commit is progress: a worker goes on renewing the lease of a handler that hangs.
      const progress = `${this.#handled} ${lastId} ${table.streams.totalsOf(rangeBelow('')).count}`;
      if (progress !== seen) [seen, seenAt] = [progress, performance.now()];
      else if (performance.now() > seenAt + patienceMs) for (const each of work) this.#stalled.add(each);
    }
  }

  /** A worker would renew its leases during the time that we skip. So we renew them for longer than any jump. */
  async #extendLeases(): Promise<void> {
    const write = (head: GroupRequest) =>
      this.#cluster.node(1).parts.facade.streams.write([{ head, messages: [] }], { timeoutMs: patienceMs });
    const writes: GroupRequest[] = [];
    for (const { row, held } of this.#view.table.groups.all)
      for (const { lease, stream, offset, count } of held.values()) {
        if (!lease || !this.#running.has(lease.number)) continue;
        const put = { kind: 'putGroup', name: row.name, streams: row.streams, isFromNow: false } as const;
        writes.push(
          { ...put, settings: { ...row, leaseMs: 2 * maxAdvanceMs } },
          { kind: 'renew', group: row.id, receipt: { stream, offset, count, lease: lease.number } },
          { ...put, settings: row },
        );
      }
    await Promise.all(writes.map(write));
  }
}
