/**
 * Follows consumer groups through the committed log. It checks their leases (I28, I29, I38), and collects what each group did with each
 * stream for the history checkers. The stream ledger owns it, and shows it every operation before the table applies it.
 */

import { covers, type GroupId, type GroupRow, type Position } from '../../../database/schema/groupRows.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import type { StreamId, StreamRow } from '../../../database/schema/rows.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import type { Lamport } from '../../../protocol/epoch.ts';
import type { Consumption, Trace } from '../../history/groupCheckers.ts';
import type { StreamMessage } from '../../history/streamHistory.ts';
import type { Invariants } from '../../support/invariants.ts';
import { rowsOf } from '../../support/streamRows.ts';

/** A result names its message as a dead letter does. */
export const resultsOf = (group: string): string => `results/${group}`;
interface Letter {
  readonly stream: string;
  readonly offset?: string;
  readonly lost?: number;
}

/** The circumstances of an operation. */
export interface Logging {
  readonly at: Lamport;
  /** When the leader appended it, in milliseconds. */
  readonly appendedAt: number;
  /** Whether the leader made it by itself. */
  readonly isOwn: boolean;
  /** The whole write. */
  readonly steps: readonly Step<Operation>[];
}

/** How many messages a finish has passed shows only once the traces before it are counted. */
interface FinishTrace {
  readonly kind: 'finish';
  readonly tail: Lamport;
}

function countedTraces(traces: Progress['traces'], offsets: readonly Lamport[]): Trace[] {
  let covered = 0;
  return traces.map((trace) => {
    const counted: Trace =
      trace.kind === 'finish'
        ? { kind: 'finished', count: offsets.filter((offset) => offset <= trace.tail).length - covered }
        : trace;
    covered += 'count' in counted ? counted.count : 1;
    return counted;
  });
}

interface Progress {
  readonly group: GroupRow;
  readonly stream: StreamRow;
  readonly traces: (Trace | FinishTrace)[];
  position: Lamport;
  /** When the current lease was granted or last renewed, in milliseconds. */
  renewedAt: number;
  /** The offset of the last truncated message when the newest lease was granted. */
  cut: Lamport;
  ending?: 'deleted' | 'expired';
}

function pass(progress: Progress, tail: Lamport): void {
  progress.traces.push({ kind: 'finish', tail });
  progress.position = tail;
}

export const isDeadLetter = (head: Operation | undefined): boolean =>
  head?.kind === 'append' && head.name.startsWith('dead/');

type Place = Pick<Position, 'group' | 'stream' | 'offset' | 'count'>;
const keyOf = ({ group, stream, offset, count }: Place): string => `${group} ${stream} ${offset} ${count}`;

/** The leader measures a lease by its own clock, which may run this much too fast (../plan.ts). */
export const maxClockRate = 1.05;

export class GroupLedger {
  readonly #table: StreamTable;
  readonly #invariants: Pick<Invariants, 'report' | 'historyStart'>;
  readonly #progress = new Map<`${GroupId} ${StreamId}`, Progress>();
  readonly #fromNow = new Set<GroupId>();
  /** For the time of each `position` operation, the lease that it granted, renewed or ended. */
  readonly #leases = new Map<Lamport, Lamport | undefined>();
  /** The positions that the operator has asked to restore. */
  readonly #restored = new Set<string>();
  /** The tail of each stream when it was last finished. */
  readonly #finishedTo = new Map<StreamId, Lamport>();
  readonly counts = {
    leases: 0,
    leasesRunOut: 0,
    leasesPostponed: 0,
    positionsRestored: 0,
    results: 0,
    deadLetters: 0,
    lossNotes: 0,
  };

  constructor(table: StreamTable, invariants: Pick<Invariants, 'report' | 'historyStart'>) {
    this.#table = table;
    this.#invariants = invariants;
  }

