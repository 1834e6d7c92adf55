/**
 * A membership change skips joint consensus: the new voters decide alone (R27). The old voters have not heard of the change and
 * also decide, and the two majorities need not overlap.
 */

import { reachedByMajority } from '../../../protocol/epoch.ts';
import * as real from '../../../protocol/membership/configuration.ts';

export * from '../../../protocol/membership/configuration.ts';

export class Configuration extends real.Configuration {
  override reached(valueAt: (voter: real.Voter) => number): number {
    return reachedByMajority(this.voters.filter(({ isNow }) => isNow).map(valueAt));
  }
}
export const emptyConfiguration = new Configuration(real.emptyConfiguration);
export const formedWith = (roster: real.Roster): Configuration => new Configuration(real.formedWith(roster));
export const readConfiguration = (...args: Parameters<typeof real.readConfiguration>): Configuration =>
  new Configuration(real.readConfiguration(...args));
export function decodeConfiguration(bytes: Buffer): Configuration | 'malformed' {
  const read = real.decodeConfiguration(bytes);
  return read === 'malformed' ? read : new Configuration(read);
}
