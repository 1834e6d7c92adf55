/** An operator who pauses, truncates, deletes and replays, one thing at a time. Checks that withdrawn work does not begin (L4). */
import { LogError } from '../../../client/common/errors.ts';
import { group, type Job, type Jobs, type Run } from './jobs.ts';
import type { AppProcess } from './machine.ts';
import type { Journal } from './promises.ts';

/** The operator's calls outlast every fault, so that their outcome is always known. */
const timeoutMs = 600_000;
/** A worker may begin messages for a second after it has received their lease, and that takes a moment too. */
const graceMs = 1_400;

interface Withdrawal {
  readonly what: string;
  /** When the operator's call resolved. */
  readonly at: number;
  covers(run: Run): boolean;
}

export class Operator {
  readonly #process: AppProcess;
  readonly #jobs: Jobs;
  readonly #journal: Journal;
  readonly #withdrawals = new Set<Withdrawal>();
  /** For each stream, when its messages were last truncated or deleted. */
  readonly #removedAt = new Map<string, number>();

  constructor(process: AppProcess, jobs: Jobs, journal: Journal) {
    this.#process = process;
    this.#jobs = jobs;
    this.#journal = journal;
  }

  /** Whether the job may have been truncated or deleted. */
  mayHaveRemoved({ stream, addingAt }: Job): boolean {
    return addingAt <= (this.#removedAt.get(stream) ?? -1);
  }
  /** The streams that have been paused one by one. */
  readonly paused = new Set<string>();

  check(run: Run): void {
    const journal = this.#journal;
    for (const { what, at, covers } of this.#withdrawals) {
      // A lease that was granted earlier may have been held up on its way.
      if (run.beganAt < at + graceMs || !covers(run)) continue;
      if (journal.disturbances(run.process.machine.name, run.beganAt - graceMs).length > 0) continue;
      journal.report('L4', `job ${run.job.id} began ${Math.round(run.beganAt - at)} ms after ${what}`);
    }
  }

  async work(goesOn: () => boolean): Promise<void> {
    const { host, random } = this.#process;
    while (goesOn()) {
      await host.sleep(random.between(500, 3000));
      // The stream that is being worked on has the most to withdraw.
      const stream = this.#jobs.runs.at(-1)?.job.stream;
      if (stream === undefined) continue;
      const action = random.pick(['pause', 'pauseStream', 'truncate', 'delete', 'replay'] as const);
      if (action === 'replay') await this.replay();
      else if (action === 'truncate' || action === 'delete') await this.#remove(action, stream);
      else await this.#pause(action === 'pause' ? undefined : stream);
    }
  }

  async replay(): Promise<void> {
    const count = await this.#call('replay()', (options) => this.#process.log.group(group).replay(options));
    if (!(count instanceof LogError)) this.#journal.counts.lettersReplayed += count;
  }

  async #pause(stream: string | undefined): Promise<void> {
    const { host, random, log } = this.#process;
    const which = stream === undefined ? {} : { stream };
    if (stream !== undefined) this.paused.add(stream);
    const paused = await this.#call('pause()', (options) => log.group(group).pause({ ...options, ...which }));
    if (paused instanceof LogError) return;
    const what = `the pause of ${stream ?? 'the group'}`;
    const withdrawal = this.#withdraw(what, ({ job }) => job.stream === (stream ?? job.stream));
    await host.sleep(random.between(500, 4000));
    this.#withdrawals.delete(withdrawal);
    await this.#call('resume()', (options) => log.group(group).resume({ ...options, ...which }));
  }

  async #remove(action: 'truncate' | 'delete', name: string): Promise<void> {
    const stream = this.#process.log.stream(name);
    const tail = this.#jobs.tails.get(name);
    if (tail === undefined) return;
    const result = await this.#call(`${action}()`, (options) =>
      action === 'delete' ? stream.delete(options) : stream.truncate({ ...options, before: tail }),
    );
    this.#removedAt.set(name, this.#journal.now);
    if (result instanceof LogError) return;
    const covers = ({ job, delivery }: Run): boolean =>
      job.stream === name && delivery.offset < tail && !delivery.replayed;
    this.#withdraw(`the ${action === 'delete' ? 'deletion' : 'truncation'} of ${name}`, covers);
  }

  #withdraw(what: string, covers: Withdrawal['covers']): Withdrawal {
    const withdrawal = { what, covers, at: this.#journal.now };
    this.#withdrawals.add(withdrawal);
    this.#journal.counts.withdrawals++;
    this.#journal.tell(what);
    return withdrawal;
  }

  #call<T>(what: string, call: (options: { timeoutMs: number }) => Promise<T>): Promise<T | LogError> {
    this.#journal.tell(`the operator calls ${what}`);
    return this.#process.call(what, timeoutMs, call);
  }
}