  observe({ head, messages }: Step<Operation>, logging: Logging): void {
    const { groups } = this.#table;
    if (head.kind === 'position') this.#placed(head.position, logging);
    if (head.kind === 'group' && head.isFromNow) this.#fromNow.add(head.row.id);
    const [first] = logging.steps;
    const isReplay = first?.head.kind === 'position' && first.head.finished; // letterLedger.ts follows those.
    if (head.kind === 'append' && !isReplay) this.#appended(head.name, messages);
    if (head.kind === 'append' && head.finish)
      this.#finished(head.id, messages.length > 0 ? logging.at + messages.length : head.previous);
    if (head.kind === 'ungroup')
      for (const each of this.#progress.values()) if (each.group.id === head.id) each.ending ??= 'deleted';
    const deleted = head.kind === 'delete' && this.#table.get(head.id);
    if (deleted)
      for (const { row } of groups.covering(deleted.name))
        this.#progressOf(row, deleted).ending = logging.isOwn ? 'expired' : 'deleted';
  }

  expectRestored(place: Place): void {
    this.#restored.add(keyOf(place));
  }

  /** The log does not show what the operator has asked for, so a ledger that replays it must take that over. */
  expectRestoredAs(earlier: GroupLedger): void {
    for (const key of earlier.#restored) this.#restored.add(key);
  }

  /** I28. A worker was notified that its claim, or its call with a receipt of this lease, was done at the time `at`. */
  checkAnswer(lease: Lamport, at: Lamport): void {
    if (this.#leases.get(at) === lease) return;
    const logged = this.#leases.has(at) ? `the lease was ${this.#leases.get(at) ?? 'over'}` : 'that is not committed';
    this.#invariants.report('I28', `a call for lease ${lease} was done at ${at}, but ${logged}`);
  }

  /** `messages` has those of every stream that has existed. */
  consumptions(messages: ReadonlyMap<StreamId, readonly StreamMessage[]>): Consumption[] {
    for (const { row: group } of this.#table.groups.all)
      for (const row of rowsOf(this.#table))
        if (!row.isDeleted && covers(group.streams, row.name)) this.#progressOf(group, row);
    return [...this.#progress.values()].map(({ group, stream, traces, position, ending }) => {
      const after = Math.max(stream.id, this.#fromNow.has(group.id) ? group.id : 0);
      const offsets = (covers(group.streams, stream.name) ? (messages.get(stream.id) ?? []) : [])
        .map(({ offset }) => offset)
        .filter((offset) => offset > after);
      const names = { group: `${group.name} (${group.id})`, stream: `${stream.name} (${stream.id})` };
      return { ...names, offsets, position, traces: countedTraces(traces, offsets), ...(ending && { ending }) };
    });
  }

  #placed(next: Position, { at, appendedAt, isOwn, steps }: Logging): void {
    const wrong = (invariant: 'I28' | 'I29', words: string): void =>
      this.#invariants.report(invariant, `at ${at}, in stream ${next.stream} of group ${next.group}, ${words}`);
    const group = this.#table.groups.get(next.group);
    const stream = this.#table.get(next.stream);
    if (!group || !stream || stream.isDeleted) return wrong('I28', 'a position is set after a deletion');
    const { lease, count, failures, isPaused, isBackingOff } = group.positionIn(stream.id);
    const progress = this.#progressOf(group.row, stream);
    if (next.lease && next.lease.number !== (lease?.number ?? at))
      wrong('I28', `lease ${next.lease.number} is valid, although the current one was ${lease?.number ?? 'over'}`);
    const mayBeRestored = group.row.isPaused && !lease && !next.lease && !isOwn && this.#restored.has(keyOf(next));
    if (next.count > count && mayBeRestored) {
      this.counts.positionsRestored++;
      progress.traces.push({ kind: 'restored', count: next.count - count });
    } else if (isBackingOff === 'forLetter' && next.count !== count) {
      if (!isOwn || next.count !== count + 1 || !isDeadLetter(steps[1]?.head))
        wrong('I28', `a dying position moves from ${count} to ${next.count} messages, but not with its letter (R90)`);
    } else if (next.count !== count && (next.count < count || !lease || next.lease || isOwn))
      wrong('I28', `the position moves from ${count} to ${next.count} messages, but not by an acknowledgement`);
    if (next.lease && !lease && (isPaused || group.row.isPaused)) wrong('I28', 'a lease is granted during a pause');
    if (next.lease?.sharing === 'alone' && lease?.sharing !== 'alone' && (isPaused || group.row.isPaused))
      wrong('I28', 'a lease is confirmed during a pause');
    if (next.isBackingOff === 'forArchive' && !isBackingOff) {
      this.counts.leasesPostponed++;
      if (!lease || next.failures !== failures) wrong('I28', 'an outage of the archive counts as a failure (R67)');
    }
    if (isOwn && lease) {
      this.counts.leasesRunOut++;
      if (lease.sharing === 'shared' && next.failures !== failures)
        wrong('I28', `the shared lease ${lease.number} has run out, and that counts as a failure (R70)`);
      const ms = appendedAt - progress.renewedAt;
      if (ms < group.row.leaseMs / maxClockRate)
        wrong('I29', `lease ${lease.number} ran out after ${Math.round(ms)} of its ${group.row.leaseMs} ms`);
    }
    if (next.lease?.number === at) {
      this.counts.leases++;
      progress.cut = stream.cut.offset;
    }
    this.#leases.set(at, (next.lease ?? lease)?.number);
    Object.assign(progress, { position: next.offset, renewedAt: appendedAt });
  }

  #finished(stream: StreamId, tail: Lamport): void {
    this.#finishedTo.set(stream, tail);
    for (const progress of this.#progress.values())
      if (progress.stream.id === stream && !progress.ending) pass(progress, tail);
  }

  #appended(name: string, messages: readonly Buffer[]): void {
    const [, kind, groupName = ''] = /^(results|dead)\/(.*)/.exec(name) ?? [];
    const group = this.#table.groups.named(groupName);
    if (!group) return;
    for (const message of messages) {
      const letter = JSON.parse(message.toString()) as Letter;
      const stream = this.#table.named(letter.stream);
      if (!stream) continue;
      const trace: Trace =
        letter.lost === undefined
          ? { kind: kind === 'dead' ? 'dead' : 'result', offset: Number.parseInt(letter.offset ?? '', 10) }
          : { kind: 'lost', count: letter.lost, start: this.#startOf(stream) };
      const { traces, cut } = this.#progressOf(group.row, stream);
      if (trace.kind !== 'lost' && trace.offset <= cut)
        this.#invariants.report('I38', `group ${groupName} has handled ${trace.offset}, which had been truncated`);
      traces.push(trace);
      this.counts[({ result: 'results', dead: 'deadLetters', lost: 'lossNotes' } as const)[trace.kind]]++;
    }
  }
  #startOf({ settings, cut }: StreamRow): Lamport {
    return Math.max(cut.offset + 1, settings.keep ? 0 : this.#invariants.historyStart('lamport'));
  }

  #progressOf(group: GroupRow, stream: StreamRow): Progress {
    const key = `${group.id} ${stream.id}` as const;
    const known = this.#progress.get(key);
    if (known) return known;
    const progress = { group, stream, traces: [], position: 0, renewedAt: 0, cut: 0 };
    this.#progress.set(key, progress);
    const tail = this.#finishedTo.get(stream.id);
    if (tail !== undefined) pass(progress, tail);
    return progress;
  }
}
