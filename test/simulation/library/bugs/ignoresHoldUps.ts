/** The leader allows shortcuts in a group that is paused or limited. */
import * as real from '../../../../database/decide/jobs/shortcuts.ts';
import { seeing } from './seeing.ts';

export const decideShortcut: typeof real.decideShortcut = (now, ...rest) =>
  real.decideShortcut(
    seeing(now, ({ row }) => ({ row: { ...row, isPaused: false }, isLimited: () => false })),
    ...rest,
  );
