/** Says a node's fitness in words, with the measured figure. */
import type { NodeId } from '../epoch.ts';
import type { SlowDisks } from './diskPace.ts';
import type { Cause, Fitness } from './fitness.ts';

const units = [
  ['days', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const;

export function sayMs(ms: number): string {
  const [unit, unitMs] = units.find(([, unitMs]) => ms >= 1.5 * unitMs) ?? ['ms', 1];
  const value = ms / unitMs;
  return `${value < 10 ? Number(value.toFixed(1)) : Math.round(value)} ${unit}`;
}

const pastCauses: Readonly<Record<Cause, string>> = {
  clock: 'a wrong clock',
  slowDisk: 'a slow disk',
  hungDisk: 'a disk that hung',
  unsteady: 'repeated failures',
};

export function sayFitness(id: NodeId, fitness: Fitness): string {
  if (fitness.state === 'fit') return `node ${id} is fit to lead`;
  if (fitness.state === 'recovering')
    return `node ${id} is recovering from ${pastCauses[fitness.cause]}, and may lead again in ${sayMs(fitness.restMs)}`;
  switch (fitness.cause) {
    case 'clock':
      return `the clock of node ${id} is ${sayMs(Math.abs(fitness.ms))} ${fitness.ms > 0 ? 'ahead of' : 'behind'} the other nodes`;
    case 'slowDisk':
      return `the disk of node ${id} takes ${sayMs(fitness.ms)} for a write, and the others take ${sayMs(fitness.othersMs)}`;
    case 'hungDisk':
      return `the disk of node ${id} has kept a read or write waiting for ${sayMs(fitness.ms)}`;
    case 'unsteady':
      return `node ${id} has failed ${fitness.failures} times lately, the last time ${sayMs(fitness.agoMs)} ago`;
  }
}

export function saySlowDisks({ nodes, writeMs }: SlowDisks): string {
  const disks = nodes.length > 1 ? `disks of nodes ${nodes.join(', ')} take` : `disk of node ${nodes[0]} takes`;
  return `The ${disks} ${sayMs(writeMs)} for a write, and every commit has to wait for that.`;
}
