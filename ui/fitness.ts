/** The texts about a node that is sick or recovering (R100). The verdict is the serving node's. Pure. */
import type { Fitness } from '../actors/protocol/election/fitness.ts';
import type { NodeId } from '../actors/protocol/epoch.ts';
import type { Formats } from './format.ts';
import type { Words } from './words.ts';

const causeKeys = { clock: 'wrongClock', slowDisk: 'slowDisk', hungDisk: 'hungDisk', unsteady: 'unsteady' } as const;

/** A few words to put beside the node. They are empty for a fit one. */
export function fitnessLabel(fitness: Fitness, w: Words, f: Formats): string {
  if (fitness.state === 'fit') return '';
  return fitness.state === 'sick' ? `⚠ ${w[causeKeys[fitness.cause]]}` : `◷ ${w.rests(f.span(fitness.restMs))}`;
}

/** The finding, with its figure and what to do. */
export function sicknessSentence(
  node: NodeId,
  sick: Extract<Fitness, { state: 'sick' }>,
  w: Words,
  f: Formats,
): string {
  switch (sick.cause) {
    case 'clock':
      return w.wrongClockOf(node, f.span(Math.abs(sick.ms)), sick.ms > 0);
    case 'slowDisk':
      return w.slowDiskOf(node, f.duration(sick.ms), f.duration(sick.othersMs));
    case 'hungDisk':
      return w.hungDiskOf(node, f.span(sick.ms));
    case 'unsteady':
      return w.unsteadyOf(node, sick.failures);
  }
}

export const recoverySentence = (
  node: NodeId,
  { cause, restMs }: Extract<Fitness, { state: 'recovering' }>,
  w: Words,
  f: Formats,
): string => w.recoveringOf(node, w[causeKeys[cause]], f.span(restMs));
