/** Orders as workflows, in two versions of the application's code (L13). A payment races with its deadline. */
import { assign, fromPromise, setup } from 'xstate';
import { LogError } from '../../../client/common/errors.ts';
import { RetryLater } from '../../../client/common/handlerErrors.ts';
import type { Consumer } from '../../../client/types.ts';
import { taskOf, workflows } from '../../../client/xstate.ts';
import type { JobChecks } from './jobChecks.ts';
import { type AppProcess, ampleMs } from './machine.ts';
import type { Journal } from './promises.ts';

const name = 'orders';

interface Order {
  readonly id: string;
  readonly version: number;
  started: 'done' | 'unknown';
  /** What became of the event `pay`. */
  paid: string;
  /** The keys under which each of its tasks has run. */
  readonly keys: Map<string, Set<string>>;
}

export class Workflows {
  readonly #journal: Journal;
  readonly #orders = new Map<string, Order>();

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  work(process: AppProcess, version: number, leaseMs: number): Consumer {
    return this.#of(process, version).work({ leaseMs, concurrency: 4 });
  }

  /** Starts orders for as long as `goesOn`, and pays some of them. Workers may not know their version yet. */
  async place(process: AppProcess, version: () => number, goesOn: () => boolean): Promise<void> {
    const { host, random } = process;
    while (goesOn()) {
      const id = `${this.#orders.size}`;
      const order: Order = { id, version: version(), started: 'unknown', paid: 'not_done', keys: new Map() };
      const orders = this.#of(process, order.version);
      this.#orders.set(id, order);
      const isNew = await process.call('start()', ampleMs, (options) => orders.start(id, { id }, options));
      if (isNew === false) this.#journal.report('L13', `order ${id} was said to exist already`);
      if (isNew === true) order.started = 'done';
      await host.sleep(random.between(0, 1500));
      if (isNew !== true || random.chance(0.3)) continue;
      const sent = await process.call('send()', random.pick([1000, 5000]), (options) =>
        orders.send(id, { type: 'pay' }, options),
      );
      order.paid = sent instanceof LogError ? (sent.outcome ?? 'not_done') : 'done';
    }
  }

  /** Waits for all orders, and checks how they have ended. */
  async check(process: AppProcess, checks: JobChecks, timeoutMs: number): Promise<void> {
    const journal = this.#journal;
    for (const { id, version, started, paid, keys } of this.#orders.values()) {
      const steps = await process.call('result()', timeoutMs, (options) => this.#of(process, 2).result(id, options));
      if (steps instanceof LogError) {
        const taskStreams = [...keys.values()].flatMap((each) => [...each].map((key) => `tasks/${name}/${id}/${key}`));
        const isUnlucky = steps.code === 'WORKFLOW_FAILED' && taskStreams.some((stream) => checks.isUnlucky(stream));
        if (steps.code === 'TIMEOUT') return journal.report('L10', `order ${id} has not finished`);
        if (!isUnlucky && (started === 'done' || steps.code !== 'STREAM_NOT_FOUND'))
          journal.report('L13', `order ${id} has failed: ${steps.message}`);
        continue;
      }
      journal.counts.workflows++;
      const ifPaid = version === 1 ? 'reserve,charge' : 'reserve,charge,ship';
      const allowed = paid === 'done' ? [ifPaid] : paid === 'not_done' ? ['reserve'] : [ifPaid, 'reserve'];
      if (!allowed.includes(`${steps}`) || `${[...keys.keys()]}` !== `${steps}`)
        journal.report(
          'L13',
          `order ${id} has the steps ${steps} and ran ${[...keys.keys()]}; its payment was ${paid}`,
        );
      for (const [task, { size }] of keys)
        if (size > 1) journal.report('L13', `the task ${task} of order ${id} has run under ${size} keys`);
    }
  }

  #of(process: AppProcess, version: number) {
    const older = version === 1 ? {} : { v1: this.#machineOf(process, 1) };
    return workflows(process.log, name, this.#machineOf(process, version), { version: `v${version}`, older });
  }

  /** Version 2 also ships the order. The output lists the tasks whose outcomes the machine has taken. */
  #machineOf({ host, random }: AppProcess, version: number) {
    const task = fromPromise<string, { id: string; step: string }>(async (actor) => {
      const { id, step } = actor.input;
      const { keys } = this.#orders.get(id) as Order;
      const { key, retries } = taskOf(actor);
      keys.set(step, (keys.get(step) ?? new Set<string>()).add(key));
      await host.sleep(random.pick([0, 20, 300]));
      if (retries === 0 && random.chance(0.1)) throw new RetryLater({ afterMs: 200 });
      return step;
    });
    const machine = setup({
      types: {
        input: {} as { id: string },
        context: {} as { id: string; steps: string[] },
        events: {} as { type: 'pay' },
      },
      actors: { task },
    });
    const running = (step: string, target: string) => ({
      invoke: {
        src: 'task' as const,
        input: ({ context }: { context: { id: string } }) => ({ id: context.id, step }),
        onDone: {
          target,
          actions: assign(({ context, event }) => ({ steps: [...context.steps, event.output] })) as never,
        },
      },
    });
    return machine.createMachine({
      context: ({ input }) => ({ id: input.id, steps: [] }),
      initial: 'reserving',
      states: {
        reserving: running('reserve', 'unpaid'),
        unpaid: { on: { pay: 'charging' }, after: { 1000: 'over' } },
        charging: running('charge', version === 1 ? 'over' : 'shipping'),
        shipping: running('ship', 'over'),
        over: { type: 'final' },
      },
      output: ({ context }) => context.steps,
    });
  }
}
