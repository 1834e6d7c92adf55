/** Generates a program from a seed. A program is plain data, so that it can run more than once. Pure. */
import type { Limit } from '../../../../client/workers/types.ts';
import { SeededRandom } from '../../../support/seededRandom.ts';

/** What one run of a handler costs. It either waits for `ms`, or computes for that long and blocks its process. */
export interface Cost {
  readonly ms: number;
  readonly blocks: boolean;
}

/** A job of a queue, a message of a consumer group, or a task of a workflow. */
export interface Item {
  readonly name: string;
  readonly cost: Cost;
  /** How many of its tries throw. */
  readonly failures: number;
  /** A job's sequence, a message's stream, or a task's instance. All items of a sequence come from one request. */
  readonly sequence?: string | undefined;
  readonly tenant?: string | undefined;
  readonly unique?: string | undefined;
  /** A job that the handler adds, or attaches to its result. */
  readonly child?: { readonly how: 'add' | 'attach'; readonly item: Item } | undefined;
}

export interface Call {
  readonly items: readonly Item[];
  /** Whether jobs go with `addAll` instead of concurrent calls of `add`, and whether an instance begins only after a `send`. */
  readonly isIndirect: boolean;
  /** Whether the request waits for the results before it goes on. */
  readonly waits: boolean;
  readonly pauseMs: number;
}

/** A user's request to a web server. It has a context of its own, and makes its calls one after another. */
export interface Request {
  readonly name: string;
  readonly process: string;
  readonly atMs: number;
  readonly hasSession: boolean;
  readonly calls: readonly Call[];
}

export interface Worker {
  readonly name: string;
  readonly process: string;
  readonly concurrency: number;
  readonly joinsAtMs: number;
  readonly stopsAtMs: number | undefined;
}

export interface Workload {
  readonly kind: 'queue' | 'consumer' | 'workflow';
  readonly name: string;
  readonly limit?: Limit | undefined;
  readonly tenantLimit?: Limit | undefined;
  readonly workers: readonly Worker[];
  readonly requests: readonly Request[];
}

export interface Program {
  readonly seed: number;
  readonly latencyMs: number;
  readonly workloads: readonly Workload[];
}

/** A job that fails this often is dead. */
export const tries = 3;
const quick: Cost = { ms: 0, blocks: false };
/** The requests before this time are quick, so that the workers begin to take shortcuts. */
const warmUpMs = 800;
const webServers = ['web1', 'web2'];

const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));

/** Draws the parts of one workload. */
class Draft {
  readonly random: SeededRandom;
  readonly #name: string;
  readonly #processes: readonly string[];
  #names = 0;

  /** A workload that `blocks` has processes of its own, because it would hold up the others with or without shortcuts. */
  constructor(name: string, random: SeededRandom, blocks: boolean) {
    this.random = random;
    this.#name = name;
    this.#processes = blocks ? times(3, (i) => `${name}-host${i + 1}`) : [...webServers, 'background'];
  }

  newName(what: string): string {
    return `${this.#name}-${what}${++this.#names}`;
  }

  item(cost: Cost, more: Partial<Item> = {}): Item {
    return { name: this.newName('item'), cost, failures: 0, ...more };
  }

  call(items: readonly Item[], more: Partial<Call> = {}): Call {
    const { random } = this;
    return { items, isIndirect: random.chance(0.3), waits: random.chance(0.5), pauseMs: random.int(40), ...more };
  }

