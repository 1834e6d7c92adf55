/**
 * Unless it has an `id`, XState names an invocation by its position and its state's id, so a deploy can rename it. This finds the
 * deployed name, to which the outcome must go. Pure.
 */
import type { AnyStateNode } from 'xstate';
import { asRecord } from '../../../protocol/unknown.ts';
import type { Child } from '../instance.ts';
import { invocationByName } from '../migration/invocations.ts';
import { type Answers, chosen } from '../mismatch.ts';
import { type Invocation, invocationsOf, type Pending } from './invocationPlaces.ts';
import { byName, bySoleToken, groupedBy, isUnchanged } from './lists.ts';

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
    const invocation = invocationByName(each, all, pending, ended);
    // An operator's choice proves that the machine has changed, and a name alone cannot show that rivals have kept their order.
    return answers.size > 0 && invocation && invocation.place.tokens.length > 1 ? undefined : invocation;
  });
  claim(({ child, isMachine }) =>
    chosen(answers, {
      reason: `the machine ${states[0]?.machine.id} no longer invokes the pending ${child.name}, or it cannot be told from others`,
      question: `the pending invocation ${child.name}`,
      options: all
        .filter((each) => isFree(each) && 'root' in asRecord(each.logic) === isMachine)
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
