/** Follows finished streams through the committed log, with a model of its own (I28, I38). It sees each operation before the table does. */

import type { FinishLimits } from '../../../database/schema/finish.ts';
import type { GroupRow, Position } from '../../../database/schema/groupRows.ts';
import type { AppendOperation, Operation } from '../../../database/schema/operations.ts';
import type { StreamId } from '../../../database/schema/rows.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import type { Lamport } from '../../../protocol/epoch.ts';
import type { Invariants } from '../../support/invariants.ts';
import { type Logging, maxClockRate } from '../groups/ledger.ts';

const graceMs = 5_000;

/** A stream that exists, and has been finished at least once. */
interface Finished {
  readonly id: StreamId;
  readonly name: string;
  /** The Lamport time of its last finish, and when the leader appended that, in real milliseconds. */
  readonly at: Lamport;
  readonly appendedAt: number;
  /** The wall time of its last finish, and of its last write. */
  readonly finishedAt: number;
  writtenAt: number;
  /** Null once a message has followed. */
  limits: FinishLimits | null;
  /** The limits to which its queue has been raised since it finished (R103). */
  raisedTo: FinishLimits[];
}

const folderOf = ({ name }: Finished): string => name.replace(/[^/]*$/, '');

/** The queue in which the stream would be a job's record. */
const queueOf = ({ name }: Finished): string | undefined =>
  /^jobs\/([^/]+)\/(?!(?:sequences|schedules|progress|attempts)\/)/.exec(name)?.[1];

const limitOf = ({ limits, raisedTo }: Finished, name: keyof FinishLimits): number =>
  Math.max(...[limits, ...raisedTo].map((each) => each?.[name] ?? Number.POSITIVE_INFINITY));

export class FinishLedger {
  readonly counts = { finishes: 0, leasesFinished: 0, cleanedByAge: 0, cleanedByCount: 0 };
  readonly #table: StreamTable;
  readonly #invariants: Pick<Invariants, 'report'>;
  readonly #finished = new Map<StreamId, Finished>();
  /** Every finish of a stream with this name, and the stream's tail at that time. */
  readonly #history = new Map<string, { readonly at: Lamport; readonly tail: Lamport }[]>();

  constructor(table: StreamTable, invariants: Pick<Invariants, 'report'>) {
    this.#table = table;
    this.#invariants = invariants;
  }

  /** Whether the stream has ever been finished. Such a stream has no time to live in a simulation. */
  has(id: StreamId): boolean {
    return this.#finished.has(id);
  }

  observe({ head, messages }: Step<Operation>, logging: Logging): void {
    if (head.kind === 'append') this.#appended(head, messages.length, logging);
    if (head.kind === 'position') this.#checkLease(head.position, logging.at);
    if (head.kind === 'group') this.#noteRaise(head.row, logging.at);
    if (head.kind === 'ungroup')
      for (const job of this.#jobsOf(this.#table.groups.get(head.id)?.row.name)) job.raisedTo = [];
    if (head.kind !== 'delete') return;
    const stream = this.#finished.get(head.id);
    if (stream && logging.isOwn) this.#checkCleanup(stream, head.time, logging);
    this.#finished.delete(head.id);
  }

  /** I28. A worker got this message, and not as a replayed letter. */
  checkDelivery(stream: string, offset: Lamport, lease: Lamport): void {
    const finish = this.#history.get(stream)?.findLast(({ at }) => at < lease);
    if (finish && offset <= finish.tail)
      this.#invariants.report(
        'I28',
        `lease ${lease} delivers ${offset}, although ${stream} was finished at ${finish.at}`,
      );
  }

