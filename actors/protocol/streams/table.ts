/**
 * The stream table: a row for each stream, timer, producer, consumer group and position of a group. It is a function of the log, so all
 * nodes with the same commit index have the same table. The leader also keeps a copy that includes its uncommitted entries (R43).
 *
 * A node may start to apply the log anywhere. It skips operations on streams that it does not know, so every row that it has is
 * right. Once it has applied a whole checkpoint, it has every row (R49).
 */
import type { Lamport } from '../epoch.ts';
import type { TakenLetters } from '../groups/letters.ts';
import type { PositionOperation } from '../groups/operations.ts';
import { type Group, GroupTable } from '../groups/table.ts';
import type { AppendOperation, CheckpointedStream, DeleteOperation, Operation } from './operations.ts';
import type { ProducerRow, Settings, StreamId, StreamRow } from './rows.ts';
import { bytesOf, type Step } from './steps.ts';
import { TimerTable } from './timers.ts';

const noProducers: ReadonlyMap<string, ProducerRow> = new Map();

export class StreamTable {
  readonly groups = new GroupTable();
  readonly timers = new TimerTable();
  readonly #rows = new Map<StreamId, StreamRow>();
  readonly #ids = new Map<string, StreamId>();
  readonly #producers = new Map<StreamId, Map<string, ProducerRow>>();
  #producerCount = 0;
  /** The number of forks of each stream that has any. */
  readonly #forks = new Map<StreamId, number>();

  /** The number of rows, including those of deleted streams that still have forks. */
  get size(): number {
    return this.#rows.size;
  }
  get producerCount(): number {
    return this.#producerCount;
  }
  /** All rows, in an order that may differ between nodes. */
  get rows(): Iterable<StreamRow> {
    return this.#rows.values();
  }
  get(id: StreamId): StreamRow | undefined {
    return this.#rows.get(id);
  }
  named(name: string): StreamRow | undefined {
    const id = this.#ids.get(name);
    return id === undefined ? undefined : this.#rows.get(id);
  }
  sourceOf({ settings: { fork } }: StreamRow): StreamRow | undefined {
    return fork ? this.#rows.get(fork.source) : undefined;
  }
  producersOf(id: StreamId): ReadonlyMap<string, ProducerRow> {
    return this.#producers.get(id) ?? noProducers;
  }
  forkCountOf(id: StreamId): number {
    return this.#forks.get(id) ?? 0;
  }

  /** A stream with all the rows that belong to it. */
  whole(row: StreamRow): CheckpointedStream {
    return { row, producers: [...this.producersOf(row.id).values()], positions: this.groups.positionsIn(row) };
  }

  copy(): StreamTable {
    const copy = new StreamTable();
    for (const { row } of this.groups.all) copy.groups.put(row, []);
    for (const letters of this.groups.letters) copy.groups.restoreLetters(letters);
    for (const timer of this.timers) copy.timers.set(timer);
    for (const row of this.rows) copy.#restore(this.whole(row));
    return copy;
  }

  /** Applies the operations of one write, whose first content has the Lamport time `firstAt`. */
  apply(steps: readonly Step<Operation>[], firstAt: Lamport): void {
    let at = firstAt;
    for (const { head, messages } of steps) {
      if (head.kind === 'append') this.#append(head, messages, at);
      else if (head.kind === 'position') this.#place(head);
      else if (head.kind === 'letters') this.#take(head);
      else if (head.kind === 'delete') this.#delete(head);
      else if (head.kind === 'forget') this.#forget(head.id, head.producer);
      else if (head.kind === 'copied') this.#update(head.id, { copy: head.copy });
      else if (head.kind === 'group') this.groups.put(head.row, this.rows, head.isFromNow);
      else if (head.kind === 'ungroup') this.groups.remove(head.id);
      else if (head.kind === 'checkpoint') this.#restoreAll(head);
      at += 1 + messages.length;
    }
  }

