/**
 * Fault injection: a table of everything that can break in a run, and how each fault heals.
 *
 * The faults stay within what the log promises to survive:
 *
 * - Bit rot and disk wipes hit only the "fragile" nodes, a minority chosen once per run, because R-D3 and R-D4 promise no more.
 *   The two faults share that minority, since either makes a node lose acknowledged entries.
 * - A log rots only where later writes prove that data was there. Rot in the last write looks like a write torn by a power cut,
 *   and no log that keeps a single copy can distinguish the two.
 * - An identity slot rots only while both slots are intact and no write is in flight. R-D1a tolerates the loss of one slot.
 * - A failed fsync keeps what was synced earlier. A full disk refuses new files before anything is written.
 * - Monotonic clocks run fast or slow. Only wall clocks jump.
 * - A link drops, delays and disconnects, but never alters a frame, because frames are authenticated and checksummed.
 *
 * The leader is the victim more often than other nodes, because many bugs show only when it dies or is partitioned.
 */
import type { FailpointName } from '../../actors/ports.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import type { SimulatedCluster } from '../support/simulatedCluster.ts';
import { loseDisks } from './autoVoting.ts';
import { loseAllButOne } from './disaster.ts';

/** The environment that a fault acts on. */
export interface FaultContext {
  readonly cluster: SimulatedCluster;
  readonly random: SeededRandom;
  readonly fragile: readonly NodeId[];
  readonly hasStreams: boolean;
  /** The nodes whose log has rotted, and those whose disk was wiped. */
  readonly rotten: Set<NodeId>;
  readonly wiped: Set<NodeId>;
  /** Maps a node whose disk was presumed lost to the machine that holds the old disk. */
  readonly replaced: Map<NodeId, NodeId>;
  /** The nodes whose disk has failed or was full. They may exit or fail to start. */
  readonly failing: Set<NodeId>;
  /** The nodes that must not start, because an operator is working on their data directories. */
  readonly held: Set<NodeId>;
  /** Cuts these wires, and heals them after a while. */
  cut(wires: readonly Wire[], ms: number): void;
  /** Degrades the latency and bandwidth of these wires for a while. */
  clog(wires: readonly Wire[], ms: number): void;
  fill(id: NodeId, ms: number): void;
  later(ms: number, act: () => void): void;
  /** Sends an admin request that changes the voters or trims the log. */
  order(isTrim?: boolean): string | null;
  /** Immediately restarts a node that a fault stopped. */
  start(id: NodeId): void;
}
export type Wire = readonly [from: NodeId, to: NodeId];

/** Injects a fault and returns its description, or null if there was nothing to break. */
type Fault = (place: FaultContext) => string | null;

/** Lists all failpoints but those of a rewrite (compaction/compactionRun.ts). A rare one is reached seldom, and by few nodes. */
const isRare: Readonly<Record<Exclude<FailpointName, `rewrite.${string}`>, boolean>> = {
  'promise.written': false,
  'promise.persisted': false,
  'batch.encoded': false,
  'batch.sent': false,
  'batch.persisted': false,
  'commit.advanced': false,
  'adoption.batch': true,
  'barrier.appended': true,
  'handover.sent': true,
  'roster.persisted': false,
  'damage.recorded': false,
};
export const failpoints = Object.keys(isRare) as readonly (keyof typeof isRare)[];

const running = ({ cluster }: FaultContext): readonly NodeId[] => cluster.nodes.filter((id) => cluster.isUp(id));
/** Picks one of these nodes, with a bias towards the leader. */
function victimAmong(nodes: readonly NodeId[], { cluster, random }: FaultContext): NodeId {
  const { leader } = cluster;
  return leader !== null && random.chance(0.3) && nodes.includes(leader) ? leader : random.pick(nodes);
}
const randomVictim = (place: FaultContext): NodeId => victimAmong(place.cluster.nodes, place);
const twoOf = ({ cluster, random }: FaultContext): Wire => {
  const [a, b] = random.shuffle(cluster.nodes);
  return [a as NodeId, b as NodeId];
};
const bothWays = (wires: readonly Wire[]): readonly Wire[] =>
  wires.flatMap(([a, b]): Wire[] => [
    [a, b],
    [b, a],
  ]);