  /** The streams that a leader with this wall time must clean up. */
  overdueAt(wallNow: number): string[] {
    return [...this.#finished.values()]
      .filter((stream) => this.#isTooOld(stream, wallNow) || (this.#isSurplus(stream) && !this.#isRestoring(stream)))
      .filter((stream) => !this.#isBusy(stream))
      .map(({ name }) => name);
  }

  #jobsOf(queue: string | undefined): Finished[] {
    return queue === undefined ? [] : [...this.#finished.values()].filter((stream) => queueOf(stream) === queue);
  }
  #noteRaise({ name, queue }: GroupRow, at: Lamport): void {
    if (queue?.raises?.at(-1)?.at === at) for (const job of this.#jobsOf(name)) job.raisedTo.push(queue.keep);
  }
  #isRestoring(stream: Finished): boolean {
    const phase = this.#table.groups.named(queueOf(stream) ?? '')?.row.queue?.phase;
    return phase === 'suspended' || phase === 'restored';
  }

  #appended(append: AppendOperation, messages: number, { at, appendedAt, steps }: Logging): void {
    const { id, name, time, finish } = append;
    const known = this.#finished.get(id);
    if (known) known.writtenAt = time;
    if (known && messages > 0) known.limits = null;
    if (!finish) return;
    this.#finished.set(id, {
      id,
      name,
      at,
      appendedAt,
      finishedAt: time,
      writtenAt: time,
      limits: finish,
      raisedTo: [],
    });
    const tail = messages > 0 ? at + messages : append.previous;
    this.#history.set(name, [...(this.#history.get(name) ?? []), { at, tail }]);
    this.counts.finishes++;
    if (steps.length === 1 && this.#table.groups.all.some(({ held }) => held.get(id)?.lease))
      this.counts.leasesFinished++;
  }

  /** The group ledger checks that an acknowledgement belongs to the lease in the table. */
  #checkLease({ group, stream, lease }: Position, at: Lamport): void {
    const finishedAt = this.#finished.get(stream)?.at ?? 0;
    const number = (lease ?? this.#table.groups.get(group)?.held.get(stream)?.lease)?.number;
    if (number !== undefined && number < finishedAt)
      this.#invariants.report(
        'I28',
        `at ${at}, lease ${number} is valid, although its stream was finished at ${finishedAt}`,
      );
  }

  /** The grace may end by the wall clock or by the leader's monotonic one, whose readings are rounded down. */
  #checkCleanup(stream: Finished, wallNow: number, { at, appendedAt }: Logging): void {
    const wrong = (words: string): void =>
      this.#invariants.report('I38', `at ${at}, ${stream.name} is cleaned up ${words}`);
    if (!stream.limits) return wrong('although a message follows its finish');
    if (this.#isBusy(stream)) return wrong('although it has a timer, a pause or a waiting replay');
    const isTooOld = this.#isTooOld(stream, wallNow);
    if (!isTooOld && !this.#isSurplus(stream)) return wrong('within its limits');
    const ms = Math.max(wallNow - stream.finishedAt, (appendedAt - stream.appendedAt) * maxClockRate + 1);
    if (ms < graceMs) return wrong(`${Math.round(ms)} ms after its finish`);
    this.counts[isTooOld ? 'cleanedByAge' : 'cleanedByCount']++;
  }

  #isTooOld(stream: Finished, wallNow: number): boolean {
    return wallNow - stream.writtenAt >= Math.max(graceMs, limitOf(stream, 'keepSeconds') * 1000);
  }
  #isSurplus(stream: Finished): boolean {
    const max = limitOf(stream, 'keepStreams');
    const isRun = ({ id }: Finished): boolean => this.#table.get(id)?.job?.isRun === true;
    const isLater = (other: Finished): boolean =>
      other.at > stream.at &&
      limitOf(other, 'keepStreams') === max &&
      folderOf(other) === folderOf(stream) &&
      isRun(other) === isRun(stream);
    return [...this.#finished.values()].filter(isLater).length >= max;
  }
  #isBusy({ id }: Finished): boolean {
    const { timers, groups } = this.#table;
    return (
      timers.hasAny(id) || groups.all.some(({ held, letters }) => held.get(id)?.isPaused || letters.waiting.has(id))
    );
  }
}
