/**
 * An application whose workers make their own work, on the handle that they work with. Only such a program takes all shortcuts (R98, R99).
 * Meanwhile other programs append events, start instances with narrow tokens, cancel jobs, and pause the groups.
 */
import { LogError } from '../../../../client/common/errors.ts';
import { RetryLater } from '../../../../client/common/handlerErrors.ts';
import type { Consumer, Queue } from '../../../../client/types.ts';
import { all } from '../../../client/outcomes.ts';
import type { SeededRandom } from '../../../support/seededRandom.ts';
import { type AppProcess, ampleMs, type Machine } from '../machine.ts';
import type { Token } from '../nodes.ts';
import type { Plan } from '../plan.ts';
import type { Journal } from '../promises.ts';
import { type Kind, parcelMachine, queueName, taskCounts, workflowName } from './parcels.ts';

export interface ShopPlan {
  readonly concurrency: number;
  readonly finishedTtlSeconds: number | undefined;
  /** Whether the queue has a limit. */
  readonly isLimited: boolean;
  readonly hasPauses: boolean;
  /** Whether one of the parcels is a wide one. */
  readonly hasFanOut: boolean;
}

const drawShopPlan = (random: SeededRandom): ShopPlan => ({
  concurrency: random.pick([1, 2, 8]),
  // No run lasts this long, so the checks find every instance.
  finishedTtlSeconds: random.pick([undefined, 3600]),
  isLimited: random.chance(0.15),
  hasPauses: random.chance(0.4),
  hasFanOut: random.chance(0.3),
});

const onInstances = [`write:${workflowName}/`, `write=dead/${workflowName}`] as const;
/** Neither may write the states, and the first may not start tasks either. The id of an instance begins with the name of its starter. */
export const narrowTokens: readonly Token[] = [
  { name: 'narrow-events', may: onInstances },
  { name: 'narrow-tasks', may: [...onInstances, `write:tasks/${workflowName}/`, `write=dead/${workflowName}.tasks`] },
];

export const shopGroups = [workflowName, `${workflowName}.tasks`, queueName];

const operatorTimeoutMs = 10 * ampleMs;
/** A result may be late for many reasons, so this is not an ample timeout (L8). */
const resultMs = 5_000;

type Flow = ReturnType<Shop['flowOf']>;
/** A job's value is its id, and its result is the number of its run. */
type Labels = Queue<string, number>;

/** What a `result()` has said, unless the call itself has failed. */
function answerOf(result: unknown): string | undefined {
  if (!(result instanceof LogError)) return `${result}`;
  return /^(WORKFLOW|JOB)_(FAILED|CANCELLED)$/.test(result.code) ? result.code : undefined;
}

export class Shop {
  readonly plan: ShopPlan;
  /** For each process, when it has given up a write that may have taken a lease. */
  readonly gaveUpAt = new Map<string, number>();
  readonly #journal: Journal;
  readonly #leaseMs: number;
  /** The instances and the jobs that are known to exist, by their ids. */
  readonly #parcels = new Map<string, Kind>();
  readonly #jobs: string[] = [];
  /** The outcome of a job, as the process that added it has received it. */
  readonly #answers = new Map<string, string>();
  /** The processes that still make work. */
  readonly #busy = new Set<AppProcess>();
  #ids = 0;
  #runs = 0;

  constructor({ settings, shop }: Plan, journal: Journal, random: SeededRandom) {
    this.plan = { ...drawShopPlan(random), ...shop };
    this.#journal = journal;
    this.#leaseMs = settings.leaseMs;
  }

