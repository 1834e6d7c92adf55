/** The operations that the leader logs for consumer groups. Each holds a whole row, so applying it never needs the old one. */
import type { HeadCodecs } from '../streams/steps.ts';
import { type LettersRow, readLettersRow, writeLettersRow } from './letters.ts';
import {
  type GroupId,
  type GroupRow,
  type Point,
  type Position,
  readGroup,
  readPoint,
  readPosition,
  writeGroup,
  writePoint,
  writePosition,
} from './rows.ts';

export interface PositionOperation {
  readonly kind: 'position';
  readonly position: Position;
  /** The replayed dead letter that has been acknowledged. */
  readonly finished?: Point | undefined;
}

export type GroupOperation =
  /** `isFromNow` is only ever set when the operation creates the group. */
  | { readonly kind: 'group'; readonly row: GroupRow; readonly isFromNow: boolean }
  | { readonly kind: 'ungroup'; readonly id: GroupId }
  | ({ readonly kind: 'letters'; readonly time: number } & LettersRow)
  | PositionOperation;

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
export type GroupRefusalReason = (typeof groupRefusalReasons)[number];
export const isGroupRefusal = (reason: string): reason is GroupRefusalReason =>
  groupRefusalReasons.some((each) => each === reason);

export const groupOperationCodecs: HeadCodecs<GroupOperation> = {
  group: {
    code: 9,
    write: (out, { row, isFromNow }) => writeGroup(out.bool(isFromNow), row),
    read: (from) => ({ kind: 'group', isFromNow: from.bool(), row: readGroup(from) }),
  },
  ungroup: {
    code: 10,
    write: (out, { id }) => out.varint(id),
    read: (from) => ({ kind: 'ungroup', id: from.varint() }),
  },
  position: {
    code: 11,
    write: (out, { position, finished }) => {
      writePosition(out, position);
      if (finished) writePoint(out, finished);
    },
    read: (from) => ({
      kind: 'position',
      position: readPosition(from),
      finished: from.left > 0 ? readPoint(from) : undefined,
    }),
  },
  letters: {
    code: 12,
    write: (out, letters) => writeLettersRow(out.varint(letters.time), letters),
    read: (from) => ({ kind: 'letters', time: from.varint(), ...readLettersRow(from) }),
  },
};
