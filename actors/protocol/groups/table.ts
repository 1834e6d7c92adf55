/** The part of the stream table that holds consumer groups. `StreamTable` owns it, and tells it of every change to a stream. */
import type { Lamport } from '../epoch.ts';
import type { StreamSizes } from '../streams/limits.ts';
import type { Stream } from '../streams/packing.ts';
import type { StreamMap } from '../streams/streamMap.ts';
import { Group } from './group.ts';
import type { GroupsSummary } from './letters.ts';
import { deadLettersOf, type GroupId, type GroupRow, type Position } from './rows.ts';

const noGroups: readonly Group[] = [];
const noName = { name: '', groups: noGroups };
const namesOf = ({ name, streams }: GroupRow): readonly string[] => [streams, deadLettersOf(name)];

export class GroupTable {
  readonly #streams: StreamMap;
  readonly #sizes: StreamSizes;
  readonly #byId = new Map<GroupId, Group>();
  readonly #byName = new Map<string, Group>();
  readonly #byStreams = new Map<string, readonly Group[]>();
  #last = noName;

  /** With `source`, this is a copy of that table. */
  constructor(streams: StreamMap, sizes: StreamSizes, source?: GroupTable) {
    this.#streams = streams;
    this.#sizes = sizes;
    for (const group of source?.all ?? []) this.#add(group.row, group);
  }

  get all(): Group[] {
    return [...this.#byId.values()];
  }
  get(id: GroupId): Group | undefined {
    return this.#byId.get(id);
  }
  named(name: string): Group | undefined {
    return this.#byName.get(name);
  }
  get summary(): GroupsSummary {
    return {
      fromNow: this.all.flatMap(({ row, isFromNow }) => (isFromNow ? row.id : [])),
      letters: this.all.flatMap(({ row, letters }) => (letters.stream > 0 ? { ...letters.row, group: row.id } : [])),
    };
  }

  /** The groups that read the stream with this name. A group also reads its own dead letters, but only to replay them. */
  covering(name: string): readonly Group[] {
    if (this.#byId.size === 0) return noGroups;
    // One write asks several times about the same name.
    if (name === this.#last.name) return this.#last.groups;
    let groups = this.#byStreams.get(name) ?? noGroups;
    for (let end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1)) {
      const more = this.#byStreams.get(`${name.slice(0, end)}/*`);
      if (more) groups = groups.length === 0 ? more : [...groups, ...more];
    }
    this.#last = { name, groups };
    return groups;
  }
  /** The positions of all groups in this stream, with `moved` in place of its group's. Those of deleted groups are left out. */
  positionsIn(stream: Stream, moved?: Position): Position[] {
    const positions: Position[] = [];
    for (const group of this.covering(stream.row.name)) {
      const position = group.row.id === moved?.group ? moved : group.positionOf(stream);
      if (position) positions.push(position);
    }
    return positions;
  }

  /** Adds a group or updates its settings. With `isFromNow`, a new group starts after the messages that its streams have. */
  put(row: GroupRow, isFromNow: boolean, at: Lamport): void {
    const known = this.#byId.get(row.id);
    if (known) known.row = row;
    // A starting node leaves an older group to the checkpoint. It has positions, and `begin` would count its lag without them.
    else if (row.id === at) this.#add(row).begin(isFromNow);
  }

  restore(row: GroupRow, summary: GroupsSummary | null): void {
    const known = this.#byId.get(row.id);
    const group = known ?? this.#add(row);
    group.row = row;
    group.isFromNow ||= summary?.fromNow.includes(row.id) ?? false;
    if (!known) group.recount();
    group.replaceLetters(summary?.letters.find((letters) => letters.group === row.id));
  }

  #add(row: GroupRow, source?: Group): Group {
    const group = new Group(row, this.#streams, this.#sizes, source);
    this.#last = noName;
    this.#byId.set(row.id, group);
    this.#byName.set(row.name, group);
    for (const name of namesOf(row)) this.#byStreams.set(name, [...(this.#byStreams.get(name) ?? []), group]);
    return group;
  }

  remove(id: GroupId): void {
    const group = this.#byId.get(id);
    if (!group) return;
    this.#last = noName;
    this.#byId.delete(id);
    this.#byName.delete(group.row.name);
    for (const name of namesOf(group.row)) {
      const others = (this.#byStreams.get(name) ?? []).filter((other) => other !== group);
      if (others.length > 0) this.#byStreams.set(name, others);
      else this.#byStreams.delete(name);
    }
  }

  changed(before: Stream | undefined, after: Stream | undefined): void {
    const name = (after ?? before)?.row.name;
    for (const group of name === undefined ? noGroups : this.covering(name)) group.changed(before, after);
  }
}
