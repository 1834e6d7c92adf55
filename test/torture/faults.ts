/**
 * The faults that need no privileges: killed and paused processes, a busy machine, and network faults in the proxies (cables).
 *
 * See fault.ts for the rules. The `broken` helper ensures that whatever was broken is always repaired.
 */
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import type { LinkFault } from '../../scripts/wan/cable.ts';
import type { NodeEnd } from '../support/realCluster.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import { broken, type Fault, type NodeState, type Skipped, seconds, type World } from './fault.ts';
import { rootFaults } from './root/faults.ts';
import { packetFaults } from './root/packetFaults.ts';
import { sickFaults } from './sick/faults.ts';

const majorityOf = (world: World): number => Math.floor(world.cluster.ids.length / 2) + 1;

const takeSome = (world: World, random: SeededRandom, count: number, first?: number): number[] =>
  Array.from({ length: count }, (_, i) => world.take(random, i === 0 ? first : undefined));

// ------------------------------------------------------------------------------------------------------- processes

/** How long a node stays down: often very briefly, sometimes long enough for the others to carry on without it. */
const away = (random: SeededRandom): number =>
  random.chance(0.4) ? random.between(0, 300) : random.between(300, 2_500);

interface EndOfNodes {
  readonly name: string;
  readonly pick: (world: World, random: SeededRandom) => readonly number[];
  readonly signal: NodeJS.Signals;
  readonly alone?: boolean;
}

/**
 * Checks that a node shut down gracefully: it exited with code 0, or logged that it stopped late. A node that has only just
 * started may not handle the signal yet.
 */
function assertGracefulExit(world: World, id: number, end: NodeEnd | undefined): void {
  if (end?.code === 0) return;
  const node = world.cluster.node(id);
  const lines = node.logLines();
  if (lines.at(-1)?.event === 'stop_late') return;
  if (end?.signal === 'SIGTERM' && !lines.some(({ pid }) => pid === node.process?.pid)) return;
  throw new Error(`node ${id} was asked to stop, but exited with ${end?.code ?? end?.signal}`);
}

const endOf = ({ name, pick, signal, alone = false }: EndOfNodes): Fault => ({
  name,
  alone,
  run: async (world, random) => {
    const ids = pick(world, random);
    const ms = away(random);
    await broken(world, ids, 'down', {
      during: async () => {
        const ends = await Promise.all(ids.map((id) => world.cluster.kill(id, signal)));
        if (signal === 'SIGTERM') for (const [i, id] of ids.entries()) assertGracefulExit(world, id, ends[i]);
        await world.pause(ms);
      },
      mend: () => {
        for (const id of ids) if (!world.cluster.node(id).running) world.cluster.node(id).start();
      },
    });
    return `${name}: ${ids.join(', ')} for ${seconds(ms)}`;
  },
});

/** Kills a node a second time while it recovers its log, connects to its peers or catches up. */
const killTwice: Fault = {
  name: 'kill twice',
  run: async (world, random) => {
    const id = world.take(random);
    const node = world.cluster.node(id);
    const ms = random.between(20, 900);
    await broken(world, [id], 'down', {
      during: async () => {
        await node.kill();
        node.start();
        await world.pause(ms);
        await node.kill();
      },
      mend: () => {
        if (!node.running) node.start();
      },
    });
    return `kill ${id}, and again ${seconds(ms)} after its start`;
  },
};

const pauseOf = (name: string, pick: EndOfNodes['pick'], alone = false): Fault => ({
  name,
  alone,
  run: async (world, random) => {
    const ids = pick(world, random);
    const ms = random.chance(0.5) ? random.between(200, 1_000) : random.between(1_000, 5_000);
    await broken(world, ids, 'paused', {
      during: async () => {
        for (const id of ids) world.cluster.pause(id);
        await world.pause(ms);
      },
      mend: () => {
        for (const id of ids) world.cluster.resume(id);
      },
    });
    return `${name}: ${ids.join(', ')} for ${seconds(ms)}`;
  },
});

/** Other processes occupy every core, so timers fire late on all nodes at once. */
const busyMachine: Fault = {
  name: 'busy machine',
  run: async (world, random) => {
    const ms = random.between(500, 1_500);
    const count = 2 * availableParallelism();
    const hogs = Array.from({ length: count }, () => spawn(process.execPath, ['-e', 'for (;;);'], { stdio: 'ignore' }));
    try {
      await world.pause(ms);
    } finally {
      for (const hog of hogs) hog.kill('SIGKILL');
    }
    return `${count} busy processes for ${seconds(ms)}`;
  },
};

