/** The rows that say what has become of a group's dead letters (R74), and their encoding. table/groups/letters.ts keeps track of them. */

import { list, struct, type ValueOf, varint } from '../../protocol/formats/layouts.ts';
import { type GroupId, pointFields, pointLayout } from './groupRows.ts';

/** A letter that is no longer open. A finished one waits in `noStream`. */
const takenLetter = struct({ waitsIn: varint, ...pointFields });
export type TakenLetter = ValueOf<typeof takenLetter>;
export const noStream = 0;

/** A copy of `dead/GROUP` has this stub in place of each finished letter (R78). */
export const erasedLetter = Buffer.from('{"erased":true}');

/** Some letters of the stream with this id. All letters up to `passed` are finished. */
export const lettersFields = { group: varint, stream: varint, passed: pointLayout, taken: list(takenLetter) };
export const lettersLayout = struct(lettersFields);
export type LettersRow = ValueOf<typeof lettersLayout>;

/** What a checkpoint of format 6 says about groups, besides their rows. */
export interface GroupsSummary {
  readonly fromNow: readonly GroupId[];
  readonly letters: readonly LettersRow[];
}
