/** A sequence is not moved past its cancelled jobs. */
import * as real from '../../../../actors/protocol/jobs/keeper.ts';

export * from '../../../../actors/protocol/jobs/keeper.ts';

export class Keeper extends real.Keeper {
  override reset(): void {}
}
