/**
 * Records where an inline action or actor stands in its machine, and finds it again after a deploy. Pure.
 *
 * It has only its place and its text, and either may change. Its place decides where no text contradicts that, and its text decides
 * where the other texts have kept their order. Otherwise it is not found, and its instance waits rather than run the wrong code.
 */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { hashOf } from '../../streams/calls.ts';
import type { InlineSource } from '../instance.ts';
import { codeByOwnText } from '../migration/inlines.ts';
import { byElimination, byName, byOrder, byPosition, bySoleToken, groupedBy, isUnchanged } from './lists.ts';
import {
  type ActionList,
  actionListsOf,
  givenIdOf,
  invokedBy,
  isInlineAction,
  isMachine,
  labelOf,
  pathOf,
  statesOf,
  useOf,
} from './parts.ts';
import { functionsIn, isDistinctive, textOf, tokenOf } from './texts.ts';

export interface Inline {
  readonly code: object;
  readonly node: AnyStateNode;
  readonly source: InlineSource & Required<Pick<InlineSource, 'among'>>;
}

const invokeList = 'invoke';
export const isActor = ({ list }: InlineSource): boolean => list === invokeList;

/** A machine's inline code, with what a step needs to look it up. */
interface Inlines {
  readonly all: readonly Inline[];
  readonly byCode: ReadonlyMap<unknown, readonly Inline[]>;
  readonly byPlace: ReadonlyMap<string, Inline>;
  /** The actors, by the names that XState gives them. */
  readonly byName: ReadonlyMap<unknown, Inline>;
}

const inlines = new WeakMap<AnyStateMachine, Inlines>();
const placeOf = ({ state, list, index }: InlineSource): string => `${index} ${state.length} ${state} ${list}`;

export function inlinesOf(machine: AnyStateMachine): Inlines {
  const known = inlines.get(machine);
  if (known) return known;
  const found = statesOf(machine.root).flatMap((node) => {
    const lists = [...actionListsOf(node), { name: invokeList, items: invokedBy(node), family: invokeList, branch: 0 }];
    const families = new Map(
      Array.from(
        groupedBy(lists, ({ family }) => family),
        ([name, each]) => [name, familyOf(each)],
      ),
    );
    return lists.flatMap((list) => inlinesIn(node, list, families.get(list.family) as Family));
  });
  const codes = found.map(({ code }) => code);
  const copies = groupedBy([...codes, ...namedCodeOf(machine)], tokenOf);
  const uses = groupedBy(codes, (code) => code);
  const all = found.map((inline) => {
    const { code, source } = inline;
    const isShared = uses.get(code)?.length !== 1;
    const among = {
      ...source.among,
      copies: copies.get(tokenOf(code))?.length as number,
      ...(isShared && { isShared }),
    };
    return { ...inline, source: { ...source, among } };
  });
  const actors = all.filter(({ source }) => isActor(source));
  const indexed = {
    all,
    byCode: groupedBy<Inline, unknown>(all, ({ code }) => code),
    byPlace: new Map(all.map((inline) => [placeOf(inline.source), inline])),
    byName: new Map(actors.map((inline) => [`xstate.invoke.${inline.source.index}.${inline.node.id}`, inline])),
  };
  inlines.set(machine, indexed);
  return indexed;
}

const namedCodeOf = ({ implementations: { actions, actors } }: AnyStateMachine): object[] => [
  ...Object.values<unknown>(actions).filter(isInlineAction),
  ...Object.values(actors).filter((logic) => typeof logic === 'object'),
];

/** What the lists of one family record about each other. */
interface Family {
  readonly places: ReadonlyMap<ActionList, number>;
  readonly branches: readonly number[];
  readonly delays: readonly number[];
}

const familyOf = (lists: readonly ActionList[]): Family => ({
  places: new Map(lists.map((list, i) => [list, i])),
  branches: lists.map(({ branch }) => branch),
  delays: lists.map(({ delay }) => delay as number),
});

