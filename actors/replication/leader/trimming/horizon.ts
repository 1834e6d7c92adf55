/**
 * Moves the horizon, before which every node may compact its log (R131), and raises the floor of short-lived keys (R138).
 *
 * The horizon's target is the checkpoint before the newest one. It stays behind that for as long as
 *
 * - a follower that keeps up still needs those entries, unless space is short. It would have to discard its table (R134).
 * - a trim is copying kept streams, because no row names the parts of an unfinished copy (R51).
 * - the archive's chunks lack those entries (R142).
 *
 * Configuration entries are never compacted, so there must be few. The horizon moves with the entry that completes a checkpoint.
 * It gets an entry of its own only when a hold ends or changes, or when the keys before it have expired.
 */

import type { LogPlace } from '../../../../protocol/dedup/keyedWrites.ts';
import type { Index } from '../../../../protocol/epoch.ts';
import type { CompactionState, HorizonHold } from '../../../../protocol/membership/compactionState.ts';
import { Configuration } from '../../../../protocol/membership/configuration.ts';
import type { Core } from '../../core.ts';
import type { InternalEntry } from '../internalEntry.ts';
import type { Archiving } from './archiving.ts';
import type { Trimmer } from './trimmer.ts';

/** Two slow followers can take turns at being the last. So a changed hold is logged only this often within `followerPatienceMs`. */
const holdsPerPatience = 10;

type Move = Pick<CompactionState, 'horizon' | 'horizonHold' | 'shortKeyFloor'>;

export class Horizon {
  readonly #core: Core;
  readonly #trimmer: Trimmer;
  readonly #archiving: Archiving;
  #holdLoggedAt = Number.NEGATIVE_INFINITY;
  /** Whether the last look has found a reason for an entry. */
  isDue = false;

  constructor(core: Core, trimmer: Trimmer, archiving: Archiving) {
    this.#core = core;
    this.#trimmer = trimmer;
    this.#archiving = archiving;
  }

  /** Runs on each heartbeat, once the barrier is committed. */
  look(): void {
    this.isDue = this.#moveWorthAnEntry() !== null;
  }

  /** Returns an entry of the horizon's own, if one is due. The newest configuration must be committed. */
  next(): InternalEntry | null {
    const move = this.isDue ? this.#moveWorthAnEntry() : null;
    this.isDue = false;
    if (!move) return null;
    const { configuration, clock } = this.#core;
    if (move.horizonHold) this.#holdLoggedAt = clock.now();
    return { type: 'config', content: () => new Configuration({ ...configuration, ...move }) };
  }

  /** Moves as far towards `target` as is allowed now. The result must go into the next entry. */
  towards(target: Index): Move {
    const { configuration, log } = this.#core;
    const { horizon, start } = configuration;
    const shortKeyFloor = this.#shortKeyFloor;
    // A move that passes no stream write would free nothing, but might cost the archive a chunk.
    const streamsFrom = start.index > 1 ? start.index : log.configurations.firstTableFrom;
    if (target <= Math.max(horizon, streamsFrom)) return { horizon, horizonHold: null, shortKeyFloor };
    const { index, hold } = this.#limitOf(target);
    return { horizon: Math.max(horizon, index), horizonHold: hold, shortKeyFloor };
  }

  #limitOf(target: Index): { readonly index: Index; readonly hold: HorizonHold | null } {
    const { self, compacts, configuration, peerCommits, room, diskFull, clock, applier } = this.#core;
    if (!compacts) return { index: 0, hold: { cause: 'setting', node: self } };
    let index = target;
    let hold: HorizonHold | null = null;
    const holdAt = (limit: Index, cause: HorizonHold['cause'], node = 0): void => {
      if (limit >= index) return;
      index = limit;
      hold = { cause, node };
    };
    const slowest = peerCommits.slowest(configuration.horizon, clock.now() - applier.streamSizes.followerPatienceMs);
    if (slowest && !diskFull && !room.isShort) holdAt(slowest.commit + 1, 'follower', slowest.node);
    holdAt(this.#trimmer.copyingFrom, 'trim');
    if (index > configuration.horizon) holdAt(this.#archiving.horizonLimit(index), 'archive');
    return { index, hold };
  }

  get #shortKeyFloor(): LogPlace {
    const { configuration, shortKeyAge } = this.#core;
    const expired = shortKeyAge.expiredTo;
    return expired.index > configuration.shortKeyFloor.index ? expired : configuration.shortKeyFloor;
  }

  #moveWorthAnEntry(): Move | null {
    const { configuration: before, log, keys, clock, applier } = this.#core;
    if (before.tableFrom === 0) return null;
    const move = this.towards(log.configurations.previousTableFrom);
    const hold = move.horizonHold;
    // The archive advances by whole chunks, but a follower would cause an entry for each of its pings.
    if (move.horizon > before.horizon && (!hold || hold.cause === 'archive')) return move;
    const lastKey = Math.min(keys.shortLivedEnd, before.horizon - 1);
    if (before.shortKeyFloor.index < lastKey && lastKey <= move.shortKeyFloor.index) return move;
    const isSameHold = hold?.cause === before.horizonHold?.cause && hold?.node === before.horizonHold?.node;
    const mayLogHold = clock.now() >= this.#holdLoggedAt + applier.streamSizes.followerPatienceMs / holdsPerPatience;
    return !isSameHold && mayLogHold ? move : null;
  }
}
