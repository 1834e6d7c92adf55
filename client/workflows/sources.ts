/**
 * Names the code of a pending task or a child machine, and finds it again in today's machine, which a deploy may have changed. Pure.
 *
 * Code in `setup()` has a name. An inline function has only its place in the machine and the hash of its text, and either may change.
 * If they do not point to exactly one function, the instance waits rather than run a wrong one.
 */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode } from 'xstate';
import { hashOf } from '../streams/calls.ts';
import type { ActionTask, InlineSource, Source } from './instance.ts';
import { mismatch } from './mismatch.ts';
import { Unstored } from './values.ts';

export interface Inline extends InlineSource {
  readonly code: unknown;
}

export const isMachine = (logic: AnyActorLogic): logic is AnyStateMachine => 'root' in logic;

export const statesOf = (node: AnyStateNode): AnyStateNode[] => [node, ...Object.values(node.states).flatMap(statesOf)];

/** The lists of actions in a state, each with a name. */
export function actionListsOf(node: AnyStateNode): [string, readonly unknown[]][] {
  const transitions = [...node.transitions, ['always', node.always ?? []], ['initial', [node.initial]]] as const;
  return [
    ['entry', node.entry],
    ['exit', node.exit],
    ...transitions.flatMap(([event, list]) =>
      list.map(({ actions }, i): [string, readonly unknown[]] => [`on ${event} ${i}`, actions]),
    ),
  ];
}
export const invokedBy = (node: AnyStateNode): (string | AnyActorLogic)[] =>
  [node.config.invoke ?? []].flat().map(({ src }) => src);

/** XState's own actions are functions with a `type`. */
const isInlineAction = (action: unknown): boolean => typeof action === 'function' && !('type' in action);
const textOf = (code: unknown): string =>
  typeof code === 'function' ? `${code}` : `${Object(code).id ?? Object(code).config}`;

const inlines = new WeakMap<AnyStateMachine, readonly Inline[]>();

function inlinesIn(node: AnyStateNode, list: string, items: readonly unknown[]): Inline[] {
  const place = { state: node.path.join('.'), list, length: items.length };
  const found = items.flatMap((code, index) => {
    const isInline = list === 'invoke' ? typeof code !== 'string' : isInlineAction(code);
    return isInline ? [{ ...place, index, hash: hashOf(textOf(code)), code }] : [];
  });
  return found.map((inline) => {
    const alike = found.filter(({ hash }) => hash === inline.hash);
    return { ...inline, rank: `${alike.indexOf(inline) + 1}/${alike.length}` };
  });
}

function inlinesOf(machine: AnyStateMachine): readonly Inline[] {
  const found =
    inlines.get(machine) ??
    statesOf(machine.root).flatMap((node) =>
      [...actionListsOf(node), ['invoke', invokedBy(node)] as const].flatMap(([list, items]) =>
        inlinesIn(node, list, items),
      ),
    );
  inlines.set(machine, found);
  return found;
}

/** A function that was made during a step, as in `enqueueActions`, can be found only by taking that step again. */
export function sourceOf(machine: AnyStateMachine, kind: 'actions' | 'actors', name: unknown, code: unknown): Source {
  const named: Readonly<Record<string, unknown>> = machine.implementations[kind];
  if (typeof name === 'string' && named[name] === code) return name;
  const inline = inlinesOf(machine).find((each) => each.code === code);
  if (!inline) return Object.keys(named).find((key) => named[key] === code) ?? new Unstored(code);
  const { code: _, ...source } = inline;
  return source;
}

/** During a deploy, an old worker may get a new action. It must leave that to others. */
export function actionOf(machine: AnyStateMachine, { src, isOptional }: ActionTask): unknown {
  const action = typeof src === 'string' ? machine.implementations.actions[src] : inlineCodeOf(machine, src);
  if (action || isOptional) return action;
  throw mismatch(`the machine ${machine.id} lacks the pending action ${src}`);
}

export function logicOf(machine: AnyStateMachine, source: Source): AnyActorLogic {
  const logic = typeof source === 'string' ? machine.implementations.actors[source] : inlineCodeOf(machine, source);
  if (logic) return logic as AnyActorLogic;
  throw mismatch(`the machine ${machine.id} no longer has the actor ${source}`);
}

function inlineCodeOf(machine: AnyStateMachine, source: Source): unknown {
  if (source instanceof Unstored) return source.value;
  const { state, list, index, length, hash, rank } = source as InlineSource;
  const all = inlinesOf(machine).filter((each) => (each.list === 'invoke') === (list === 'invoke'));
  const inPlace = all.find(
    (each) => each.state === state && each.list === list && each.index === index && each.length === length,
  );
  const alike = all.filter((each) => each.hash === hash);
  const soleOf = (some: readonly Inline[]): Inline | undefined =>
    new Set(some.map(({ code }) => code)).size === 1 ? some[0] : undefined;
  const inState = alike.filter((each) => each.state === state);
  const moved = inState.find((each) => each.list === list && each.rank === rank) ?? soleOf(inState);
  const found = inPlace?.hash === hash ? inPlace : (moved ?? inPlace ?? soleOf(alike));
  if (found) return found.code;
  throw mismatch(
    `the state "${state}" no longer has the inline function that was number ${index + 1} of its "${list}"`,
  );
}
