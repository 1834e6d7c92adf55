/**
 * The faults of one node that is sick but still answers: a wrong clock, a bad disk, and crashes or pauses that recur.
 *
 *   npm run torture -- --faults 'sick disk takes 700 ms' --node 3
 *   npm run torture -- --faults 'sick disk takes 700 ms' --node 3 --release 0.13.0 --release-at 1     only node 1 runs that release
 *
 * The nodes have their default settings. The application runs once for each node, with clients that know all nodes and begin at that
 * one, and once more with a worker that is killed now and then. ../run.ts lists the checks. CI steps the leader's clock once. `npm
 * run soak -- sick` gives each fault a new cluster, tries leaders, followers and mixed releases, and also checks that the node is
 * called sick and loses the lead.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { now } from '../../support/loadClient.ts';
import type { RealNode } from '../../support/realCluster.ts';
import { pause, until } from '../../support/waiting.ts';
import { broken, type Fault, type NodeState, seconds, type World } from '../fault.ts';
import type { Symptoms } from './symptoms.ts';

export interface SickOptions {
  /** The sick node. Default: the leader half of the time, and otherwise any node. */
  readonly node?: number | undefined;
  /** How long each fault lasts. Default: long enough to show whether the cluster copes with it. */
  readonly ms?: number | undefined;
}

interface Illness {
  readonly name: string;
  readonly state: NodeState;
  readonly usualMs: number;
  /** Makes the node sick. It may return before `endAt` if the symptom stays by itself. */
  readonly afflict: (node: RealNode, endAt: number) => void | Promise<void>;
}

const fileOf = (node: RealNode): string => `${node.dataDir}-symptoms.json`;

function setSymptoms(node: RealNode, symptoms: Symptoms): void {
  writeFileSync(`${fileOf(node)}.new`, JSON.stringify(symptoms));
  renameSync(`${fileOf(node)}.new`, fileOf(node));
  if (node.running) node.signal('SIGUSR2');
}

async function preloadSymptoms({ cluster }: World): Promise<void> {
  for (const node of cluster.nodes.filter(({ env }) => env.SYMPTOMS_FILE === undefined)) {
    setSymptoms(node, {});
    node.env.SYMPTOMS_FILE = fileOf(node);
    node.env.NODE_OPTIONS = `${node.env.NODE_OPTIONS ?? ''} --import=${new URL('./symptoms.ts', import.meta.url)}`;
  }
}

const clockErrors = { '5 minutes': 300_000, '2 hours': 7_200_000, 'a year': 365 * 86_400_000 };

function wrongClocks(error: string, aheadMs: number): Illness[] {
  const restart = async (node: RealNode): Promise<void> => {
    await node.kill('SIGTERM');
    setSymptoms(node, { aheadMs });
    node.start();
  };
  const common = { state: 'clock', usualMs: 20_000 } as const;
  return [
    { ...common, name: `clock starts ${error}`, afflict: restart },
    { ...common, name: `clock steps ${error}`, afflict: (node) => setSymptoms(node, { aheadMs }) },
  ];
}

const badDisk = (name: string, symptoms: Symptoms): Illness => ({
  name,
  state: 'disk',
  usualMs: 45_000,
  afflict: (node) => setSymptoms(node, symptoms),
});

const recurring = (
  name: string,
  state: NodeState,
  everyMs: number,
  strike: (node: RealNode) => Promise<void>,
): Illness => ({
  name,
  state,
  usualMs: 120_000,
  afflict: async (node, endAt) => {
    for (let at = now(); at < endAt - 1_000; at += everyMs) {
      await pause(Math.max(0, at - now()));
      await strike(node);
    }
  },
});

const illnesses: readonly Illness[] = [
  ...Object.entries(clockErrors).flatMap(([error, ms]) => [
    ...wrongClocks(`${error} ahead`, ms),
    ...wrongClocks(`${error} behind`, -ms),
  ]),
  badDisk('disk takes 200 ms', { writeMs: 200 }),
  badDisk('disk takes 700 ms', { writeMs: 700 }),
  badDisk('disk hangs', { hangs: true }),
  recurring('crashes every 20 s', 'unsteady', 20_000, async (node) => {
    await node.kill();
    node.start();
  }),
  recurring('pauses every 25 s', 'unsteady', 25_000, async (node) => {
    node.signal('SIGSTOP');
    await pause(600);
    node.signal('SIGCONT');
  }),
];

export const sickFaults = (options: SickOptions = {}): readonly Fault[] =>
  illnesses.map(({ name, state, usualMs, afflict }) => {
    const sickMs = options.ms ?? usualMs;
    return {
      name: `sick ${name}`,
      alone: true,
      sickMs,
      prepare: preloadSymptoms,
      run: async (world, random) => {
        const id = world.take(random, options.node ?? (random.chance(0.5) ? world.leader() : undefined));
        const node = world.cluster.node(id);
        const endAt = now() + sickMs;
        await broken(world, [id], state, {
          during: async () => {
            await afflict(node, endAt);
            await pause(Math.max(0, endAt - now()));
            // The signal that ends the symptoms would kill a node that has not yet loaded them.
            await until(`node ${id} to answer`, async () => (node.running ? node.health() : null), 60_000);
          },
          mend: () => setSymptoms(node, {}),
        });
        return `sick ${name}: ${id} for ${seconds(sickMs)}`;
      },
    };
  });
