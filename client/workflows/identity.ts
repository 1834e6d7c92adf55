/** A context is restored as a copy, so `context.plan === plans.pro` is false after the step that has set it. This finds such code. Pure. */
import type { AnyStateMachine } from 'xstate';
import { asRecord } from '../../protocol/unknown.ts';
import { functionsIn } from './matching/texts.ts';
import type { Stored } from './values.ts';

const operand = /[A-Za-z_$][\w$]*(?:\??\.[\w$]+)*/.source;
const comparison = new RegExp(`(?<![\\w$.]|typeof )(${operand})\\s*[!=]==?\\s*(${operand})(?![\\w$.([])`, 'g');
const literal = /^(null|undefined|void|true|false)$/;

const compared = new WeakMap<AnyStateMachine, readonly string[]>();

/** The last names in the operands of the machine's comparisons, such as `plan` and `pro`. */
function comparedNamesOf(machine: AnyStateMachine): readonly string[] {
  const known = compared.get(machine);
  if (known) return known;
  // XState's own functions have no `context`, and neither do most helpers.
  const texts = functionsIn(machine)
    .filter((code) => !asRecord(code).type)
    .map(String)
    .filter((text) => text.includes('context'));
  const pairs = texts.flatMap((text) =>
    Array.from(text.matchAll(comparison), ([, left = '', right = '']) => [left, right]),
  );
  const suspicious = pairs.filter(
    (pair) => !pair.some((each) => literal.test(each)) && !pair.every((each) => /\bcontext\b/.test(each)),
  );
  const names = [...new Set(suspicious.flat().map((each) => each.slice(each.lastIndexOf('.') + 1)))];
  compared.set(machine, names);
  return names;
}

const isCopy = (stored: Stored): boolean =>
  typeof stored === 'object' &&
  stored !== null &&
  !/^(hole|actor|same)$/.test(`${asRecord(stored).$}`) &&
  typeof asRecord(stored).data !== 'number';

/** Returns a warning if the machine compares an object in this context by its identity. It looks two levels deep. */
export function identityWarningOf(machine: AnyStateMachine, context: Stored): string | undefined {
  const names = comparedNamesOf(machine);
  if (names.length === 0) return undefined;
  const holders = [
    ['context', context],
    ...Object.entries(asRecord(context)).map(([key, value]) => [`context.${key}`, value]),
  ];
  for (const [path, holder] of holders) {
    const name = names.find(
      (each) => isCopy(holder) && Object.hasOwn(holder as object, each) && isCopy(asRecord(holder)[each]),
    );
    // An object that the context holds twice is still one, and may well be compared with its other occurrence.
    if (name !== undefined && !JSON.stringify(context).includes('"$":"same"'))
      return `the machine compares ${path}.${name} with ===, but that is a copy in every later step, and equals no other object. Compare one of its fields instead`;
  }
  return undefined;
}
