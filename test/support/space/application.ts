/** An application that writes kept data and garbage of every kind, and checks later that all the kept data is still there. */
import * as assert from 'uvu/assert';
import { fromPromise, setup } from 'xstate';
import { LogError } from '../../../client/common/errors.ts';
import type { Log } from '../../../client/types.ts';
import { workflows } from '../../../client/xstate.ts';
import { all } from '../../client/outcomes.ts';

/** Each kind is also the name of its queue, its workflow or its folder of streams. */
export const keptKinds = ['waiting', 'delayed', 'failing', 'reminders', 'orders', 'ledgers'] as const;
export const garbageKinds = ['messages', 'events', 'done', 'discarded', 'alarms', 'visits', 'drafts'] as const;
export type KeptKind = (typeof keptKinds)[number];
export type Kind = KeptKind | (typeof garbageKinds)[number];

interface Item {
  readonly id: number;
  readonly text: string;
}
/** The size of each acknowledged item, by kind and id. */
export type Receipts = Map<KeptKind, Map<number, number>>;

const yearMs = 365 * 86_400_000;
const maxTimerBytes = 3_000;
const keepFinished = { count: 5 };

const itemOf = (id: number, bytes: number): Item => ({ id, text: ''.padEnd(bytes, `${id} `) });

/** Runs a task, and then waits for `close` or for its deadline. */
const machineWith = (deadlineMs: number) =>
  setup({
    types: { input: {} as Item, context: {} as Item, events: {} as { type: 'close' } },
    actors: { prepare: fromPromise(async () => 'prepared') },
  }).createMachine({
    context: ({ input }) => input,
    initial: 'preparing',
    on: { close: '.closed' },
    states: {
      preparing: { invoke: { src: 'prepare', onDone: 'open' } },
      open: { after: { [deadlineMs]: 'closed' } },
      closed: { type: 'final' },
    },
    output: ({ context }) => context.id,
  });
const ordersOf = (log: Log, open = workflows) => open(log, 'orders', machineWith(yearMs), { version: '1' });
const visitsOf = (log: Log, open = workflows) =>
  open(log, 'visits', machineWith(100), { version: '1', finishedTtlSeconds: 2 });

export class Application {
  receipts: Receipts = new Map(keptKinds.map((kind) => [kind, new Map()]));
  readonly #log: Log;
  readonly #orders: ReturnType<typeof ordersOf>;
  readonly #visits: ReturnType<typeof visitsOf>;
  readonly #writers: Readonly<Record<Kind, (item: Item) => Promise<unknown>>>;
  #lastId = 0;

