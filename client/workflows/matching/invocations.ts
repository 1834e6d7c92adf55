/**
 * Unless it has an `id`, XState names an invocation by its position and its state's id, so a deploy can rename it. This finds the
 * deployed name, to which the outcome must go. Pure.
 */
import type { AnyActorLogic, AnyStateNode } from 'xstate';
import type { Child } from '../instance.ts';
import { type Answers, chosen } from '../mismatch.ts';
import { byName, bySoleToken, groupedBy, isUnchanged } from './lists.ts';
import { givenIdOf, invokedBy, isLeftBy, outcomesOf, pathOf, useOf } from './parts.ts';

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

/** Returns the invocation of each child. No two get the same. `ended` are the invoked machines that are no longer pending. */
export function deployedInvocations(
  pending: readonly Pending[],
  ended: readonly Child[],
  states: readonly AnyStateNode[],
  answers: Answers,
): Map<Child, Invocation> {
  const all = states.flatMap(invocationsOf);
  const named = groupedBy(
    all.filter(({ isNamed }) => isNamed),
    ({ name }) => name,
  );
  const unnamed = groupedBy(
    all.filter(({ isNamed }) => !isNamed),
    ({ place }) => place.state,
  );
  const rivals = new Map(Array.from(unnamed, ([state, inState]) => [state, rivalsAmong(inState)]));
  const found = new Map<Child, Invocation>();
  const taken = new Set<Invocation>();
  const isFree = (invocation: Invocation): boolean => !taken.has(invocation);
  const claim = (find: (each: Pending) => Invocation | undefined): void => {
    for (const each of pending) {
      const invocation = found.has(each.child) ? undefined : find(each);
      if (!invocation || !isFree(invocation)) continue;
      found.set(each.child, invocation);
      taken.add(invocation);
    }
  };
  claim(({ child }) => named.get(child.name)?.[0]);
  claim((each) => {
    if (each.child.invoked) return byRecord(each, rivals);
    const invocation = byOldRecord(each, all, pending, ended);
    // An operator's choice proves that the machine has changed, and an old record cannot show that rivals have kept their order.
    return answers.size > 0 && invocation && invocation.place.tokens.length > 1 ? undefined : invocation;
  });
  claim(({ child, isMachine }) =>
    chosen(answers, {
      reason: `the machine ${states[0]?.machine.id} no longer invokes the pending ${child.name}, or it cannot be told from others`,
      question: `the pending invocation ${child.name}`,
      options: all
        .filter((each) => isFree(each) && 'root' in Object(each.logic) === isMachine)
        .map((each) => [`it is now ${each.name}`, each]),
    }),
  );
  return found;
}

/** The invocations without an id that one state has of each actor. */
type Rivals = ReadonlyMap<unknown, readonly Invocation[]>;

function rivalsAmong(inState: readonly Invocation[]): Rivals {
  const rivals = groupedBy<Invocation, unknown>(inState, ({ src }) => src);
  // An inline actor may have got a name in `setup()`.
  for (const { src, logic } of inState) if (!rivals.has(logic)) rivals.set(logic, rivals.get(src) as Invocation[]);
  return rivals;
}

function byRecord({ child, src }: Pending, byState: ReadonlyMap<string, Rivals>): Invocation | undefined {
  const { state, tokens, outcomes, index } = child.invoked as Invocation['place'];
  const alike = byState.get(state)?.get(src) ?? [];
  if (isUnchanged(tokens, alike[0]?.place.tokens) && isUnchanged(outcomes, alike[0]?.place.outcomes))
    return alike[index];
  const found = byName(tokens, alike[0]?.place.tokens ?? [], index);
  // A minifier changes the texts of all inputs, but the transitions may still show that the invocations have changed places.
  const byOutcomes = bySoleToken(outcomes, alike[0]?.place.outcomes ?? [], index) ?? found;
  return found === byOutcomes ? alike[found ?? -1] : undefined;
}

/** A record of 0.10.0 has only the name, which is a position. That proves nothing if another invocation may have moved into it. */
function byOldRecord(
  { child, src }: Pending,
  all: readonly Invocation[],
  pending: readonly Pending[],
  ended: readonly Child[],
): Invocation | undefined {
  const alike = all.filter((each) => each.src === src);
  const same = alike.find(({ name }) => name === child.name);
  const isPending = ({ name }: Invocation): boolean =>
    pending.some((each) => each.child.name === name && each.src === src);
  const idle = alike.filter((each) => !isPending(each));
  const endedNames = [...(child.endedBeside ?? []), ...ended.map(({ name }) => name)];
  if (!same) return movedInState(child, idle, endedNames);

  const { node } = same;
  const before = [...endedNames, ...pending.map((each) => each.child.name)];
  const now = invocationsOf(node).map(({ name }) => name);
  const rivals = idle.filter((each) => each.node === node && !each.isNamed);
  const hasGrown = now.some((name) => !before.includes(name));
  const hasShrunk = endedNames.some((name) => stateIdIn(name) === node.id && !now.includes(name));
  const isNew = ({ name }: Invocation): boolean =>
    hasGrown ||
    !endedNames.includes(name) ||
    ['done', 'error'].every((how) => isLeftBy(node, `xstate.${how}.actor.${name}`));
  return hasShrunk || rivals.some(isNew) ? undefined : same;
}

const stateIdIn = (name: string): string | undefined => /^\d+\.(.*)/s.exec(name)?.[1];

/** Its position or its machine's id has changed. If another invocation of its state has ended, that may be the one that is left. */
function movedInState(
  { name }: Child,
  idle: readonly Invocation[],
  endedNames: readonly string[],
): Invocation | undefined {
  const stateId = stateIdIn(name);
  const [sole, rival] = idle;
  if (!sole || rival || stateId === undefined) return undefined;
  const isInState = stateId === sole.node.id || stateId.split('.').slice(1).join('.') === sole.place.state;
  const mayHaveEnded = endedNames.some((each) => each === sole.name || stateIdIn(each) === stateId);
  return isInState && !mayHaveEnded ? sole : undefined;
}
