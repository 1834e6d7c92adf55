/** The handlers that interpret the generated programs. They compare all that they are given with the ledger. */
import { isDeepStrictEqual } from 'node:util';
import { PermanentFailure } from '../../../../client/common/handlerErrors.ts';
import { type RunningStep, StepFailed, type StepJob, stepQueue } from '../../../../client/steps/index.ts';
import { asRecord } from '../../../../protocol/unknown.ts';
import type { SeededRandom } from '../../../support/seededRandom.ts';
import type { Lease } from '../leases.ts';
import type { AppProcess } from '../machine.ts';
import type { Journal } from '../promises.ts';
import { attachedPathOf, effectsStream, type Job, type Ledger, type StepResult } from './ledger.ts';
import { endingsIn } from './model.ts';
import { blocksOf, type Call, childValueOf, type JobValue, type Program, type Step } from './programs.ts';

const maxRounds = 3;

/** What a run has done so far. */
interface Run {
  readonly process: AppProcess;
  /** The steps whose outcome it awaits. */
  readonly awaited: Set<string>;
  hasThrown: boolean;
  readonly signal: AbortSignal;
}

export interface Worker {
  readonly process: AppProcess;
  readonly version: number;
  /** Called when a function has done its work, and before its result is stored. It may kill the process. */
  performed(): void;
}

/** What outlasts a restore. */
export class Memory {
  /** The idempotency keys, and the step that each was given to. */
  readonly keys = new Map<string, string>();
  readonly stepsWithKeys = new Set<string>();
  serial = 0;
}

/** All runs in one cluster. */
export class Handlers {
  readonly ledger: Ledger;
  readonly journal: Journal;
  readonly programs: SeededRandom;
  readonly memory: Memory;
  readonly #runs = new Map<Job, Run[]>();
  readonly #lostLeases: Lease[] = [];

  constructor(ledger: Ledger, journal: Journal, programs: SeededRandom, memory: Memory) {
    this.ledger = ledger;
    this.journal = journal;
    this.programs = programs;
    this.memory = memory;
    ledger.changed = (job) => this.#checkAwake(job);
    ledger.died = (job) => this.#checkDeath(job);
  }

  /** Call it for each lease that has run out. */
  lost(lease: Lease): void {
    this.#lostLeases.push(lease);
  }

  /** Whether a lease on this job has run out by then. Its holder may go on for a while, and know nothing of later steps. */
  hasLostLease({ record, queue, sequence }: Job, process?: AppProcess, time = Infinity): boolean {
    const streams = [record, `jobs/${queue}/sequences/${sequence}`, `dead/${queue}`];
    return this.#lostLeases.some(
      ({ stream, worker, end }) =>
        streams.includes(stream) && worker === (process?.name ?? worker) && (end?.at ?? 0) <= time,
    );
  }

  async handle(worker: Worker, calls: StepJob<JobValue>): Promise<unknown> {
    const { process, version } = worker;
    const job = this.ledger.jobs.get(calls.value.path) as Job;
    const run: Run = { process, awaited: new Set(), hasThrown: false, signal: calls.signal };
    this.#runs.set(job, [...(this.#runs.get(job) ?? []), run]);
    this.journal.counts.stepRuns++;
    this.journal.tell(`${job.path} runs in ${process.name}, version ${version}, after ${calls.failures} failures`);
    const interpreter = new Interpreter(this, worker, job, run, calls);
    try {
      for (const { name, program } of blocksOf(this.programs, calls.value, version))
        await interpreter.run(program, name);
    } catch (error) {
      if (!(error instanceof StepFailed)) this.journal.report('L14', `${job.path} got ${asRecord(error).stack}`);
      run.hasThrown = true;
      throw error;
    }
    return { of: job.path };
  }

  /** The handler of a worker that does not know steps. */
  handlePlainly(process: AppProcess, { path }: JobValue): unknown {
    const job = this.ledger.jobs.get(path) as Job;
    const [firstAt] = job.storedAt.values();
    this.journal.counts.stepPlainRuns++;
    this.journal.tell(`${path} runs in ${process.name}, which knows no steps`);
    if (firstAt !== undefined && !this.hasLostLease(job, process, firstAt))
      this.journal.report('L65', `${process.name} runs ${path}, which has stored ${[...job.storedAt.keys()]}`);
    return { of: path };
  }

  /** The last run has parked the job, unless a worker has gone on after it had lost its lease. */
  #checkAwake(job: Job): void {
    const run = this.#runs.get(job)?.at(-1);
    if (!run || job.state !== 'open' || !job.isParked || this.hasLostLease(job, run.process)) return;
    const endings = endingsIn(job.entries);
    const ended = [...run.awaited].filter((name) => endings.has(name));
    if (ended.length > 0) this.journal.report('L62', `${job.path} is parked, although it awaits ${ended}`);
  }

  #checkDeath(job: Job): void {
    this.journal.counts.stepDeaths++;
    const run = this.#runs.get(job)?.at(-1);
    // The handler of a job that was dying at the time of a backup has run in the old cluster.
    const isOwnFailure = run ? run.hasThrown || run.signal.aborted : job.error?.includes('has failed');
    if (!isOwnFailure && !this.hasLostLease(job)) this.journal.report('L66', `${job.path} has died: ${job.error}`);
  }
}

