/** A run does not know which steps have emitted in earlier runs, so it does not reset them. */
import * as real from '../../../../client/steps/stepWriter.ts';

export * from '../../../../client/steps/stepWriter.ts';

export class StepWriter extends real.StepWriter {
  constructor(...parts: ConstructorParameters<typeof real.StepWriter>) {
    super(...parts);
    const [, output] = parts;
    this.resetOutput = (name) => output.reset(name);
  }
}
