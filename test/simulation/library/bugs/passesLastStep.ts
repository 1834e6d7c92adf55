/** The group never gets an instance's last step, so it gives no instance its time to live. */
import * as real from '../../../../client/workflows/reports.ts';

export * from '../../../../client/workflows/reports.ts';

export const handledJsonOf: typeof real.handledJsonOf = (name, append) => real.handledJsonOf(name, append, false);
