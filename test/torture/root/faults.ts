/**
 * The faults that need root or a tracer: power cuts, full disks, and failing or slow disks.
 *
 * See fault.ts for the rules. If any fault in a run needs them, all nodes get their own disks (disks.ts).
 */

import { until } from '../../support/realCluster.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { broken, type Fault, seconds, type World } from '../fault.ts';
import { Disks, reasonAgainstDisks } from './disks.ts';
import { failSyncs, reasonAgainstTracing, refuseRoom, slowSyncs, type Tracer } from './tracing.ts';

/** Calls `ask` on first use and caches the result. */
export function once<T>(ask: () => T): () => T {
  let found: { readonly value: T } | undefined;
  return () => {
    found ??= { value: ask() };
    return found.value;
  };
}
const noDisks = once(reasonAgainstDisks);
const noTracing = once(reasonAgainstTracing);

const takeAll = (world: World, random: SeededRandom): number[] => world.cluster.ids.map(() => world.take(random));

// ----------------------------------------------------------------------------------------------------------- disks

const disksOf = new WeakMap<object, Disks>();

async function prepareDisks(world: World): Promise<void> {
  if (disksOf.has(world.cluster)) return;
  const disks = await Disks.under(world.cluster);
  disksOf.set(world.cluster, disks);
  world.atEnd(() => disks.end());
}

const theDisks = ({ cluster }: World): Disks => {
  const disks = disksOf.get(cluster);
  if (!disks) throw new Error('the nodes were started without separate disks');
  return disks;
};

interface PowerCut {
  readonly name: string;
  readonly alone?: boolean;
  readonly pick: (world: World, random: SeededRandom) => readonly number[];
  /** How many more times to cut the power while the nodes restart. */
  readonly again: (random: SeededRandom) => number;
}

const powerCut = ({ name, alone = false, pick, again }: PowerCut): Fault => ({
  name,
  alone,
  get needs() {
    return noDisks();
  },
  prepare: prepareDisks,
  run: async (world, random) => {
    const ids = pick(world, random);
    const disks = theDisks(world);
    const pauses = Array.from({ length: again(random) }, () => random.between(50, 1_500));
    const darkMs = random.between(0, 1_000);
    const start = async (): Promise<void> => {
      await disks.restorePower(random, ...ids);
      world.cluster.start(...ids);
    };
    await broken(world, ids, 'down', {
      during: async () => {
        await disks.cutPower(...ids);
        for (const ms of pauses) {
          await start();
          await world.pause(ms);
          await disks.cutPower(...ids);
        }
        await world.pause(darkMs);
      },
      mend: start,
    });
    const times = pauses.map((ms) => `, again after ${seconds(ms)}`).join('');
    return `${name}: ${ids.join(', ')}${times}, off for ${seconds(darkMs)}`;
  },
});

const fullDisk: Fault = {
  name: 'full disk',
  get needs() {
    return noDisks();
  },
  prepare: prepareDisks,
  run: async (world, random) => {
    const id = world.take(random, random.chance(0.5) ? world.leader() : undefined);
    const disks = theDisks(world);
    const ms = random.between(2_000, 6_000);
    const saidBefore = timesFull(world, id);
    await broken(world, [id], 'disk', {
      during: async () => {
        await disks.fill(id);
        await world.pause(ms);
      },
      mend: () => disks.makeRoom(id),
    });
    const noticed = timesFull(world, id) > saidBefore ? 'it refused writes' : 'it needed no new space';
    return `full disk: ${id} for ${seconds(ms)}, ${noticed}`;
  },
};

const timesFull = (world: World, id: number): number =>
  world.cluster
    .node(id)
    .logLines()
    .filter(({ event }) => event === 'disk_full').length;

// ---------------------------------------------------------------------------------------------------------- fsyncs

/**
 * How long the node may take to reach the failing write and exit. Another fault may be active, or the other disks may be slow.
 */
const endsMs = 60_000;

/** After a failed fsync, the node must exit by itself (R-D2). */
const failingSync: Fault = {
  name: 'failing fsync',
  get needs() {
    return noTracing();
  },
  run: async (world, random) => {
    const id = world.take(random, random.chance(0.5) ? world.leader() : undefined);
    const node = world.cluster.node(id);
    const nth = 1 + random.int(20);
    const darkMs = random.between(0, 1_000);
    let tracer: Tracer | undefined;
    await broken(world, [id], 'disk', {
      during: async () => {
        tracer = await failSyncs(node.process?.pid ?? 0, nth);
        await until(`node ${id} to exit after a failed fsync`, () => (node.running ? undefined : true), endsMs);
        world.mark(id, 'down');
        await world.pause(darkMs);
      },
      mend: async () => {
        await tracer?.detach();
        if (!node.running) node.start();
      },
    });
    return `failing fsync: ${id}, starting with call ${nth} of each thread; the node exited as it should`;
  },
};

/** Having no space for messages is not fatal. But a node that has no space to save a promise must exit (R-D2). */
const noRoom: Fault = {
  name: 'no room to write',
  get needs() {
    return noTracing();
  },
  run: async (world, random) => {
    const id = world.take(random, random.chance(0.5) ? world.leader() : undefined);
    const node = world.cluster.node(id);
    const ms = random.between(500, 3_000);
    const saidBefore = timesFull(world, id);
    let tracer: Tracer | undefined;
    let ended = false;
    await broken(world, [id], 'disk', {
      during: async () => {
        tracer = await refuseRoom(node.process?.pid ?? 0);
        await world.pause(ms);
      },
      mend: async () => {
        await tracer?.detach();
        ended = !node.running;
        if (ended) node.start();
      },
    });
    const refused = timesFull(world, id) > saidBefore ? 'it refused writes' : 'it wrote nothing';
    return `no room to write: ${id} for ${seconds(ms)}, ${ended ? 'it could not save a promise and exited' : refused}`;
  },
};

const slowSync = (name: string, pick: (world: World, random: SeededRandom) => number): Fault => ({
  name,
  get needs() {
    return noTracing();
  },
  run: async (world, random) => {
    const id = pick(world, random);
    const delayMs = Math.round(random.chance(0.5) ? random.between(20, 200) : random.between(200, 2_000));
    const ms = random.between(1_000, 5_000);
    let tracer: Tracer | undefined;
    await broken(world, [id], 'slow', {
      during: async () => {
        tracer = await slowSyncs(world.cluster.node(id).process?.pid ?? 0, delayMs);
        await world.pause(ms);
      },
      mend: () => tracer?.detach(),
    });
    return `${name}: ${id}, ${delayMs} ms each for ${seconds(ms)}`;
  },
});

export const rootFaults: readonly Fault[] = [
  powerCut({ name: 'power cut', pick: (world, random) => [world.take(random)], again: () => 0 }),
  powerCut({
    name: 'power cut of the leader',
    pick: (world, random) => [world.take(random, world.leader())],
    again: () => 0,
  }),
  powerCut({ name: 'power cut of all', alone: true, pick: takeAll, again: () => 0 }),
  powerCut({ name: 'power cuts in a row', alone: true, pick: takeAll, again: (random) => 1 + random.int(2) }),
  fullDisk,
  failingSync,
  noRoom,
  slowSync('slow fsync', (world, random) => world.take(random)),
  slowSync('slow fsync of the leader', (world, random) => world.take(random, world.leader())),
];
