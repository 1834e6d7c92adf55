/**
 * Turns the values of a workflow into JSON and back, with their types. Pure.
 *
 * A value arrives with its meaning, or using the part that it has lost throws. values/forms.ts lists the stored forms.
 */
export {
  type HoleStore,
  hasHole,
  isHole,
  isUnstored,
  type Stored,
  unstoredOf,
  type ValueScope,
} from './values/forms.ts';
export { Loan, LostClassError } from './values/lineage.ts';
export { restore } from './values/reader.ts';
export { store, storeExactly } from './values/writer.ts';
