/**
 * Interns all logs that occur in a model. Each is a real `LogicalLog`, so the production code decides what a log contains, where
 * it ends, and how it is truncated and extended.
 *
 * A model's state refers to a log by a small number. Logs are immutable, so appending returns the number of another log. Millions
 * of states share a few hundred logs, so each operation is computed only once per log.
 *
 * - Two logs have the same number if and only if their entries have the same epochs, Lamport times and values.
 * - If the production code throws `InvariantViolation`, or a Lamport time does not increase, that is recorded as the fault of the
 *   resulting log. The models report it as a violation.
 */

import { type Epoch, ownerOf, type Position, roundOf } from '../../protocol/epoch.ts';
import { type Batch, encodeBatch } from '../../protocol/formats/batch.ts';
import { encodeWrite } from '../../protocol/formats/write.ts';
import { InvariantViolation, LogicalLog, logStart } from '../../protocol/logicalLog.ts';
import type { Configuration } from '../../protocol/membership/configuration.ts';
import type { Configurations } from '../../protocol/membership/configurations.ts';

export type LogId = number;
export const emptyLogId: LogId = 0;

export interface Entry {
  readonly epoch: Epoch;
  readonly lamport: number;
  /** 0 is a barrier. Any other value identifies a write. */
  readonly value: number;
}

interface Known {
  readonly parent: LogId;
  readonly entry: Entry;
  readonly length: number;
  readonly log: LogicalLog;
  /** The log's prefixes, indexed by length. The last one is the log itself. */
  readonly prefixes: readonly LogId[];
  readonly fault: string | undefined;
}

const nothing: Entry = { epoch: 0, lamport: 0, value: 0 };
const everything = 2 ** 30;
const fresh = (): LogicalLog =>
  new LogicalLog({ runs: [], floor: logStart, messageLamport: 0, tail: [], commit: 0, configurations: [] }, everything);

/** Interprets an entry's value: a configuration, null for the agreement on a format, or undefined for a message. */
type Meaning = (value: number) => Configuration | null | undefined;

export class Logs {
  readonly #meaningOf: Meaning;
  readonly #known: Known[] = [
    { parent: 0, entry: nothing, length: 0, log: fresh(), prefixes: [emptyLogId], fault: undefined },
  ];
  readonly #children = new Map<string, LogId>();
  /** Caches `replace`, by target log and then by the source's prefix that ends with the copied entry. */
  readonly #copied: Map<number, LogId>[] = [];

  constructor(meaningOf: Meaning = () => undefined) {
    this.#meaningOf = meaningOf;
  }

  get count(): number {
    return this.#known.length;
  }
  length(id: LogId): number {
    return this.#at(id).length;
  }
  last(id: LogId): Position {
    return this.#at(id).log.last;
  }
  lamport(id: LogId): number {
    return this.#at(id).entry.lamport;
  }
  /** The configurations in the log's entries, without the roster. */
  configurations(id: LogId): Configurations {
    return this.#at(id).log.configurations;
  }
  fault(id: LogId): string | undefined {
    return this.#at(id).fault;
  }
  /** The entry at `index`, which must exist. */
  entry(id: LogId, index: number): Entry {
    return this.#at(this.prefix(id, index)).entry;
  }
  epochAt(id: LogId, index: number): Epoch {
    return this.#at(id).log.epochAt(index);
  }
  holds(id: LogId, position: Position): boolean {
    return this.#at(id).log.holds(position);
  }
  positionAt(id: LogId, index: number): Position {
    return this.#at(id).log.positionAt(index);
  }
  prefix(id: LogId, length: number): LogId {
    return this.#at(id).prefixes[length] as LogId;
  }
  startsWith(id: LogId, prefix: LogId): boolean {
    return this.#at(id).prefixes[this.length(prefix)] === prefix;
  }
  /** The length of the common prefix of two logs. */
  common(a: LogId, b: LogId): number {
    let length = Math.min(this.length(a), this.length(b));
    while (this.prefix(a, length) !== this.prefix(b, length)) length--;
    return length;
  }

  append(id: LogId, entry: Entry): LogId {
    const key = `${id} ${entry.epoch} ${entry.lamport} ${entry.value}`;
    const there = this.#children.get(key);
    if (there !== undefined) return there;
    const parent = this.#at(id);
    const log = this.#rebuilt(id);
    const lamportFault =
      entry.lamport > parent.entry.lamport
        ? undefined
        : `Lamport time ${entry.lamport} follows ${parent.entry.lamport}`;
    const fault = attempt(() => log.append(this.#batchOf(log, entry))) ?? lamportFault;
    const child = this.#known.length;
    this.#known.push({
      parent: id,
      entry,
      length: parent.length + 1,
      log,
      prefixes: [...parent.prefixes, child],
      fault: parent.fault ?? fault,
    });
    this.#children.set(key, child);
    return child;
  }

  /** Truncates log `id` after entry `index - 1`, and appends entry `index` of log `from` (R7). */
  replace(id: LogId, from: LogId, index: number): LogId {
    let copied = this.#copied[id];
    if (copied === undefined) {
      copied = new Map();
      this.#copied[id] = copied;
    }
    const source = this.prefix(from, index);
    const there = copied.get(source);
    if (there !== undefined) return there;
    const log = this.#rebuilt(id);
    attempt(() => log.cutAfter(index - 1));
    const kept = this.prefix(id, log.last.index);
    const made = this.append(kept, this.#at(source).entry);
    copied.set(source, made);
    return made;
  }

  show(id: LogId, value: (value: number) => string = (v) => `w${v}`): string {
    const entries = this.#at(id)
      .prefixes.slice(1)
      .map((prefix) => this.#at(prefix).entry);
    return `[${entries.map((entry) => `${showEpoch(entry.epoch)}:${entry.value === 0 ? 'barrier' : value(entry.value)}@${entry.lamport}`).join(' ')}]`;
  }

  #at(id: LogId): Known {
    return this.#known[id] as Known;
  }

  /** Returns a mutable copy of the log. */
  #rebuilt(id: LogId): LogicalLog {
    const log = fresh();
    for (const prefix of this.#at(id).prefixes.slice(1))
      attempt(() => log.append(this.#batchOf(log, this.#at(prefix).entry)));
    return log;
  }

  #batchOf(log: LogicalLog, { epoch, lamport, value }: Entry): Batch {
    const baseIndex = log.last.index + 1;
    const header = { epoch, baseIndex, baseLamport: lamport, firstId: log.nextId, count: 1 } as const;
    if (value === 0) return encodeBatch({ ...header, type: 'barrier' }, []);
    const meaning = this.#meaningOf(value);
    if (meaning !== undefined) return encodeBatch({ ...header, type: 'config' }, [], meaning);
    const tag = { origin: 1, boot: 1, n: value };
    const bytes = encodeWrite({ tag, stream: 'messages', seen: 0, physicalSeconds: 0, contents: [Buffer.from('m')] });
    return encodeBatch({ ...header, type: 'data' }, [{ bytes, tag, count: 1 }]);
  }
}

function attempt(act: () => void): string | undefined {
  try {
    act();
    return undefined;
  } catch (error) {
    if (error instanceof InvariantViolation) return error.message;
    throw error;
  }
}

/** Formats an epoch as `round.owner`. */
export const showEpoch = (epoch: Epoch): string => `${roundOf(epoch)}.${ownerOf(epoch)}`;