function inlinesIn(node: AnyStateNode, list: ActionList, { places, branches, delays }: Family): Inline[] {
  const { name, items, family } = list;
  const isInline = (item: unknown): item is object =>
    name === invokeList ? typeof item !== 'string' : isInlineAction(item);
  if (!items.some(isInline)) return [];
  const hashes = items.map((item) => (isInline(item) ? hashOf(textOf(item)) : undefined));
  // Whatever has a name gets a negative token. XState adds actions of its own for each delay, and those must not count.
  const tokens = items.map((item, i) => {
    const id = name === invokeList ? givenIdOf(node, i) : undefined;
    return isInline(item) && id === undefined ? tokenOf(item) : -1 - hashOf(`${id ?? labelOf(item)}`);
  });
  const own = name === 'entry' || name === 'exit' ? [node.config[name] ?? []].flat().length : items.length;
  const among = {
    family,
    branches,
    branch: places.get(list) as number,
    delays: list.delay === undefined ? undefined : delays,
    tokens: tokens.slice(0, own),
    digest: hashOf(`${hashes.filter(Boolean).toSorted()}`),
    traits: name === invokeList && new Set(tokens).size < tokens.length ? traitsOf(node) : undefined,
    copies: 1,
  };
  const ranks = new Map<number, string>();
  for (const alike of groupedBy(hashes.keys(), (index) => hashes[index]).values())
    for (const [i, index] of alike.entries()) ranks.set(index, `${i + 1}/${alike.length}`);
  return items.flatMap((code, index) => {
    if (!isInline(code)) return [];
    const hash = hashes[index] as number;
    const rank = ranks.get(index) as string;
    const id = name === invokeList ? givenIdOf(node, index) : undefined;
    return {
      code,
      node,
      source: { state: pathOf(node), list: name, index, length: items.length, hash, rank, among, id },
    };
  });
}

/** Machines without an id all have one text, and so do promises that share a wrapper. */
const traitsOf = (node: AnyStateNode): number[][] =>
  invokedBy(node).map((src, i) => {
    const isChild = typeof src !== 'string' && isMachine(src);
    return [
      useOf(node, i),
      hashOf(
        isChild ? `${statesOf(src.root).map(pathOf)} ${functionsIn(src).map((code) => tokenOf(code as object))}` : '',
      ),
    ];
  });

/** Whether the invocation that was found has lost a trait of the recorded one to another invocation. */
function hasTraded({ index, among }: InlineSource, found: InlineSource): boolean {
  const { traits = [] } = found.among ?? {};
  const isTraded = (trait: number, i: number): boolean =>
    traits[found.index]?.[i] !== trait &&
    traits.some((each, other) => each[i] === trait && among?.traits?.[other]?.[i] !== trait);
  return among?.traits?.[index]?.some(isTraded) ?? false;
}

/** Returns the code, or the name in `setup()` that an invocation with the same id now has. */
export function findInline(machine: AnyStateMachine, source: InlineSource): object | string | undefined {
  const inPlace = inlinesOf(machine).byPlace.get(placeOf(source));
  if (inPlace && isAsRecorded(source, inPlace.source)) return inPlace.code;
  const all = inlinesOf(machine).all.filter((each) => isActor(each.source) === isActor(source));
  const named = withId(machine, source);
  if (named) return named;
  const found = source.among ? byEvidence(machine, all, source) : codeByOwnText(all, source);
  // An invocation whose id is gone has been removed, unless its place still has its very text.
  return source.id === undefined || (hashOf(textOf(found)) === source.hash && isDistinctive(found)) ? found : undefined;
}

/** Whether nothing has changed about the code in a place, or around it. That is the usual case, and needs no search. */
const isAsRecorded = ({ hash, id, among }: InlineSource, now: Inline['source']): boolean =>
  hash === now.hash &&
  id === now.id &&
  among?.family === now.among.family &&
  among.branch === now.among.branch &&
  (['tokens', 'branches', 'delays', 'traits'] as const).every((name) => isUnchanged(among[name], now.among[name]));

