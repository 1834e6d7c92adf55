/** The step in which an instance fails is taken for a plain one, so the instance gets no dead letter. */
import type { Message } from '../../../../client/workflows/messages.ts';
import * as real from '../../../../client/workflows/reports.ts';

export * from '../../../../client/workflows/reports.ts';

export const handledJsonOf: typeof real.handledJsonOf = (name, append, mayExpire) =>
  real.handledJsonOf(
    name,
    { ...append, values: (append.values as Message[]).filter(({ $failed }) => !$failed) },
    mayExpire,
  );
