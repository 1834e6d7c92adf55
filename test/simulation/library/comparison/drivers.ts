/** The code with which an application uses a queue, a consumer group or a workflow. */
import { assign, fromPromise, setup } from 'xstate';
import { RetryLater } from '../../../../client/common/handlerErrors.ts';
import type { AddedJob, Consumer, JobOptions, Queue, RunningJob, Session } from '../../../../client/types.ts';
import type { StateRecord } from '../../../../client/workflows/types.ts';
import { taskOf, workflows } from '../../../../client/xstate.ts';
import type { Application } from './application.ts';
import { type Call, type Item, itemsOf, tries, type Worker, type Workload } from './program.ts';
import { UniqueKeys } from './uniqueKeys.ts';

/** One workload in one process, with one handle. */
export interface Driver {
  work(worker: Worker): Consumer;
  /** Resolves when the items are added, with a promise for each of their results. */
  call(call: Call): Promise<Promise<unknown>[]>;
}

type DriverOf = (app: Application, session: Session<string>, workload: Workload) => Driver;

const backoffMs = 20;

function lookUpIn(workload: Workload): (name: string) => Item {
  const items = new Map(itemsOf(workload).map((item) => [item.name, item]));
  return (name) => items.get(name) as Item;
}

const optionsOf = ({ sequence, tenant, unique }: Item): JobOptions => ({ sequence, tenant, unique });

const queueDriver: DriverOf = (app, session, workload) => {
  const { seen } = app;
  const { limit, tenantLimit } = workload;
  const itemOf = lookUpIn(workload);
  const queue: Queue<string, string> = session.queue(workload.name);
  const keys = new UniqueKeys(app);

  const add = async (item: Item): Promise<AddedJob<string>> => {
    const resolved = app.adding('add', [item]);
    const job = await queue.add(item.name, optionsOf(item));
    resolved();
    return job;
  };
  const addAll = async (items: readonly Item[]): Promise<AddedJob<string>[]> => {
    const resolved = app.adding('addAll', items);
    const names = items.map(({ name }) => name);
    const jobs = await queue.addAll(names, (name) => optionsOf(itemOf(name)));
    resolved();
    return jobs;
  };
  const resultOf = async ({ name, unique }: Item, job: AddedJob<string>): Promise<void> => {
    const result = await job.result().catch(({ code }) => code);
    const { state, attempts } = await job.status();
    if (!unique)
      seen.noteFact(name, `result() gives ${result}, and then it is ${state} after ${attempts.length} tries`);
  };
  const addChild = async (job: RunningJob<string>, { name, child }: Item, worker: Worker): Promise<void> => {
    if (child?.how === 'attach') {
      job.attach(queue.prepare(child.item.name));
      app.adding('attach', [child.item])();
    } else if (child) {
      await add(child.item);
      const status = await queue.job(job.id).status();
      const isHere = status.state === 'running' && status.worker === worker.name;
      seen.noteFact(name, `its handler sees it ${isHere ? 'running here' : JSON.stringify(status)}`);
    }
  };

  return {
    work(worker) {
      const noting = (what: string) => (job: { readonly value: string }) => {
        const item = itemOf(job.value);
        app.noteCallback(what, worker, item);
        if (!item.unique) seen.noteFact(item.name, what);
      };
      const handle = (job: RunningJob<string>): Promise<string> => {
        const item = itemOf(job.value);
        return app.handle(worker, item, job.failures, item.child && (() => addChild(job, item, worker)));
      };
      const callbacks = { onDone: noting('onDone'), onFailed: noting('onFailed'), onDead: noting('onDead') };
      const { name, concurrency } = worker;
      return queue.work(handle, { worker: name, concurrency, tries, backoffMs, limit, tenantLimit, ...callbacks });
    },
    async call({ items, isIndirect }) {
      const watchers = await Promise.all(items.map((item) => keys.before(item)));
      const jobs = await (isIndirect ? addAll(items) : Promise.all(items.map(add)));
      return jobs.map((job, i) => Promise.all([resultOf(items[i] as Item, job), watchers[i]?.(job)]));
    },
  };
};