  get isOperating(): boolean {
    return [...this.#busy].some(({ isAlive }) => isAlive);
  }

  flowOf(process: AppProcess) {
    const { finishedTtlSeconds } = this.plan;
    const options = { version: 'v1', ...(finishedTtlSeconds && { finishedTtlSeconds }) };
    return process.workflows(process.log, workflowName, parcelMachine(process), options);
  }

  work(process: AppProcess, goesOn: () => boolean): Consumer[] {
    const { host, random, log } = process;
    const { concurrency, isLimited } = this.plan;
    const settings = { concurrency, leaseMs: this.#leaseMs };
    const flow = this.flowOf(process);
    const labels: Labels = log.queue(queueName);
    const print = async (): Promise<number> => {
      if (process.isOld) this.#journal.counts.shopOldRuns++;
      await host.sleep(random.pick([0, 0, 2, 20, 20, 150]));
      if (random.chance(0.05)) throw new RetryLater({ afterMs: 100 });
      return ++this.#runs;
    };
    const consumers = [
      flow.work({ ...settings, crashes: 100 }),
      labels.work(print, { ...settings, tries: 100, ...(isLimited && { limit: { concurrency: 4 } }) }),
    ];
    void this.#keepBusy(process, [
      this.#repeat(process, goesOn, 800, () => this.#send(process, flow)),
      this.#repeat(process, goesOn, 400, () => this.#add(process, labels)),
    ]);
    return consumers;
  }

  /** Starts the other programs. */
  visit(machine: Machine, goesOn: () => boolean): AppProcess[] {
    const meddle = (process: AppProcess): Promise<void> =>
      this.#keepBusy(process, [this.#repeat(process, goesOn, 300, () => this.#meddle(process))]);
    const send = (process: AppProcess, starter: string): Promise<void> => {
      const flow = this.flowOf(process);
      return this.#keepBusy(process, [this.#repeat(process, goesOn, 3000, () => this.#send(process, flow, starter))]);
    };
    const senders = narrowTokens.map((token) => machine.start((process) => send(process, token.name), { token }));
    return [machine.start(meddle), ...senders];
  }

  async pauseNowAndThen(process: AppProcess, goesOn: () => boolean): Promise<void> {
    const { host, random, log } = process;
    this.#journal.tell(`the shop's plan is ${JSON.stringify(this.plan)}`);
    while (this.plan.hasPauses && goesOn()) {
      await host.sleep(random.between(500, 2000));
      const name = random.pick(shopGroups);
      this.#journal.tell(`the operator pauses ${name}`);
      await process.call('pause()', operatorTimeoutMs, (options) => log.group(name).pause(options));
      await host.sleep(random.between(200, 1500));
      this.#journal.tell(`the operator resumes ${name}`);
      await process.call('resume()', operatorTimeoutMs, (options) => log.group(name).resume(options));
    }
  }

