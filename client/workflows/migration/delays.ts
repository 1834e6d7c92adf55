/** Finds a pending delay that 0.10.0 has recorded. Such a record has only the timer's name, which holds the delay and its state's id. Pure. */
import type { AnyStateNode } from 'xstate';
import type { Timer } from '../instance.ts';
import { asDelayOf, delayPrefix, delaysOf, type Match, nameOf } from '../matching/delayNames.ts';
import { isLeftBy, pathOf } from '../matching/parts.ts';
import { type Answers, chosen } from '../mismatch.ts';

/** The timer's `after`, unless a worker of 0.10.0 has renamed the timer without knowing of that field. */
export const validAfterOf = ({ name, after }: Timer): Timer['after'] =>
  after && name.startsWith(`${delayPrefix}${after.delay}.`) ? after : undefined;

/** The record does not list the state's delays, so a delay that is not pending may be new, or may have fired. */
export function delayByName(own: string, node: AnyStateNode, { delayMs }: Timer, others: ReadonlySet<string>): Match {
  if (own in delaysOf(node)) return { found: own, candidates: [] };
  const candidates = Object.keys(delaysOf(node)).filter((delay) => !others.has(nameOf(node, delay)));
  const [sole] = candidates;
  const mayHaveFired = (delay: string): boolean => !(Number(delay) > delayMs) && !isLeftBy(node, nameOf(node, delay));
  const hasRival = [...others].some(
    (other) => other.endsWith(`.${node.id}`) && !(delayIn(other, node) in delaysOf(node)),
  );
  return {
    found: candidates.length === 1 && !mayHaveFired(sole as string) && !hasRival ? sole : undefined,
    candidates,
  };
}

export const delayIn = (name: string, node: AnyStateNode): string =>
  name.slice(delayPrefix.length, -node.id.length - 1);

export const ownerOf = (name: string, states: readonly AnyStateNode[]): AnyStateNode | undefined =>
  states.filter(({ id }) => name.endsWith(`.${id}`)).sort((a, b) => b.id.length - a.id.length)[0];

/** No active state has the id that is in the timer's name. */
export function withoutOwner(
  timer: Timer,
  states: readonly AnyStateNode[],
  others: ReadonlySet<string>,
  answers: Answers,
): Timer {
  const free = states.flatMap((node) =>
    Object.keys(delaysOf(node)).flatMap((delay) => (others.has(nameOf(node, delay)) ? [] : { node, delay })),
  );
  const asLong = free.filter(({ delay }) => timer.name.startsWith(`${delayPrefix}${delay}.`));
  const inPlace = asLong.filter(({ node }) => timer.name.endsWith(`.${pathOf(node)}`));
  const [sole, rival] = inPlace.length > 0 ? inPlace : asLong;
  if (free.length === 0) return timer;
  const found =
    sole && !rival
      ? sole
      : chosen<typeof sole>(answers, {
          reason: `several delays of the machine could be the pending ${timer.name}`,
          question: `the pending ${timer.name}`,
          options: [
            ...free.map((each) => [`it is now ${each.delay} in ${pathOf(each.node)}`, each] as const),
            ['drop it', undefined],
          ],
        });
  return found ? asDelayOf(found.node, found.delay, timer) : timer;
}