const consumerDriver: DriverOf = (app, session, workload) => {
  const { name: group, limit, tenantLimit } = workload;
  const itemOf = lookUpIn(workload);
  return {
    work(worker) {
      const { name, concurrency } = worker;
      const options = { streams: `${group}/*`, worker: name, concurrency, backoffMs, limit, tenantLimit };
      return session.consume<string>(group, options, async ({ value }) => {
        // The delivery's own count belongs to its stream, and so depends on which messages have shared a lease.
        const failures = app.seen.runs.filter(({ item }) => item.name === value).length;
        await app.handle(worker, itemOf(value), failures);
      });
    },
    async call({ items }) {
      const appends = [...new Set(items.map(({ sequence }) => sequence))].map((sequence) => ({
        stream: `${group}/${sequence}`,
        values: items.filter((item) => item.sequence === sequence).map(({ name }) => name),
        tenant: items[0]?.tenant,
      }));
      const resolved = app.adding('appendAll', items);
      await session.appendAll(appends);
      resolved();
      return [];
    },
  };
};

interface Instance {
  readonly tasks: readonly string[];
  readonly awaitsEvent: boolean;
  readonly results: readonly string[];
}

/** Runs an instance's tasks one after another. */
const machineOf = (run: (name: string, retries: number) => Promise<string>) =>
  setup({
    types: { input: {} as Instance, context: {} as Instance },
    actors: { task: fromPromise<string, string>((args) => run(args.input, taskOf(args).retries)) },
  }).createMachine({
    context: ({ input }) => input,
    initial: 'idle',
    states: {
      idle: { always: { guard: ({ context }) => !context.awaitsEvent, target: 'next' }, on: { go: 'next' } },
      next: {
        always: [{ guard: ({ context }) => context.results.length < context.tasks.length, target: 'busy' }, 'over'],
      },
      busy: {
        invoke: {
          src: 'task',
          input: ({ context }) => context.tasks[context.results.length] as string,
          onDone: {
            target: 'next',
            actions: assign({ results: ({ context, event }) => [...context.results, event.output] }),
          },
        },
      },
      over: { type: 'final' },
    },
    output: ({ context }) => context.results,
  });

const workflowDriver: DriverOf = (app, session, workload) => {
  const itemOf = lookUpIn(workload);
  const worker = workload.workers.find(({ process }) => process === app.name) as Worker;
  const machine = machineOf((name, retries) =>
    app.handle(worker, itemOf(name), retries).catch(() => Promise.reject(new RetryLater({ afterMs: backoffMs }))),
  );
  const flows = workflows(session, workload.name, machine, { version: '1' });
  const resultOf = async (id: string): Promise<void> => {
    app.seen.noteFact(id, `result() gives ${await flows.result(id)}`);
    app.seen.noteFact(id, `describe() then says ${(await flows.describe(id)).status}`);
    const states: unknown[] = [];
    for await (const { value } of session.stream<StateRecord>(`snapshots/${workload.name}/${id}`).follow()) {
      states.push(value.state);
      if (value.status === 'done') break;
    }
    app.seen.noteFact(id, `its reported states are ${states}`);
  };
  return {
    work: ({ name, concurrency }) => flows.work({ worker: name, concurrency }),
    async call({ items, isIndirect }) {
      const id = items[0]?.sequence as string;
      const start = () =>
        flows.start(id, { tasks: items.map(({ name }) => name), awaitsEvent: isIndirect, results: [] });
      if (isIndirect) await start();
      const resolved = app.adding(isIndirect ? 'send' : 'start', items);
      await (isIndirect ? flows.send(id, { type: 'go' }) : start());
      resolved();
      return [resultOf(id)];
    },
  };
};

export const drivers: Readonly<Record<Workload['kind'], DriverOf>> = {
  queue: queueDriver,
  consumer: consumerDriver,
  workflow: workflowDriver,
};
