/** Adds jobs in every way that a queue offers, and compares each result with the log (L23, L24, L45). */
import { LogError } from '../../../../client/common/errors.ts';
import type { AddedJob, Queue } from '../../../../client/types.ts';
import { type AppProcess, ampleMs } from '../machine.ts';
import { type Draft, ordersStream, queueName, type RunId, type Value } from './drafts.ts';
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
  /** Lists of jobs that one client has added to a sequence or a key in this order, without waiting for the results. */
  readonly #raced: Draft[][] = [];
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
      if (way === 'inSequence' && random.chance(0.5)) await this.#race(process, drafts, timeoutMs);
      else if (way === 'prepare') await this.#prepare(process, drafts, timeoutMs);
      else if (way === 'addAll') await this.#addAll(process, drafts, timeoutMs);
      else {
        const queue = this.#world.queueOf(process);
        const answers = await Promise.all(drafts.map((draft) => this.add(process, draft, { queue, timeoutMs })));
        this.#ordered.push(drafts.filter((_, i) => answers[i] === true));
      }
      await host.sleep(random.between(0, 600));
    }
  }

  /** Adds each job in another way, and two more that replace each other. */
  async #race(process: AppProcess, inSequence: readonly Draft[], timeoutMs: number): Promise<void> {
    const { drafts, plan } = this.#world;
    const { log, host, random } = process;
    // On a calm network, writes keep their order anyway. A schema that takes a moment lets later calls catch up.
    const validate = (value: unknown) => host.sleep(5).then(() => ({ value: value as Value }));
    const settings = { keepFinished: plan.keepFinished, schema: { '~standard': { validate } } };
    const replacing = { id: undefined, unique: 'key-0', replace: true };
    const replaced = [1, 2].map(() => drafts.draw(process, replacing));
    const send = async (draft: Draft): Promise<Draft[]> => {
      const way = random.pick(['add', 'addAll', 'prepare'] as const);
      if (way === 'addAll') return (await this.#addAll(process, [draft], timeoutMs)) ? [draft] : [];
      if (way === 'prepare') return (await this.#prepare(process, [draft], timeoutMs)) ? [draft] : [];
      const queue = log.session().queue<Value, RunId>(queueName, settings);
      return (await this.add(process, draft, { queue, timeoutMs })) === true ? [draft] : [];
    };
    const race = async (list: readonly Draft[]) => this.#raced.push((await Promise.all(list.map(send))).flat());
    await Promise.all([race(inSequence), race(replaced)]);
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

  /**
   * Resolves with whether the call has succeeded. Its timeout applies to the wait for earlier calls, and to each write. If an id is
   * known, each job has a write of its own.
   */
  async #addAll(process: AppProcess, drafts: readonly Draft[], timeoutMs: number): Promise<boolean> {
    const at = this.#world.journal.now;
    const jobs = await process.call('addAll()', (drafts.length + 2) * timeoutMs, () =>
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
    return !(jobs instanceof LogError);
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

  /** Some writes have a condition that fails, and some with a key are repeated. Resolves with whether the first call has succeeded. */
  async #prepare(process: AppProcess, drafts: readonly Draft[], timeoutMs: number): Promise<boolean> {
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
    return !(first instanceof LogError);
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
    const inLog = [...ledger.entries.keys()];
    for (const drafts of this.#raced) {
      const added = inLog.filter((n) => drafts.some((draft) => draft.n === n));
      if (added.some((n, i) => n < (added[i - 1] ?? n))) journal.report('L45', `jobs were added in the order ${added}`);
    }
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
