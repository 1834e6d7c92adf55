/**
 * An application that is half way through a deploy: one process has the library of the last release, and another has the current one.
 *
 * Each process places orders, bills the orders of both in one consumer group, and counts in a replica that both share. Both also
 * start, pay and run workflows, and share several job queues. The libraries hide every outage, so any call
 * that fails is a fault.
 */

import * as assert from 'uvu/assert';
import { connect, PermanentFailure, type Queue, RetryLater, type RunningJob } from '../../client/node.ts';
import { stepQueue } from '../../client/steps/index.ts';
import * as xstate from '../../client/xstate.ts';
import { runClient } from '../../command/shared/closedLoop.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { lastRelease, libraryOf } from '../../tools/harness/releases.ts';
import { all, failureOf } from '../client/outcomes.ts';
import { aGate } from '../client/workers/workers.ts';
import { urlsOf } from './operator.ts';
import { pause, type RealNode, untilTrue } from './realCluster.ts';
import { Breaks } from './upgrade.ts';
import { type Counter, checkoutMachine, counter, tasks } from './upgradeMachines.ts';
import { forwards, valuesOf } from './wholeReads.ts';

const todaysLibrary = { ...xstate, connect, PermanentFailure, RetryLater, stepQueue };
type Library = typeof todaysLibrary;
type Log = ReturnType<typeof connect>;

const today = 'today';
/** As in a deploy, the current build starts last. */
const releases = [lastRelease, today];
const load = async (release: string): Promise<Library> => (release === today ? todaysLibrary : libraryOf(release));

/** Together, the two processes try to place 300 orders a second, each in a write of its own. */
const writersPerProcess = 15;
const orderEveryMs = 100;
/** With few streams, a lease holds many orders, and the workers leave CPU time for the nodes that start. */
const orderStreams = 4;
/**
 * A worker pauses now and then. Otherwise the current library's worker, which claims sooner, would leave hardly any
 * order to the other.
 */
const rest = { afterOrders: 100, ms: 150 };
const countEveryMs = 500;
const workflowEveryMs = 1_000;
const jobsEveryMs = 1_000;
/** The plain jobs of a burst are added at once and end at once, so that they can travel in batches. */
const burst = { jobs: 8, everyMs: 1_000 };
/**
 * A node that stops may have granted a lease that no worker has received. Its stream waits this long. On a busy machine a call can take
 * two seconds, and a lease that is not renewed in time counts as a crash.
 */
const leaseMs = 6_000;

type Checkouts = xstate.Workflows<ReturnType<typeof checkoutMachine>>;

/** A result has no timeout by default, so lost work would hang the test instead of failing it. */
const patience = { timeoutMs: 90_000 };

async function hasOutput(checkouts: Checkouts, id: string): Promise<void> {
  assert.equal(await checkouts.result(id, patience), ['reserve', 'wait', 'charge'], `the output of ${id}`);
}

/** In each round, a process adds one job of each kind. The first of the sequence fails once, and the second must wait for it. */
const jobKinds = {
  plain: {},
  tenant: { tenant: 'acme', priority: 1 },
  delayed: { afterMs: 100 },
  first: { sequence: 'ann' },
  second: { sequence: 'ann' },
  dead: {},
  cancelled: { afterMs: 3_600_000 },
};

export class Application {
  readonly breaks = new Breaks();
  readonly #nodes: readonly RealNode[];
  readonly #logs: Log[] = [];
  /** How often each process has done each kind of work. */
  readonly #counts = new Map<string, number>();
  /** The acknowledged orders of each stream. */
  readonly #orders = new Map<string, { readonly offset: string; readonly value: string }[]>();
  readonly #instances: string[] = [];
  /** None of them rejects: their errors go to `#errors`. */
  readonly #loops: Promise<unknown>[] = [];
  /** The checks that each process makes with its own library. */
  readonly #checks: (() => Promise<void>)[] = [];
  readonly #errors: unknown[] = [];
  /** The workflow that each release has to itself. */
  readonly #ownCheckouts = new Map<string, Checkouts>();
  /** The instances whose task waits for `#change`. */
  readonly #held = new Set<string>();
  readonly #change = aGate();
  /** The rounds of jobs that have ended. */
  readonly #rounds: string[] = [];
  #isStopped = false;

