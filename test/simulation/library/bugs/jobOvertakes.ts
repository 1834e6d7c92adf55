/** A job that is added with `take` always has its turn. */
import * as real from '../../../../database/decide/jobs/shortcuts.ts';
import { seeing } from './seeing.ts';

export const decideShortcut: typeof real.decideShortcut = (now, request, steps) => {
  const nextTurn = () => ({ stream: now.table.named(request.stream)?.id });
  return real.decideShortcut(
    seeing(now, ({ row }) => (row.queue ? { nextTurn } : {})),
    request,
    steps,
  );
};
