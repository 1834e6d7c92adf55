/**
 * The program of the embedded world. Each process works on two queues, a plain group and a workflow, and makes work for them on the same
 * handles, so some of its writes take a lease. Checks the results (L1, L13, L20, L24) and the names of workers (L51).
 */
import { LogError } from '../../../../client/common/errors.ts';
import type { Append, Log } from '../../../../client/types.ts';
import { asRecord } from '../../../../protocol/unknown.ts';
import { all } from '../../../client/outcomes.ts';
import type { AppProcess } from '../machine.ts';
import type { Journal } from '../promises.ts';
import { parcelMachine, taskCounts, workflowName } from '../shortcuts/parcels.ts';
import type { LeaseRules, Terms } from './leaseRules.ts';

/** Most workers have the first. */
export const workerNames = ['web', 'script'] as const;

/** The second has a limit. */
const queueNames = ['mails', 'reports'] as const;
const groupName = 'audit';
const resultsStream = 'results';
const finishMs = 120_000;

/** Each run of a handler has a number of its own. */
interface Result {
  readonly id: string;
  readonly run: number;
}
interface Work {
  readonly kind: (typeof queueNames)[number] | typeof groupName | typeof workflowName;
  readonly id: string;
  readonly sequence?: string | undefined;
}

const flowOf = (process: AppProcess, log: Log<string>) =>
  process.workflows(log, workflowName, parcelMachine(process), { version: 'v1' });

export class Application {
  /** Whether it still makes new work. */
  isBusy = true;
  readonly #journal: Journal;
  readonly #terms: Terms;
  readonly #rules: LeaseRules;
  /** The work that a node has acknowledged, in that order. */
  readonly #acknowledged: Work[] = [];
  #ids = 0;

  constructor(journal: Journal, terms: Terms, rules: LeaseRules) {
    this.#journal = journal;
    this.#terms = terms;
    this.#rules = rules;
  }