  constructor(nodes: readonly RealNode[]) {
    this.#nodes = nodes;
  }

  async start(): Promise<void> {
    await this.#startOrders();
    await this.#startWorkflows();
    await this.#startJobs();
    await this.#startPlainJobs();
    await this.#startSteps();
  }

  /** Starts the writers, workers and replicas of both libraries. */
  async #startOrders(): Promise<void> {
    const replicas: Counter[] = [];
    for (const release of releases) {
      const library = await load(release);
      const log = this.#connect(library);
      this.#bill(log, release);
      for (let i = 0; i < writersPerProcess; i++) this.#placeOrders(log, release, i);
      replicas.push(await log.state('counter', library.fromMachine(counter, 'v1')));
    }
    this.#shareCounter(replicas);
  }

  /**
   * Starts the workflows of both libraries. Both work on one workflow, and pay each other's instances
   * there. The current build's worker takes over each instance that it touches, so each process also has a workflow to itself.
   */
  async #startWorkflows(): Promise<void> {
    const shared: Checkouts[] = [];
    for (const release of releases) {
      const library = await load(release);
      const log = this.#connect(library);
      const own = this.#workOnCheckouts(library, log, release, `checkouts-${release === today ? 'new' : 'old'}`);
      this.#checkOut(`own-${release}`, own, [own]);
      this.#ownCheckouts.set(release, own);
      for (const id of [`held-${release}`, `idle-${release}`]) await this.#startInstance(own, id);
      shared.push(this.#workOnCheckouts(library, log, release, 'checkouts'));
      // The current build's worker must start last, so that it decides the settings of the groups.
      await this.#until('the groups of the shared workflow', async () => {
        const names = (await log.listGroups()).map(({ group }) => group);
        return names.includes('checkouts') && names.includes('checkouts.tasks');
      });
    }
    for (const [i, release] of releases.entries()) this.#checkOut(`shared-${release}`, shared[i] as Checkouts, shared);
  }

  /** Starts the producers and workers of one queue, with both libraries. */
  async #startJobs(): Promise<void> {
    for (const release of releases) {
      const library = await load(release);
      const log = this.#connect(library);
      const queue = log.queue<string, string>('mails');
      this.#runJobs(library, queue, release);
      await queue.schedule('digest', 'scheduled', { everyMs: 1_000 });
      // The current library needs current nodes to add such jobs.
      if (release === today) this.#checks.push(() => this.#checkJobs(queue));
      else this.#addJobs(queue, release);
    }
  }

  /** Starts the producers and workers of a queue that has only plain jobs, with both libraries. */
  async #startPlainJobs(): Promise<void> {
    const ids: string[] = [];
    for (const release of releases) {
      const log = this.#connect(await load(release));
      const queue = log.queue<string, string>('thumbnails');
      // A worker's own handle asks for the lease with its job, for which the current library needs current nodes.
      const producer = release === today ? log.queue<string, string>('thumbnails') : queue;
      const countRun = this.#counter(`${release} runs plain jobs`);
      const handle = async ({ value }: RunningJob<string>): Promise<string> => {
        countRun();
        await pause(20);
        return value;
      };
      // One worker cannot take a whole burst.
      void this.#watch(queue.work(handle, { concurrency: burst.jobs / 2, leaseMs, worker: release }).done);
      const countBurst = this.#counter(`bursts of ${release} end`);
      const runJob = async (value: string): Promise<void> => {
        // Without an id of our own, only the library keeps a repeated call from adding a second job.
        const job = await producer.add(value);
        ids.push(job.id);
        assert.is(await job.result(patience), value);
      };
      this.#repeat(burst.everyMs, async (n) => {
        await Promise.all(Array.from({ length: burst.jobs }, (_, i) => runJob(`${release}-${n}-${i}`)));
        countBurst();
      });
    }
    this.#checks.push(() => this.#checkPlainJobs(ids));
  }

  /** Both libraries run the jobs with steps of one queue, add them and wait for their results. Each has a queue for their children. */
  async #startSteps(): Promise<void> {
    const ids: string[] = [];
    const childQueueOf = (release: string): string => `tickets-${release === today ? 'new' : 'old'}`;
    for (const release of releases) {
      const library = await load(release);
      const log = this.#connect(library);
      const trips = library.stepQueue<string, string[], { paid: string }>(log, 'trips');
      const countStep = this.#counter(`${release} runs steps`);
      const worker = trips.work(
        async ({ id, value: owner, step, sleep, waitFor, callAll }) => {
          countStep();
          await step('book', ({ attach }) => attach({ stream: 'booked', values: [id] }));
          await sleep('pause', { afterMs: 100 });
          const { data } = await waitFor('payment', 'paid');
          // The current library needs current nodes to add children, so it leaves the rest to the other worker.
          if (release === today) throw new library.RetryLater({ afterMs: 50 });
          return [data, ...(await callAll('print', log.queue<string, string>(childQueueOf(owner)), ['out', 'back']))];
        },
        { concurrency: 1, leaseMs, tries: 0, onFailed: () => {} },
      );
      void this.#watch(worker.done);

      const tickets = log.queue<string, string>(childQueueOf(release));
      void this.#watch(tickets.work(({ value }) => `${value} by ${release}`, { leaseMs }).done);
      const count = this.#counter(`jobs with steps of ${release} end`);
      this.#repeat(jobsEveryMs, async () => {
        const job = await log.queue('trips').add(release);
        ids.push(job.id);
        await trips.send(job.id, 'paid', 'cash');
        assert.equal(await job.result(patience), ['cash', `out by ${release}`, `back by ${release}`]);
        count();
      });
    }
    this.#checks.push(async () => {
      for (const node of this.#nodes)
        assert.equal((await valuesOf(node, 'booked')).sort(), ids.sort(), `the steps at node ${node.id}`);
    });
  }

  /** Makes a change while each process is in the middle of a task, and has an idle instance from the start. Both must then finish. */
  async across<T>(change: () => Promise<T>): Promise<T> {
    for (const [release, own] of this.#ownCheckouts) await own.send(`held-${release}`, { type: 'pay' });
    await this.#until('each process to begin its task', () => this.#held.size === this.#ownCheckouts.size);
    const result = await change();
    this.#change.open();
    for (const [release, own] of this.#ownCheckouts) {
      await own.send(`idle-${release}`, { type: 'pay' });
      for (const id of [`held-${release}`, `idle-${release}`]) this.#loops.push(this.#watch(hasOutput(own, id)));
    }
    return result;
  }

  /** Waits until each process has done each kind of work `count` more times. `kinds` chooses among them by name. */
  async served(count: number, kinds = /./): Promise<void> {
    // Each step has its own deadline, so work fails here if it stands still, and not if the machine is slow.
    for (const [work, before] of [...this.#counts].filter(([name]) => kinds.test(name)))
      for (let goal = before + 1; goal <= before + count; goal++)
        await this.#until(`"${work}" to reach ${goal}`, () => (this.#counts.get(work) as number) >= goal);
  }

  /** The number of acknowledged orders. */
  get orderCount(): number {
    return [...this.#orders.values()].reduce((sum, { length }) => sum + length, 0);
  }
  get summary(): string {
    return [...this.#counts].map(([work, count]) => `${work}: ${count}`).join(', ');
  }

  /** Lets the work that has begun finish, and asserts that every node has each order, invoice and effect exactly once. */
  async finish(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    const log = this.#connect({ connect });
    await this.#until('the groups to catch up', async () => (await log.listGroups()).every(({ lag }) => lag === 0));
    // Only these have jobs that are meant to die.
    for (const { stream } of await log.listStreams({ prefix: 'dead/' }))
      assert.match(stream, /^dead\/(?:mails|backlog|voyages)$/);
    for (const check of this.#checks) await check();
    for (const node of this.#nodes) await this.#checkStreams(node);
    await this.close();
    this.#throwIfFailed();
  }

  async close(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#logs.splice(0).map((log) => log.close({ timeoutMs: 0 })));
  }

  async #checkStreams(node: RealNode): Promise<void> {
    for (const [stream, acknowledged] of this.#orders) {
      const orders = (await forwards(node, stream)).map(({ offset, value }) => ({ offset, value }));
      const where = `${stream} at node ${node.id}`;
      assert.equal(
        orders,
        acknowledged.toSorted((a, b) => a.offset.localeCompare(b.offset)),
        where,
      );
      assert.equal(await valuesOf(node, `invoices/${stream}`), orders, `the invoices of ${where}`);
    }
    assert.equal(
      (await valuesOf(node, 'effects/*')).sort(),
      this.#instances.flatMap((id) => tasks.map((task) => `${id} ${task}`)).sort(),
      `the effects at node ${node.id}`,
    );
  }

  #placeOrders(log: Log, release: string, writer: number): void {
    const count = this.#counter(`${release} places orders`);
    const stream = `orders/${writer % orderStreams}`;
    const acknowledged = this.#orders.get(stream) ?? [];
    this.#orders.set(stream, acknowledged);
    let previous = '';
    this.#repeat(orderEveryMs, async (n) => {
      const value = `${release}-${writer}-${n}`;
      const offset = await log.stream(stream).append([value]);
      assert.ok(offset > previous, `${value} lies before the previous order of its writer`);
      previous = offset;
      acknowledged.push({ offset, value });
      count();
    });
  }

  #bill(log: Log, release: string): void {
    const count = this.#counter(`${release} bills orders`);
    let billed = 0;
    const options = { streams: 'orders/*', concurrency: 1, leaseMs, worker: release };
    const worker = log.consume('billing', options, async ({ stream, offset, value }) => {
      if (++billed % rest.afterOrders === 0) await pause(rest.ms);
      count();
      return [{ stream: `invoices/${stream}`, values: [{ offset, value }] }];
    });
    void this.#watch(worker.done);
  }

  /** The processes take turns, because a sender that is always busy can starve the other (docs/state.md). */
  #shareCounter(replicas: readonly Counter[]): void {
    let sent = 0;
    this.#repeat(countEveryMs, async (n) => {
      const { context } = await (replicas[n % replicas.length] as Counter).send({ type: 'add' });
      assert.is(context.count, ++sent);
    });
    this.#checks.push(() =>
      this.#until(`both replicas to reach ${sent}`, () => replicas.every(({ state }) => state.context.count === sent)),
    );
  }

  #workOnCheckouts(library: Library, log: Log, release: string, name: string): Checkouts {
    const count = this.#counter(`${release} runs tasks`);
    // A task may run again, but with the same key in either library. So this append takes effect once.
    const machine = checkoutMachine(async (task, id, args) => {
      count();
      if (id.startsWith('held-')) {
        this.#held.add(id);
        await this.#change.opened;
      }
      await log.stream(`effects/${task}`).append([`${id} ${task}`], { key: library.taskOf(args).key });
      return task;
    });
    const checkouts = library.workflows(log, name, machine, { version: 'v1' });
    void this.#watch(checkouts.work({ leaseMs, worker: release }).done);
    return checkouts;
  }

  /** Starts one instance after another. The `customers` take turns to pay, and each of them checks the output. */
  #checkOut(name: string, starter: Checkouts, customers: readonly Checkouts[]): void {
    const count = this.#counter(`instances of ${name} finish`);
    this.#repeat(workflowEveryMs, async (n) => {
      const id = `${name}-${n}`;
      await this.#startInstance(starter, id);
      await customers[n % customers.length]?.send(id, { type: 'pay' });
      for (const customer of customers) await hasOutput(customer, id);
      count();
    });
  }

  async #startInstance(checkouts: Checkouts, id: string): Promise<void> {
    assert.ok(await checkouts.start(id, id), `${id} was started before`);
    this.#instances.push(id);
  }

  #runJobs(library: Library, queue: Queue<string, string>, release: string): void {
    const count = this.#counter(`${release} runs jobs`);
    const handle = async ({ id, value, failures, attach }: RunningJob<string>): Promise<string> => {
      count();
      // This leaves the next job to the other worker.
      await pause(20);
      if (value === 'dead') throw new library.PermanentFailure('no such address');
      if (value === 'first' && failures === 0) throw new library.RetryLater({ afterMs: 50 });
      attach({ stream: value === 'scheduled' ? 'digests' : 'mailed', values: [id] });
      return id;
    };
    void this.#watch(queue.work(handle, { concurrency: 2, leaseMs, worker: release, onFailed: () => {} }).done);
  }

  #addJobs(queue: Queue<string, string>, release: string): void {
    const count = this.#counter(`rounds of jobs of ${release} end`);
    const kinds = Object.keys(jobKinds);
    this.#repeat(jobsEveryMs, async (n) => {
      const round = `${release}-${n}`;
      const optionsOf = (kind: string, i: number) => ({ ...Object.values(jobKinds)[i], id: `${round}-${kind}` });
      await queue.addAll(kinds, optionsOf);
      const ends = kinds.map(async (kind) => {
        const job = queue.job(`${round}-${kind}`);
        if (kind === 'cancelled') assert.ok(await job.cancel(), job.id);
        else if (kind === 'dead') assert.is((await failureOf(job.result(patience))).code, 'JOB_DEAD', job.id);
        else assert.is(await job.result(patience), job.id);
      });
      await Promise.all(ends);
      this.#rounds.push(round);
      count();
    });
  }

  async #checkJobs(queue: Queue<string, string>): Promise<void> {
    const runs = async () => (await all(queue.jobs())).filter(({ schedule }) => schedule);
    await this.#until('the schedule to run', async () => (await runs()).length > 0);
    assert.ok(await queue.unschedule('digest'));
    await this.#until('its last run', async () => (await runs()).every(({ status }) => status.state === 'done'));

    const kinds = Object.keys(jobKinds).filter((kind) => kind !== 'dead' && kind !== 'cancelled');
    const ids = this.#rounds.flatMap((round) => kinds.map((kind) => `${round}-${kind}`)).sort();
    const { length } = this.#rounds;
    const finished = { done: ids.length + (await runs()).length, dead: length, cancelled: length };
    assert.equal(await queue.counts(), { delayed: 0, waiting: 0, running: 0, retrying: 0, parked: 0, ...finished });
    for (const node of this.#nodes) {
      const mailed = await valuesOf(node, 'mailed');
      assert.equal(mailed.toSorted(), ids, `the jobs at node ${node.id}`);
      for (const round of this.#rounds)
        assert.ok(mailed.indexOf(`${round}-first`) < mailed.indexOf(`${round}-second`), `the order in ${round}`);
      const digests = await valuesOf(node, 'digests');
      assert.equal(digests, [...new Set(digests)], `the schedule's runs at node ${node.id}`);
    }
  }

  /** Asserts that the record of each job has its value and one outcome, and that there are no other records. */
  async #checkPlainJobs(ids: readonly string[]): Promise<void> {
    const expected = ids.flatMap((id) => ['added', 'done'].map((what) => `jobs/thumbnails/${id} ${what}`)).sort();
    for (const node of this.#nodes) {
      const messages = await forwards(node, 'jobs/thumbnails/*');
      // A lease that no worker has received runs out, and leaves an attempt.
      const records = messages.filter(({ stream }) => !stream.includes('/attempts/'));
      const stored = records.map(({ stream, value }) => `${stream} ${asRecord(value).state ?? 'added'}`);
      assert.equal(stored.sort(), expected, `the plain jobs at node ${node.id}`);
    }
  }

  #connect(library: Pick<Library, 'connect'>): Log {
    const log = library.connect(urlsOf(this.#nodes));
    this.#logs.push(log);
    return log;
  }

  #counter(work: string): () => void {
    this.#counts.set(work, this.#counts.get(work) ?? 0);
    return () => this.#counts.set(work, (this.#counts.get(work) as number) + 1);
  }

  /** Takes one step after another, at most one every `everyMs`. */
  #repeat(everyMs: number, step: (n: number) => Promise<void>): void {
    const call = async (n: number): Promise<void> => {
      await Promise.all([step(n), pause(everyMs)]);
      await this.breaks.mayGoOn();
    };
    this.#loops.push(this.#watch(runClient({ call, isDone: () => this.#isStopped })));
  }

  #watch(work: Promise<unknown>): Promise<unknown> {
    return work.catch((error) => this.#errors.push(error));
  }

  #throwIfFailed(): void {
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  #until(what: string, look: () => boolean | Promise<boolean>): Promise<void> {
    return untilTrue(what, () => {
      this.#throwIfFailed();
      return look();
    });
  }
}
