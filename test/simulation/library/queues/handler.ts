/** The queue's handler. It checks what must hold when a job starts (L20, L24, L25), and remembers its runs. */
import { PermanentFailure } from '../../../../client/errors.ts';
import type { RunningJob } from '../../../../client/types.ts';
import type { Start } from '../limits.ts';
import type { AppProcess } from '../machine.ts';
import { type Entry, isOver } from './ledger.ts';
import { type Draft, effectsStream, prefix, type RunId, type Value } from './model.ts';
import type { QueueWorld } from './world.ts';

export interface Run extends Start {
  readonly process: AppProcess;
  /** The runs of a schedule have none. */
  readonly entry: Entry | undefined;
  readonly id: string;
  readonly isReplay: boolean;
  /** The job that it has attached. */
  child?: { readonly draft: Draft; readonly id: string };
}

/** A worker may begin a job for a second after it has received its lease, and that takes a moment too. */
const graceMs = 1_400;

export class Handler {
  /** A run's number is its index. */
  readonly runs: Run[] = [];
  readonly #world: QueueWorld;

  constructor(world: QueueWorld) {
    this.#world = world;
  }

  /** `crash` kills the process. */
  async handle(process: AppProcess, job: RunningJob<Value>, crash: () => void): Promise<RunId> {
    const { ledger, journal } = this.#world;
    const { n } = job.value;
    const entry = ledger.entries.get(n ?? -1);
    const sequence = entry?.draft.options.sequence;
    const name = n === undefined ? `schedules/${job.id.split('@')[0]}` : sequence ? `sequences/${sequence}` : job.id;
    const id = { n, run: this.runs.length };
    const run: Run = {
      stream: `${prefix}${name}`,
      tenant: undefined,
      worker: process.name,
      at: journal.now,
      process,
      entry,
      isReplay: (entry?.letters ?? 0) > 0,
      id: job.id,
    };
    if (!process.isAlive) return new Promise(() => {});
    this.runs.push(run);
    journal.counts.queueRuns++;
    journal.tell(`${process.name} starts job ${n} (${job.id}) as run ${id.run}`);
    if (n !== undefined) this.#checkStart(n, run);
    else if (!job.due) journal.report('L27', `the run ${job.id} has no due time`);
    job.attach({ stream: effectsStream, values: [id] });
    try {
      await (entry ? this.#perform(run, entry, job, crash) : this.#performScheduled(process));
      return id;
    } finally {
      run.endedAt = journal.now;
    }
  }

  #checkStart(n: number, { entry, process }: Run): void {
    const { journal } = this.#world;
    if (!entry?.before) return journal.report('L25', `job ${n} has started before it was due`);
    const earlier = entry.before.find((other) => !isOver(other));
    if (earlier) journal.report('L24', `job ${n} has started before job ${earlier.draft.n} was over`);
    const sinceCancelMs = journal.now - (entry.cancelledAt ?? Infinity);
    if (sinceCancelMs >= 0) journal.counts.queueStartsAfterCancel++;
    if (sinceCancelMs > graceMs && journal.disturbances(process.machine.name, journal.now - graceMs).length === 0)
      journal.report('L4', `job ${n} began ${Math.round(sinceCancelMs)} ms after it was cancelled`);
  }

  async #perform(run: Run, entry: Entry, job: RunningJob<Value>, crash: () => void): Promise<void> {
    const { drafts, journal } = this.#world;
    const { process } = run;
    const { host, random } = process;
    const { n, kind, ms, deaths, options } = entry.draft;
    const isFirst = this.runs.find((other) => other.entry === entry) === run;
    const isFixed = entry.letters >= deaths;
    const signal = n % 2 === 0 ? job.signal : undefined;
    if (n % 5 === 0) void job.progress({ n });
    if (kind === 'parent') {
      const draft = drafts.draw(random, host.now(), random.chance(0.5) ? { sequence: options.sequence } : {});
      const prepared = this.#world.queueOf(process).prepare(draft.value, draft.options);
      run.child = { draft, id: prepared.id };
      job.attach(prepared);
    }
    if (ms > 0) await host.sleep(ms);
    signal?.throwIfAborted();
    if ((kind === 'crashing' && !isFixed) || (kind === 'crashesOnce' && isFirst)) {
      journal.tell(`job ${n} crashes ${process.name}`);
      journal.disturb('outage', process.machine.name);
      crash();
      await new Promise(() => {});
    }
    if (kind === 'permanent' && !isFixed) throw new PermanentFailure(`job ${n} cannot succeed`);
    if ((kind === 'failing' && !isFixed) || (kind === 'flaky' && isFirst)) throw new Error(`job ${n} has failed`);
  }

  /** Some runs outlast the schedule's period. */
  async #performScheduled({ host, random }: AppProcess): Promise<void> {
    await host.sleep(random.pick([0, 100, 2000]));
    if (random.chance(0.2)) throw random.chance(0.5) ? new Error('a run has failed') : new PermanentFailure('no use');
  }
}
