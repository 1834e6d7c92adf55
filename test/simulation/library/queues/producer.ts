/** Adds jobs in every way that a queue offers, and compares each answer with the log (L23, L24). */
import { LogError } from '../../../../client/errors.ts';
import type { AddedJob, Queue } from '../../../../client/types.ts';
import { type AppProcess, ampleMs } from '../machine.ts';
import { type Draft, ordersStream, type RunId, type Value } from './drafts.ts';
import { holdersOf, wasTaken } from './lifeChecks.ts';
import type { QueueWorld } from './world.ts';

interface AddCall {
  readonly queue: Queue<Value, RunId>;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

export class Producer {
  /** The jobs that the library has said it did not add. */
  readonly #refused = new Set<Draft>();
  /** The prepared jobs of each write, and when it was sent. */
  readonly #writes: { readonly drafts: readonly Draft[]; readonly ids: readonly string[]; readonly at: number }[] = [];
  /** Lists of jobs that were added in this order. */
  readonly #ordered: Draft[][] = [];
  readonly #world: QueueWorld;

  constructor(world: QueueWorld) {
    this.#world = world;
  }

  async produce(process: AppProcess, goesOn: () => boolean): Promise<void> {
    const { host, random } = process;
    while (goesOn()) {
      const way = random.pick(['add', 'add', 'add', 'inSequence', 'addAll', 'prepare', 'prepare'] as const);
      const timeoutMs = random.pick([500, ampleMs, ampleMs]);
      const given = way === 'inSequence' ? { sequence: `busy-${random.pick([0, 1])}` } : {};
      const count = way === 'add' ? 1 : random.pick([1, 2, 3, way === 'addAll' ? 12 : 3]);
      const drafts = Array.from({ length: count }, () => this.#world.drafts.draw(process, given));
      if (way === 'prepare') await this.#prepare(process, drafts, timeoutMs);
      else if (way === 'addAll') await this.#addAll(process, drafts, timeoutMs);
      else {
        const queue = this.#world.queueOf(process);
        const answers = await Promise.all(drafts.map((draft) => this.add(process, draft, { queue, timeoutMs })));
        this.#ordered.push(drafts.filter((_, i) => answers[i] === true));
      }
      await host.sleep(random.between(0, 600));
    }
  }

  /** Resolves with whether the job is new, or with the error. */
  async add(process: AppProcess, draft: Draft, { queue, ...bounds }: AddCall): Promise<boolean | LogError> {
    const at = this.#world.journal.now;
    const job = await process.call('add()', bounds.timeoutMs, () =>
      queue.add(draft.value, { ...draft.options, ...bounds }),
    );
    if (!(job instanceof LogError)) return this.#compare(draft, job, at);
    if (job.outcome === 'not_done') this.#refused.add(draft);
    return job;
  }

  /** Its timeout applies to each write. If an id is known, each job has a write of its own. */
  async #addAll(process: AppProcess, drafts: readonly Draft[], timeoutMs: number): Promise<void> {
    const at = this.#world.journal.now;
    const jobs = await process.call('addAll()', (drafts.length + 1) * timeoutMs, () =>
      this.#world
        .queueOf(process)
        .addAll(
          drafts.map(({ value }) => value),
          (_, i) => (drafts[i] as Draft).options,
          { timeoutMs },
        )
        // L8 does not hold for so short a timeout.
        .catch((error) => (timeoutMs < ampleMs && error instanceof LogError ? error : Promise.reject(error))),
    );
    if (!(jobs instanceof LogError))
      this.#ordered.push(drafts.filter((draft, i) => this.#compare(draft, jobs[i] as AddedJob<RunId>, at)));
    else if (jobs.outcome === 'not_done') for (const draft of drafts) this.#refused.add(draft);
  }

  #compare(draft: Draft, { id, isNew }: AddedJob<RunId>, at: number): boolean {
    const { ledger, journal } = this.#world;
    const { unique } = draft.options;
    const isHolder = unique === undefined || holdersOf(this.#world, unique, at).some((job) => job.id === id);
    const entry = ledger.entries.get(draft.n);
    if (isNew ? entry?.id !== id : entry || !(isHolder && wasTaken(this.#world, draft, id, at)))
      journal.report(
        unique ? 'L37' : 'L23',
        `job ${draft.n} was answered with ${id} and isNew: ${isNew}, but the log disagrees`,
      );
    if (isNew) return true;
    journal.counts[unique ? 'queueDuplicates' : 'queueCollisions']++;
    this.#refused.add(draft);
    return false;
  }

  /** Some writes have a condition that fails, and some with a key are repeated. */
  async #prepare(process: AppProcess, drafts: readonly Draft[], timeoutMs: number): Promise<void> {
    const { ledger, journal } = this.#world;
    const { log, random } = process;
    const jobs = drafts.map(({ value, options }) => this.#world.queueOf(process).prepare(value, options));
    const { n } = drafts[0] as Draft;
    const order = { stream: ordersStream, values: [n], expected: random.chance(0.15) ? '-1' : undefined };
    const appends = random.chance(0.5) ? [order, ...jobs] : [...jobs, order];
    const key = random.chance(0.5) ? { key: `order-${n}` } : {};
    const send = () =>
      process.call('appendAll()', timeoutMs, (options) => log.appendAll(appends, { ...options, ...key }));
    const at = journal.now;
    this.#writes.push({ drafts, ids: jobs.map(({ id }) => id), at });
    const first = await send();
    const answer = key.key ? await send() : first;
    const isWritten = ledger.orders.includes(n);
    // A repeat is refused if it cannot find out which jobs were left out, because they have been cleaned up.
    const isForgotten = jobs.some(({ id }) =>
      this.#world.model.viewsOf(id, at).some((view) => view && !view.job.record),
    );
    if (answer instanceof LogError && answer.code === 'KEY_REUSED' && !isForgotten)
      journal.report('L23', `the repeat of the write of job ${n} was refused with KEY_REUSED`);
    if (!(answer instanceof LogError) && !isWritten) journal.report('L23', `the write of job ${n} is not in the log`);
    if (!key.key && first instanceof LogError && first.outcome === 'not_done')
      for (const draft of drafts) this.#refused.add(draft);
  }

  check(): void {
    const { ledger, journal } = this.#world;
    for (const { n } of this.#refused)
      if (ledger.entries.has(n)) journal.report('L23', `job ${n} is in the log, although it was not added`);
    for (const { drafts, ids, at } of this.#writes) {
      const count = ledger.orders.filter((n) => n === drafts[0]?.n).length;
      journal.counts.queuePrepared += count * drafts.length;
      for (const [i, draft] of drafts.entries()) {
        const { n } = draft;
        const exists = ledger.entries.has(n);
        if (count > 1 || (count === 0 ? exists : !exists && !wasTaken(this.#world, draft, ids[i] as string, at)))
          journal.report(
            'L23',
            `the write of job ${n} is in the log ${count} times, and the job ${Number(exists)} times`,
          );
      }
    }
    for (const drafts of this.#ordered) this.#checkOrder(drafts);
  }

  /** A delayed job joins its sequence only when it is due. */
  #checkOrder(drafts: readonly Draft[]): void {
    const { ledger, journal } = this.#world;
    const prompt = drafts.filter(({ options }) => (options.at ?? options.afterMs) === undefined);
    for (const { n } of prompt)
      for (const { draft } of ledger.entries.get(n)?.before ?? [])
        if (draft.n > n && prompt.includes(draft)) journal.report('L24', `job ${draft.n} was added ahead of job ${n}`);
  }
}
