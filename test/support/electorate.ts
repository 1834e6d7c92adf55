/** A default voter set for tests that are not about membership. Every voter has the disk id that test peers send in HELLO. */

import type { NodeId } from '../../protocol/epoch.ts';
import { type Configuration, formedWith, type Roster } from '../../protocol/membership/configuration.ts';

export const aDisk = 'i';
export const rosterOf = (ids: readonly NodeId[]): Roster => new Map(ids.map((id) => [id, aDisk]));
export const votersAre = (ids: readonly NodeId[]): Configuration => formedWith(rosterOf(ids));