  #append(append: AppendOperation, messages: readonly Buffer[], at: Lamport): void {
    const { id, settings, producer } = append;
    if (settings) this.#add(emptyRow(append, settings));
    const row = this.#rows.get(id);
    if (!row) return;
    const hasMessages = messages.length > 0;
    // Every field is named, because spreading the row takes several times as long.
    const appended = {
      id,
      name: row.name,
      settings: row.settings,
      first: row.first === 0 && hasMessages ? at + 1 : row.first,
      tail: hasMessages ? at + messages.length : row.tail,
      count: row.count + messages.length,
      bytes: row.bytes + bytesOf(messages),
      isClosed: append.close,
      isDeleted: row.isDeleted,
      seq: append.seq ?? row.seq,
      copy: row.copy,
    };
    this.#rows.set(id, appended);
    this.groups.appended(appended);
    if (producer) this.#setProducer(id, { ...producer, writtenAt: at });
    for (const { name, dueAt, value } of append.timers)
      if (value === null) this.timers.remove(id, name);
      else this.timers.set({ stream: id, name, dueAt, value, setAt: at });
    if (append.close) this.timers.removeAll(id);
  }

  #delete({ id, removed }: DeleteOperation): void {
    this.#update(id, { isDeleted: true });
    this.#dropProducers(id);
    this.timers.removeAll(id);
    for (const group of this.groups.all) this.#refresh(group, group.forgetLettersOf(id));
    const row = this.#rows.get(id);
    if (row) this.groups.restore(row, []);
    for (const each of removed) this.#remove(each);
  }

  #place({ position, finished }: PositionOperation): void {
    const [group, row] = [this.groups.get(position.group), this.#rows.get(position.stream)];
    if (finished) group?.letters.finish(finished);
    if (row) group?.place(row, position);
  }

  #take(letters: TakenLetters): void {
    const group = this.groups.get(letters.group);
    group?.letters.take(letters);
    if (group)
      this.#refresh(
        group,
        letters.taken.map(({ lane }) => lane),
      );
  }
  #refresh(group: Group, streams: readonly StreamId[]): void {
    for (const row of streams.flatMap((id) => this.#rows.get(id) ?? [])) group.refresh(row);
  }

  #restoreAll({ groups, letters, streams, timers }: Extract<Operation, { kind: 'checkpoint' }>): void {
    for (const group of groups) this.groups.put(group, this.rows);
    for (const row of letters) this.groups.restoreLetters(row);
    for (const stream of streams) this.#restore(stream);
    for (const timer of timers) if (this.#rows.has(timer.stream)) this.timers.set(timer);
  }
  #restore({ row, producers, positions }: CheckpointedStream): void {
    if (this.#rows.has(row.id)) this.#rows.set(row.id, row);
    else this.#add(row);
    this.#dropProducers(row.id);
    for (const producer of producers) this.#setProducer(row.id, producer);
    this.groups.restore(row, positions);
  }

  #update(id: StreamId, fields: Partial<StreamRow>): void {
    const row = this.#rows.get(id);
    if (row) this.#rows.set(id, { ...row, ...fields });
  }
  #add(row: StreamRow): void {
    this.#rows.set(row.id, row);
    this.#ids.set(row.name, row.id);
    this.#countFork(row, 1);
  }
  #remove(id: StreamId): void {
    const row = this.#rows.get(id);
    if (!row) return;
    this.#rows.delete(id);
    this.#ids.delete(row.name);
    this.#countFork(row, -1);
  }
  #countFork({ settings: { fork } }: StreamRow, change: 1 | -1): void {
    if (!fork) return;
    const count = this.forkCountOf(fork.source) + change;
    if (count > 0) this.#forks.set(fork.source, count);
    else this.#forks.delete(fork.source);
  }

  #setProducer(id: StreamId, producer: ProducerRow): void {
    const producers = this.#producers.get(id) ?? new Map<string, ProducerRow>();
    if (!producers.has(producer.id)) this.#producerCount++;
    this.#producers.set(id, producers.set(producer.id, producer));
  }
  #forget(id: StreamId, producer: string): void {
    if (this.#producers.get(id)?.delete(producer)) this.#producerCount--;
  }
  #dropProducers(id: StreamId): void {
    this.#producerCount -= this.producersOf(id).size;
    this.#producers.delete(id);
  }
}

const emptyRow = ({ id, name, previous }: AppendOperation, settings: Settings): StreamRow => ({
  id,
  name,
  settings,
  first: settings.fork?.first ?? 0,
  tail: previous,
  count: 0,
  bytes: 0,
  isClosed: false,
  isDeleted: false,
  seq: null,
  copy: null,
});
