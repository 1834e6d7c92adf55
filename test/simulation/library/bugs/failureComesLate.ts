/** A final failure takes the place of its message, although the handler got it earlier. So it can lose a race that it has won. */
import * as real from '../../../../database/schema/stepEntries.ts';
import { asRecord } from '../../../../protocol/unknown.ts';

export * from '../../../../database/schema/stepEntries.ts';

export class StepFold extends real.StepFold {
  override apply(message: unknown, time?: number): void {
    super.apply({ ...asRecord(message), after: undefined }, time);
  }
}
