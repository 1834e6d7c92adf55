/**
 * Finds the shortcuts in the committed log, and checks each against its rules (L40, L42, L43, L44).
 *
 * A shortcut is a position that follows an append to its stream in the same write. With a lease it is a `take` (R98), and without one it
 * moves the group past the append (R99).
 */

import { sliceMs } from '../../../../client/common/limits.ts';
import type { Message } from '../../../../client/workflows/messages.ts';
import { covers, type GroupRow, type Position } from '../../../../database/schema/groupRows.ts';
import type { AppendOperation } from '../../../../database/schema/operations.ts';
import type { LoggedWrite } from '../../../../database/table/committed.ts';
import type { EndedLease } from '../leases.ts';
import { type Journal, retryMs } from '../promises.ts';
import { workflowName } from './parcels.ts';
import { narrowTokens, type Shop } from './shop.ts';

/** The worker's time slice begins when a lease has arrived, and its last write has yet to be committed. */
const travelMs = 500;

/** A stream that is not finished. Only one group covers it. */
interface Stream {
  readonly name: string;
  readonly tenant: string | undefined;
  count: number;
  position?: Position;
  /** When the group has last granted a lease in its turn: this one, or one of those that have led to it. */
  chainBeganAt?: number;
}

/** An append of the current write. */
interface Appended {
  readonly head: AppendOperation;
  readonly messages: readonly Buffer[];
}

const isReady = ({ count, position }: Stream): boolean =>
  !position || (position.count < count && !position.lease && !position.isBackingOff);

export class ShortcutRules {
  readonly #journal: Journal;
  readonly #shop: Shop;
  readonly #groups = new Map<number, GroupRow>();
  readonly #streams = new Map<number, Stream>();
  /** The numbers of the leases that writes have taken. */
  readonly #taken = new Set<number | undefined>();

  constructor(journal: Journal, shop: Shop) {
    this.#journal = journal;
    this.#shop = shop;
  }

  /** Call it for each committed write. */
  wrote({ steps }: LoggedWrite): void {
    const appends = new Map<number, Appended>();
    const first = steps[0]?.head;
    const settled = first?.kind === 'position' ? this.#streams.get(first.position.stream) : undefined;
    for (const { head, messages } of steps) {
      if (head.kind === 'group') this.#groups.set(head.row.id, head.row);
      else if (head.kind === 'delete') this.#streams.delete(head.id);
      else if (head.kind === 'append') this.#appended(head, messages.length);
      else if (head.kind === 'position') this.#placed(head.position, appends, settled);
      if (head.kind === 'append' && messages.length > 0) appends.set(head.id, { head, messages });
    }
  }

  #appended({ id, name, settings, earlier, finish }: AppendOperation, length: number): void {
    if (settings) this.#streams.set(id, { name, tenant: settings.tenant, count: 0 });
    const stream = this.#streams.get(id);
    if (stream) stream.count = earlier + length;
    if (finish) this.#streams.delete(id);
  }

  /** `settled` is the stream whose lease the write has ended. */
  #placed(position: Position, appends: ReadonlyMap<number, Appended>, settled: Stream | undefined): void {
    const stream = this.#streams.get(position.stream);
    const append = appends.get(position.stream);
    if (!stream) return;
    if (position.lease && !stream.position?.lease) stream.chainBeganAt = this.#journal.now;
    if (append) {
      const group = this.#groups.get(position.group) as GroupRow;
      if (group.isPaused || group.limits)
        this.#journal.report(
          'L42',
          `a write to ${stream.name} has a shortcut, although its group is paused or limited`,
        );
      if (!position.lease) this.#checkPass(stream, append);
      else {
        this.#countTake(position, group, appends, settled);
        this.#checkTurn(stream, position, group, appends, settled);
      }
    }
    stream.position = position;
  }

  #checkPass({ name, position }: Stream, { head, messages }: Appended): void {
    const journal = this.#journal;
    const values: Message[] = messages.map((message) => JSON.parse(`${message}`));
    const record = values.at(-1)?.$step;
    const report = (what: string): void => journal.report('L40', `the group was moved past ${what} in ${name}`);
    journal.counts.stepsHandled++;
    if ((position?.count ?? 0) < head.earlier || position?.lease) report('a message of an earlier write');
    else if (values.some(({ $failed, $probe }) => $failed ?? $probe)) report('a failure or a probe');
    else if (!record) report('an event without a step');
    else if (record.deferredAfter !== undefined) report('a deferred step');
    else if (record.status === 'done' && this.#shop.plan.finishedTtlSeconds) report('the last step');
    if (head.earlier === 0 && narrowTokens.some((token) => name.startsWith(`${workflowName}/${token.name}`)))
      journal.report('L44', `the start of ${name} has moved the group, although its token may not write the states`);
  }

  #countTake(
    { lease }: Position,
    { queue }: GroupRow,
    appends: ReadonlyMap<number, Appended>,
    settled: Stream | undefined,
  ): void {
    const { counts } = this.#journal;
    const [first] = appends.values();
    this.#taken.add(lease?.number);
    if (queue) counts.takenByAdds++;
    else if (settled) counts.takenAfterTasks++;
    else if (first?.head.earlier === 0) counts.takenByStarts++;
  }

  /** Tenants take turns, so only the older work of the stream's own tenant must come first. */
  #checkTurn(
    stream: Stream,
    { lease }: Position,
    { streams, queue }: GroupRow,
    appends: ReadonlyMap<number, Appended>,
    settled: Stream | undefined,
  ): void {
    const journal = this.#journal;
    const [, older] =
      [...this.#streams].find(
        ([id, other]) =>
          !appends.has(id) && other.tenant === stream.tenant && covers(streams, other.name) && isReady(other),
      ) ?? [];
    if (!older) return;
    const beganAt = queue ? undefined : settled?.chainBeganAt;
    const words = `${lease?.worker} has taken ${stream.name} ahead of ${older.name}`;
    if (beganAt === undefined) return journal.report('L42', words);
    const ms = Math.round(journal.now - beganAt);
    const { machine } = journal.lifeOf(`${lease?.worker}`);
    stream.chainBeganAt = beganAt;
    journal.counts.takenOutOfTurn++;
    if (ms > sliceMs + travelMs && journal.aftermaths(machine, beganAt).length === 0)
      journal.report('L42', `${words}, ${ms} ms after its instance had its turn`);
  }

  /**
   * A fault may lose the response that brings a taken lease. The repeat of the write then brings it, or releases it. So such a
   * lease runs out only if its process has ended or given up, or has not recovered from the fault by then.
   */
  ranOut({ stream, worker, position, grantedAt, renewedAt, end }: EndedLease): void {
    const journal = this.#journal;
    if (!this.#taken.has(position.lease?.number) || renewedAt > grantedAt) return;
    const { machine, killedAt, abortsAt } = journal.lifeOf(worker);
    const hasGivenUp = (killedAt ?? abortsAt) !== undefined || (this.#shop.gaveUpAt.get(worker) ?? 0) > grantedAt;
    // A cut connection is opened again at once. Later cuts do not hold the repeat up, because they come after other responses.
    const isHeldUp = journal
      .aftermaths(machine, grantedAt, end.at)
      .some(({ kind }) => kind === 'delay' || (kind === 'cut' && end.at - grantedAt < retryMs));
    const isDown = journal.aftermaths(machine, end.at - travelMs, end.at).some(({ kind }) => kind !== 'cut');
    if (!hasGivenUp && !isHeldUp && !isDown)
      journal.report('L43', `${stream} has waited until the lease that ${worker} had taken ran out`);
  }
}
