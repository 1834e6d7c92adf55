/** Chooses the request that carries a list of jobs, and decides which calls of `add` may share one (R125). Pure. */
import { maxJoinedBytes, maxStreamsInWrite } from '../../common/limits.ts';
import { byteLength } from '../../messages/write.ts';
import { maxBatchLength, maxBatchMembers } from '../../runtime/batcher.ts';
import type { OutgoingJob } from './outgoingJob.ts';

/**
 * - `alone`: an append of one job. Only this can take the job's lease, and its error is about that job.
 * - `add-many`: the cheapest route. The nodes decide each job by itself.
 * - `joint`: one append of several jobs. The nodes add all of them or none.
 */
export type Route = 'alone' | 'add-many' | 'joint';

export interface Load {
  readonly count: number;
  /** A plain job has no delay, sequence or unique key. */
  readonly arePlain: boolean;
  /** An `addAll` that fits into one append adds all of its jobs or none. */
  readonly isAtomic?: boolean;
}

export function chooseRoute({ count, arePlain, isAtomic }: Load, hasAddMany: boolean): Route {
  if (count === 1) return 'alone';
  return hasAddMany && arePlain && !isAtomic ? 'add-many' : 'joint';
}

/** Returns the longest run of plain jobs from the index `from` that fits into one `add-many`. It has at least one job. */
export function nextPart(jobs: readonly OutgoingJob[], from: number): OutgoingJob[] {
  const part = jobs.slice(from, from + maxBatchMembers);
  // Counting bytes is slow, and a UTF-16 unit has at most three.
  if (3 * lengthOf(part) <= maxJoinedBytes) return part;
  let bytes = 0;
  const end = part.findIndex(({ item }) => {
    bytes += byteLength(item as string) + 1;
    return bytes > maxJoinedBytes;
  });
  return end < 0 ? part : part.slice(0, Math.max(end, 1));
}

export const lengthOf = (jobs: readonly OutgoingJob[]): number => jobs.reduce((sum, job) => sum + job.length, 0);

/** An append has about this many characters more than the same job in `add-many`, besides the name of its stream. */
const appendOverhead = 60;

/** The jobs of several calls that go in one request. Each must have the effect there that it would have alone. */
export class Batch implements Load {
  count = 0;
  arePlain = true;
  readonly #hasAddMany: boolean;
  #length = 0;
  #jointLength = 0;
  #streams = 0;
  /** The ids that callers have chosen. A joint append cannot have one twice, but `add-many` can. */
  #ids: Set<string> | undefined;
  #repeatsId = false;
  #uniqueKeys: Set<string> | undefined;
  /** The tenant of each sequence, by its stream. */
  #tenants: Map<string, string | undefined> | undefined;

  constructor(hasAddMany: boolean) {
    this.#hasAddMany = hasAddMany;
  }

  get route(): Route {
    return chooseRoute(this, this.#hasAddMany);
  }

  accepts(job: OutgoingJob): boolean {
    const load = { count: this.count + 1, arePlain: this.arePlain && job.item !== undefined };
    if (chooseRoute(load, this.#hasAddMany) === 'add-many')
      return load.count <= maxBatchMembers && this.#length + job.length <= maxBatchLength;
    const fits =
      this.#streams + streamsOf(job) <= maxStreamsInWrite && this.#jointLength + jointLengthOf(job) <= maxBatchLength;
    return fits && !this.#clashesWith(job);
  }

  add(job: OutgoingJob): void {
    const { id, ifNew, unique, also, tenant } = job.append;
    this.count++;
    this.arePlain &&= job.item !== undefined;
    this.#length += job.length;
    this.#jointLength += jointLengthOf(job);
    this.#streams += streamsOf(job);
    this.#repeatsId ||= this.#ids?.has(id) === true;
    if (ifNew) this.#ids = (this.#ids ?? new Set<string>()).add(id);
    if (unique) this.#uniqueKeys = (this.#uniqueKeys ?? new Set<string>()).add(unique.key);
    if (also?.[0]) this.#tenants = (this.#tenants ?? new Map()).set(also[0].stream, tenant);
  }

  #clashesWith({ append: { id, unique, also, tenant } }: OutgoingJob): boolean {
    if (this.#repeatsId || this.#ids?.has(id)) return true;
    if (unique && this.#uniqueKeys?.has(unique.key)) return true;
    const copy = also?.[0];
    if (!copy || !this.#tenants?.has(copy.stream)) return false;
    // The timers of a sequence are named after their jobs, and an object puts the names that are integers first.
    const wouldJumpAhead = copy.timers !== undefined && /^\d+$/.test(id);
    return wouldJumpAhead || this.#tenants.get(copy.stream) !== tenant;
  }
}

const streamsOf = ({ append }: OutgoingJob): number => (append.also ? 2 : 1);
const jointLengthOf = ({ append, length }: OutgoingJob): number => length + append.stream.length + appendOverhead;
