/** The leader moves a group past a step without looking at what comes before it, such as an event of another program or a probe. */
import * as real from '../../../../database/decide/jobs/shortcuts.ts';
import type { AppendOperation } from '../../../../database/schema/operations.ts';
import { seeing } from './seeing.ts';

export const decideShortcut: typeof real.decideShortcut = (now, request, steps) => {
  if (request.kind !== 'pass') return real.decideShortcut(now, request, steps);
  const { head } = steps.find((step) => step.head.kind === 'append') ?? {};
  const positionIn = () => ({ count: (head as AppendOperation).earlier });
  return real.decideShortcut(
    seeing(now, () => ({ positionIn })),
    request,
    steps,
  );
};
