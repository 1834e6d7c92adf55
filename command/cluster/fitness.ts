/** What `status` says about a node that is sick or recovering (R100). Pure. */

import { sicknesses } from '../../api/sicknesses.ts';
import { sicknessCodes } from '../../diagnosis/cluster/fitnessProblems.ts';
import { sicknessWords } from '../../diagnosis/cluster/sickness.ts';
import type { NodeAnswer } from '../shared/nodes.ts';
import { spanOf } from '../shared/span.ts';

/** Any node's response will do, because the node in question may be down, or missing from `--urls`. It is empty for a fit node. */
export function fitnessIn(nodes: readonly NodeAnswer[], id: number): string {
  const reports = nodes.flatMap(({ health }) => health ?? []);
  const problems = reports.flatMap(({ troubles = [] }) => troubles).filter((problem) => problem.nodes?.[0] === id);
  const sickness = sicknesses.find((one) => problems.some(({ code }) => code === sicknessCodes[one]));
  if (sickness) return `sick: ${sicknessWords[sickness]}`;
  const recovery = reports.flatMap(({ recovering = [] }) => recovering).find(({ node }) => node === id);
  if (!recovery) return '';
  return `recovering from ${sicknessWords[recovery.cause] ?? recovery.cause}; may lead in ${spanOf(recovery.rest_seconds)}`;
}
