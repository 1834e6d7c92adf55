/** The invocations of a machine's states, each with its place among those of the same actor. Pure. */
import type { AnyActorLogic, AnyStateNode } from 'xstate';
import type { Child } from '../instance.ts';
import { groupedBy } from './lists.ts';
import { givenIdOf, invokedBy, outcomesOf, pathOf, useOf } from './parts.ts';

export interface Invocation {
  readonly node: AnyStateNode;
  readonly name: string;
  readonly isNamed: boolean;
  readonly src: string | AnyActorLogic;
  /** What XState calls its actor. For an inline one, that names the invocation's place. */
  readonly srcName: unknown;
  readonly logic: unknown;
  readonly systemId: string | undefined;
  /** What a child that it starts records. */
  readonly place: NonNullable<Child['invoked']>;
}

const invocations = new WeakMap<AnyStateNode, readonly Invocation[]>();

export function invocationsOf(node: AnyStateNode): readonly Invocation[] {
  const known = invocations.get(node);
  if (known) return known;
  const sources = invokedBy(node);
  const state = pathOf(node);
  // An id alone identifies its invocation, so those that have one take no place among the others.
  const unnamed = [...sources.keys()].filter((i) => givenIdOf(node, i) === undefined);
  const places = new Map<number, Invocation['place']>();
  for (const rivals of groupedBy(unnamed, (i) => sources[i]).values()) {
    const tokens = rivals.map((i) => useOf(node, i));
    const outcomes = rivals.map((i) => outcomesOf(node, i));
    for (const [index, i] of rivals.entries()) places.set(i, { state, tokens, outcomes, index });
  }
  const found = node.invoke.map(({ id: name, systemId, src: srcName }, i) => {
    const src = sources[i] as Invocation['src'];
    const logic = typeof src === 'string' ? node.machine.implementations.actors[src] : src;
    const place = places.get(i) ?? { state, tokens: [], outcomes: [], index: -1 };
    return { node, name, isNamed: !places.has(i), src, srcName, logic, systemId, place };
  });
  invocations.set(node, found);
  return found;
}

/** A pending child, with the name or the logic by which the deployed machine would start it. */
export interface Pending {
  readonly child: Child;
  readonly src: Invocation['src'];
  readonly isMachine: boolean;
}
