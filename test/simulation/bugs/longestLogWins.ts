/**
 * The longest log counts as the most complete one (R4). An old leader's long, unreplicated tail then wins against a shorter log
 * with committed entries from a newer epoch.
 */
import * as real from '../../../protocol/election/ballot.ts';
import type { NodeId, Position } from '../../../protocol/epoch.ts';

export * from '../../../protocol/election/ballot.ts';

export class Ballot extends real.Ballot {
  override best(): { readonly id: NodeId; readonly position: Position } {
    const all = [...this.promises].map(([id, { position }]) => ({ id, position }));
    const own = { id: this.self, position: this.promises.get(this.self)?.position ?? this.position };
    return all.reduce((best, one) => (one.position.index > best.position.index ? one : best), own);
  }
}
