/** Turns the election's verdict on each node (R100) into what /health reports. Pure. */

import type { NodeStatus } from '../../actors/status.ts';
import type { HealthProblem, Recovery } from '../../api/health.ts';
import type { Sickness } from '../../api/sicknesses.ts';
import type { Fitness } from '../../protocol/election/fitness.ts';
import { sayFitness, sayMs, saySlowDisks } from '../../protocol/election/fitnessWords.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { remedies, sicknessOf } from './sickness.ts';

export const sicknessCodes = {
  clock: 'CLOCK_WRONG',
  slow_disk: 'DISK_SLOW',
  hung_disk: 'DISK_HUNG',
  unsteady: 'NODE_UNSTEADY',
} as const satisfies Record<Sickness, HealthProblem['code']>;

/** The hints of these problems hold a measured figure, so those of two nodes differ even if they mean the same. */
export const fitnessCodes: readonly string[] = [...Object.values(sicknessCodes), 'DISKS_SLOW', 'CLOCKS_DISAGREE'];

/** This node and its peers, by ascending id. */
export const verdictsIn = ({
  nodeId,
  fitness,
  peers,
}: NodeStatus): readonly { readonly id: NodeId; readonly up: boolean; readonly fitness: Fitness }[] =>
  [{ id: nodeId, up: true, fitness }, ...peers].sort((a, b) => a.id - b.id);

export const sickNodes = (status: NodeStatus): readonly HealthProblem[] =>
  verdictsIn(status).flatMap(({ id, fitness }) => {
    if (fitness.state !== 'sick') return [];
    const sickness = sicknessOf[fitness.cause];
    const finding = sayFitness(id, fitness).replace(/^./, (first) => first.toUpperCase());
    const hint = `${finding}. It leads only if no fitter node can. ${remedies[sickness]}`;
    return { code: sicknessCodes[sickness], nodes: [id], hint };
  });

export function slowMajority({ slowDisks }: NodeStatus): HealthProblem | null {
  if (slowDisks === null) return null;
  const hint = `${saySlowDisks(slowDisks)} Look for other load on that storage or a limit on its IOPS, or move to faster disks.`;
  return { code: 'DISKS_SLOW', nodes: slowDisks.nodes, hint };
}

export function disagreeingClocks({ clocksApartMs }: NodeStatus): HealthProblem | null {
  if (clocksApartMs === null) return null;
  const hint = `The voters' clocks are ${sayMs(clocksApartMs)} apart, and no majority of them agrees, so timers may be late by as much. Check the time synchronization (NTP) of every machine, and start any voter that is down.`;
  return { code: 'CLOCKS_DISAGREE', hint };
}

/** A node that is down is not recovering, even if its rest is still being counted. */
export const recoveriesIn = (status: NodeStatus): readonly Recovery[] =>
  verdictsIn(status).flatMap(({ id, up, fitness }) =>
    up && fitness.state === 'recovering'
      ? { node: id, cause: sicknessOf[fitness.cause], rest_seconds: Math.ceil(fitness.restMs / 1000) }
      : [],
  );
