/** Judges a change to a list whose items have no names: inline actions, the branches of an event, or invocations without an id. */
import { type Leeway, mayWait, undecidable } from './leeway.ts';

export interface Item {
  readonly uid: number;
  readonly text: string;
}

export interface ListChange {
  readonly before: readonly Item[];
  readonly after: readonly Item[];
  /** The item that is pending. */
  readonly uid: number;
  /** Whether something else in the list has changed too, such as a named action. */
  readonly hasOtherChanges?: boolean;
  /** Whether a minifier has written both lists. It can give one function the text that another had. */
  readonly isMinified: boolean;
  /** A record of 0.10.0 has the text of the pending item, but not those of the others. */
  readonly knowsOnlyOwnText: boolean;
}

const textsOf = (items: readonly Item[]): string[] => items.map(({ text }) => text);
const uidsOf = (items: readonly Item[]): number[] => items.map(({ uid }) => uid);
export const isSame = <T>(a: readonly T[], b: readonly T[]): boolean =>
  a.length === b.length && a.every((each, i) => each === b[i]);

function isSubsequence<T>(a: readonly T[], b: readonly T[]): boolean {
  const [shorter, longer] = a.length < b.length ? [a, b] : [b, a];
  return longer.reduce((matched, each) => matched + Number(each === shorter[matched]), 0) >= shorter.length;
}

/** A text without the names that a minifier has chosen. Those say nothing about which function it is. */
const shapeOf = ({ text }: Item): string => text.replace(/(?<![\w$])[A-Za-z_$][\w$]?(?![\w$])/g, '_');

export function judgeList(change: ListChange): Leeway[] {
  const { before, after, uid, hasOtherChanges, isMinified, knowsOnlyOwnText } = change;
  const index = before.findIndex((item) => item.uid === uid);
  const own = before[index]!;
  const heirs = after.filter(({ text }) => text === own.text);
  const hasOneHeir = heirs.length === 1 && before.filter(({ text }) => text === own.text).length === 1;
  const keepsText = hasOneHeir && heirs[0]!.uid === uid;
  const hasSameTexts = isSame(textsOf(before), textsOf(after));
  const isPermutation = !hasSameTexts && isSame(textsOf(before).sort(), textsOf(after).sort());
  const ifOld = knowsOnlyOwnText ? mayWait('an old record does not know the rest of a list') : [];

  if (isSame(uidsOf(before), uidsOf(after))) {
    if (hasSameTexts) return hasOtherChanges ? ifOld : [];
    if (isPermutation) return mayWait('the minifier has swapped texts, which looks like a new order');
    return hasOtherChanges ? mayWait('a list and its texts have changed together') : ifOld;
  }

  if (before.length === after.length) {
    const isContradicted = keepsText && (isPermutation || !isMinified);
    return after[index]!.uid === uid || isContradicted ? mayWait('a list has another order') : undecidable('reordered');
  }

  const areDistinct = (items: readonly Item[]): boolean => {
    const shapes = items.map(shapeOf).filter(Boolean);
    return new Set(shapes).size === shapes.length;
  };
  const looksAllowed = isSubsequence(textsOf(before), textsOf(after)) && [before, after].every(areDistinct);
  if (hasOneHeir && !keepsText && (looksAllowed || knowsOnlyOwnText)) return undecidable('inherited');
  const isAlike = (item: Item): boolean => shapeOf(item) === shapeOf(own);
  const hasTwin = [before, after].some((items) => items.filter(isAlike).length > 1);
  const hidesOrder =
    isSubsequence(before.map(shapeOf), after.map(shapeOf)) && !isSubsequence(uidsOf(before), uidsOf(after));
  if (hasTwin && hidesOrder) return undecidable('reordered');
  const labelsOf = (items: readonly Item[]): string[] => items.map((item) => `${item.uid} ${item.text}`);
  const isAllowed = keepsText && looksAllowed && isSubsequence(labelsOf(before), labelsOf(after));
  return isAllowed ? ifOld : mayWait('a list has another length, and its texts do not tell its items apart');
}
