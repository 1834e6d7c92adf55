/**
 * Keeps the size of a record linear. Pure.
 *
 * Pending work describes the list in which it stood, so that it can be found after a deploy (matching/). In memory, the work of one list
 * shares that description, but JSON would repeat it. So a record has each long list once, in `sharedLists`, and the work refers to it.
 */

import { asRecord, hasIdentity } from '../../protocol/unknown.ts';
import type { Actor, Effect, Instance } from './instance.ts';

/** An instance as its record holds it. */
export interface StoredInstance extends Instance {
  readonly sharedLists?: readonly unknown[];
}

type Work = Actor | Effect;
type Fields = Readonly<Record<string, unknown>>;

/** A list of up to this length stays with its work. */
const maxOwnLength = 32;

const isLong = (list: unknown): boolean =>
  typeof list === 'object' && list !== null && (Array.isArray(list) ? list : Object.keys(list)).length > maxOwnLength;

const mapFields = (fields: Fields, change: (value: unknown) => unknown): Fields =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, change(value)]));

const mapWork = (actors: readonly Actor[], change: (work: Fields) => Fields): Actor[] =>
  actors.map((actor) => change({ ...actor, effects: actor.effects.map((effect) => change({ ...effect })) }) as never);

// --------------------------------------------------------------------------------------------------------- writing

export function withSharedLists(instance: Instance): StoredInstance {
  if (!instance.actors.some((actor) => hasLongList(actor) || actor.effects.some(hasLongList))) return instance;
  const places = new Map<unknown, number>();
  const needsReference = (value: unknown): boolean => places.has(value) || isLong(value);
  const referenceTo = (list: unknown): unknown => {
    if (!needsReference(list)) return list;
    if (!places.has(list)) places.set(list, places.size);
    return { list: places.get(list) };
  };
  /** Moves a description that has long lists to the field `shared`. */
  const sharing = (holder: Fields, name: string): Fields => {
    const { [name]: description, ...rest } = holder;
    const isShared = Object.values(asRecord(description)).some(needsReference);
    return isShared ? { ...rest, shared: mapFields(description as Fields, referenceTo) } : holder;
  };
  const actors = mapWork(instance.actors, (work) => {
    if (work.kind === 'timer') {
      const { all, ...after } = asRecord(work.after);
      return needsReference(all) ? { ...work, after: { ...after, shared: referenceTo(all) } } : work;
    }
    const src = asRecord(work.src).among ? sharing(work.src as Fields, 'among') : work.src;
    return { ...sharing(work, 'invoked'), src };
  });
  return places.size === 0 ? instance : { ...instance, actors, sharedLists: [...places.keys()] };
}

function hasLongList(work: Work): boolean {
  if ('kind' in work && work.kind === 'timer') return isLong(work.after?.all);
  if ('invoked' in work && isLong(work.invoked?.tokens)) return true;
  const among = typeof work.src === 'string' ? undefined : asRecord(work.src).among;
  return hasIdentity(among) && (isLong(asRecord(among).tokens) || isLong(asRecord(among).branches));
}

// --------------------------------------------------------------------------------------------------------- reading

/** If stored work has both a description and a reference, the reference is out of date. */
export function withOwnLists(stored: StoredInstance): Instance {
  if (!stored.sharedLists) return stored;
  const { sharedLists, ...instance } = stored;
  const listAt = (value: unknown): unknown => {
    const { list } = asRecord(value);
    return typeof list === 'number' ? (sharedLists[list] ?? value) : value;
  };
  const actors = mapWork(instance.actors, ({ shared, ...work }) => {
    if (work.kind === 'timer') {
      const { shared: all, ...after } = asRecord(work.after);
      return all ? { ...work, after: { ...after, all: listAt(all) } } : work;
    }
    const { shared: among, ...src } = typeof work.src === 'string' ? ({} as Fields) : asRecord(work.src);
    return {
      ...work,
      ...(among ? { src: { ...src, among: mapFields(asRecord(among), listAt) } } : {}),
      ...(shared && work.isInvoked && !work.invoked ? { invoked: mapFields(shared as Fields, listAt) } : {}),
    };
  });
  return { ...instance, actors };
}