  /** The ledgers and the reminders are each spread over this many `streams`. A client of another release needs that release's `workflows`. */
  constructor(log: Log, streams = 3, openWorkflows = workflows) {
    this.#orders = ordersOf(log, openWorkflows);
    this.#visits = visitsOf(log, openWorkflows);
    const streamOf = (kind: Kind, { id }: Item, keep = false) => log.stream(`${kind}/${id % streams}`, { keep });
    this.#log = log;
    this.#writers = {
      waiting: (item) => log.queue('waiting').add(item),
      delayed: (item) => log.queue('delayed').add(item, { afterMs: yearMs }),
      failing: (item) => log.queue('failing').add(item),
      reminders: (item) => streamOf('reminders', item).schedule(item, { afterMs: yearMs }),
      orders: (item) => this.#orders.start(`${item.id}`, item),
      ledgers: (item) => streamOf('ledgers', item, true).append([item]),
      messages: (item) => log.append(item.text),
      events: (item) => streamOf('events', item).append([item]),
      done: (item) => log.queue('done').add(item),
      discarded: async (item) => {
        await log.queue('discarded').add(item);
        await log.queue('discarded').cancel({ state: 'dead' });
      },
      alarms: (item) => streamOf('alarms', item).schedule(item, { afterMs: 100 }),
      visits: (item) => this.#visits.start(`${item.id}`, item),
      drafts: async (item) => {
        const draft = log.stream(`drafts/${item.id}`, { keep: true });
        await draft.append([item]);
        await draft.delete();
      },
    };
  }

  /** Starts the workers that these kinds need. Rejects if one of them gives up. */
  async work(kinds: readonly Kind[]): Promise<void> {
    const log = this.#log;
    const options = { concurrency: 2, tries: 2, backoffMs: 10, leaseMs: 5_000, onFailed: () => {} };
    const fail = (): Promise<never> => Promise.reject(new Error('this job always fails'));
    const starts: Partial<Record<Kind, () => { readonly done: Promise<unknown> }>> = {
      failing: () => log.queue('failing', { keepFinished }).work(fail, options),
      discarded: () => log.queue('discarded', { keepFinished }).work(fail, options),
      done: () => log.queue('done', { keepFinished }).work(() => 'done', options),
      orders: () => this.#orders.work({ concurrency: 2 }),
      visits: () => this.#visits.work({ concurrency: 2 }),
    };
    await Promise.all(kinds.map((kind) => starts[kind]?.().done));
  }

  /** Writes one item, and returns its size. */
  async write(kind: Kind, wantedBytes: number): Promise<number> {
    const bytes = kind === 'reminders' || kind === 'alarms' ? Math.min(wantedBytes, maxTimerBytes) : wantedBytes;
    const id = ++this.#lastId;
    await this.#writers[kind](itemOf(id, bytes));
    this.receipts.get(kind as KeptKind)?.set(id, bytes);
    return bytes;
  }

  /** Returns whether the cluster has accepted the item. */
  tryWrite(kind: Kind, bytes: number): Promise<boolean> {
    return this.write(kind, bytes).then(
      () => true,
      (error) => (error instanceof LogError ? false : Promise.reject(error)),
    );
  }

  /** Checks that the oldest order can still end, and that a new job runs. */
  async checkWork(): Promise<void> {
    const options = { timeoutMs: 120_000 };
    const [id] = this.receipts.get('orders')?.keys() ?? [];
    if (id !== undefined) {
      await this.#orders.send(`${id}`, { type: 'close' }, options);
      assert.is(await this.#orders.result(`${id}`, options), id);
    }
    const queue = this.#log.queue('proof');
    const worker = queue.work(() => 'done');
    assert.is(await (await queue.add(null, options)).result(options), 'done');
    await worker.stop();
  }
}

/** Checks that each acknowledged item is there once, and is unchanged. */
export async function checkKept(log: Log, receipts: Receipts): Promise<void> {
  for (const [kind, sizes] of receipts) {
    if (sizes.size === 0) continue;
    const items = await itemsOf(log, kind, [...sizes.keys()]);
    const texts = new Map(items.map(({ id, text }) => [id, text]));
    assert.is(texts.size, items.length, `some of the ${kind} items are there twice`);
    const lost = [...sizes].filter(([id, bytes]) => texts.get(id) !== itemOf(id, bytes).text).map(([id]) => id);
    assert.is(lost.length, 0, `${lost.length} of ${sizes.size} ${kind} items are lost, such as ${lost.slice(0, 5)}`);
  }
}

async function itemsOf(log: Log, kind: KeptKind, ids: readonly number[]): Promise<Item[]> {
  const items: Item[] = [];
  if (kind === 'orders') {
    const orders = ordersOf(log);
    for (const id of ids) {
      const order = await orders.open(`${id}`);
      items.push(order.state.context);
      order.close();
    }
  } else if (kind === 'ledgers' || kind === 'reminders') {
    for (const { stream: name } of await log.listStreams({ prefix: `${kind}/` })) {
      const stream = log.stream<Item>(name);
      const found = kind === 'ledgers' ? await all(stream.read()) : await stream.timers();
      items.push(...found.map(({ value }) => value));
    }
  } else {
    const filter = kind === 'failing' ? {} : { state: kind };
    for await (const { value } of log.queue<Item>(kind).jobs(filter)) items.push(value);
  }
  return items;
}
