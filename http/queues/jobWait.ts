/**
 * One call that waits for jobs to finish.
 *
 * A wait watches the records of its jobs, so it costs nothing until one of them changes. What costs time is the client's next call, with
 * all the ids that are left. So after its first job has finished, a wait *gathers* more for a while. That time grows with the ids that
 * all gathering waits have left, which keeps the work of asking again to a small share of the node's time.
 */

import { HttpError } from '../../api/errors.ts';
import { recordToFind } from '../../api/jobs.ts';
import { type JobRow, statusOf } from '../../database/reading/jobState.ts';
import { lastOffsetOf, type StreamChunk } from '../../database/schema/chunks.ts';
import { isOpen } from '../../database/schema/jobMetadata.ts';
import type { StreamId } from '../../database/schema/rows.ts';
import type { Edge } from '../edge.ts';
import { pieceBytes } from '../load/limits.ts';
import { type Queue, readyQueue } from './calls.ts';
import { recordNamed, recordWithId, type Snapshot } from './snapshots.ts';

const gatherMsPerId = 0.1;
/** The largest call gathers for two seconds at most, which is well below the five for which every finished job stays. */
const maxGatherMsPerOwnId = 2;

/** A job at the commit in which a wait saw that it had finished. */
export interface FinishedJob extends Pick<Snapshot, 'view' | 'record' | 'status'> {
  /** The last message of its record, if the commit has handed that over. */
  readonly last: Buffer | undefined;
}

export class JobWait {
  /** The finished jobs by id. A job that does not exist has null. */
  readonly finished = new Map<string, FinishedJob | null>();
  readonly #edge: Pick<Edge, 'node' | 'jobWaits'>;
  readonly #name: string;
  readonly #open = new Map<string, StreamId>();
  readonly #changed = new Map<string, StreamChunk | null>();
  #bytes = 0;
  #isGathering = false;
  #isOver = false;
  readonly #cleanups: (() => void)[] = [];

  constructor(edge: Pick<Edge, 'node' | 'jobWaits'>, queue: Queue, ids: readonly string[]) {
    this.#edge = edge;
    this.#name = queue.group.row.name;
    for (const id of new Set(ids)) this.#examine(queue, id, recordNamed(queue, recordToFind(this.#name, id)), null);
  }

  /** Whether waiting could add nothing to the response. */
  get isComplete(): boolean {
    return this.#open.size === 0 || this.#bytes >= pieceBytes;
  }

  /** Call this right after the constructor, so that no commit is missed. */
  run(timeoutMs: number): Promise<void> {
    const { streams } = this.#edge.node;
    for (const [id, record] of this.#open)
      this.#cleanups.push(streams.watch(record, (chunk) => this.#notice(id, chunk)));
    this.#endAfter(timeoutMs);
    this.#gather();
    return new Promise((resolve) => this.#cleanups.push(resolve));
  }

  readonly end = (): void => {
    this.#isOver = true;
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  };

  /** This is called within a commit, so it leaves the table for later. */
  #notice(id: string, chunk: StreamChunk | null): void {
    if (this.#changed.size === 0) queueMicrotask(() => this.#examineChanged());
    this.#changed.set(id, chunk);
  }

  #examineChanged(): void {
    const queue = readyQueue(this.#edge, this.#name);
    if (this.#isOver || queue instanceof HttpError) return this.end();
    for (const [id, chunk] of this.#changed) {
      const record = this.#open.get(id);
      if (record !== undefined) this.#examine(queue, id, recordWithId(queue, record), chunk);
    }
    this.#changed.clear();
    if (this.isComplete) this.end();
    else this.#gather();
  }

  #examine({ view, group }: Queue, id: string, record: JobRow | undefined, chunk: StreamChunk | null): void {
    if (record && isOpen(record.job) && record.job.state !== 'dying') return void this.#open.set(id, record.id);
    this.#open.delete(id);
    if (!record) return void this.finished.set(id, null);
    const last = chunk && lastOffsetOf(chunk) === record.tail ? chunk.messages.at(-1) : undefined;
    this.finished.set(id, { view, record, status: statusOf(view.table, group, record, view.streamClock()), last });
    this.#bytes += last?.length ?? record.bytes;
  }

  #gather(): void {
    if (this.#isGathering || this.finished.size === 0) return;
    this.#isGathering = true;
    const { jobWaits } = this.#edge;
    const left = this.#open.size;
    jobWaits.gatheringIds += left;
    this.#cleanups.push(() => {
      jobWaits.gatheringIds -= left;
    });
    // A call with few ids is cheap to repeat, so it must not pay for the large ones.
    this.#endAfter(Math.min(jobWaits.gatheringIds * gatherMsPerId, left * maxGatherMsPerOwnId));
  }

  #endAfter(ms: number): void {
    const timer = setTimeout(this.end, ms).unref();
    this.#cleanups.push(() => clearTimeout(timer));
  }
}