  /** Goes on for as long as the client `isOpen`. */
  run(process: AppProcess, log: Log<string>, isOpen: () => boolean): void {
    const { host, random } = process;
    const settings = { ...this.#terms, tries: 100, backoffMs: 50, maxBackoffMs: 500, concurrency: 4 };
    const flow = flowOf(process, log);
    const queues = { mails: log.queue<string, number>('mails'), reports: log.queue<string, number>('reports') };
    const consumers = [
      ...queueNames.map((name) =>
        queues[name].work(
          async ({ id, attach }) => {
            const result = await this.#handle(process, id);
            attach(resultAppendOf(result));
            return result.run;
          },
          { ...settings, ...(name === 'reports' && { limit: { concurrency: 3 } }) },
        ),
      ),
      log.consume<string>(groupName, { ...settings, streams: `${groupName}/*` }, async ({ value, lease }) => {
        this.#rules.handlerBegan(lease);
        return [resultAppendOf(await this.#handle(process, value))];
      }),
      flow.work({ leaseMs: settings.leaseMs, taskMs: settings.handlerMs, concurrency: 2, crashes: 100 }),
    ];
    for (const { done } of consumers)
      done.catch((error) => isOpen() && this.#journal.report('L14', `${process.name} has ended: ${error.stack}`));

    const add = ({ kind, id, sequence }: Work): Promise<unknown> => {
      if (kind === workflowName) return flow.start(id, 'plain');
      if (kind === groupName) return log.stream(`${groupName}/${random.int(4)}`).append([id]);
      return queues[kind].add(id, { id, sequence });
    };
    const produce = async (): Promise<void> => {
      while (this.isBusy && isOpen()) {
        const kind = random.pick([
          'mails',
          'mails',
          'mails',
          'mails',
          'reports',
          groupName,
          groupName,
          workflowName,
        ] as const);
        const sequence = kind === 'mails' && random.chance(0.3) ? process.name : undefined;
        const work = { kind, id: `work${++this.#ids}`, sequence };
        if ((await add(work).catch(unlessBug)) !== failed) this.#acknowledged.push(work);
        await host.sleep(random.between(0, 500));
      }
    };
    void produce();
  }

  /** Some runs need renewals, and a few time out. None heeds its signal. */
  async #handle({ host, random }: AppProcess, id: string): Promise<Result> {
    const { leaseMs, handlerMs } = this.#terms;
    const run = ++this.#journal.counts.jobsRun;
    const longMs = random.pick([leaseMs / 2, 1400, 1400, handlerMs + leaseMs / 2]);
    await host.sleep(this.isBusy && random.chance(0.3) ? longMs : random.pick([0, 5, 50, 300]));
    return { id, run };
  }

  /** Reads all that shows the name of a worker. */
  async look({ log, runtime, machine, random }: AppProcess): Promise<void> {
    const queue = log.queue(random.pick(queueNames));
    const listed = await all(queue.jobs({ state: 'running' }));
    const recent = this.#acknowledged.findLast(({ kind }) => kind === 'mails');
    const statuses = listed.map(({ status }) => status);
    if (recent) statuses.push(await log.queue('mails').job(recent.id).status());
    for (const status of statuses)
      this.#checkNames(status.state === 'running' ? [status, ...status.attempts] : status.attempts);
    const url = `${machine.world.nodes.urls[0]}/v1/groups/${random.pick([groupName, ...queueNames])}`;
    // The node may end during this call, which is not retried.
    const group = await runtime
      .fetch(url)
      .then((response) => response.json())
      .catch(() => {});
    const { leases } = asRecord(group);
    if (Array.isArray(leases)) this.#checkNames(leases);
  }

  #checkNames(shown: readonly { readonly worker: string }[]): void {
    for (const { worker } of shown) {
      this.#journal.counts.namesShown++;
      if (!workerNames.some((name) => name === worker))
        this.#journal.report('L51', `a worker is shown as ${JSON.stringify(worker)}`);
    }
  }

  /** Waits until all work is finished, and checks its results. */
  async check(observer: AppProcess): Promise<void> {
    const { log, host } = observer;
    const journal = this.#journal;
    const until = journal.now + finishMs;
    for (;;) {
      const behind = (await log.listGroups()).find(({ lag }) => lag > 0);
      if (!behind) break;
      if (journal.now > until) return journal.report('L10', `${behind.group} still has the lag ${behind.lag}`);
      await host.sleep(500);
    }
    const results = (await all(log.stream<Result>(resultsStream).read())).map(({ value }) => value);
    const places = new Map(results.map(({ id }, place) => [id, place]));
    const twice = results.find(({ id }, place) => places.get(id) !== place);
    if (twice) journal.report('L1', `the result of ${twice.id} is stored more than once`);
    journal.counts.jobsAdded += this.#acknowledged.length;
    journal.counts.results += results.length;

    const flow = flowOf(observer, log);
    const lastPlaces = new Map<string | undefined, number>();
    for (const { kind, id, sequence } of this.#acknowledged) {
      const place = places.get(id) ?? -1;
      if (kind === workflowName) {
        const tasks = await flow.result(id).catch((error) => error.code);
        journal.counts.workflows++;
        if (tasks !== taskCounts.plain) journal.report('L13', `the parcel ${id} has the result ${tasks}`);
      } else if (place < 0) journal.report('L1', `${id} of ${kind} was acknowledged, but has no result`);
      else if (kind !== groupName) {
        const status = await log.queue(kind).job(id).status();
        this.#checkNames(status.attempts);
        if (status.state !== 'done' || status.result !== results[place]?.run)
          journal.report(
            'L20',
            `run ${results[place]?.run} has finished ${id}, whose status is ${JSON.stringify(status)}`,
          );
        if (sequence && place < (lastPlaces.get(sequence) ?? 0))
          journal.report('L24', `${id} has overtaken an earlier job of its sequence`);
        lastPlaces.set(sequence, place);
      }
    }
  }
}

const resultAppendOf = (result: Result): Append => ({ stream: resultsStream, values: [result] });

const failed = Symbol('failed');
/** A call may fail while nobody runs the node, or when its client closes. */
export function unlessBug(error: unknown): typeof failed {
  if (error instanceof LogError) return failed;
  throw error;
}
