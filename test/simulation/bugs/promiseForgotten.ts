/**
 * The identity slots do not store the promise, so a restarted voter knows only the epoch of its last entry (R1, R-D1a). It then
 * accepts entries from a leader that it had voted to replace.
 */
import * as real from '../../../protocol/formats/identityRecord.ts';

export * from '../../../protocol/formats/identityRecord.ts';

export const encodeSlot = (slot: real.Slot): Buffer =>
  real.encodeSlot({ ...slot, identity: { ...slot.identity, promised: 0 } });