/** One run of a handler. The name of each step says where it stands in the program. */
class Interpreter {
  readonly #handlers: Handlers;
  readonly #journal: Journal;
  readonly #worker: Worker;
  readonly #job: Job;
  readonly #run: Run;
  readonly #calls: StepJob<JobValue>;

  constructor(handlers: Handlers, worker: Worker, job: Job, run: Run, calls: StepJob<JobValue>) {
    this.#handlers = handlers;
    this.#journal = handlers.journal;
    this.#worker = worker;
    this.#job = job;
    this.#run = run;
    this.#calls = calls;
  }

  async run(program: Program, name: string): Promise<unknown> {
    const { sleep, waitFor } = this.#calls;
    switch (program.kind) {
      case 'step':
        return this.#step(name, program);
      case 'sleep':
        return this.#await(name, sleep(name, { afterMs: program.ms }));
      case 'waitFor':
        return this.#await(
          name,
          waitFor(name, program.events, program.ms === undefined ? undefined : { afterMs: program.ms }),
        );
      case 'call':
      case 'callAll':
      case 'callAllSettled':
        return this.#call(name, program);
      case 'series':
        for (const [i, part] of program.parts.entries()) await this.run(part, `${name}.${i}`);
        return;
      case 'all':
        return Promise.all(program.parts.map((part, i) => this.run(part, `${name}.${i}`)));
      case 'race': {
        const winner = await Promise.race(program.parts.map((part, i) => this.run(part, `${name}.${i}`).then(() => i)));
        this.#journal.counts.stepRaces++;
        return program.isRecorded && this.#record(`${name}.winner`, winner);
      }
      case 'loop':
        for (let round = 0; round < maxRounds; round++) {
          await this.run(program.body, `${name}.${round}`);
          if (!(await this.#note(`${name}.${round}.again`, () => this.#worker.process.random.chance(0.5)))) break;
        }
        return;
      case 'try':
        return this.#try(name, program.body, program.compensation);
    }
  }

  async #try(name: string, body: Program, compensation: Program): Promise<void> {
    try {
      await this.run(body, `${name}.try`);
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      await this.#record(`${name}.failed`, [error.step, error.reason], error.step);
      await this.run(compensation, `${name}.undo`);
      return;
    }
    await this.#record(`${name}.failed`, null);
  }

  async #call(name: string, { kind, queue, count, detached, isInSequence, afterMs }: Call): Promise<unknown> {
    const { value, call, callAll } = this.#calls;
    const children = stepQueue<JobValue>(this.#worker.process.log, queue);
    const values = Array.from({ length: count }, (_, i) => childValueOf(value, name, i, count));
    const options = {
      detached,
      ...(isInSequence && { sequence: `${this.#job.id}-${name}` }),
      ...(afterMs !== undefined && { afterMs }),
    } as { detached: boolean };
    if (kind === 'call') return this.#await(name, call(name, children, values[0] as JobValue, options));
    if (kind === 'callAll') return this.#await(name, callAll(name, children, values, options));

    this.#run.awaited.add(name);
    const outcomes = await callAll(name, children, values, { ...options, settled: true });
    const results = outcomes.map((outcome) => (outcome.status === 'fulfilled' ? outcome.value : null));
    const hasFailed = results.includes(null);
    this.#run.awaited.delete(name);
    if (!hasFailed) this.#checkResult(name, results);
    return this.#record(`${name}.results`, results, hasFailed ? name : undefined);
  }

