/**
 * Finds a pending invocation that 0.10.0 has recorded. Such a record has only its name, which is a position. That proves nothing if
 * another invocation may have moved into it. Pure.
 */
import type { Child } from '../instance.ts';
import { type Invocation, invocationsOf, type Pending } from '../matching/invocationPlaces.ts';
import { isLeftBy } from '../matching/parts.ts';

/** `all` are the invocations of the active states, and `ended` the invoked machines that are no longer pending. */
export function invocationByName(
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