const one = (world: World, random: SeededRandom): number[] => takeSome(world, random, 1);
const theLeader = (world: World, random: SeededRandom): number[] => takeSome(world, random, 1, world.leader());
const aMajority = (world: World, random: SeededRandom): number[] => takeSome(world, random, majorityOf(world));
const everybody = (world: World, random: SeededRandom): number[] => takeSome(world, random, world.cluster.ids.length);

const processFaults: readonly Fault[] = [
  endOf({ name: 'kill', pick: one, signal: 'SIGKILL' }),
  endOf({ name: 'kill leader', pick: theLeader, signal: 'SIGKILL' }),
  endOf({ name: 'kill majority', pick: aMajority, signal: 'SIGKILL', alone: true }),
  endOf({ name: 'kill all', pick: everybody, signal: 'SIGKILL', alone: true }),
  killTwice,
  endOf({ name: 'stop', pick: one, signal: 'SIGTERM' }),
  endOf({ name: 'stop leader', pick: theLeader, signal: 'SIGTERM' }),
  endOf({ name: 'stop all', pick: everybody, signal: 'SIGTERM', alone: true }),
  pauseOf('pause', one),
  pauseOf('pause leader', theLeader),
  pauseOf('pause majority', aMajority, true),
  pauseOf('pause all', everybody, true),
  busyMachine,
];

// ---------------------------------------------------------------------------------------------------------- cables

const cableTime = (random: SeededRandom): number =>
  random.chance(0.4) ? random.between(100, 400) : random.between(400, 3_000);
const othersOf = (world: World, id: number): number[] => world.cluster.ids.filter((each) => each !== id);

/** A fault on the cables of one node, or on the cables between a group of nodes and the rest. */
interface CableFault {
  readonly name: string;
  readonly state: NodeState;
  readonly pick?: EndOfNodes['pick'];
  /** Breaks the cables of these nodes. Returns a function that clears the fault, and a description. */
  readonly begin: (
    world: World,
    ids: readonly number[],
    random: SeededRandom,
  ) => { readonly lift: () => void; readonly words?: string };
}

const cableFault = ({ name, state, pick = one, begin }: CableFault): Fault => ({
  name,
  run: async (world, random) => {
    const ids = pick(world, random);
    const ms = cableTime(random);
    let lift = (): void => {};
    let words = '';
    await broken(world, ids, state, {
      during: async () => {
        const begun = begin(world, ids, random);
        lift = begun.lift;
        words = begun.words === undefined ? '' : ` ${begun.words}`;
        await world.pause(ms);
      },
      mend: () => lift(),
    });
    return `${name}: ${ids.length === 0 ? 'all' : ids.join(', ')}${words} for ${seconds(ms)}`;
  },
});

const all = (lifts: readonly (() => void)[]) => (): void => {
  for (const lift of lifts) lift();
};
/** Injects the same fault on all cables between these nodes and the nodes outside the group. */
const imposeOn = (world: World, ids: readonly number[], trouble: LinkFault): (() => void) =>
  all(
    ids.map((id) =>
      world.cluster.trouble(
        trouble,
        id,
        ...(ids.length === 1 ? [] : othersOf(world, id).filter((to) => !ids.includes(to))),
      ),
    ),
  );
/** Silently blocks what the node sends ('says'), what it receives ('hears'), or both. */
function silence(
  world: World,
  id: number,
  ways: readonly ('says' | 'hears')[],
  peers = othersOf(world, id),
): () => void {
  return all(
    peers.flatMap((peer) => [
      ...(ways.includes('says') ? [world.cluster.silence(id, peer)] : []),
      ...(ways.includes('hears') ? [world.cluster.silence(peer, id)] : []),
    ]),
  );
}

