/** What the library may do about a change, other than go on correctly. A change without leeway is allowed, and must not make an instance wait. */

export interface Leeway {
  readonly kind: 'may wait' | 'must wait' | 'undecidable';
  readonly reason: string;
}

export const mayWait = (reason: string): Leeway[] => [{ kind: 'may wait', reason }];
export const mustWait = (reason: string): Leeway[] => [{ kind: 'must wait', reason }];

/**
 * The changes that the test leaves out. For each of them, an allowed change leads to the same two machines, but needs another match.
 * So no library could get both right.
 */
const undecidables = {
  reordered: 'unnamed parts were reordered or replaced, while their texts changed or were all alike',
  inherited: 'unnamed parts were added or removed, and another one now has the text of the pending one',
  replacedHistory: 'a state has another history state than before, which is the same as renaming it',
  replacedDelay: 'the one remaining old delay of a state was replaced by one that does the same, or has an old record',
};
export const undecidable = (name: keyof typeof undecidables): Leeway[] => [
  { kind: 'undecidable', reason: undecidables[name] },
];
