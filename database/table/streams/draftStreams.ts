/** The committed streams with the leader's uncommitted changes on top (R43). */
import type { Lamport } from '../../../protocol/epoch.ts';
import { Changes } from '../../collections/overlay.ts';
import { addTo, type ReadonlySortedMap } from '../../collections/packedMap.ts';
import { type PackedJob, type PackedJobStore, streamOf } from '../../schema/packedJob.ts';
import { type Stream, streamPacking } from '../../schema/packing.ts';
import type { StreamId } from '../../schema/rows.ts';
import type { StoredStreams } from './storedStreams.ts';
import { type PlainJob, SortedStreams, type StreamMap } from './streamMap.ts';

/** A stream keeps its name, so only a new one is noted by that. A change is a packed job only if the committed table has the stream. */
class ChangedStreams implements ReadonlySortedMap<string, Stream> {
  readonly byId = new Changes<StreamId, Stream | PackedJob>();
  readonly created = new Changes<string, StreamId>();
  readonly #below: StoredStreams;

  constructor(below: StoredStreams) {
    this.#below = below;
  }

  withId(id: StreamId): Stream | undefined {
    const change = this.byId.of(id);
    if (change && (!change.value || 'row' in change.value)) return change.value as Stream | undefined;
    return this.#changed(this.#below.withId(id));
  }
  get(name: string): Stream | undefined {
    const id = this.created.of(name)?.value;
    return id === undefined ? this.#changed(this.#below.get(name)) : this.withId(id);
  }
  #changed(committed: Stream | undefined): Stream | undefined {
    const change = committed && this.byId.of(committed.row.id);
    if (!change) return committed;
    const { value } = change;
    return !value || 'row' in value ? value : streamOf(committed.row.name, value);
  }

  *from(low: string): Iterable<Stream> {
    const names: string[] = [];
    for (const { key } of this.created.newest) if (key >= low && this.get(key)) names.push(key);
    names.sort();
    let next = 0;
    for (const committed of this.#below.from(low)) {
      const { name } = committed.row;
      while (next < names.length && (names[next] as string) <= name) yield this.get(names[next++] as string) as Stream;
      const stream = this.created.of(name) ? undefined : this.#changed(committed);
      if (stream) yield stream;
    }
    for (const name of names.slice(next)) yield this.get(name) as Stream;
  }

  sum(low: string, high: string): number[] {
    const sums = this.#below.sum(low, high);
    const add = (stream: Stream | undefined, sign: 1 | -1): void => {
      if (stream && stream.row.name >= low && stream.row.name < high) addTo(sums, streamPacking.weigh?.(stream), sign);
    };
    for (const { key } of this.byId.newest) {
      add(this.#below.withId(key), -1);
      add(this.withId(key), 1);
    }
    return sums;
  }
}

export class DraftStreams extends SortedStreams implements StreamMap, PackedJobStore {
  readonly #below: StoredStreams;
  readonly #changed: ChangedStreams;

  constructor(below: StoredStreams) {
    const changed = new ChangedStreams(below);
    super(changed);
    this.#below = below;
    this.#changed = changed;
  }
  begin(at: Lamport, appliedTo: Lamport): void {
    this.#changed.byId.begin(at, appliedTo);
    this.#changed.created.begin(at, appliedTo);
  }

  get(id: StreamId): Stream | undefined {
    return this.#changed.withId(id);
  }
  plainJob(id: StreamId): PlainJob | undefined {
    return this.packedJob(id);
  }
  add(stream: Stream): void {
    this.#changed.created.change(stream.row.name, stream.row.id);
    this.set(stream);
  }
  set(stream: Stream): void {
    this.#changed.byId.change(stream.row.id, stream);
  }
  /** The stream has just been set, so it counts as a row until the committed table has the same change. */
  markAsRare(): void {}
  delete({ row }: Stream): void {
    this.#changed.byId.change(row.id, undefined);
  }

  packedJob(id: StreamId): PackedJob | undefined {
    const change = this.#changed.byId.of(id);
    if (!change) return this.#below.packedJob(id);
    return change.value && !('row' in change.value) ? change.value : undefined;
  }
  addPacked(): boolean {
    return false;
  }
  putPacked(_before: PackedJob, after: PackedJob): boolean {
    this.#changed.byId.change(after.id, after);
    return true;
  }
  removePacked({ id }: PackedJob): void {
    this.#changed.byId.change(id, undefined);
  }
}
