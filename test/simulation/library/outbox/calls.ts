/** The calls that the outbox's world makes, and what became of them. Each value has a mark, by which it is found on a link and in the log. */
import { LogError } from '../../../../client/common/errors.ts';
import type { AddedJob, JobOptions, Session } from '../../../../client/types.ts';
import type { AppProcess } from '../machine.ts';

export const queueName = 'imports';
export const prefix = `jobs/${queueName}/`;
export const notesStream = 'notes/all';

const markPattern = /mark-(\d+)-/g;
export const marksIn = (bytes: Buffer): number[] =>
  Array.from(bytes.toString('latin1').matchAll(markPattern), ([, mark]) => Number(mark));
export const valueWith = (mark: number, bytes = 0): string => `mark-${mark}-`.padEnd(bytes, '.');

export interface Draft {
  readonly options: JobOptions;
  /** The least length of its value. */
  readonly bytes: number;
  /** The code with which the nodes refuse it, if they do. */
  readonly refusal?: string;
}

export interface Job extends Draft {
  /** Marks rise in the order of the calls. */
  readonly mark: number;
}

export interface Bounds {
  readonly timeoutMs: number;
  /** When the caller aborts. With 0 that is in the same tick. */
  readonly abortsAfterMs?: number | undefined;
}

export interface Call extends Bounds {
  readonly method: 'add' | 'addAll';
  readonly process: AppProcess;
  readonly jobs: readonly Job[];
  readonly beganAt: number;
  readonly outcome: readonly AddedJob<unknown>[] | LogError;
}

export const describe = ({ method, jobs }: Call): string =>
  method === 'add' ? `the add of job ${jobs[0]?.mark}` : `the addAll of jobs ${jobs[0]?.mark} to ${jobs.at(-1)?.mark}`;

export class Calls {
  /** By their marks. */
  readonly jobs = new Map<number, Job>();
  readonly #ended: (call: Call) => void;
  #marks = 0;

  constructor(ended: (call: Call) => void) {
    this.#ended = ended;
  }

  newMark(): number {
    return ++this.#marks;
  }

  add(process: AppProcess, session: Session<string>, draft: Draft, bounds: Bounds): Promise<Call> {
    const job = this.#marked(draft);
    return this.#make({ method: 'add', process, jobs: [job], ...bounds }, bounds.timeoutMs, async (options) => [
      await session.queue(queueName).add(valueWith(job.mark, job.bytes), { ...job.options, ...options }),
    ]);
  }

  /** The timeout applies to the wait for earlier calls, and to each write. At worst, each job has a write of its own. */
  addAll(process: AppProcess, session: Session<string>, drafts: readonly Draft[], bounds: Bounds): Promise<Call> {
    const jobs = drafts.map((draft) => this.#marked(draft));
    const values = jobs.map(({ mark, bytes }) => valueWith(mark, bytes));
    return this.#make({ method: 'addAll', process, jobs, ...bounds }, (jobs.length + 2) * bounds.timeoutMs, (options) =>
      session.queue(queueName).addAll(values, (_, i) => (jobs[i] as Job).options, options),
    );
  }

  #marked(draft: Draft): Job {
    const job = { ...draft, mark: this.newMark() };
    this.jobs.set(job.mark, job);
    return job;
  }

  async #make(
    given: Omit<Call, 'beganAt' | 'outcome'>,
    longestMs: number,
    send: (options: { timeoutMs: number; signal?: AbortSignal }) => Promise<AddedJob<unknown>[]>,
  ): Promise<Call> {
    const { method, process, timeoutMs, abortsAfterMs } = given;
    const beganAt = process.host.monotonicNow();
    const stop = abortsAfterMs === undefined ? undefined : new AbortController();
    // The process checks only the deadline, because this world has its own rules for which calls may fail.
    const sending = process.call(`${method}()`, longestMs, () =>
      send({ timeoutMs, ...(stop && { signal: stop.signal }) }).catch((error) =>
        error instanceof LogError ? error : Promise.reject(error),
      ),
    );
    if (abortsAfterMs === 0) stop?.abort();
    else if (abortsAfterMs) void process.host.sleep(abortsAfterMs).then(() => stop?.abort());
    const call = { ...given, beganAt, outcome: await sending };
    this.#ended(call);
    return call;
  }
}