  async #keepBusy(process: AppProcess, activities: readonly Promise<void>[]): Promise<void> {
    this.#busy.add(process);
    await Promise.all(activities);
    this.#busy.delete(process);
  }

  async #repeat({ host, random }: AppProcess, goesOn: () => boolean, maxGapMs: number, act: () => Promise<void>) {
    while (goesOn()) {
      await act();
      await host.sleep(random.between(0, maxGapMs));
    }
  }

  async #send(process: AppProcess, flow: Flow, starter = 'shop'): Promise<void> {
    const { random } = process;
    const id = `${starter}-${this.#ids++}`;
    const isWide = this.plan.hasFanOut && this.#parcels.size === 5;
    const kind = isWide ? 'wide' : random.chance(0.1) ? 'long' : random.chance(0.1) ? 'failing' : 'plain';
    const isNew = await process.call('start()', ampleMs, (options) => flow.start(id, kind, options));
    if (isNew instanceof LogError) return this.#noteFailure(process, isNew);
    if (!isNew) this.#journal.report('L13', `the parcel ${id} was said to exist already`);
    this.#parcels.set(id, kind);
    void process
      .call('result()', resultMs, (options) => flow.result(id, options))
      .then((result) => answerOf(result) !== undefined && this.#checkParcel(id, kind, result));
  }

  async #add(process: AppProcess, labels: Labels): Promise<void> {
    const id = `${this.#ids++}`;
    const job = await process.call('add()', ampleMs, (options) => labels.add(id, { id, ...options }));
    if (job instanceof LogError) return this.#noteFailure(process, job);
    this.#jobs.push(id);
    const { link } = process.machine;
    let hasAsked = false;
    const listen = (bytes: Buffer): void => {
      hasAsked ||= bytes.includes('/outcomes?');
    };
    link.listeners.add(listen);
    void process
      .call('result()', resultMs, (options) => job.result(options))
      .then((result) => {
        const answer = answerOf(result);
        link.listeners.delete(listen);
        if (answer === undefined) return;
        this.#answers.set(id, answer);
        if (!hasAsked) this.#journal.counts.ownResults++;
      });
  }

  #noteFailure({ name }: AppProcess, error: LogError): void {
    if (/^(RIGHT|TOKEN)_/.test(error.code)) this.#journal.report('L44', `${name} was refused: ${error.message}`);
    if (error.outcome !== 'not_done') this.gaveUpAt.set(name, this.#journal.now);
  }

  /** Aims at the newest work, which is probably in progress. */
  async #meddle(process: AppProcess): Promise<void> {
    const { log, random } = process;
    const parcel = [...this.#parcels.keys()].at(-random.pick([1, 1, 2, 4]));
    const job = this.#jobs.at(-1);
    if (job && random.chance(0.3))
      await process.call('cancel()', ampleMs, (options) => log.queue(queueName).job(job).cancel(options));
    else if (parcel) {
      const message = random.chance(0.8) ? { type: 'note' } : { $probe: true };
      this.#journal.counts.foreignMessages++;
      await process.call('append()', ampleMs, (options) =>
        log.stream(`${workflowName}/${parcel}`).append([message], options),
      );
    }
  }

  #checkParcel(id: string, kind: Kind, result: unknown): void {
    if (answerOf(result) !== (kind === 'failing' ? 'WORKFLOW_FAILED' : `${taskCounts[kind]}`))
      this.#journal.report('L13', `the ${kind} parcel ${id} has the result ${result}`);
  }

  async checkResults(process: AppProcess, timeoutMs: number): Promise<void> {
    const journal = this.#journal;
    const flow = this.flowOf(process);
    for (const [id, kind] of this.#parcels) {
      const result = await process.call('result()', timeoutMs, (options) => flow.result(id, options));
      if (answerOf(result) === undefined) return journal.report('L10', `the parcel ${id} has not finished: ${result}`);
      journal.counts.workflows++;
      this.#checkParcel(id, kind, result);
    }
    const labels = process.log.queue(queueName);
    const checkJob = async (id: string): Promise<void> => {
      const result = await process.call('result()', timeoutMs, (options) => labels.job(id).result(options));
      const told = this.#answers.get(id);
      journal.counts.results++;
      if (answerOf(result) === undefined) journal.report('L10', `the job ${id} has not finished: ${result}`);
      else if (told !== undefined && told !== answerOf(result))
        journal.report('L21', `the job ${id} has the result ${result}, but its own process was told ${told}`);
    };
    await Promise.all(this.#jobs.map(checkJob));
  }

  /** Checks what only the group of the instances does. Call it when that has no lag. */
  async checkEndings({ log }: AppProcess): Promise<void> {
    const letters = await all(log.group(workflowName).deadLetters());
    const ttls = new Map<string, number | undefined>();
    for (const prefix of [`${workflowName}/`, `snapshots/${workflowName}/`])
      for (const entry of await log.listStreams({ prefix }))
        if ('stream' in entry) ttls.set(entry.stream, entry.ttl_seconds);
    for (const [id, kind] of this.#parcels) {
      const stream = `${workflowName}/${id}`;
      const count = letters.filter((letter) => letter.stream === stream).length;
      if (count !== Number(kind === 'failing'))
        this.#journal.report('L40', `the ${kind} parcel ${id} has ${count} dead letters`);
      for (const name of kind === 'failing' ? [] : [stream, `snapshots/${stream}`])
        if (ttls.get(name) !== this.plan.finishedTtlSeconds)
          this.#journal.report('L40', `${name} is finished, and has the time to live ${ttls.get(name)}`);
    }
  }
}