const cableFaults: readonly Fault[] = [
  cableFault({
    name: 'cut',
    state: 'cut',
    begin: (world, ids) => ({ lift: imposeOn(world, ids, { cut: true }) }),
  }),
  cableFault({
    name: 'cut leader',
    state: 'cut',
    pick: theLeader,
    begin: (world, ids) => ({ lift: imposeOn(world, ids, { cut: true }) }),
  }),
  // Cuts off the largest possible minority. With three nodes that is a single node.
  cableFault({
    name: 'split',
    state: 'cut',
    pick: (world, random) => takeSome(world, random, majorityOf(world) - 1),
    begin: (world, ids) => ({ lift: imposeOn(world, ids, { cut: true }) }),
  }),
  cableFault({
    name: 'cut one cable',
    state: 'cut',
    begin: (world, [id = 0], random) => {
      const peer = random.pick(othersOf(world, id));
      return { lift: world.cluster.trouble({ cut: true }, id, peer), words: `from ${peer}` };
    },
  }),
  cableFault({
    name: 'silent',
    state: 'cut',
    begin: (world, [id = 0]) => ({ lift: silence(world, id, ['says', 'hears']) }),
  }),
  cableFault({
    name: 'silent leader',
    state: 'cut',
    pick: theLeader,
    begin: (world, [id = 0]) => ({ lift: silence(world, id, ['says', 'hears']) }),
  }),
  cableFault({
    name: 'deaf',
    state: 'cut',
    begin: (world, [id = 0]) => ({ lift: silence(world, id, ['hears']) }),
  }),
  cableFault({
    name: 'mute',
    state: 'cut',
    begin: (world, [id = 0]) => ({ lift: silence(world, id, ['says']) }),
  }),
  cableFault({
    name: 'silent one way',
    state: 'cut',
    begin: (world, [id = 0], random) => {
      const peer = random.pick(othersOf(world, id));
      return { lift: silence(world, id, ['says'], [peer]), words: `to ${peer}` };
    },
  }),
  // Like a firewall that drops its connection state: the data that was held back never arrives.
  cableFault({
    name: 'silent and reset',
    state: 'cut',
    begin: (world, [id = 0]) => {
      const lift = silence(world, id, ['says', 'hears']);
      return {
        lift: () => {
          world.cluster.reset(id);
          lift();
        },
      };
    },
  }),
  cableFault({
    name: 'slow network',
    state: 'slow',
    pick: () => [],
    begin: (world, _, random) => {
      const delayMs = Math.round(random.between(5, 120));
      return {
        lift: all(world.cluster.ids.map((id) => world.cluster.trouble({ delayMs: delayMs / 2 }, id))),
        words: `${delayMs} ms`,
      };
    },
  }),
  cableFault({
    name: 'slow node',
    state: 'slow',
    begin: (world, ids, random) => {
      const delayMs = Math.round(random.between(20, 400));
      return { lift: imposeOn(world, ids, { delayMs }), words: `${delayMs} ms` };
    },
  }),
  cableFault({
    name: 'throttled',
    state: 'slow',
    begin: (world, ids, random) => {
      const kib = Math.round(random.between(10, 300));
      return { lift: imposeOn(world, ids, { bytesPerSecond: kib * 1024 }), words: `to ${kib} KiB/s` };
    },
  }),
  cableFault({
    name: 'stutter',
    state: 'slow',
    begin: (world, [id = 0], random) => {
      let lift = (): void => {};
      let timer: NodeJS.Timeout | undefined;
      const stall = (): void => {
        lift = silence(world, id, ['says', 'hears']);
        timer = setTimeout(go, random.between(20, 350));
      };
      const go = (): void => {
        lift();
        timer = setTimeout(stall, random.between(20, 200));
      };
      stall();
      return {
        lift: () => {
          clearTimeout(timer);
          lift();
        },
      };
    },
  }),
  cableFault({
    name: 'resets',
    state: 'cut',
    begin: (world, ids, random) => {
      const bytes = 200 + random.int(30_000);
      return { lift: imposeOn(world, ids, { resetAfterBytes: bytes }), words: `after ${bytes} bytes each` };
    },
  }),
];

export const ordinaryFaults: readonly Fault[] = [...processFaults, ...cableFaults];
/** Nodes are connected either by cables or by a kernel network, so the two kinds of fault need separate runs. */
export const faultsWithCables: readonly Fault[] = [...ordinaryFaults, ...rootFaults];
export const faultsWithPackets: readonly Fault[] = [...processFaults, ...packetFaults, ...rootFaults];
export const allFaults: readonly Fault[] = [...faultsWithCables, ...packetFaults, ...sickFaults()];
export const isOfCables = (fault: Fault): boolean => cableFaults.includes(fault);
export const isOfPackets = (fault: Fault): boolean => packetFaults.includes(fault);

const notChosen = (): string => 'not selected; run without --faults to include them';
const kinds: readonly { readonly name: string; readonly faults: readonly Fault[]; readonly why: () => string }[] = [
  { name: 'process faults', faults: processFaults, why: notChosen },
  { name: 'cable faults', faults: cableFaults, why: notChosen },
  { name: 'disk faults', faults: rootFaults, why: notChosen },
  {
    name: 'packet faults',
    faults: packetFaults,
    why: () => `${packetFaults[0]?.needs ?? 'they need a separate run'}; use --faults packets`,
  },
  { name: 'faults of a sick node', faults: sickFaults(), why: () => 'not selected; use --faults sick' },
];

/** Lists the kinds of fault that a run with `chosen` leaves out, each with the reason and how to include it. */
export const leftOut = (chosen: readonly Fault[]): readonly Skipped[] =>
  kinds.flatMap(({ name, faults, why }) => {
    const { length: missing } = faults.filter((fault) => !chosen.some(({ name }) => name === fault.name));
    if (missing === 0) return [];
    return [{ name: missing === faults.length ? name : `${missing} of ${faults.length} ${name}`, reason: why() }];
  });