function withId(machine: AnyStateMachine, { id, state }: InlineSource): object | string | undefined {
  if (id === undefined) return undefined;
  const found = statesOf(machine.root).flatMap((node) =>
    invokedBy(node).flatMap((src, i) => (givenIdOf(node, i) === id ? { src, node } : [])),
  );
  return (found.find(({ node }) => pathOf(node) === state) ?? (found.length === 1 ? found[0] : undefined))?.src;
}

function byEvidence(machine: AnyStateMachine, all: readonly Inline[], source: InlineSource): object | undefined {
  const { tokens, copies, isShared, digest } = source.among as Inline['source']['among'];
  const token = tokens[source.index];
  const alike = [...inlinesOf(machine).all.map(({ code }) => code), ...namedCodeOf(machine)].filter(
    (code) => tokenOf(code) === token,
  );
  const found = inOwnList(all, source);
  if (found && hasTraded(source, found.source)) return undefined;
  // Functions that differ only in their short names have changed places if the list has the same texts as before.
  const isSwapped = found?.source.among.digest === digest && found.source.hash !== source.hash;
  // A function whose text has left its place, but not the machine, was moved and not edited. A minified text proves no such thing.
  const isElsewhere = alike.length >= (isShared ? 1 : copies) && alike.some(isDistinctive);
  const isMoved = found && tokenOf(found.code) !== token && isElsewhere;
  if (found && !isSwapped && !isMoved) return found.code;
  const [sole, ...others] = new Set(alike);
  const isSame = sole && others.length === 0 && (copies === 1 || isShared) && hashOf(textOf(sole)) === source.hash;
  // The same text in another list may be another function of the same factory.
  const isInList = all.some((each) => each.code === sole && isInSameList(each.source, source));
  return isSame && isInList && isDistinctive(sole) ? sole : undefined;
}

const isInSameList = (a: InlineSource, b: InlineSource): boolean => a.state === b.state && a.list === b.list;

function inOwnList(all: readonly Inline[], { state, index, hash, among }: InlineSource): Inline | undefined {
  const { family, branches, branch, delays = [], tokens } = among as Inline['source']['among'];
  const inFamily = all.filter(({ source }) => source.state === state && source.among.family === family);
  const { branches: deployedBranches = [], delays: deployedDelays = [] } = inFamily[0]?.source.among ?? {};
  const ownBranch =
    bySoleToken(branches, deployedBranches, branch) ??
    byElimination(delays, deployedDelays, branch) ??
    byName(branches, deployedBranches, branch);
  const inList = inFamily.filter(({ source }) => source.among.branch === ownBranch);
  const now = inList[0]?.source.among.tokens ?? [];
  const isInline = (token: number): boolean => token > 0;
  const rank = tokens.slice(0, index).filter(isInline).length;
  const unnamed = isInline(tokens[index] as number) ? inList.filter(({ source }) => source.id === undefined) : [];
  const inOrder = unnamed[byOrder(tokens.filter(isInline), now.filter(isInline), rank) ?? -1];
  // If an inline item has become a named one or the reverse, the others may have moved without their texts showing it.
  const hasSameKinds = tokens.every((token, i) => isInline(token) === isInline(now[i] ?? 0));
  const place = hasSameKinds || !isInline(tokens[index] as number) ? byPosition(tokens, now, index) : undefined;
  // Minified functions are much alike, so one that was added could pass for one that was edited. Only the very text proves which it is.
  const hasSameCount = tokens.filter(isInline).length === unnamed.length;
  const isProven = inOrder && (hasSameCount || isDistinctive(inOrder.code) || inOrder.source.hash === hash);
  return isProven ? inOrder : inList.find(({ source }) => source.index === place);
}
