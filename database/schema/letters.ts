/** The rows that say what has become of a group's dead letters (R74), and their encoding. table/groups/letters.ts keeps track of them. */
import { type ByteReader, type ByteWriter, readList, writeList } from '../../protocol/formats/bytes.ts';
import { type GroupId, type Point, readPoint, writePoint } from './groupRows.ts';
import type { StreamId } from './rows.ts';

/** A letter that is no longer open. A finished one waits in `noStream`. */
export interface TakenLetter extends Point {
  readonly waitsIn: StreamId;
}
export const noStream = 0;

/** A copy of `dead/GROUP` has this stub in place of each finished letter (R78). */
export const erasedLetter = Buffer.from('{"erased":true}');

/** Some letters of the stream with this id. All letters up to `passed` are finished. */
export interface LettersRow {
  readonly group: GroupId;
  readonly stream: StreamId;
  readonly passed: Point;
  readonly taken: readonly TakenLetter[];
}

/** What a checkpoint of format 6 says about groups, besides their rows. */
export interface GroupsSummary {
  readonly fromNow: readonly GroupId[];
  readonly letters: readonly LettersRow[];
}

// ------------------------------------------------------------------------------------------------------- encoding

export function writeLettersRow(out: ByteWriter, { group, stream, passed, taken }: LettersRow): void {
  writePoint(out.varint(group).varint(stream), passed);
  writeList(out, taken, (_, letter) => writePoint(out.varint(letter.waitsIn), letter));
}
export const readLettersRow = (from: ByteReader): LettersRow => ({
  group: from.varint(),
  stream: from.varint(),
  passed: readPoint(from),
  taken: readList(from, () => ({ waitsIn: from.varint(), offset: from.varint(), count: from.varint() })),
});
