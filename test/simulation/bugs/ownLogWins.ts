/**
 * The winner of an election keeps its own log, as in Garcia-Molina's Bully algorithm (1982). If the highest node was down for a
 * week, it overwrites what the others committed in the meantime (R4, R5).
 */
import * as real from '../../../protocol/election/ballot.ts';
import type { NodeId, Position } from '../../../protocol/epoch.ts';

export * from '../../../protocol/election/ballot.ts';

export class Ballot extends real.Ballot {
  override best(): { readonly id: NodeId; readonly position: Position } {
    return { id: this.self, position: this.promises.get(this.self)?.position ?? this.position };
  }
}
