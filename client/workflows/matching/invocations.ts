/**
 * Unless it has an `id`, XState names an invocation by its position and its state's id, so a deploy can rename it. This finds the
 * deployed name, to which the outcome must go. Pure.
 */
import type { AnyActorLogic, AnyStateNode } from 'xstate';
import type { Child } from '../instance.ts';
import { type Answers, chosen } from '../mismatch.ts';
import { byName, bySoleToken } from './lists.ts';
import { givenIdOf, invokedBy, isLeftBy, outcomesOf, pathOf, useOf } from './parts.ts';

export interface Invocation {
  readonly node: AnyStateNode;
  readonly name: string;
  readonly isNamed: boolean;
  readonly src: string | AnyActorLogic;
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
  const found = node.invoke.map(({ id: name, systemId }, i) => {
    const src = sources[i] as Invocation['src'];
    const logic = typeof src === 'string' ? node.machine.implementations.actors[src] : src;
    const isNamed = givenIdOf(node, i) !== undefined;
    // An id alone identifies its invocation, so those that have one take no place among the others.
    const isRival = (other: number): boolean => sources[other] === src && givenIdOf(node, other) === undefined;
    const same = isNamed ? [] : [...sources.keys()].filter(isRival);
    const place = {
      state: pathOf(node),
      tokens: same.map((other) => useOf(node, other)),
      outcomes: same.map((other) => outcomesOf(node, other)),
      index: same.indexOf(i),
    };
    return { node, name, isNamed, src, logic, systemId, place };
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
  const found = new Map<Child, Invocation>();
  const isFree = (invocation: Invocation): boolean => ![...found.values()].includes(invocation);
  const claim = (find: (each: Pending) => Invocation | undefined): void => {
    for (const each of pending) {
      const invocation = found.has(each.child) ? undefined : find(each);
      if (invocation && isFree(invocation)) found.set(each.child, invocation);
    }
  };
  claim(({ child }) => all.find(({ name, isNamed }) => isNamed && name === child.name));
  claim((each) => {
    if (each.child.invoked) return byRecord(each, all);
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

function byRecord({ child, src }: Pending, all: readonly Invocation[]): Invocation | undefined {
  const { state, tokens, outcomes, index } = child.invoked as Invocation['place'];
  const inState = all.filter(({ place, isNamed }) => place.state === state && !isNamed);
  // An inline actor may have got a name in `setup()`.
  const deployedSrc = (inState.find((each) => each.src === src) ?? inState.find(({ logic }) => logic === src))?.src;
  const alike = inState.filter((each) => each.src === deployedSrc);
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
