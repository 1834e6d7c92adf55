/**
 * Plan: what one seed makes of a run: how big the cluster is, how fast its disks, links and clocks are, what its clients
 * do, and which kinds of faults happen.
 *
 * Each seed switches a random part of the fault kinds on (swarm testing: Groce and others, 2012): with all of them on,
 * all the time, a cluster would only ever see short quiet spells, and faults that hide each other.
 */
import type { NodeId } from '../../actors/protocol/epoch.ts';
import type { KeyMemory } from '../../actors/protocol/keyTable.ts';
import { defaultTiming, type TimingConfig } from '../../actors/protocol/timing.ts';
import type { SeededDice } from '../support/dice.ts';
import type { WireShape } from '../support/simulatedNetwork.ts';
import { type FaultName, faultNames } from './faults.ts';

export interface ClientPlan {
  readonly writers: number;
  readonly readers: number;
  readonly tails: number;
  /** Clients that send their writes without waiting for the answers, and count on their order. */
  readonly streams: number;
  /** Clients whose streams have a session, and are sent again in other pieces. */
  readonly resumers: number;
  /** Between two calls of a client: from, to. */
  readonly thinkMs: readonly [number, number];
  readonly textBytes: number;
  /** How likely a write has a key, and is tried again. */
  readonly keyed: number;
  /** Of a write with a key, when they first tried it. */
  readonly saysSince: boolean;
  /** How likely a write has several texts. */
  readonly several: number;
  /** How likely a client keeps a session token. */
  readonly sessions: number;
}

export interface Plan {
  readonly voters: readonly NodeId[];
  /** Machines that join on empty disks, where voters change; and whom their PEERS name beside themselves. */
  readonly newcomers: ReadonlyMap<NodeId, readonly NodeId[]>;
  /** Between two changes of the voters, on average. */
  readonly changeEveryMs: number;
  readonly faults: readonly FaultName[];
  /** Between two faults, on average. */
  readonly faultEveryMs: number;
  /** How long a node that ended stays down. */
  readonly downMs: readonly [number, number];
  readonly safetyMs: number;
  readonly shape: Required<WireShape>;
  readonly writeMs: readonly [number, number];
  readonly segmentBytes: number;
  /** How many segments are filled before the faults begin. Clients alone seldom fill enough for a start to use summaries. */
  readonly preloadedSegments: number;
  readonly tailBytes: number;
  readonly priorities: ReadonlyMap<NodeId, number>;
  readonly clockRates: ReadonlyMap<NodeId, number>;
  readonly wallRates: ReadonlyMap<NodeId, number>;
  readonly timing: TimingConfig;
  /** The node's own unless given. */
  readonly keyMemory: KeyMemory | undefined;
  readonly clients: ClientPlan;
  /** Nodes whose log may rot, or whose disk may be wiped: never more than a minority (R-D3, R-D4). */
  readonly fragile: readonly NodeId[];
  /** Only a majority comes back in the end. */
  readonly bareMajority: boolean;
}

export interface PlanOptions {
  readonly nodes?: number;
  readonly faults?: readonly FaultName[];
  readonly safetyMs?: number;
  readonly faultEveryMs?: number;
  /** No faults, and clients that write about once a second: what the simulator itself costs. */
  readonly calm?: boolean;
}

const calmPlan = { faults: [], safetyMs: 120_000, nodes: 3 } as const;
const calmClients = { writers: 2, readers: 0, tails: 0, streams: 0, thinkMs: [1000, 3000] } as const;

/** Links: in one rack, in one country, across an ocean. */
const shapes = [
  { latencyMs: 0.25, jitterMs: 0.1, bytesPerSecond: 1e9 },
  { latencyMs: 0.5, jitterMs: 2, bytesPerSecond: 1e8 },
  { latencyMs: 5, jitterMs: 10, bytesPerSecond: 2e7 },
  { latencyMs: 40, jitterMs: 20, bytesPerSecond: 5e6 },
] as const;
/** Disks: fast, usual, a tired hard disk. */
const disks = [
  [0.05, 0.2],
  [0.2, 2],
  [2, 25],
] as const;

/** Now and then so few keys that clients still try when some are forgotten: then they say when they began. */
const fewKeys: KeyMemory = { volumes: 9, marks: 2, lastMs: 500 };

