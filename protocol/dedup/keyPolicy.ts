/**
 * Says which idempotency keys compaction must keep (R138).
 *
 * A key that the library has made up for one call is *short-lived* (R153), because nobody repeats it after that call. Such keys
 * have a floor of their own, which is in the configuration. All other keys are *lasting*.
 */
import type { Index, Lamport } from '../epoch.ts';
import { compactionVersion } from '../formats/encodingVersions.ts';
import type { CheckpointedBatch, LogPlace } from './keyedWrites.ts';

/** What a compacted batch keeps of the keyed writes of one original batch. */
export interface KeyRecord extends CheckpointedBatch {
  readonly endIndex: Index;
  readonly endLamport: Lamport;
  /** The version of the original batch. */
  readonly version: number;
}

/** The keys of the batches up to these places may have been forgotten. */
export interface KeyFloors {
  readonly all: LogPlace;
  readonly shortLived: LogPlace;
}

export const noFloor: LogPlace = { index: 0, lamport: 0 };
export const later = (a: LogPlace, b: LogPlace): LogPlace => (b.index > a.index ? b : a);
export const higherFloors = (a: KeyFloors, b: KeyFloors): KeyFloors => ({
  all: later(a.all, b.all),
  shortLived: later(a.shortLived, b.shortLived),
});

/** The shape is a marker, a random name and a number. It fits the stem of a key (keys.ts) exactly if it fits the key. */
export const isShortLived = (key: string): boolean => key.startsWith('~') && /^~1~[0-9a-z]{4,32}:\d*$/.test(key);

/** In batches of an earlier version, short-lived keys count like all others. That must not change, or key checkpoints would differ. */
export const separatesShortLived = ({ version }: Pick<KeyRecord, 'version'>): boolean => version >= compactionVersion;

export class KeyPolicy {
  readonly floors: KeyFloors;

  constructor(floors: KeyFloors = { all: noFloor, shortLived: noFloor }) {
    this.floors = floors;
  }

  /** Whether the record of a key in this original batch must stay, together with its write's reply. */
  keeps(key: string, batch: Pick<KeyRecord, 'baseIndex' | 'version'>): boolean {
    const { all, shortLived } = this.floors;
    if (batch.baseIndex <= all.index) return false;
    return batch.baseIndex > shortLived.index || !(separatesShortLived(batch) && isShortLived(key));
  }
}