  #step(name: string, { ms, failure, tries, attaches }: Step): Promise<unknown> {
    const { log, host, random } = this.#worker.process;
    const perform = async (step: RunningStep): Promise<StepResult> => {
      const result = { ...this.#begin(name, step), attaches };
      if (attaches === 'effect') step.attach({ stream: effectsStream, values: [result], keep: true });
      if (attaches === 'job') step.attach(log.queue('parts').prepare({ path: attachedPathOf(result), depth: 0 }));
      if (ms > 0) await host.sleep(random.between(0, 2 * ms));
      if (failure === 'permanent' && random.chance(0.7)) throw new PermanentFailure(`failure ${result.serial}`);
      if (failure === 'passing' && random.chance(0.5)) throw new Error(`failure ${result.serial}`);
      this.#worker.performed();
      return result;
    };
    return this.#await(name, this.#calls.step(name, perform, { tries }));
  }

  /** A step that only stores a value. */
  async #note(name: string, noteOf: () => unknown): Promise<unknown> {
    const perform = (step: RunningStep): StepResult => ({ ...this.#begin(name, step), note: noteOf() });
    return (await this.#await(name, this.#calls.step(name, perform))).note;
  }

  /** Stores what this run has seen, unless an earlier one has. They must agree. If it has seen a failure, that must be stored first. */
  async #record(name: string, seen: unknown, failedStep?: string): Promise<void> {
    const { path, entries } = this.#job;
    const stored = await this.#note(name, () => {
      if (failedStep && !entries.some(({ step, error }) => step === failedStep && error))
        this.#journal.report('L64', `${path} goes on after the failure of ${failedStep}, which is not stored`);
      return seen;
    });
    if (!isDeepStrictEqual(stored, seen))
      this.#journal.report(
        'L64',
        `${name} of ${path} was ${JSON.stringify(stored)}, and is now ${JSON.stringify(seen)}`,
      );
  }

  /** Checks the start of a function. */
  #begin(name: string, { key }: RunningStep): StepResult {
    const { memory } = this.#handlers;
    const { process } = this.#worker;
    const { path, birth, storedAt } = this.#job;
    const time = storedAt.get(name);
    this.#journal.tell(`${path} begins ${name} in ${process.name}`);
    if (time !== undefined && !this.#handlers.hasLostLease(this.#job, process, time))
      this.#journal.report('L60', `${process.name} runs ${name} of ${path}, which is stored`);

    const step = `${name} of ${birth}`;
    const isRepeat = memory.stepsWithKeys.has(step);
    if (memory.keys.get(key) !== (isRepeat ? step : undefined))
      this.#journal.report('L60', `the key of ${step} has changed, or is that of another step`);
    if (isRepeat) this.#journal.counts.stepRepeats++;
    memory.keys.set(key, step);
    memory.stepsWithKeys.add(step);
    return { path, step: name, serial: ++memory.serial };
  }

  async #await<T>(name: string, outcome: PromiseLike<T>): Promise<T> {
    this.#run.awaited.add(name);
    try {
      const result = await outcome;
      this.#checkResult(name, result);
      return result;
    } catch (error) {
      this.#journal.tell(`${this.#job.path} gets the failure of ${name}`);
      this.#checkFailure(name);
      throw error;
    } finally {
      this.#run.awaited.delete(name);
    }
  }

  /** The handler must get what is stored, and in the order of the stream. */
  #checkResult(name: string, result: unknown): void {
    const { path, entries } = this.#job;
    const endings = endingsIn(entries);
    const ending = endings.get(name);
    // Another worker may since have stored the failure of a child that was replayed.
    if (ending?.hasFailed && this.#handlers.hasLostLease(this.#job, this.#worker.process)) return;
    if (!ending || ending.hasFailed || !isDeepStrictEqual(result, ending.result))
      return this.#journal.report(
        'L62',
        `${name} of ${path} has ${JSON.stringify(ending)}, not ${JSON.stringify(result)}`,
      );
    for (const other of this.#run.awaited) {
      const { index = Infinity, hasFailed } = endings.get(other) ?? {};
      if (!hasFailed && index < ending.index && !this.#handlers.hasLostLease(this.#job, this.#worker.process))
        this.#journal.report('L64', `${path} gets ${name} before ${other}, which has ended earlier`);
    }
  }

  /** A wait for a time or an event cannot fail, and a call only if a child has. */
  #checkFailure(name: string): void {
    const { path, entries, children } = this.#job;
    if (!entries.some(({ wait, call }) => (wait ?? call) === name)) return;
    const records = children.filter((child) => child.path.startsWith(`${path}>${name}#`)).map(({ record }) => record);
    if (!entries.some(({ child = '', outcome }) => records.includes(child) && outcome?.state !== 'done'))
      this.#journal.report('L62', `${name} of ${path} has failed without a cause`);
  }
}
