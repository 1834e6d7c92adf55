/**
 * The configurations in a log. The newest one applies, whether or not it is committed. If its entry is truncated, the previous
 * one applies again (R26).
 *
 * - Each checkpoint adds a `config` entry, and compaction removes none. So of those that a committed one has superseded, only the
 *   dates and the id gaps stay in memory.
 * - Message ids are contiguous, except where the log says otherwise: before its start, and where a rescue or a restore skipped some (R42).
 */

import type { IdGap } from '../archive/state.ts';
import type { Index } from '../epoch.ts';
import type { Batch } from '../formats/batch.ts';
import { configurationVersion, streamsVersion } from '../formats/encodingVersions.ts';
import { Configuration, emptyConfiguration, formedWith, type Roster } from './configuration.ts';

/** A range of consecutive message ids in the log. */
export interface Ids {
  /** This id may not have been assigned yet. */
  readonly first: number;
  readonly last: number;
  /** What a reader at the requested id would miss. One at the last id before the gap of a restore misses nothing, and continues after it. */
  readonly missing: 'trimmed' | 'lost' | null;
}

interface Entry {
  readonly index: Index;
  readonly configuration: Configuration;
  /** Where the checkpoint before that of this entry begins, or 0 if that is not known. */
  readonly previousTableFrom: Index;
  /** Where the oldest checkpoint begins that this node has seen, or 0. */
  readonly firstTableFrom: Index;
}

function idsAmong(id: number, firstId: number, gaps: readonly IdGap[]): Ids {
  let first = Math.max(id + 1, firstId);
  let missing: Ids['missing'] = first > id + 1 ? 'trimmed' : null;
  for (const gap of gaps) {
    if (gap.nextId <= first) continue;
    if (first < gap.firstId) return { first, last: gap.firstId - 1, missing };
    // A gap before the first message stands for those that had been trimmed when the backup was made.
    if (gap.wallTime === 0 && gap.firstId === 1) missing = 'trimmed';
    else if (gap.wallTime > 0) missing = 'lost';
    else if (first > gap.firstId) missing ??= 'lost';
    first = gap.nextId;
  }
  return { first, last: Number.MAX_SAFE_INTEGER, missing };
}

export class Configurations {
  #first: Configuration;
  readonly #entries: Entry[] = [];
  /** The index and the leader time of each entry that has one (R37). */
  readonly #dates: { readonly index: Index; readonly time: number }[] = [];
  /** The first entry that names each id gap. */
  readonly #gapEntries: Entry[] = [];

  /** `batches` are the log's `config` entries, in log order. */
  constructor(roster: Roster | null, batches: readonly Batch[] = []) {
    this.#first = roster ? formedWith(roster) : emptyConfiguration;
    for (const batch of batches) this.append(batch);
  }

  /** Sets the initial configuration when the cluster is formed. The roster is not stored in the log. */
  formed(roster: Roster): void {
    if (this.#entries.length === 0) this.#first = formedWith(roster);
  }

  get newest(): Configuration {
    return this.#entries.at(-1)?.configuration ?? this.#first;
  }
  /** The index of the newest configuration, or 0 if that is the roster. */
  get newestIndex(): Index {
    return this.#entries.at(-1)?.index ?? 0;
  }
  /** Where the checkpoint before the newest one begins, or 0 if the log names none (R131). */
  get previousTableFrom(): Index {
    return this.#entries.at(-1)?.previousTableFrom ?? 0;
  }
  /** In a log that has never been trimmed, no stream write precedes this index. */
  get firstTableFrom(): Index {
    return this.#entries.at(-1)?.firstTableFrom ?? 0;
  }
  /** The newest committed configuration. `commit` must not be lower than in the last call of `commitTo`. */
  committedAt(commit: Index): Configuration {
    return this.#entries.findLast(({ index }) => index <= commit)?.configuration ?? this.#first;
  }

  /** The index of the newest entry written within the first `time` seconds of leader time (R37), or 0 if there is none. */
  datedBy(time: number): Index {
    return this.#dates.findLast((date) => date.time <= time)?.index ?? 0;
  }

  /** Drops the entries that can never apply again. */
  commitTo(commit: Index): void {
    const newest = this.#entries.findLastIndex(({ index }) => index <= commit);
    if (newest > 0) this.#entries.splice(0, newest);
  }

  /** Forgets the entries before `index` except the last, which applies until a newer one arrives. That can take a while (R35). */
  forgetBefore(index: Index): void {
    for (const list of [this.#entries, this.#dates, this.#gapEntries])
      list.splice(
        0,
        list.findLastIndex((each) => each.index < index),
      );
  }

  /** Called when the whole log is replaced (R34). The voters are unknown until the next `config` entry arrives (R26). */
  forget(): void {
    this.#first = emptyConfiguration;
    this.cutAfter(0);
  }

  /** Release 0.7.1 did not move the start when it rescued a log whose files began later, so the entry of that trim never comes. */
  hasRescueThatKeptStart(index: Index): boolean {
    return this.#gapEntries.some(
      (entry) =>
        entry.index <= index && entry.configuration.gap.wallTime > 0 && entry.configuration.format < streamsVersion,
    );
  }

  /** The id gaps that the entries up to this index declare, in order. */
  gapsUpTo(index: Index): readonly IdGap[] {
    return this.#gapEntries.filter((entry) => entry.index <= index).map(({ configuration }) => configuration.gap);
  }

  /** The next range of ids after `id`, according to the committed log. `lowest` is the first id that this node still has. */
  idsAfter(id: number, commit: Index, lowest = 1): Ids {
    return idsAmong(id, Math.max(this.committedAt(commit).start.firstId, lowest), this.gapsUpTo(commit));
  }
  /** The same for the whole history, which includes the archive (R67). */
  archivedIdsAfter(id: number, commit: Index): Ids {
    const { archive, start } = this.committedAt(commit);
    return idsAmong(id, (archive?.start ?? start).firstId, [...(archive?.gaps ?? []), ...this.gapsUpTo(commit)]);
  }

  append({ type, baseIndex: index, configuration }: Batch): void {
    if (type !== 'config') return;
    const agreed = configuration ?? new Configuration({ ...this.newest, format: configurationVersion });
    const { tableFrom } = this.newest;
    const previousTableFrom = agreed.tableFrom > tableFrom ? tableFrom : this.previousTableFrom;
    const firstTableFrom = this.firstTableFrom || agreed.tableFrom;
    const entry = { index, configuration: agreed, previousTableFrom, firstTableFrom };
    this.#entries.push(entry);
    if (agreed.time > 0) this.#dates.push({ index, time: agreed.time });
    if (agreed.gap.nextId > (this.#gapEntries.at(-1)?.configuration.gap.nextId ?? 0)) this.#gapEntries.push(entry);
  }
  cutAfter(index: Index): void {
    for (const list of [this.#entries, this.#dates, this.#gapEntries])
      while ((list.at(-1)?.index ?? 0) > index) list.pop();
  }
}
