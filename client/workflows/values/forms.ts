/**
 * The stored forms of a workflow's values. Pure.
 *
 * What is JSON already stays as it is, so that people can read it in the log. Anything else becomes an object with a `$` field. We walk
 * the containers ourselves, because a patch (../patches.ts) must be able to reach into them. devalue handles the values that have no parts.
 */
import { hashOf } from '../../streams/calls.ts';
import type { Classes } from '../types.ts';
import type { Lineage, Loan } from './lineage.ts';
import type { Loss } from './losses.ts';

/** A value in its stored form, which is JSON. */
export type Stored = unknown;
export type Key = string | number;
export type Pairs = readonly (readonly [Stored, Stored])[];

export type Tagged =
  | { readonly $: 'unstored' }
  | { readonly $: 'devalue' | 'Buffer'; readonly data: number | unknown[] }
  | { readonly $: 'actor' | 'hole'; readonly id: string }
  /** An instance of one of the application's `classes`. */
  | { readonly $: 'class'; readonly name: string; readonly data: Stored }
  /** The same object as the one at this path of the stored form. */
  | { readonly $: 'same'; readonly path: readonly Key[] }
  | { readonly $: 'Set'; readonly items: readonly Stored[] }
  | { readonly $: 'Map' | 'dictionary'; readonly entries: Pairs }
  | ({ readonly $: 'object'; readonly entries: Pairs } & Partial<Loss>)
  /** Here `lost` names only methods and private members. */
  | {
      readonly $: 'Error';
      readonly entries: Pairs;
      readonly class: string;
      readonly lost?: readonly string[];
      readonly lineage?: Lineage;
    }
  /** An array, a Map, a Set or an error with more fields or losses than its own form can hold. Only a sparse array has `length`. */
  | ({
      readonly $: 'extended';
      readonly base: Stored;
      readonly length?: number;
      readonly entries: Pairs;
    } & Partial<Loss>);

export const errorClasses = /^(Eval|Range|Reference|Syntax|Type|URI)?Error$/;
/** These fields of an error are not enumerable. */
export const errorFields = ['message', 'cause', 'errors'];

/** What a record has in place of a whole value that is too large for it. A stored one may lack its `check`. */
export const unstoredOf = (stored: Stored): { readonly $: 'unstored'; readonly check: number } => ({
  $: 'unstored',
  check: hashOf(JSON.stringify(stored ?? null)),
});
export const isUnstored = (stored: Stored): boolean => (stored as Tagged | null | undefined)?.$ === 'unstored';
export const isHole = (stored: Stored): boolean => (stored as Tagged | null | undefined)?.$ === 'hole';
export const hasHole = (stored: Stored): boolean =>
  isUnstored(stored) || `${JSON.stringify(stored)}`.includes('"$":"hole"');

/** Holds the parts that cannot be stored (../holes.ts). */
export interface HoleStore {
  /** `where` is for people, such as `context.price`. */
  idOf(value: unknown, where: string): string;
  valueOf(id: string): unknown;
}

/** What values can refer to. */
export interface ValueScope {
  /** These two translate between references to the actors of an instance and their ids. */
  idOf?(value: object): string | undefined;
  refOf?(id: string): object;
  readonly classes?: Classes | undefined;
  /** Whether to store values as if there were neither `classes` nor Temporal. They can still be read. */
  readonly ignoresClasses?: boolean | undefined;
  readonly holes?: HoleStore | undefined;
  /** The names of the classes that the machine tests for. */
  readonly testedClasses?: ReadonlySet<string>;
  /** Whether the machine uses a `constructor` for more than its name. */
  readonly usesConstructors?: boolean;
  readonly loan?: Loan | undefined;
}
