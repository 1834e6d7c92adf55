/** The operations that the leader logs for consumer groups. Each holds a whole row, so applying it never needs the old one. */

import { type KindsOf, kinds, varint } from '../../protocol/formats/layouts.ts';
import { type Charge, chargeLayout, readWindow, writeWindow } from './groupLimits.ts';
import {
  type GroupRow,
  type Point,
  type Position,
  readGroup,
  readPoint,
  readPosition,
  readyTimeFields,
  writeGroup,
  writePoint,
  writePosition,
} from './groupRows.ts';
import { lettersFields } from './letters.ts';
import { given, shortText } from './rows.ts';
import type { HeadCodecs } from './steps.ts';

export interface PositionOperation {
  readonly kind: 'position';
  readonly position: Position;
  /** The replayed dead letter that has been acknowledged. */
  readonly finished?: Point | undefined;
  /** What the operation adds to the group's rates and holds (R84). */
  readonly charge?: Charge | undefined;
}

const declaredOperations = kinds({
  ungroup: { code: 10, fields: { id: varint } },
  letters: { code: 12, fields: { time: varint, ...lettersFields } },
  /** It changes no row, and only reaches the node at which this claim waits. */
  endWait: { code: 17, fields: { claim: shortText } },
  readyTime: { code: 22, fields: readyTimeFields },
  /** Replaces the settings of a tenant, together with its hold and its recent starts. */
  tenant: { code: 40, fields: { row: { write: writeWindow, read: readWindow } } },
});

export type GroupOperation =
  /** `isFromNow` is only ever set when the operation creates the group. */
  | { readonly kind: 'group'; readonly row: GroupRow; readonly isFromNow: boolean; readonly endsHolds?: true }
  | PositionOperation
  | KindsOf<typeof declaredOperations>;

/** Why the leader refused a request to a group. The order is part of the log format. */
export const groupRefusalReasons = [
  'groupNotFound',
  'groupDiffers',
  'tooManyGroups',
  'nothingReady',
  'leaseLost',
  'receiptInvalid',
  'streamNotInGroup',
  'tooManyLetters',
] as const;
/** A later reason cannot join that list, because the other refusals are numbered after it (operations.ts). */
export type GroupRefusalReason = (typeof groupRefusalReasons)[number] | 'tooManyTenants';
export const isGroupRefusal = (reason: string): reason is GroupRefusalReason =>
  reason === 'tooManyTenants' || groupRefusalReasons.some((each) => each === reason);

export const groupOperationCodecs: HeadCodecs<GroupOperation> = {
  ...declaredOperations,
  group: {
    code: 9,
    write: (out, { row, isFromNow, endsHolds }) => {
      writeGroup(out.bool(isFromNow), row);
      if (endsHolds) out.bool(true);
    },
    read: (from) => ({
      kind: 'group',
      isFromNow: from.bool(),
      row: readGroup(from),
      ...(from.left > 0 && given(from, from.bool()) && { endsHolds: true }),
    }),
  },
  position: {
    code: 11,
    write: (out, { position, finished, charge }) => {
      writePosition(out, position);
      if (finished || charge) writePoint(out, finished ?? { offset: 0, count: 0 });
      if (charge) chargeLayout.write(out, charge);
    },
    read: (from) => {
      const position = readPosition(from);
      const finished = from.left > 0 ? readPoint(from) : undefined;
      if (from.left === 0) return { kind: 'position', position, finished };
      return {
        kind: 'position',
        position,
        finished: finished?.offset || finished?.count ? finished : undefined,
        charge: chargeLayout.read(from),
      };
    },
  },
};
