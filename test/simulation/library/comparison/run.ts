/** Runs a program once, with the real library against three healthy nodes, in virtual time. */

import { asRecord } from '../../../../protocol/unknown.ts';
import { SeededRandom } from '../../../support/seededRandom.ts';
import { healthyLink } from '../faults.ts';
import { Machine } from '../machine.ts';
import { Nodes } from '../nodes.ts';
import { Journal } from '../promises.ts';
import { runSteps } from '../scheduler.ts';
import { Application, contexts } from './application.ts';
import { type Driver, drivers } from './drivers.ts';
import { Observations } from './observations.ts';
import { itemsOf, type Program, type Request, type Worker, type Workload } from './program.ts';
import { countUses, noUses, type Uses } from './shortcuts.ts';

export interface Outcome {
  readonly seen: Observations;
  readonly uses: Uses;
  /** What was thrown, the broken invariants of the nodes and the library, and whether the program has failed to finish. */
  readonly errors: readonly string[];
}

/** The nodes have a leader by then. */
const startsAt = 2_000;
const maxRunMs = 60_000;
/** After the last handler, the run goes on for this long, so that it sees late callbacks and repeated runs. */
const lingerMs = 500;

class Execution {
  readonly seen = new Observations();
  readonly uses = noUses();
  readonly errors: string[] = [];
  readonly nodes: Nodes;
  readonly journal: Journal;
  isOver = false;
  readonly #program: Program;
  readonly #random: SeededRandom;
  readonly #applications = new Map<string, Application>();
  /** By process and workload. A process's requests share the handle of its worker, unless they have a session. */
  readonly #drivers = new Map<string, Driver>();
  /** The number of requests and results that have not ended. */
  #pending = 0;
  #idleSince: number | undefined;

  constructor(program: Program) {
    this.#program = program;
    this.#random = new SeededRandom(program.seed);
    const watch = { granted: () => {}, leaseEnded: () => {}, ended: () => {} };
    this.nodes = new Nodes({ seed: program.seed, segmentBytes: 8 * 1024 * 1024 }, watch);
    this.journal = new Journal(this.nodes.cluster.clock, 0);
    // Only the clients' `notice` and warnings reach this.
    this.journal.tell = (words) => {
      const at = this.journal.now - startsAt;
      this.seen.story.push({ at, words });
      this.seen.callbacks.push({
        what: 'notice',
        at,
        context: contexts.getStore(),
        worker: undefined,
        item: undefined,
      });
    };
  }

  start(): void {
    this.nodes.cluster.start();
    for (const workload of this.#program.workloads) {
      if (workload.kind === 'workflow' && workload.limit) this.#limitTasks(workload);
      for (const worker of workload.workers) this.#employ(workload, worker);
      for (const request of workload.requests) this.#serve(workload, request);
    }
    this.#watchForEnd();
  }

  #watchForEnd(): void {
    const { clock } = this.nodes.cluster;
    const isIdle = this.#pending === 0 && this.#hasHandledAll();
    this.#idleSince = isIdle ? (this.#idleSince ?? clock.now()) : undefined;
    if (clock.now() > maxRunMs) this.errors.push(`the program has not finished after ${maxRunMs} ms`);
    this.isOver = clock.now() >= (this.#idleSince ?? Infinity) + lingerMs;
    clock.setTimeout(() => this.#watchForEnd(), 100);
  }

  /** No result says when messages and the children of jobs have been handled. */
  #hasHandledAll(): boolean {
    const { runs, additions } = this.seen;
    const ended = new Set(runs.filter(({ endedAt }) => endedAt < Infinity).map(({ item }) => item.name));
    const items = this.#program.workloads.flatMap(itemsOf);
    return items.every(({ name, unique }) => unique || ended.has(name) || !additions.has(name));
  }

  #applicationOf(name: string): Application {
    const known = this.#applications.get(name);
    if (known) return known;
    const { nodes, journal, uses } = this;
    const program = this.#program;
    const shape = { ...healthyLink(this.#random), latencyMs: program.latencyMs };
    const machine = new Machine(name, { nodes, journal }, shape, this.#random);
    machine.link.listeners.add((bytes) => countUses(uses, bytes, name, program));
    const app = new Application(
      name,
      machine.start(() => {}),
      this.seen,
      startsAt,
    );
    this.#applications.set(name, app);
    return app;
  }

  #driverOf(app: Application, workload: Workload): Driver {
    const key = `${app.name} ${workload.name}`;
    const driver = this.#drivers.get(key) ?? drivers[workload.kind](app, app.process.log, workload);
    this.#drivers.set(key, driver);
    return driver;
  }

  #track(work: Promise<unknown>): void {
    this.#pending++;
    void work.finally(() => this.#pending--);
  }

  /** A workflow's `work` has no option for limits. */
  #limitTasks({ name, limit }: Workload): void {
    const app = this.#applicationOf('operator');
    const rate = { max: limit?.rate?.max, per_ms: limit?.rate?.perMs };
    const body = JSON.stringify({ streams: `tasks/${name}/*`, limit: { rate } });
    const request = { method: 'PUT', headers: { 'Content-Type': 'application/json' }, body };
    void app.at(-200, 'the operator', async () => {
      const response = await app.process.runtime.fetch(`${this.nodes.urls[0]}/v1/groups/${name}.tasks`, request);
      if (!response.ok) throw new Error(await response.text());
    });
  }

  #employ(workload: Workload, worker: Worker): void {
    const app = this.#applicationOf(worker.process);
    void app.at(worker.joinsAtMs, worker.name, async () => {
      app.tell(`${worker.name} joins, with a concurrency of ${worker.concurrency}`);
      const consumer = this.#driverOf(app, workload).work(worker);
      if (worker.stopsAtMs === undefined) return consumer.done;
      await app.at(worker.stopsAtMs, 'a request to stop', async () => {
        app.tell(`${worker.name} stops`);
        await consumer.stop();
        this.seen.stoppedAt.set(worker, app.now);
      });
    });
  }

  #serve(workload: Workload, { name, process, atMs, hasSession, calls }: Request): void {
    const app = this.#applicationOf(process);
    const serve = async (): Promise<void> => {
      const driver = hasSession
        ? drivers[workload.kind](app, app.process.log.session(), workload)
        : this.#driverOf(app, workload);
      for (const call of calls) {
        const results = Promise.all(await driver.call(call));
        this.#track(results);
        if (call.waits) await results;
        await app.process.host.sleep(call.pauseMs);
      }
    };
    this.#track(app.at(atMs, name, serve));
  }
}

export async function runProgram(program: Program): Promise<Outcome> {
  const execution = new Execution(program);
  const { seen, uses, errors, nodes, journal } = execution;
  const isOver = (): boolean => execution.isOver || errors.length > 0;
  const failed = (error: unknown): unknown => errors.push(`${asRecord(error).stack ?? error}`);
  execution.start();
  await runSteps(nodes.cluster.clock, isOver, failed);
  contexts.disable(); // An enabled storage slows down all promises.
  const broken = [...journal.broken, ...nodes.cluster.invariants.broken].map(({ words }) => words);
  return { seen, uses, errors: [...errors, ...broken] };
}