  /** Most requests come to the process of the first worker, where they can take leases. */
  request(atMs: number, calls: readonly Call[]): Request {
    const process = this.random.chance(0.7) ? (this.#processes[0] as string) : 'web2';
    return { name: this.newName('request'), process, atMs, hasSession: this.random.chance(0.3), calls };
  }

  /** The first worker is there from the start, and the last stays to the end. */
  workers(count: number, concurrency: () => number, mayChange = true): Worker[] {
    const { random } = this;
    return times(count, (i) => {
      const joinsAtMs = i > 0 && mayChange && random.chance(0.6) ? warmUpMs + random.int(800) : 0;
      const stops = i < count - 1 && mayChange && random.chance(0.3);
      return {
        name: this.newName('worker'),
        process: this.#processes[i] as string,
        concurrency: concurrency(),
        joinsAtMs,
        stopsAtMs: stops ? joinsAtMs + warmUpMs + random.int(1000) : undefined,
      };
    });
  }

  warmUp(itemOf: () => Item = () => this.item(quick)): Request[] {
    const call = (): Call => this.call(times(this.random.pick([1, 1, 4]), itemOf), { waits: false });
    return times(3, (i) => this.request(100 + 30 * i, times(5, call)));
  }

  waiting(): Cost {
    return { ms: this.random.pick([0, 0, 5, 30, 120]), blocks: false };
  }

  failures(max: number): number {
    return this.random.chance(0.1) ? 1 + this.random.int(max) : 0;
  }

  limits(): Pick<Workload, 'limit' | 'tenantLimit'> {
    const limit = this.random.pick([{ rate: { max: 40, perMs: 1000 } }, { concurrency: 3 }]);
    return this.random.pick([{}, {}, {}, { limit }, { tenantLimit: limit }]);
  }
}

type Theme = (name: string, random: SeededRandom) => Omit<Workload, 'name'>;

/** Jobs with every option, in bursts and one by one. */
const mixedQueue: Theme = (name, random) => {
  const draft = new Draft(name, random, false);
  const request = (): Request => {
    const cost = draft.waiting();
    const sequence = random.chance(0.2) ? draft.newName('sequence') : undefined;
    const tenant = random.pick([undefined, undefined, 'acme', 'globex']);
    const size = random.pick([1, 1, 1, 3, 8]);
    const item = (): Item => {
      const child = { how: random.pick(['add', 'attach'] as const), item: draft.item(quick) };
      const failures = draft.failures(tries);
      return draft.item(cost, { sequence, tenant, failures, child: random.chance(0.15) ? child : undefined });
    };
    const calls = times(3, () => draft.call(times(size, item)));
    return draft.request(warmUpMs + 100 * random.int(10), calls);
  };
  const workers = draft.workers(1 + random.int(3), () => random.pick([1, 2, 10]));
  return { kind: 'queue', ...draft.limits(), workers, requests: [...draft.warmUp(), ...times(8, request)] };
};

/** The same keys are added again and again, while the workers fall behind. */
const uniqueQueue: Theme = (name, random) => {
  const draft = new Draft(name, random, false);
  const cost = { ms: random.pick([30, 150, 150]), blocks: false };
  const round = (): Call => {
    const items = times(12, (i) => draft.item(cost, { unique: `key${i}` }));
    return draft.call(items, { waits: false, pauseMs: random.pick([100, 400, 600]) });
  };
  const workers = draft.workers(1 + random.int(2), () => random.pick([1, 2]));
  return { kind: 'queue', workers, requests: [...draft.warmUp(), draft.request(warmUpMs, times(3, round))] };
};

/** Workers that have run quick jobs get some that compute for a long time. */
const computingQueue: Theme = (name, random) => {
  const draft = new Draft(name, random, true);
  const cost = { ms: random.pick([400, 1500]), blocks: true };
  const items = times(random.pick([2, 3, 3, 5]), () => draft.item(cost));
  const requests = [...draft.warmUp(), draft.request(2 * warmUpMs, [draft.call(items)])];
  return { kind: 'queue', workers: draft.workers(3, () => 1, false), requests };
};

const consumer: Theme = (name, random) => {
  const draft = new Draft(name, random, false);
  const request = (): Request => {
    const cost = draft.waiting();
    const tenant = random.pick([undefined, 'acme']);
    const streams = times(random.pick([1, 4]), () => draft.newName('stream'));
    const item = (): Item => draft.item(cost, { sequence: random.pick(streams), tenant, failures: draft.failures(2) });
    const calls = times(3, () => draft.call(times(random.pick([1, 4]), item)));
    return draft.request(warmUpMs + 100 * random.int(10), calls);
  };
  const warmUp = draft.warmUp(() => draft.item(quick, { sequence: draft.newName('stream') }));
  const workers = draft.workers(1 + random.int(3), () => random.pick([1, 4]));
  return { kind: 'consumer', ...draft.limits(), workers, requests: [...warmUp, ...times(5, request)] };
};

function instanceOf(draft: Draft, tasks: number, cost: Cost, mayFail = false): Call {
  const sequence = draft.newName('instance');
  return draft.call(times(tasks, () => draft.item(cost, { sequence, failures: mayFail ? draft.failures(2) : 0 })));
}

/** Short workflows, whose tasks may have a rate. */
const workflows: Theme = (name, random) => {
  const limit = random.chance(0.5) ? { rate: { max: 10, perMs: 1000 } } : undefined;
  const blocks = limit !== undefined && random.chance(0.7);
  const draft = new Draft(name, random, blocks);
  const instance = (): Call =>
    instanceOf(draft, 1 + random.int(2), blocks ? { ms: 15, blocks } : draft.waiting(), true);
  const requests = times(12, () => draft.request(100 + warmUpMs * random.int(2), times(2, instance)));
  return { kind: 'workflow', limit, workers: draft.workers(1 + random.int(2), () => 8), requests };
};

/** A few instances loop through tasks that compute, while further workers join. */
const loopingWorkflows: Theme = (name, random) => {
  const draft = new Draft(name, random, true);
  const cost = { ms: random.pick([15, 25]), blocks: true };
  const requests = times(6, () => draft.request(100, [instanceOf(draft, 40, cost)]));
  return { kind: 'workflow', workers: draft.workers(2 + random.int(2), () => 8), requests };
};

const themes: Readonly<Record<string, Theme>> = {
  unique: uniqueQueue,
  computing: computingQueue,
  consumer,
  flows: workflows,
  loops: loopingWorkflows,
};

/** Each program has a mixed queue, and two other workloads. */
export function programOf(seed: number): Program {
  const random = new SeededRandom(`program ${seed}`);
  const chosen = [['mixed', mixedQueue] as const, ...random.shuffle(Object.entries(themes)).slice(0, 2)];
  const workloads = chosen.map(([name, theme]) => ({ name, ...theme(name, random.fork(name)) }));
  return { seed, latencyMs: random.pick([0.2, 1, 3]), workloads };
}

/** All items of a workload. Those of a sequence are in their order. */
export const itemsOf = ({ requests }: Workload): Item[] =>
  requests
    .flatMap(({ calls }) => calls.flatMap(({ items }) => items))
    .flatMap((item) => (item.child ? [item, item.child.item] : [item]));
