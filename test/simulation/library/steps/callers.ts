/** The programs that add jobs, send them events, cancel them and replay them. They choose their targets from the ledger. */
import { isDeepStrictEqual } from 'node:util';
import { LogError } from '../../../../client/common/errors.ts';
import { stepQueue } from '../../../../client/steps/index.ts';
import { type AppProcess, ampleMs } from '../machine.ts';
import type { Journal } from '../promises.ts';
import type { Memory } from './handlers.ts';
import type { Job, Ledger } from './ledger.ts';
import { endingsIn, openWaitsIn } from './model.ts';
import { eventsOf, type JobValue } from './programs.ts';

/** The producer pauses while this many jobs are open. */
const maxOpenJobs = 40;

export class Callers {
  readonly #process: AppProcess;
  readonly #ledger: Ledger;
  readonly #journal: Journal;
  readonly #memory: Memory;

  constructor(process: AppProcess, ledger: Ledger, journal: Journal, memory: Memory) {
    this.#process = process;
    this.#ledger = ledger;
    this.#journal = journal;
    this.#memory = memory;
  }

  /** Calls `act` about once in `everyMs`, and one at a time. */
  async repeat(everyMs: number, goesOn: () => boolean, act: () => Promise<unknown>): Promise<void> {
    const { host, random } = this.#process;
    while (goesOn()) {
      await act();
      await host.sleep(random.between(0, 2 * everyMs));
    }
  }

  async add(): Promise<void> {
    const { log, random } = this.#process;
    if (this.#ledger.openJobs.length >= maxOpenJobs) return;
    const id = `j${++this.#memory.serial}`;
    const value = { path: id, depth: random.pick([0, 1, 1, 2]) };
    const options = { id, ...(random.chance(0.15) && { sequence: random.pick(['north', 'south']) }) };
    await this.#call('add()', (bounds) => log.queue<JobValue>('flows').add(value, { ...options, ...bounds }));
  }

  /** Sends an event that no wait may expect yet, and perhaps to a job that has ended. */
  async sendAny(): Promise<void> {
    const { random } = this.#process;
    const jobs = random.chance(0.8) ? this.#ledger.openJobs : [...this.#ledger.jobs.values()];
    if (jobs.length > 0) await this.#send(random.pick(jobs), random.pick(eventsOf(random.pick(['b0', 'b1']))));
  }

  /** Sends an event to open waits. A needless one would hide a lost wake-up, and one to an orphan that it was not cancelled. */
  async answerWaits(chance: number): Promise<void> {
    const { random } = this.#process;
    const jobs = this.#ledger.openJobs.filter(({ orphanedAt }) => orphanedAt === undefined);
    const waits = jobs.flatMap((job) => openWaitsIn(job.entries).map(({ events = [] }) => ({ job, events })));
    const chosen = waits.filter(() => random.chance(chance));
    await Promise.all(chosen.map(({ job, events }) => this.#send(job, random.pick(events))));
  }

  async cancel(): Promise<void> {
    const { log, random } = this.#process;
    const { openJobs, doomed } = this.#ledger;
    const leastChildren = random.pick([0, 1, 2, 2, 2]);
    const jobs = openJobs.filter(
      ({ children }) => children.filter(({ state }) => state === 'open').length >= leastChildren,
    );
    if (jobs.length === 0) return;
    const { path, queue, id } = random.pick(jobs);
    doomed.add(path);
    if (random.chance(0.7)) {
      await this.#call('cancel()', (bounds) => log.queue(queue).job(id).cancel(bounds));
      return;
    }
    // One write may then cancel both a parent and its child.
    const others = random
      .shuffle(openJobs.filter((job) => job.queue === queue && job.path.startsWith(`${path}>`)))
      .slice(0, 2);
    for (const other of others) doomed.add(other.path);
    const ids = random.shuffle([id, ...others.map((other) => other.id)]);
    await this.#call('cancel()', (bounds) => log.queue(queue).cancel({ ids }, bounds));
  }

  async replay(): Promise<void> {
    const { log, random } = this.#process;
    const jobs = [...this.#ledger.jobs.values()].filter(({ state }) => state === 'dead');
    if (jobs.length === 0) return;
    const { queue, id } = random.pick(jobs.slice(-5));
    await this.#call('retry()', (bounds) => log.queue(queue).retry({ state: 'dead', ids: [id] }, bounds));
  }

  /** Compares the listing of a job's steps with the model. The job must be at rest. */
  async checkListing(job: Job): Promise<void> {
    const { path, queue, id } = job;
    const steps = await this.#call('steps()', (bounds) => stepQueue(this.#process.log, queue).steps(id, bounds));
    if (steps instanceof LogError) return;
    const endings = endingsIn(job.entries);
    const listed = steps.map(({ name, state, result }) => [name, state, result]);
    const expected = [...job.storedAt.keys()].map((name) => {
      const ending = endings.get(name);
      if (!ending) return [name, 'waiting', undefined];
      return ending.hasFailed ? [name, 'failed', undefined] : [name, 'done', ending.result];
    });
    if (!isDeepStrictEqual(listed, expected))
      this.#journal.report('L62', `${path} lists ${JSON.stringify(listed)}, but has ${JSON.stringify(expected)}`);
  }

  async #send(job: Job, event: string): Promise<void> {
    const { log, random } = this.#process;
    const { path, queue, id, entries } = job;
    const data = ++this.#memory.serial;
    const eventId = random.chance(0.3) ? `${event} ${random.int(entries.length + 2)}` : undefined;
    const wasDeleted = job.isDeleted; // A replay may bring it back during the call.
    const error = await this.#call('send()', (bounds) =>
      stepQueue(log, queue).send(id, event, data, { eventId, ...bounds }),
    );
    const count = entries.filter((entry) => entry.data === data).length;
    const isKnown = eventId !== undefined && entries.some((entry) => entry.id === eventId);
    const isWrong = error
      ? (error.outcome === 'not_done' && count > 0) ||
        (error.code === 'JOB_NOT_FOUND' && !job.isDeleted && !wasDeleted) ||
        (error.code === 'JOB_FINISHED' && job.state !== 'done' && job.state !== 'cancelled')
      : count === 0 && !isKnown;
    if (isWrong || count > 1)
      this.#journal.report('L62', `${path} has event ${data} ${count} times, and send() says ${error?.code ?? 'done'}`);
    this.#journal.counts.stepEvents += count;
  }

  #call<T>(what: string, call: (bounds: { timeoutMs: number }) => Promise<T>): Promise<T | LogError> {
    // Answers that are lost on purpose can keep any call from succeeding in its time.
    return this.#process.call(what, ampleMs / 2, call);
  }
}
