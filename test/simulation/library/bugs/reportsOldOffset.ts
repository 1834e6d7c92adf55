/** A report has the offset that its writer knew, which is the one before the step. */
import * as real from '../../../../database/decide/jobs/shortcuts.ts';
import type { AppendOperation } from '../../../../database/schema/operations.ts';
import { overlaid } from './seeing.ts';

export const decideShortcut: typeof real.decideShortcut = (now, request, steps) => {
  const shortcut = real.decideShortcut(now, request, steps);
  if (!shortcut.afterwards) return shortcut;
  const { head } = steps.find((step) => step.head.kind === 'append') ?? {};
  const { previous } = head as AppendOperation;
  const table = overlaid(now.table, { get: (id: number) => ({ ...now.table.get(id), tail: previous }) });
  return { ...real.decideShortcut({ ...now, table }, request, steps), head: shortcut.head };
};
