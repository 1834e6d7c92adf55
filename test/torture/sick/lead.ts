/** What the nodes' logs say about fitness, and the check that the lead settles (T20 in run.ts). */
import type { Violation } from '../../history/history.ts';
import { now } from '../../support/loadClient.ts';
import type { LogLine, RealCluster, RealNode } from '../../support/realCluster.ts';
import { untilTrue } from '../../support/waiting.ts';
import type { TortureWorld } from '../tortureWorld.ts';

/** A line in which a node has called another one sick. `at` is in Unix milliseconds. */
export interface Diagnosis {
  readonly about: number;
  readonly cause: string;
  readonly at: number;
}

const verdictsOf = (node: RealNode): LogLine[] =>
  node.logLines().filter(({ event }) => ['node_sick', 'node_recovering', 'node_fit'].includes(event));

/** Leaves out what a node says about itself, because its clock may be wrong. */
export const diagnosesIn = ({ nodes }: RealCluster): Diagnosis[] =>
  nodes
    .flatMap((node) => verdictsOf(node).filter(({ event, about }) => event === 'node_sick' && about !== node.id))
    .map(({ about, cause, time }) => ({ about: Number(about), cause: String(cause), at: Date.parse(String(time)) }))
    .sort((a, b) => a.at - b.at);

/** The higher nodes that the leader calls fit. */
function passedOver({ nodes }: RealCluster, leader: RealNode): number[] {
  const verdicts = verdictsOf(leader).filter(({ pid }) => pid === leader.process?.pid);
  const newest = new Map(verdicts.map(({ about, event }) => [about, event]));
  return nodes.map(({ id }) => id).filter((id) => id > leader.id && (newest.get(id) ?? 'node_fit') === 'node_fit');
}

/** Waits until the highest fit node has led for `holdMs`, counted from now at the earliest. */
export async function judgeLead(world: TortureWorld, holdMs: number, withinMs: number): Promise<Violation[]> {
  const beganAt = now();
  let obstacle = '';
  const isSettled = (): boolean => {
    const { leader = null, at = 0 } = world.reigns.at(-1) ?? {};
    obstacle = 'no node keeps it';
    if (leader === null || now() - Math.max(at, beganAt) < holdMs) return false;
    const higher = passedOver(world.cluster, world.cluster.node(leader));
    obstacle = `node ${leader} keeps it, although it calls node ${higher.at(-1)} fit`;
    return higher.length === 0;
  };
  return untilTrue('the lead to settle', isSettled, withinMs).then(
    () => [],
    () => [{ invariant: 'T20', words: `the lead has not settled within ${withinMs} ms: ${obstacle}` }],
  );
}
