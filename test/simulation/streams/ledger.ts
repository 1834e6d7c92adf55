/**
 * The named streams of the whole committed log, as a node would know them that never restarted or trimmed anything. It ignores
 * checkpoints, because they must not change a complete table. What nodes serve is compared with it (I26, I27).
 *
 * It also tells the history checkers what clients cannot know: when writes without a response took effect, which streams expired,
 * and what a rescue lost.
 */

import { isDeepStrictEqual } from 'node:util';
import type { StreamsView } from '../../../actors/facade.ts';
import { isFollowUp } from '../../../database/schema/loggedWrites.ts';
import type { StreamId } from '../../../database/schema/rows.ts';
import { type LoggedWrite, streamWritesOf } from '../../../database/table/committed.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import type { Index, Lamport, NodeId } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Expiry, StreamMessage } from '../../history/streamHistory.ts';
import type { Invariants } from '../../support/invariants.ts';
import { contentsOf } from '../../support/streamWorld.ts';
import { miscountsOf } from '../../support/tableAudit.ts';
import { tableWithoutSlots } from '../../support/tableReadings.ts';
import { GroupLedger } from '../groups/ledger.ts';
import { LetterLedger } from '../groups/letterLedger.ts';
import { TimerLedger } from '../timers/ledger.ts';
import { FinishLedger } from './finishLedger.ts';
import { LifetimeLedger } from './lifetimeLedger.ts';
import { signatureOfLogged } from './writes.ts';

type WholeRead = Readonly<Record<'id' | 'after' | 'tail' | 'asOf', Lamport>>;

const describe = (table: StreamTable): string => JSON.stringify(contentsOf(table));

/** What follows from the first `batches` of the committed log. */
class Replayed {
  batches = 0;
  /**
   * It has no packed jobs, and gets only the expansion of bulk operations. So the nodes' tables are compared with what
   * those stand for (R96, R97).
   */
  readonly table = tableWithoutSlots();
  /** The table after each batch that may have changed it. */
  readonly tables = [{ index: 0 as Index, contents: describe(this.table) }];
  /** The messages of every stream that has existed, including inherited ones. */
  readonly messages = new Map<StreamId, StreamMessage[]>();
  readonly effects: { readonly signature: string; readonly at: Lamport }[] = [];
  readonly expiries: Expiry[] = [];
  /** The Lamport times between these bounds were skipped by a rescue (R42). */
  readonly lost: { readonly after: Lamport; readonly before: Lamport }[] = [];
  readonly counts = { forks: 0, copies: 0 };
  readonly groups: GroupLedger;
  readonly letters: LetterLedger;
  readonly timers: TimerLedger;
  readonly lifetimes: LifetimeLedger;
  readonly finishes: FinishLedger;

  constructor(invariants: Invariants) {
    this.groups = new GroupLedger(this.table, invariants);
    this.letters = new LetterLedger(invariants);
    this.timers = new TimerLedger(invariants);
    this.lifetimes = new LifetimeLedger(this.table, invariants);
    this.finishes = new FinishLedger(this.table, invariants);
  }

  /** The leader writes many deaths at once. Each is a position and its letter, and is checked as a write of its own (R90). */
  apply(write: LoggedWrite, appendedAt: number, now: number): void {
    if (!isFollowUp(write.tag)) return this.#apply(write, appendedAt, now);
    for (let i = 0, { firstAt } = write; i < write.steps.length;) {
      const steps = write.steps.slice(i, i + (write.steps[i + 1]?.head.kind === 'append' ? 2 : 1));
      this.#apply({ tag: write.tag, steps, firstAt }, appendedAt, now);
      i += steps.length;
      for (const { messages } of steps) firstAt += 1 + messages.length;
    }
  }

  #apply(
    { tag, steps, firstAt }: Pick<LoggedWrite, 'tag' | 'steps' | 'firstAt'>,
    appendedAt: number,
    now: number,
  ): void {
    const [first] = steps;
    if (!first || first.head.kind === 'checkpoint') return;
    const signature = signatureOfLogged(first, this.table);
    const expired = tag.origin === 0 && first.head.kind === 'delete' ? first.head.id : 0;
    // The stream clients know nothing of the streams that get finished.
    const isCleanup = this.finishes.has(expired);
    if (expired > 0 && !isCleanup) this.expiries.push({ id: expired, at: firstAt, noticedAt: now });
    else if (signature) this.effects.push({ signature, at: firstAt });
    const ledgers = [this.groups, this.letters, this.timers, this.finishes, ...(isCleanup ? [] : [this.lifetimes])];
    let at = firstAt;
    for (const { head, messages } of steps) {
      for (const ledger of ledgers)
        ledger.observe({ head, messages }, { at, appendedAt, isOwn: tag.origin === 0, steps });
      if (head.kind === 'copied') this.counts.copies++;
      if (head.kind === 'append') {
        const fork = head.settings?.fork;
        if (fork) this.counts.forks++;
        const inherited = fork && this.messages.get(fork.source)?.filter(({ offset }) => offset <= fork.upTo);
        const all = this.messages.get(head.id) ?? inherited ?? [];
        all.push(...messages.map((message, i) => ({ offset: at + 1 + i, text: message.toString() })));
        this.messages.set(head.id, all);
      }
      at += 1 + messages.length;
    }
    this.table.apply(steps, firstAt);
  }
}

