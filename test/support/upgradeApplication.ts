/**
 * An application that is half way through a deploy: one process has the library of an earlier release, and another has today's.
 *
 * Each process places orders, bills the orders of both in one consumer group, and counts in a replica that both share. Once the log
 * format allows it, both also start, pay and run workflows. The libraries hide every outage, so any call that fails is a fault.
 */
import * as assert from 'uvu/assert';
import { assign, createMachine, fromPromise, type SnapshotFrom, setup } from 'xstate';
import { connect, type Replica } from '../../client/node.ts';
import * as xstate from '../../client/xstate.ts';
import { urlsOf } from './operator.ts';
import { pause, type RealNode, untilTrue } from './realCluster.ts';
import { libraryOf } from './releases.ts';
import { forwards, valuesOf } from './wholeReads.ts';

type Library = typeof xstate & { readonly connect: typeof connect };
type Log = ReturnType<typeof connect>;

const today = 'today';
const load = async (release: string): Promise<Library> =>
  release === today ? { ...xstate, connect } : libraryOf(release);

/** Together, the two processes try to place 300 orders a second, each in a write of its own. */
const writersPerProcess = 15;
const orderEveryMs = 100;
/** With few streams, a lease holds many orders, and the workers leave CPU time for the nodes that start. */
const orderStreams = 4;
/** A worker rests now and then. Otherwise today's, which claims sooner, would leave hardly any order to the other. */
const rest = { afterOrders: 100, ms: 150 };
const countEveryMs = 500;
const workflowEveryMs = 1_000;
/** A node that stops may have granted a lease that no worker has heard of. Its stream waits this long. */
const leaseMs = 2_000;

const counter = createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

type Counter = Replica<SnapshotFrom<typeof counter>, { type: 'add' }>;

const tasks = ['reserve', 'charge', 'mail'];

/** It takes an event, a timer, two promises and an action. Its output lists the outcomes that have reached it. */
function checkoutMachine(run: (task: string, id: string, args: { readonly self: object }) => Promise<string>) {
  const task = (name: string) => fromPromise<string, string>((args) => run(name, args.input, args));
  const machine = setup({
    types: { input: {} as string, context: {} as { id: string; done: string[] }, events: {} as { type: 'pay' } },
    actors: { reserve: task('reserve'), charge: task('charge') },
    actions: {
      note: assign({ done: ({ context }, outcome: string) => [...context.done, outcome] }),
      mail: (args) => run('mail', args.context.id, args),
    },
  });
  return machine.createMachine({
    context: ({ input }) => ({ id: input, done: [] }),
    initial: 'unpaid',
    states: {
      unpaid: { on: { pay: 'reserving' } },
      reserving: {
        invoke: {
          src: 'reserve',
          input: ({ context }) => context.id,
          onDone: { target: 'waiting', actions: { type: 'note', params: ({ event }) => event.output } },
        },
      },
      waiting: { after: { 100: { target: 'charging', actions: { type: 'note', params: 'wait' } } } },
      charging: {
        invoke: {
          src: 'charge',
          input: ({ context }) => context.id,
          onDone: { target: 'paid', actions: { type: 'note', params: ({ event }) => event.output } },
        },
      },
      paid: { type: 'final', entry: 'mail' },
    },
    output: ({ context }) => context.done,
  });
}

type Checkouts = xstate.Workflows<ReturnType<typeof checkoutMachine>>;

export class Application {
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
  #isStopped = false;

  constructor(nodes: readonly RealNode[]) {
    this.#nodes = nodes;
  }

  /** Starts the writers, workers and replicas of this release and of today's. */
  async startOrders(oldRelease: string): Promise<void> {
    const replicas: Counter[] = [];
    for (const release of [oldRelease, today]) {
      const library = await load(release);
      const log = this.#connect(library);
      this.#bill(log, release);
      for (let i = 0; i < writersPerProcess; i++) this.#placeOrders(log, release, i);
      replicas.push(await log.state('counter', library.fromMachine(counter, 'v1')));
    }
    this.#shareCounter(replicas);
  }

  /**
   * Starts the workflows of this release and of today's. Both work on one workflow, and pay each other's instances there. Today's worker
   * takes over each instance that it touches, so each process also has a workflow to itself.
   */
  async startWorkflows(oldRelease: string): Promise<void> {
    const shared: Checkouts[] = [];
    for (const release of [oldRelease, today]) {
      const library = await load(release);
      const log = this.#connect(library);
      const own = this.#workOnCheckouts(library, log, release, `checkouts-${release === today ? 'new' : 'old'}`);
      this.#checkOut(`own-${release}`, own, [own]);
      shared.push(this.#workOnCheckouts(library, log, release, 'checkouts'));
      // As in a deploy, today's worker starts last, and so decides the settings of the groups.
      await this.#until('the groups of the shared workflow', async () => {
        const names = (await log.listGroups()).map(({ group }) => group);
        return names.includes('checkouts') && names.includes('checkouts.tasks');
      });
    }
    for (const [i, release] of [oldRelease, today].entries())
      this.#checkOut(`shared-${release}`, shared[i] as Checkouts, shared);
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
    assert.equal(await log.listStreams({ prefix: 'dead/' }), []);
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
      assert.ok(await starter.start(id, id), `${id} was started before`);
      this.#instances.push(id);
      await customers[n % customers.length]?.send(id, { type: 'pay' });
      for (const customer of customers)
        assert.equal(await customer.result(id), ['reserve', 'wait', 'charge'], `the output of ${id}`);
      count();
    });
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
    const loop = async (): Promise<void> => {
      for (let n = 0; !this.#isStopped; n++) await Promise.all([step(n), pause(everyMs)]);
    };
    this.#loops.push(this.#watch(loop()));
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
