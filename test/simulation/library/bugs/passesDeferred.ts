/** A step whose tasks did not fit in its write is taken for a plain one, so nobody starts them. */
import type { Message } from '../../../../client/workflows/messages.ts';
import * as real from '../../../../client/workflows/reports.ts';

export * from '../../../../client/workflows/reports.ts';

export const handledJsonOf: typeof real.handledJsonOf = (name, append, mayExpire) => {
  const plain = (message: Message) => ({
    ...message,
    $step: message.$step && { ...message.$step, deferredAfter: undefined },
  });
  return real.handledJsonOf(name, { ...append, values: (append.values as Message[]).map(plain) }, mayExpire);
};