/** A random duration, from a brief glitch to an outage that is certain to be noticed. */
const aWhile = (random: SeededRandom): number =>
  random.chance(0.7) ? random.between(50, 2500) : random.between(2500, 8000);

/** Cuts the links between all pairs of nodes that are not neighbours in this topology. */
function shaped(
  place: FaultContext,
  name: string,
  areNeighbours: (i: number, j: number, n: number) => boolean,
): string {
  const order = place.random.shuffle(place.cluster.nodes);
  const wires = order.flatMap((a, i) =>
    order.slice(i + 1).flatMap((b, j): Wire[] => (areNeighbours(i, i + 1 + j, order.length) ? [] : [[a, b]])),
  );
  place.cut(bothWays(wires), aWhile(place.random));
  return `${name} ${order.join('-')}`;
}

const onRunningNode =
  (act: (id: NodeId, place: FaultContext) => string | null): Fault =>
  (place) => {
    const up = running(place);
    return up.length === 0 ? null : act(victimAmong(up, place), place);
  };

export const faults = {
  kill: onRunningNode((id, { cluster }) => {
    cluster.kill(id);
    return `kill ${id}`;
  }),
  power: onRunningNode((id, { cluster, random }) => {
    cluster.crash(id, { silent: random.chance(0.5) });
    return `power cut ${id}`;
  }),
  blackout: (place) => {
    const all = running(place);
    for (const id of all) place.cluster.crash(id);
    return all.length > 0 ? `power cut at all nodes: ${all}` : null;
  },
  failpoint: ({ cluster, random }) => {
    const point = random.pick(failpoints);
    const doomed = isRare[point] || random.chance(0.3) ? cluster.nodes : [random.pick(cluster.nodes)];
    for (const id of doomed) cluster.crashAtFailpoint(id, point, isRare[point] ? 1 : 1 + random.int(3));
    return `crash of ${doomed} at ${point}`;
  },
  stop: onRunningNode((id, { cluster }) => {
    cluster.stop(id);
    return `SIGTERM ${id}`;
  }),
  pause: onRunningNode((id, place) => {
    const { cluster } = place;
    const ms = place.random.between(20, 3000);
    cluster.pause(id);
    place.later(ms, () => cluster.resume(id));
    return `pause ${id} for ${ms.toFixed(0)} ms`;
  }),
  cut: (place) => {
    const wire = twoOf(place);
    place.cut(bothWays([wire]), aWhile(place.random));
    return `cut ${wire.join('-')}`;
  },
  'one-way cut': (place) => {
    const wire = twoOf(place);
    place.cut([wire], aWhile(place.random));
    return `cut ${wire.join(' to ')}`;
  },
  deaf: (place) => {
    const id = randomVictim(place);
    const others = place.cluster.nodes.filter((other) => other !== id);
    const hears = place.random.chance(0.5);
    place.cut(
      others.map((other): Wire => (hears ? [id, other] : [other, id])),
      aWhile(place.random),
    );
    return `${id} ${hears ? 'cannot send' : 'cannot receive'}`;
  },
  isolate: (place) => {
    const id = randomVictim(place);
    const others = place.cluster.nodes.filter((other) => other !== id);
    place.cut(bothWays(others.map((other): Wire => [id, other])), aWhile(place.random));
    return `isolate ${id}`;
  },
  flap: (place) => {
    const id = randomVictim(place);
    const wires = bothWays(place.cluster.nodes.filter((other) => other !== id).map((other): Wire => [id, other]));
    const everyMs = place.random.between(200, 1500);
    for (let i = 0; i < 5; i++) place.later(i * everyMs, () => place.cut(wires, everyMs / 2));
    return `${id} flaps every ${everyMs.toFixed(0)} ms`;
  },
  chain: (place) => shaped(place, 'chain', (i, j) => j === i + 1),
  hub: (place) => shaped(place, 'hub', (i) => i === 0),
  ring: (place) => shaped(place, 'ring', (i, j, n) => j === i + 1 || (i === 0 && j === n - 1)),
  split: (place) => {
    const { cluster, random } = place;
    const groups = cluster.nodes.map(() => random.int(3));
    const wires = cluster.nodes.flatMap((a, i) =>
      cluster.nodes.flatMap((b, j): Wire[] => (groups[i] === groups[j] ? [] : [[a, b]])),
    );
    place.cut(wires, aWhile(random));
    return `split into groups ${groups.join(' ')}`;
  },
  /** A partial partition, as at Cloudflare in 2020: some pairs cannot communicate, while other links keep working. */
  partial: (place) => {
    const { cluster, random } = place;
    const wires = cluster.nodes.flatMap((a) =>
      cluster.nodes.flatMap((b): Wire[] => (a < b && random.chance(0.35) ? [[a, b]] : [])),
    );
    if (wires.length === 0) return null;
    place.cut(bothWays(wires), aWhile(random));
    return `no link ${wires.map((wire) => wire.join('-')).join(' ')}`;
  },
  reset: (place) => {
    const [a, b] = twoOf(place);
    place.cluster.network.reset(a, b);
    return `reset ${a}-${b}`;
  },
  stall: (place) => {
    const [from, to] = twoOf(place);
    const ms = place.random.between(20, 2000);
    place.cluster.network.stall(from, to, ms);
    return `stall ${from} to ${to} for ${ms.toFixed(0)} ms`;
  },
  /** Frames on an old connection arrive after newer connections have opened, so they are late and may be duplicates. */
  strand: (place) => {
    const [a, b] = twoOf(place);
    const { network } = place.cluster;
    network.strand(a, b, place.random.between(5, 1000));
    if (place.random.chance(0.5)) network.strand(b, a, place.random.between(5, 1000));
    network.reset(a, b);
    return `strand ${a} to ${b}`;
  },
  'half-open': (place) => {
    const [a, b] = twoOf(place);
    const swallows = place.random.chance(0.5);
    place.cluster.network.forget(a, b, { swallows });
    return `${a} forgets its connection with ${b}${swallows ? ', which is not notified' : ''}`;
  },
  clog: (place) => {
    const { cluster, random } = place;
    const id = randomVictim(place);
    const wire = twoOf(place);
    const all = cluster.nodes.filter((other) => other !== id).map((other): Wire => [id, other]);
    const wires = random.pick([[wire], bothWays([wire]), all, bothWays(all)]);
    place.clog(wires, aWhile(random));
    return `clog ${wires.map(([from, to]) => `${from}>${to}`).join(' ')}`;
  },
  'slow disk': (place) => {
    const id = randomVictim(place);
    const { faults: disk } = place.cluster.disk(id);
    const ms = place.random.pick([5, 60, 400, 3000]);
    disk.slowFsyncMs = ms;
    place.later(aWhile(place.random), () => {
      disk.slowFsyncMs = 0;
    });
    return `disk of ${id} is ${ms} ms slower`;
  },
  'failing fsync': (place) => {
    const id = randomVictim(place);
    const { faults: disk } = place.cluster.disk(id);
    disk.failingFsync = true;
    place.failing.add(id);
    place.later(place.random.between(10, 1000), () => {
      disk.failingFsync = false;
    });
    return `disk of ${id} fails`;
  },
  /** Disks often fill up together, because they hold the same log. */
  'full disk': (place) => {
    const full = place.random.chance(0.4) ? place.cluster.nodes : [randomVictim(place)];
    for (const id of full) {
      place.failing.add(id);
      place.fill(id, aWhile(place.random));
    }
    return `disk of ${full.join(', ')} is full`;
  },
  /** Flips a bit in an old segment. The node notices on a read, or at its next start unless the segment has a summary. */
  rot: (place) => {
    const { cluster, random, fragile, wiped, rotten } = place;
    const id = random.pick(fragile);
    if (wiped.has(id)) return null;
    const disk = cluster.disk(id);
    const segments = disk.names.filter((name) => name.startsWith('segment-')).slice(0, -2);
    if (segments.length === 0) return null;
    const name = random.pick(segments);
    const used = disk.content(name).findLastIndex((byte) => byte !== 0) + 1;
    const goesOn = random.chance(0.4);
    // A starting node may already have read this segment. It would consider it intact, while the checker sees the rot on disk.
    if (goesOn && cluster.isUp(id) && !cluster.node(id).facade.status().serving) return null;
    if (!goesOn) cluster.kill(id);
    disk.flip(name, random.int(used), random.int(8));
    rotten.add(id);
    if (!goesOn) {
      if (random.chance(0.4)) cluster.crashAtFailpoint(id, 'damage.recorded');
      place.start(id);
    }
    return `a bit in ${name} of ${id} flips${goesOn ? '' : ', and the node restarts'}`;
  },
  /** Flips a bit in one identity slot, provided that both are intact and no write is in flight. */
  'rotten slot': (place) => {
    const { cluster, random } = place;
    const id = randomVictim(place);
    const disk = cluster.disk(id);
    cluster.kill(id);
    const isQuiet = disk.has('identity') && disk.durable('identity', 0, disk.content('identity').length) !== null;
    const isWhole = isQuiet && cluster.slotsAgree(id);
    if (isWhole) disk.flip('identity', random.int(2) * 4096 + random.int(200), random.int(8));
    place.start(id);
    return isWhole ? `a bit in a slot of the identity of ${id} flips` : null;
  },
  /** The node loses its identity, so from now on it must be refused as a voter. */
  wipe: (place) => {
    const { cluster, random, fragile, wiped } = place;
    const id = random.pick(fragile);
    if (wiped.has(id) || cluster.invariants.highestEpochSent(id) === 0) return null;
    cluster.kill(id);
    cluster.disk(id).wipe();
    wiped.add(id);
    place.start(id);
    return `the disk of ${id} is wiped`;
  },
  /** A disk that was presumed lost runs again, while its replacement may be voting under the same id (R31). */
  found: (place) => {
    const { cluster, random, fragile, wiped, rotten, replaced } = place;
    const id = random.pick(fragile);
    if (wiped.has(id) || cluster.invariants.highestEpochSent(id) === 0) return null;
    const first = cluster.replace(id);
    wiped.add(id);
    replaced.set(id, first);
    if (rotten.has(id)) rotten.add(first);
    place.start(id);
    const ms = random.between(0, 10_000);
    place.later(ms, () => {
      // A rescue in between has lost this disk for good, and the node may have been replaced again since.
      if (replaced.get(id) === first) cluster.start(first);
    });
    return `node ${id} gets another disk; its own is found after ${ms.toFixed(0)} ms`;
  },
  'wall clock': (place) => {
    const id = randomVictim(place);
    const ms = place.random.between(-1e8, 1e8);
    place.cluster.jumpWall(id, ms);
    return `wall clock of ${id} jumps by ${(ms / 1000).toFixed(0)} s`;
  },
  /** A membership change is not a fault, but it can also come at the worst moment (people.ts). */
  change: (place) => place.order(),
  /** An operator trims the log (people.ts). */
  trim: (place) => place.order(true),
  /** Happens at most once per run (disaster.ts). */
  rescue: loseAllButOne,
  /** Disks often slow down together, because they share their storage. */
  'slow disks': (place) => {
    const disks = place.cluster.nodes.map((id) => place.cluster.disk(id).faults);
    const ms = place.random.pick([300, 1200, 2500]);
    for (const disk of disks) disk.slowFsyncMs = ms;
    place.later(aWhile(place.random) + 2 * ms, () => {
      for (const disk of disks) disk.slowFsyncMs = 0;
    });
    return `all disks are ${ms} ms slower`;
  },
  'hanging reads': (place) => {
    const id = randomVictim(place);
    const { faults: disk } = place.cluster.disk(id);
    disk.slowReadMs = 4000;
    place.later(aWhile(place.random), () => {
      disk.slowReadMs = 0;
    });
    return `reads at ${id} hang for 4 s`;
  },
  /** With automatic voting, any disks may be lost. Only the second fault also loses majorities (autoVoting.ts). */
  'lost disks': (place) => loseDisks(place, false),
  'lost majority': (place) => loseDisks(place, true),
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof faults;
export const faultNames = Object.keys(faults) as readonly FaultName[];
/** The faults that partition the network. */
export const partitions: readonly FaultName[] = [
  'cut',
  'one-way cut',
  'deaf',
  'isolate',
  'flap',
  'chain',
  'hub',
  'ring',
  'split',
  'partial',
];
