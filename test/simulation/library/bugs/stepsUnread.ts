/** A run does not read the steps of earlier runs, so it repeats them. */
import * as real from '../../../../client/steps/stepStream.ts';

export * from '../../../../client/steps/stepStream.ts';

export class StepStream extends real.StepStream {
  override async catchUp(): Promise<void> {}
}
