/** The faults of the library's simulation. Each returns what it did, and ends by itself. */
import type { NodeId } from '../../../protocol/epoch.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { drawNearLimit, leapBy } from '../leaps.ts';
import type { LinkShape } from './link.ts';
import type { Machine, World } from './machine.ts';
import type { Plan, StrikeName } from './plan.ts';
import type { SupervisedMachine } from './supervisedMachine.ts';

export interface Target extends World {
  readonly random: SeededRandom;
  readonly workers: readonly SupervisedMachine[];
  /** The machines whose links may fail. */
  readonly machines: readonly Machine[];
  /** Makes the next version of the code the one that new processes run. */
  release(): void;
}

export const fastBytesPerSecond = 1e8;

export const healthyLink = (random: SeededRandom): LinkShape => ({
  latencyMs: random.pick([0.2, 2, 10]),
  bytesPerSecond: fastBytesPerSecond,
  maxMessageBytes: Number.POSITIVE_INFINITY,
  socketRefusal: null,
});

export const workerLink = (random: SeededRandom, { faults }: Plan): LinkShape => ({
  ...healthyLink(random),
  ...(faults.includes('slowLink') && { bytesPerSecond: random.pick([200_000, 200_000, 1e6]) }),
  ...(faults.includes('frameCap') && { maxMessageBytes: random.pick([8, 64, 64]) * 1024 }),
  ...(faults.includes('noSockets') && { socketRefusal: random.pick(['forbids', 'ignores', 'swallows'] as const) }),
});

/** A node's fault still has effects for this long after it has ended: the node catches up, and leadership moves back. */
const aftermathMs = 3_000;
export const maxFaultMs = 8_000;
const lengthOf = (random: SeededRandom): number => Math.round(random.between(100, random.pick([1000, maxFaultMs])));

/** `begin` returns the function that ends the fault. */
const nodeFault =
  (words: string, begin: (target: Target, id: NodeId) => (() => void) | undefined) =>
  (target: Target): string | null => {
    const { nodes, random, journal } = target;
    const { cluster } = nodes;
    const id = random.chance(0.5) ? (cluster.leader ?? 1) : random.pick(cluster.nodes);
    const ms = lengthOf(random);
    if (!cluster.isUp(id) || cluster.isPaused(id)) return null;
    const end = begin(target, id);
    // If the node ends instead, the run notes how long it is down.
    journal.disturb('outage', null, (end ? ms : 0) + aftermathMs);
    if (end) cluster.clock.setTimeout(end, ms);
    return `node ${id} ${words}${end ? ` for ${ms} ms` : ''}`;
  };

/** Each write that begins within `forMs` takes `writeMs`. */
const diskFault =
  (writeMs: number, forMs: number) =>
  ({ nodes: { cluster }, random, journal }: Target): string | null => {
    const id = random.chance(0.5) ? (cluster.leader ?? 1) : random.pick(cluster.nodes);
    const { faults } = cluster.disk(id);
    if (faults.slowFsyncMs > 0) return null;
    faults.slowFsyncMs = writeMs;
    cluster.clock.setTimeout(() => {
      faults.slowFsyncMs = 0;
    }, forMs);
    journal.disturb('outage', null, forMs + writeMs + aftermathMs);
    return `the disk of node ${id} takes ${writeMs} ms for a write, for ${forMs} ms`;
  };

export const strikes: Readonly<Record<StrikeName, (target: Target) => string | null>> = {
  kill: ({ random, workers }) => {
    const worker = random.pick(workers);
    worker.kill();
    return `the worker on ${worker.machine.name} is killed`;
  },
  pause: ({ random, workers, journal }) => {
    const { process, machine } = random.pick(workers);
    const ms = lengthOf(random);
    journal.disturb('outage', machine.name, ms);
    process.pause(ms);
    return `${process.name} is paused for ${ms} ms`;
  },
  deploy: (target) => {
    const worker = target.random.pick(target.workers);
    target.release();
    worker.replace(target.random.pick([200, 5000]));
    return `the worker on ${worker.machine.name} is replaced`;
  },
  silence: ({ random, machines, journal, nodes }) => {
    const { name, link } = random.pick(machines);
    const ms = lengthOf(random);
    if (link.isSilent) return null;
    journal.disturb('outage', name, ms);
    link.silence(true);
    nodes.cluster.clock.setTimeout(() => link.silence(false), ms);
    return `the link of ${name} is silent for ${ms} ms`;
  },
  forget: ({ random, machines, journal }) => {
    const { name, link } = random.pick(machines);
    journal.disturb('deadConnections', name);
    for (const connection of link.connections) connection.forget();
    return `a router forgets the connections of ${name}`;
  },
  nodeKill: nodeFault('is killed', ({ nodes }, id) => void nodes.cluster.kill(id)),
  nodePower: nodeFault('loses power', ({ nodes }, id) => void nodes.cluster.crash(id)),
  nodeStop: nodeFault('is stopped', ({ nodes }, id) => void nodes.stop(id)),
  nodePause: nodeFault('is paused', ({ nodes: { cluster } }, id) => {
    cluster.pause(id);
    return () => cluster.resume(id);
  }),
  leap: ({ nodes, random }) => {
    const lamport = leapBy(nodes.cluster, drawNearLimit(random));
    return lamport === null ? null : `the Lamport time leaps to ${lamport}`;
  },
  nodeSlowDisk: diskFault(700, 10_000),
  nodeHungDisk: diskFault(7_000, 1_000),
  nodeCut: nodeFault('is cut off from its peers', ({ nodes: { cluster } }, id) => {
    const peers = cluster.nodes.filter((peer) => peer !== id);
    for (const peer of peers) cluster.network.cut(id, peer);
    return () => {
      for (const peer of peers) cluster.network.heal(id, peer);
    };
  }),
};
