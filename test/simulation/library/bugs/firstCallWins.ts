/** A handler gets the stored outcomes in the order of its calls, and not in that of the stream. */
import * as real from '../../../../database/schema/stepEntries.ts';

export * from '../../../../database/schema/stepEntries.ts';

export class StepFold extends real.StepFold {
  override apply(message: unknown, time?: number): void {
    super.apply(message, time);
    for (const step of this.steps.values()) step.order &&= 1;
  }
}
