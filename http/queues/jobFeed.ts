/**
 * One follower's position in the events of a job (R175).
 *
 * The events are the messages of the job's output and its newest progress, in the order of their offsets, and then its end. So one offset
 * is all that a follower needs to go on at any node. A feed keeps no messages in memory, and does nothing until a commit concerns its job.
 */
import type { StreamsFacade } from '../../actors/facade.ts';
import { orThrow } from '../../api/errors.ts';
import type { followedEvent } from '../../api/output.ts';
import type { TypeOf } from '../../api/schema/shapes.ts';
import { outputOf } from '../../database/reading/jobOutput.ts';
import type { JobRow } from '../../database/reading/jobState.ts';
import type { StreamMessage } from '../../database/reading/reading.ts';
import { isJson, offsetText } from '../../database/schema/envelopes.ts';
import { isOpen } from '../../database/schema/jobMetadata.ts';
import { keyOf, siblingOf } from '../../database/schema/jobNames.ts';
import type { StreamId } from '../../database/schema/rows.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { membersIn, oneLine, parsed } from '../../protocol/formats/json.ts';
import type { Edge } from '../edge.ts';
import type { Exchange } from '../exchange.ts';
import { SkippingReader } from '../streams/reader.ts';
import { noSuchJob } from './access.ts';
import { type Queue, readyQueue } from './calls.ts';
import { jobJson } from './jobJson.ts';
import { objectJson } from './objectJson.ts';
import { lastOf, readContents, recordWithId, type Snapshot } from './snapshots.ts';
import { readableSnapshotOf } from './status.ts';

type Event = TypeOf<typeof followedEvent>;

/** Only the end has no offset. */
export interface FeedEvent {
  readonly offset: Lamport | undefined;
  readonly json: string;
}

export type Feed = Pick<JobFeed, 'mayHaveNews' | 'next' | 'close'>;

export class JobFeed {
  /** Whether a commit has concerned the job since `next` last looked, or that has left events to read. */
  mayHaveNews = true;
  readonly #edge: Edge;
  readonly #ctx: Exchange;
  readonly #queue: string;
  readonly #record: Pick<JobRow, 'id' | 'name'>;
  readonly #changed: () => void;
  readonly #unwatchers = new Map<StreamId | string, () => void>();
  #offset: Lamport;
  #needsReset: boolean;

  /** `after` is 0 for a new follower. An offset that this job cannot have is of an earlier job with its id, or of another log. */
  constructor(edge: Edge, ctx: Exchange, queue: Queue, { id, name }: JobRow, after: Lamport, changed: () => void) {
    this.#edge = edge;
    this.#ctx = ctx;
    this.#queue = queue.group.row.name;
    this.#record = { id, name };
    this.#changed = changed;
    this.#needsReset = after > 0 && (after < id || after > queue.view.commit);
    this.#offset = this.#needsReset ? id : after;
    for (const key of [id, siblingOf(name, 'output'), siblingOf(name, 'progress')]) this.#watch(key);
  }

  close(): void {
    for (const unwatch of this.#unwatchers.values()) unwatch();
    this.#unwatchers.clear();
  }

  /** Resolves with the next events, which may be none. It throws if the job has been deleted, or this node cannot read it. */
  async next(streams: StreamsFacade): Promise<FeedEvent[]> {
    if (this.#needsReset) {
      this.#needsReset = false;
      return [eventAt(this.#offset, { type: 'reset' })];
    }
    this.mayHaveNews = false;
    const queue = orThrow(readyQueue(this.#edge, this.#queue));
    const record = recordWithId(queue, this.#record.id);
    if (!record) throw noSuchJob(this.#queue, keyOf(this.#record.name));
    const snapshot = readableSnapshotOf(this.#edge, this.#ctx, queue, record);
    const output = outputOf(queue.view.table, record);
    for (const row of [output, snapshot.progress]) if (row) this.#watch(row.id);

    const reader = output && new SkippingReader(streams, queue.view, output, this.#offset);
    const events = (reader && !reader.isUpToDate ? orThrow(await reader.next()) : []).map(eventOfEntry);
    const readUpTo = reader && !reader.isUpToDate ? reader.offset : Infinity;
    const progress = await this.#readProgress(streams, snapshot, readUpTo);
    if (progress) events.splice(events.findLastIndex(({ offset }) => offset < progress.offset) + 1, 0, progress);
    this.#offset = events.at(-1)?.offset ?? this.#offset;
    if (readUpTo < Infinity) this.mayHaveNews = true;
    if (readUpTo < Infinity || isOpen(record.job)) return events;

    const contents = await readContents(streams, snapshot);
    if (contents === 'outdated') this.mayHaveNews = true;
    if (contents === 'outdated') return events;
    return [...events, endEvent(jobJson(snapshot, contents, false))];
  }

  async #readProgress(streams: StreamsFacade, { view, progress: row }: Snapshot, upTo: Lamport) {
    if (!row || row.tail <= this.#offset || row.tail > upTo || !isJson(row.settings.contentType)) return undefined;
    const [newest] = await lastOf(streams, view, row, 1);
    return newest && eventAt(newest.offset, { type: 'progress' }, newest.value.toString());
  }

  #watch(key: StreamId | string): void {
    this.#unwatchers.getOrInsertComputed(key, () => this.#edge.node.streams.watch(key, this.#notice));
  }
  readonly #notice = (): void => {
    this.mayHaveNews = true;
    this.#changed();
  };
}

/** `status` is JSON. */
const endEvent = (status: string): FeedEvent => ({
  offset: undefined,
  json: objectJson<Event>({ type: 'end' }, { status: oneLine(status) }),
});

/** The feed of a job of which only its status is left. */
export const endedFeed = (status: string): Feed => ({
  mayHaveNews: true,
  next: async () => [endEvent(status)],
  close() {},
});

/** `value` is JSON. */
const eventAt = (offset: Lamport, fields: Omit<Event, 'offset'>, value?: string) => ({
  offset,
  json: objectJson<Event>({ offset: offsetText(offset), ...fields }, { value: value && oneLine(value) }),
});

/** A restore can bring back any message, so this relies on no member. */
function eventOfEntry({ offset, value: message }: StreamMessage): ReturnType<typeof eventAt> {
  const entry = membersIn(message);
  const path = parsed(entry?.get('path'));
  const [step, ...substeps]: string[] = Array.isArray(path) ? path : [];
  const type = entry?.has('reset') ? 'reset' : entry?.has('truncated') ? 'truncated' : 'output';
  return eventAt(offset, { type, step, substeps: substeps.length > 0 ? substeps : undefined }, entry?.get('output'));
}
