/** Follows how long streams live through the committed log (I38). The stream ledger shows it every operation before the table applies it. */

import { slackMsOf } from '../../../database/decide/streams/expiry.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import type { StreamId, StreamRow } from '../../../database/schema/rows.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import type { Lamport } from '../../../protocol/epoch.ts';
import type { Invariants } from '../../support/invariants.ts';
import { type Logging, maxClockRate } from '../groups/ledger.ts';

export class LifetimeLedger {
  readonly counts = { truncations: 0, madeKept: 0, idleDeletions: 0 };
  /** The last time at which each stream was truncated, or changed to one that is not kept. */
  readonly releasedAt = new Map<StreamId, Lamport>();
  readonly #table: StreamTable;
  readonly #invariants: Pick<Invariants, 'check'>;
  /** When the leader appended the last use of each stream, in real milliseconds, and the wall time of its last write. */
  readonly #usedAt = new Map<StreamId, number>();
  readonly #writtenAt = new Map<StreamId, number>();
  /** For each deletion, the wall time since which its stream had been idle. */
  readonly #idleSince = new Map<Lamport, number>();

  constructor(table: StreamTable, invariants: Pick<Invariants, 'check'>) {
    this.#table = table;
    this.#invariants = invariants;
  }

  observe({ head }: Step<Operation>, { at, appendedAt, isOwn }: Logging): void {
    if (!('id' in head)) return;
    const row = this.#table.get(head.id);
    if ('usedAt' in head) this.#usedAt.set(head.id, appendedAt);
    if (head.kind === 'append') this.#writtenAt.set(head.id, head.time);
    const keeps = head.kind === 'change' ? head.settings.keep : head.kind === 'append' && head.keeps;
    if (keeps && !row?.settings.keep) this.counts.madeKept++;
    // The leader logs the size of dead letters in a truncation that removes nothing.
    if (head.kind === 'truncate' && isOwn && head.cut.count === row?.cut.count) return;
    if (head.kind === 'truncate') this.counts.truncations++;
    if (head.kind === 'truncate' || (head.kind === 'change' && !keeps)) this.releasedAt.set(head.id, at);
    if (head.kind !== 'delete' || !row) return;
    if (isOwn) this.#checkExpiry(row, appendedAt - (this.#usedAt.get(row.id) ?? 0));
    else if (!this.#lags(row)) this.#idleSince.set(at, this.#writtenAt.get(row.id) ?? 0);
  }

  /** A client was notified that the deletion at `at` found its stream idle since that wall time. */
  checkIdle(at: Lamport, since: number): void {
    this.counts.idleDeletions++;
    const wasIdle = (this.#idleSince.get(at) ?? Number.POSITIVE_INFINITY) <= since;
    this.#invariants.check(wasIdle, 'I38', () => `at ${at}, a stream that was in use is deleted as idle`);
  }

  #lags({ id, name, count }: StreamRow): boolean {
    return this.#table.groups.covering(name).some((group) => group.positionIn(id).count < count);
  }

  /** The slack covers reads that were not reported. Readings of the stream clock are rounded down. */
  #checkExpiry({ id, settings }: StreamRow, unusedMs: number): void {
    const seconds = settings.ttlSeconds ?? Number.POSITIVE_INFINITY;
    const isDue = unusedMs + 1 >= (seconds * 1000 + slackMsOf(seconds)) / maxClockRate;
    const words = (): string => `stream ${id} expires early, ${Math.round(unusedMs)} ms into its ${seconds} s to live`;
    this.#invariants.check(isDue, 'I38', words);
  }
}
