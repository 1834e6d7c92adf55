/**
 * Runs the shops of a torture run. All their clients know all nodes, and each node is the first choice of one shop. One more shop
 * has a worker that is killed now and then. That is kept apart, so that the others' times show only what the nodes' faults cost.
 *
 * Orders arrive at a fixed rate, until a shop waits for `maxOpenOrders`. That limit keeps a busy machine from drowning in them.
 */
import type { LogError } from '../../../client/node.ts';
import type { Violation } from '../../history/history.ts';
import type { Target } from '../../support/loadClient.ts';
import { pause, untilTrue } from '../../support/waiting.ts';
import { readAt, urlsOf } from '../applications/calls.ts';
import { waitMsMax } from '../applications/checks.ts';
import type { SharedClientState } from '../clients.ts';
import { isTrouble } from '../libraryUser.ts';
import { isOpen, judgeStored, stoppedSchedules } from './checks.ts';
import { KilledWorker } from './killedWorker.ts';
import { keyOf, type Order, type ShopHistory, type ShopSettings, scheduleEveryMs, type WorkRun } from './records.ts';
import { openShop, type Shop } from './shop.ts';

const jobEveryMs = 500;
const maxOpenOrders = 6;
/** A worker that is never killed needs no short lease, which a busy machine would keep ending. */
const steadyLeaseMsMin = 10_000;
const delayMs = 2_500;
const patientMs = 30 * 60_000;

export class Shops {
  readonly #crowd: SharedClientState;
  readonly #steady: readonly ShopSettings[];
  readonly #killed: ShopSettings;
  readonly #orders: Order[] = [];
  readonly #runs: WorkRun[] = [];
  readonly #worker: KilledWorker;
  readonly #times = { openedAt: 0, healedAt: 0, closedAt: 0 };

  constructor(crowd: SharedClientState, common: Pick<ShopSettings, 'release' | 'leaseMs'>) {
    const urls = urlsOf(crowd.targets);
    this.#crowd = crowd;
    this.#steady = crowd.targets.map(({ id }, i) => ({
      ...common,
      shop: `shop${id}`,
      urls: [...urls.slice(i), ...urls.slice(0, i)],
      leaseMs: Math.max(steadyLeaseMsMin, common.leaseMs),
      workMs: 0,
    }));
    this.#killed = { ...common, shop: 'killed', urls, workMs: 300 };
    this.#worker = new KilledWorker(this.#killed, this.#report, (words) => crowd.recorder.complain(words));
  }

  get history(): ShopHistory {
    return {
      ...this.#times,
      homes: this.#crowd.targets.map(({ id }) => ({ shop: `shop${id}`, node: id })),
      leaseMs: this.#killed.leaseMs,
      orders: this.#orders,
      runs: this.#runs,
      killed: this.#worker.killed,
    };
  }

  /** Waits until every shop is at work, and lets them work for `ms`. Then it kills the worker for the first time. */
  async stayHealthy(ms: number): Promise<void> {
    const working = (): number => new Set(this.#runs.map(({ shop }) => shop)).size;
    await untilTrue('every shop to run a job', () => working() > this.#steady.length, waitMsMax);
    this.#times.openedAt = Date.now();
    await pause(ms);
    this.#worker.beginKills();
    await untilTrue('a job at which to kill the worker', () => this.#worker.killed.length > 0, waitMsMax);
  }

  async run(): Promise<void> {
    const all = [...this.#steady, this.#killed];
    const workers = await Promise.all(this.#steady.map((settings) => openShop(settings, this.#report)));
    const clients = await Promise.all(all.map(async (settings) => ({ ...(await openShop(settings)), ...settings })));
    try {
      for (const { work } of workers)
        work().catch((error) => this.#crowd.recorder.complain(`a worker stopped: ${error}`));
      await Promise.all(clients.map((client, i) => this.#keepOrdering(client, (i * jobEveryMs) / all.length)));
      this.#worker.endKills();
      this.#times.healedAt = Date.now();
      const isDone = (): boolean => !this.#orders.some(isOpen) && stoppedSchedules(this.history).length === 0;
      // The final checks report what is missing.
      await untilTrue('all results', isDone, waitMsMax + this.#killed.leaseMs).catch(() => {});
    } finally {
      this.#times.closedAt = Date.now();
      this.#worker.stop();
      await Promise.allSettled([...clients, ...workers].map(({ log }) => log.close({ timeoutMs: 5_000 })));
    }
  }

  /** Checks what one node has stored after the run. */
  async judgeAt(target: Target): Promise<Violation[]> {
    const stored = new Map<string, readonly string[]>();
    for (const { stream, value } of await readAt<{ state?: string; result?: string }>(target, 'jobs/*')) {
      const key = stream.slice('jobs/'.length);
      stored.set(key, [...(stored.get(key) ?? []), ...(value.state ? [value.result ?? value.state] : [])]);
    }
    const readInstances = async (settings: ShopSettings): Promise<void> => {
      const { log, flows } = await openShop({ ...settings, urls: urlsOf([target]) });
      try {
        for await (const { id, status } of flows.list())
          stored.set(keyOf({ ...settings, id }), status === 'done' ? await flows.result(id) : []);
      } finally {
        await log.close();
      }
    };
    await Promise.all([...this.#steady, this.#killed].map(readInstances));
    return judgeStored(this.history, stored);
  }

  readonly #report = (run: WorkRun): void => {
    this.#runs.push(run);
  };

  async #keepOrdering(client: Shop & ShopSettings, offsetMs: number): Promise<void> {
    await client.queue.schedule('tick', {}, { everyMs: scheduleEveryMs });
    await pause(offsetMs);
    let open = 0;
    const place = (kind: Order['kind'], afterMs: number): void => {
      if (open >= maxOpenOrders) return;
      open++;
      void this.#order(client, kind, afterMs).finally(() => open--);
    };
    for (let count = 0; !this.#crowd.stopping; count++) {
      place('job', 0);
      if (count % 4 === 1) place('job', count % 80 === 5 ? patientMs : delayMs);
      if (count % 8 === 0) place('workflow', count % 80 === 8 ? patientMs : delayMs);
      await pause(jobEveryMs);
    }
  }

  async #order({ shop, queue, flows }: Shop & ShopSettings, kind: Order['kind'], delayMs: number): Promise<void> {
    const number = this.#orders.length;
    const id = `${kind}${number}`;
    const sentAt = Date.now();
    const order: Order = { shop, id, kind, delayMs, isPatient: delayMs === patientMs, sentAt, isAcknowledged: false };
    this.#orders.push(order);
    const dueAt = sentAt + delayMs;
    try {
      if (kind === 'workflow') await flows.start(id, { id, delayMs });
      else if (delayMs === 0) await queue.add({}, { id });
      else await queue.add({ dueAt }, number % 2 === 0 ? { id, afterMs: delayMs } : { id, at: new Date(dueAt) });
      order.isAcknowledged = true;
      if (order.isPatient) return;
      order.result = kind === 'workflow' ? await flows.result(id) : [await queue.job(id).result()];
    } catch (error) {
      if (this.#times.closedAt > 0) return;
      order.error = String(error);
      if (!order.isAcknowledged && !(error instanceof Error && isTrouble((error as LogError).code)))
        this.#crowd.recorder.complain(`${keyOf(order)} got the unexpected error ${error}`);
    }
    order.endedAt = Date.now();
  }
}