export class StreamLedger {
  readonly #invariants: Invariants;
  readonly #now: () => number;
  /** Every batch of stream writes that any node has appended, by first index and checksum, and when it was first appended. */
  readonly #appended = new Map<string, { readonly writes: readonly LoggedWrite[]; readonly at: number }>();
  /** The last write that each table had when its counts were last recomputed. */
  readonly #auditedTo = new Map<string, Lamport>();
  #replayed: Replayed;
  #rescues = 0;

  constructor(invariants: Invariants, now: () => number) {
    this.#invariants = invariants;
    this.#now = now;
    this.#replayed = new Replayed(invariants);
  }

  appended(batch: Batch): void {
    if (batch.type !== 'streams') return;
    const name = `${batch.baseIndex} ${batch.crc}`;
    if (!this.#appended.has(name)) this.#appended.set(name, { writes: streamWritesOf(batch.copy()), at: this.#now() });
  }

  /** Catches up with the committed log. A rescue may have shortened that log, so it is then replayed from its beginning. */
  get committed(): Replayed {
    const { committedLog, gaps } = this.#invariants;
    if (gaps.length > this.#rescues) {
      this.#rescues = gaps.length;
      const { groups } = this.#replayed;
      this.#replayed = new Replayed(this.#invariants);
      this.#replayed.groups.expectRestoredAs(groups);
    }
    const replayed = this.#replayed;
    for (let batch = committedLog[replayed.batches]; batch; batch = committedLog[++replayed.batches]) {
      // If the rescued log was empty, the rescue's entry is the first.
      const { nextId, endLamport } = committedLog[replayed.batches - 1] ?? { nextId: 1, endLamport: 0 };
      if (batch.firstId > nextId) replayed.lost.push({ after: endLamport, before: batch.baseLamport });
      const appended = this.#appended.get(`${batch.baseIndex} ${batch.crc}`);
      if (!appended) continue;
      for (const write of appended.writes) replayed.apply(write, appended.at, this.#now());
      replayed.tables.push({ index: batch.endIndex, contents: describe(replayed.table) });
    }
    return replayed;
  }

  /** I26 */
  checkTable(whose: string, { table, commitIndex }: Pick<StreamsView, 'table' | 'commitIndex'>): void {
    const miscounts = this.#auditedTo.get(whose) === table.appliedTo ? [] : miscountsOf(table as StreamTable);
    this.#auditedTo.set(whose, table.appliedTo);
    this.#invariants.check(miscounts.length === 0, 'I26', () => `${whose} has miscounted: ${miscounts.join(', ')}`);
    // A node's table may be a few events ahead of the commits that it has announced.
    if (commitIndex > (this.#invariants.committedLog.at(-1)?.endIndex ?? 0)) return;
    const expected = this.committed.tables.findLast(({ index }) => index <= commitIndex)?.contents ?? '{}';
    const found = describe(table as StreamTable);
    // The rows of a draft have not been encoded, so their fields may be in another order.
    if (found === expected || isDeepStrictEqual(JSON.parse(found), JSON.parse(expected))) return;
    const from = Math.max(0, [...found].findIndex((letter, i) => letter !== expected[i]) - 40);
    const [has, needs] = [found, expected].map((contents) => `…${contents.slice(from, from + 120)}…`);
    this.#invariants.report('I26', `at commit ${commitIndex}, ${whose} has ${has} instead of ${needs}`);
  }

  /** I27. `read` is what the node returned for the whole of a stream that was kept at its commit `asOf`. */
  checkKept(node: NodeId, { id, after, tail, asOf }: WholeRead, read: readonly StreamMessage[] | 'gone'): void {
    const { messages, lifetimes } = this.committed;
    if (read === 'gone' && (lifetimes.releasedAt.get(id) ?? 0) > asOf) return;
    const expected = messages.get(id)?.filter(({ offset }) => offset > after && offset <= tail) ?? [];
    this.#invariants.check(
      JSON.stringify(read) === JSON.stringify(expected),
      'I27',
      () =>
        `node ${node} reads the kept stream ${id} as ${read === 'gone' ? read : `${read.length} messages`}, ` +
        `which differs from the ${expected.length} messages that were written to it`,
    );
  }
}
