/**
 * Contexts and events are restored as copies, so `context.plan === plans.pro` would be false, and so would `event.output instanceof Money`.
 * This finds such tests in the text of a machine's functions, so that the instance can fail instead of taking the wrong branch. Pure.
 */
import type { AnyEventObject, AnyStateMachine } from 'xstate';
import { asRecord } from '../../protocol/unknown.ts';
import { statesOf } from './matching/parts.ts';
import { decidingFunctionsIn } from './matching/texts.ts';
import { type Stored, store, type ValueScope } from './values.ts';

const operand = /[A-Za-z_$][\w$]*(?:\??\.[\w$]+)*/.source;
const comparison = new RegExp(`(?<![\\w$.]|typeof )(${operand})\\s*[!=]==?\\s*(${operand})(?![\\w$.([])`, 'g');
const classTest = new RegExp(`\\binstanceof\\s+(${operand})`, 'g');
const constructorRead = /\.constructor\b/;
const constructorUse = /\.constructor\b(?!\??\.name\b)/;
const literal = /^(null|undefined|void|true|false)$/;

type Path = readonly string[];

interface Tests {
  /** The names of the classes after `instanceof`, and every word of a function that reads a `constructor`. */
  readonly classes: ReadonlySet<string>;
  /** Whether the machine uses a `constructor` for more than its name. */
  readonly usesConstructors: boolean;
  /** What the machine compares with something from elsewhere: in its context, and in its guards for each type of event. */
  readonly inContext: readonly Path[];
  readonly inEvents: ReadonlyMap<string, readonly Path[]>;
}
const tests = new WeakMap<AnyStateMachine, Tests>();

export function testsOf(machine: AnyStateMachine): Tests {
  const known = tests.get(machine);
  if (known) return known;
  const texts = decidingFunctionsIn(machine).map(String);
  const operands = texts.flatMap((text) => Array.from(text.matchAll(classTest), ([, type = '']) => type));
  const words = texts.filter((text) => constructorRead.test(text)).flatMap((text) => text.match(/[\w$]+/g) ?? []);
  const inEvents = new Map<string, Path[]>();
  for (const [type, transitions] of statesOf(machine.root).flatMap((node) => [...node.transitions])) {
    const paths = transitions.flatMap(({ guard }) => comparedIn(guardTextOf(machine, guard), 'event'));
    inEvents.set(type, [...(inEvents.get(type) ?? []), ...paths]);
  }
  const found = {
    classes: new Set([...operands.map((type) => type.slice(type.lastIndexOf('.') + 1)), ...words]),
    usesConstructors: texts.some((text) => constructorUse.test(text)),
    inContext: texts.flatMap((text) => comparedIn(text, 'context')),
    inEvents,
  };
  tests.set(machine, found);
  return found;
}

function guardTextOf(machine: AnyStateMachine, guard: unknown): string {
  const code = typeof guard === 'function' ? guard : machine.implementations.guards[`${asRecord(guard).type ?? guard}`];
  // `and`, `or` and `not` hold further guards.
  const { guards = [] } = asRecord(code) as { readonly guards?: readonly unknown[] };
  return [code, ...guards.map((each) => guardTextOf(machine, each))].join('\n');
}

/** The paths below `root` that this code compares with something else. Two parts of one context or event keep their identity. */
function comparedIn(text: string, root: 'context' | 'event'): Path[] {
  const captured = (pattern: string): string[] =>
    Array.from(text.matchAll(new RegExp(pattern, 'g')), (match) => match[1] ?? match[2] ?? '');
  const aliases = [root, ...captured(`\\b${root}\\s*:\\s*([\\w$]+)`)];
  const destructured = captured(`\\b${root}\\s*:\\s*\\{([^{}]*)\\}|\\{([^{}]*)\\}\\s*=\\s*${root}\\b(?!\\.)`);
  const fields = destructured.flatMap((list) => list.split(',').map((field) => field.trim()));
  const pathOf = (side: string): Path | undefined => {
    const names = side.split(/\??\./);
    const start = names.findIndex((name, i) => name === root || (i === 0 && aliases.includes(name)));
    if (start >= 0 && start < names.length - 1) return names.slice(start + 1);
    return fields.includes(names[0] as string) ? names : undefined;
  };
  return [...text.matchAll(comparison)].flatMap(([, ...sides]) => {
    const paths = sides.map(pathOf).filter((path) => path !== undefined);
    return paths.length === 1 && !sides.some((side) => literal.test(side)) ? paths : [];
  });
}

/** An entry of `classes` may load the very object that it has saved, as for an enumeration. */
const isCopy = (stored: Stored): boolean =>
  typeof stored === 'object' &&
  stored !== null &&
  !/^(hole|actor|same|unstored|class)$/.test(`${asRecord(stored).$}`) &&
  !isPrimitive(asRecord(stored));

/** devalue stores `undefined`, `NaN` and the like as a number, and a BigInt under that name. */
const isPrimitive = ({ $, data }: Record<string, unknown>): boolean =>
  $ === 'devalue' && (typeof data === 'number' || asRecord(asRecord(data)[0])[0] === 'BigInt');

/** Says what is wrong if one of these paths leads to an object in the stored context or event. */
export function identityProblemOf(
  paths: readonly Path[],
  root: 'context' | 'event',
  stored: Stored,
): string | undefined {
  const path = paths.find((each) => isCopy(each.reduce<Stored>((part, name) => asRecord(part)[name], stored)));
  // An object that occurs twice is still one, and may well be compared with its other occurrence.
  if (!path || JSON.stringify(stored).includes('"$":"same"')) return undefined;
  return `the machine compares ${[root, ...path].join('.')} with ===, but that object is a copy, and equals no other. Compare one of its fields instead`;
}

/** Throws if a guard would compare an object in this event, which has come from the log. */
export function checkEvent(machine: AnyStateMachine, event: AnyEventObject, scope: ValueScope): void {
  const paths = testsOf(machine).inEvents.get(event.type) ?? [];
  const problem = paths.length > 0 && identityProblemOf(paths, 'event', store(event, scope));
  if (problem) throw new TypeError(problem);
}