/** Those that people make: they have a time of their own. */
export const ordered: ReadonlySet<FaultName> = new Set<FaultName>(['change', 'trim', 'rescue']);

export function drawPlan(dice: SeededDice, { calm = false, ...wanted }: PlanOptions = {}): Plan {
  const options: PlanOptions = calm ? { ...calmPlan, ...wanted } : wanted;
  const count = options.nodes ?? dice.pick([3, 3, 3, 3, 5, 5, 7]);
  const drawnBytes = dice.pick([32, 64, 128, 512]) * 1024;
  // Quartz is off by some millionths; a virtual machine may be off by much more.
  const drift = dice.pick([0, 0.0001, 0.05]);
  const pace = dice.pick([1, 1, 2, 5]);
  const share = dice.pick([0.15, 0.3, 0.6, 1]);
  const others = faultNames.filter((name) => !ordered.has(name));
  const drawn = others.filter(() => dice.chance(share));
  const keyMemory = dice.fork('keys').chance(0.25) ? fewKeys : undefined;
  const breaking = drawn.length > 0 || options.faults ? drawn : [dice.pick(others)];
  const changes = dice.fork('change');
  const hasChanges = changes.chance(0.3);
  const orders = [
    ...(hasChanges ? ['change' as const] : []),
    ...(dice.fork('trim').chance(0.3) ? ['trim' as const] : []),
    ...(hasChanges && dice.fork('rescue').chance(0.3) ? ['rescue' as const] : []),
  ];
  const faults = options.faults ?? [...breaking, ...orders];
  // Behind a rescue one votes, until people change that.
  const isChanging = faults.includes('change') || faults.includes('rescue');
  const joining = isChanging ? changes.pick([1, 2, 2]) : 0;
  const ids = Array.from({ length: count + joining }, (_, i) => i + 1);
  const late = changes.shuffle(ids).slice(count);
  const voters = ids.filter((id) => !late.includes(id));
  const known = dice.fork('peers of newcomers');
  const newcomers = new Map(late.map((id) => [id, known.shuffle(voters).slice(0, known.pick([1, 1, 2, count]))]));
  const each = (value: () => number): ReadonlyMap<NodeId, number> => new Map(voters.map((id) => [id, value()]));
  // Only what lies in an old segment may rot.
  const segmentBytes = faults.includes('rot') ? 32 * 1024 : drawnBytes;
  return {
    voters,
    newcomers,
    changeEveryMs: changes.pick([150, 500, 2000]),
    faults,
    faultEveryMs: options.faultEveryMs ?? dice.pick([150, 300, 600, 1500]),
    downMs: dice.pick([
      [0, 300],
      [100, 2000],
      [500, 5000],
    ] as const),
    safetyMs: options.safetyMs ?? dice.pick([5000, 10_000, 20_000]),
    shape: dice.pick(shapes),
    writeMs: dice.pick(disks),
    segmentBytes,
    preloadedSegments: faults.includes('rot') ? dice.fork('preload').pick([0, 3, 5]) : 0,
    tailBytes: dice.pick([4, 32, 256]) * 1024,
    priorities: dice.chance(0.2) ? each(() => dice.int(3) - 1) : new Map(),
    clockRates: each(() => 1 + drift * (2 * dice.next() - 1)),
    wallRates: each(() => 1 + 0.2 * (2 * dice.next() - 1)),
    timing: dice.chance(0.7) ? defaultTiming : { ...defaultTiming, stableMs: dice.pick([0, 500, 4000]) },
    keyMemory,
    clients: {
      writers: 2 + dice.int(8),
      readers: dice.int(4),
      tails: dice.int(3),
      streams: dice.int(3),
      resumers: calm ? 0 : dice.fork('resumers').pick([0, 0, 2]),
      thinkMs: [0, 40 * pace],
      // A segment holds a batch of everything that may wait at once.
      textBytes: Math.min(2000, segmentBytes / 512),
      keyed: dice.pick([0, 0.3, 0.9]),
      saysSince: keyMemory !== undefined,
      several: dice.pick([0, 0.2]),
      sessions: dice.pick([0.3, 1]),
      ...(calm && calmClients),
    },
    // Three of them may be all that vote one day.
    fragile: dice.shuffle(voters).slice(0, isChanging ? 1 : (count - 1) / 2),
    bareMajority: !calm && dice.chance(0.3),
  };
}
