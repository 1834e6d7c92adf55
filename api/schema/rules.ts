/**
 * Rules about which fields of an object go together. Each gives both its check and its JSON Schema. Pure.
 *
 * A field counts as given unless it has the value that it would have if it were left out. So `"replace": false` is not given.
 */
import { Fault } from './faults.ts';
import type { Scalar, Schema } from './jsonSchema.ts';

type Members = Readonly<Record<string, { readonly byDefault?: unknown; readonly isNullish?: boolean }>>;

export interface Rule<Name extends string> {
  /** The fields that the rule is about. */
  readonly names: readonly Name[];
  schemaFor(members: Members): Schema;
  /** Throws a `Fault` if the parsed values break the rule. */
  check(values: Readonly<Record<string, unknown>>, members: Members): void;
}

function whenGiven(name: string, members: Members): Schema {
  const { byDefault, isNullish } = members[name] ?? {};
  const absent = [...(isNullish ? [null] : []), ...(byDefault === undefined ? [] : [byDefault as Scalar])];
  return { required: [name], properties: { [name]: absent.length > 0 ? { not: { enum: absent } } : {} } };
}

/** Both functions take one argument for each name. */
function rule<Name extends string>(
  names: readonly Name[],
  problem: string,
  holds: (given: readonly boolean[]) => boolean,
  schemaOf: (given: readonly Schema[]) => Schema,
): Rule<Name> {
  return {
    names,
    schemaFor: (members) => ({
      description: `It ${problem}.`,
      ...schemaOf(names.map((name) => whenGiven(name, members))),
    }),
    check(values, members) {
      if (!holds(names.map((name) => values[name] !== members[name]?.byDefault))) throw new Fault(problem);
    },
  };
}

function listed(names: readonly string[], conjunction: 'and' | 'or'): string {
  const quoted = names.map((name) => `"${name}"`);
  return quoted.length === 1 ? `${quoted}` : `${quoted.slice(0, -1).join(', ')} ${conjunction} ${quoted.at(-1)}`;
}

export const atLeastOne = <Name extends string>(...names: Name[]): Rule<Name> =>
  rule(
    names,
    `needs ${listed(names, 'or')}`,
    (given) => given.includes(true),
    (given) => ({ anyOf: given }),
  );

export const atMostOne = <Name extends string>(...names: Name[]): Rule<Name> =>
  rule(
    names,
    `can have only one of ${listed(names, 'and')}`,
    (given) => given.indexOf(true) === given.lastIndexOf(true),
    (given) => ({ anyOf: [{ not: { anyOf: given } }, { oneOf: given }] }),
  );

/** If `name` is given, `needed` must be given too. */
export const needs = <Name extends string>(name: Name, needed: Name): Rule<Name> =>
  rule(
    [name, needed],
    `can have "${name}" only with "${needed}"`,
    ([isGiven, hasNeeded]) => !isGiven || hasNeeded === true,
    ([given = {}, hasNeeded = {}]) => ({ anyOf: [{ not: given }, hasNeeded] }),
  );

/** If `name` is given, none of the others may be. */
export const excludes = <Name extends string>(name: Name, ...others: Name[]): Rule<Name> =>
  rule(
    [name, ...others],
    `cannot have "${name}" together with ${listed(others, 'or')}`,
    (given) => !given[0] || given.lastIndexOf(true) === 0,
    ([given = {}, ...rest]) => ({ not: { allOf: [given, { anyOf: rest }] } }),
  );
