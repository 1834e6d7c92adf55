/**
 * Completes a record that lacks values, with those of a *replay*: the instance as the deployed machine computes it from the same events. The
 * record decides all that it holds. If the replay does not prove a missing value, the instance waits. Pure.
 */

import { asRecord } from '../../protocol/unknown.ts';
import { holeOf, isService } from './holes.ts';
import {
  type Actor,
  type Effect,
  type Hole,
  type Instance,
  lacksWholeValues,
  liveValues,
  machineStatusOf,
} from './instance.ts';
import { byOrder, byPosition } from './matching/lists.ts';
import { isDistinctive } from './matching/texts.ts';
import { mismatch } from './mismatch.ts';
import { isUnstored, type Stored, unstoredOf } from './values.ts';

export interface Replay {
  /** The instance at the previous record, and after the events since then. */
  readonly before: Instance | null;
  readonly after: Instance | null;
  /** Whether some function of the deployed machine contains the text of this hole. */
  hasText(hole: Hole): boolean;
}

const advice = 'such an instance needs the machine that it began with, and guards and assignments that are pure';

export const completed = (recorded: Instance, replay: Replay): Instance =>
  lacksWholeValues(recorded) ? withWholeValues(recorded, replay.after) : withHolesFilled(recorded, replay);

const outlineOf = (instance: Instance | null): string =>
  JSON.stringify(
    instance && [
      machineStatusOf(instance),
      instance.actors.map(({ state, effects }) => [state, effects.map(({ id }) => id)]),
    ],
  );

// ----------------------------------------------------------------------------------------------------------- holes

function withHolesFilled(recorded: Instance, replay: Replay): Instance {
  const { before, after } = replay;
  const carried = before?.[liveValues] ?? new Map<string, unknown>();
  const fresh = [...(after?.[liveValues] ?? [])].flatMap(([id, value]) =>
    carried.has(id) ? [] : { value, hole: after?.holes?.[id] as Hole },
  );
  // If an earlier record lacked whole values, their holes are among those carried, although no record has listed them.
  const holes = Object.entries(recorded.holes ?? {});
  const added = holes.filter(([id]) => !carried.has(id));
  const isCode = (hole: Hole): boolean => hole.length !== undefined;
  const isSameStep = outlineOf(recorded) === outlineOf(after);

  const values = new Map<string, unknown>();
  for (const [id, hole] of holes) {
    const peers = added.filter(([, other]) => isCode(other) === isCode(hole));
    const candidates = fresh.filter((each) => isCode(each.hole) === isCode(hole));
    const found = carried.has(id)
      ? { value: carried.get(id), hole: holeOf(carried.get(id)) }
      : candidates[placeOf(peers, id, candidates, isSameStep) ?? -1];
    // A function with another text has been edited, unless the machine still has the recorded one, and has chosen differently.
    const mayDiffer = (): boolean =>
      isCode(hole) ? carried.has(id) || !replay.hasText(hole) : isService(found?.value);
    if (!found || (found.hole.check !== hole.check && !mayDiffer()))
      throw mismatch(
        `the instance has ${hole.what} that cannot be stored, so its events were taken again, but event ${recorded.count} no longer leads to the same one`,
        isCode(hole) ? advice : `${advice}. Classes that are in the option \`classes\` need none of that`,
      );
    values.set(id, found.value);
  }
  return { ...recorded, [liveValues]: values };
}

function placeOf(
  peers: readonly (readonly [string, Hole])[],
  id: string,
  candidates: readonly { readonly value: unknown; readonly hole: Hole }[],
  isSameStep: boolean,
): number | undefined {
  const before = peers.map(([, { check }]) => check);
  const now = candidates.map(({ hole }) => hole.check);
  const index = peers.findIndex(([other]) => other === id);
  const inOrder = byOrder(before, now, index);
  const found = candidates[inOrder ?? -1];
  // Minified functions are much alike, so one that was added could pass for one that was edited.
  if (before.length !== now.length && found?.hole.length !== undefined && !isDistinctive(found.value)) return undefined;
  return inOrder ?? (isSameStep ? byPosition(before, now, index) : undefined);
}

// ---------------------------------------------------------------------------------------------------- whole values

/** A record lacks whole values if they are too large for it. One without `holes` also lacks those that have a hole. */
function withWholeValues(recorded: Instance, replayed: Instance | null): Instance {
  const differs = (what: string): Error =>
    mismatch(
      `the instance has a value that cannot be stored, so its events were taken again, but event ${recorded.count} ${what}`,
      advice,
    );
  if (!replayed || outlineOf(replayed) !== outlineOf(recorded))
    throw differs(
      `led to ${outlineOf(replayed).slice(0, 200)} instead of the recorded ${outlineOf(recorded).slice(0, 200)}`,
    );

  const filled = (stored: Stored, computed: Stored): Stored => {
    if (!isUnstored(stored)) return stored;
    if (asRecord(stored).check !== undefined && asRecord(stored).check !== unstoredOf(computed).check)
      throw differs('led to another value');
    return computed;
  };
  const effectOf = (effect: Effect, computed: Effect): Effect => {
    if (effect.kind !== computed.kind || (effect.kind === 'action' && effect.name !== computed.name))
      throw differs('led to other tasks');
    const fields = (['src', 'event', 'params', 'input'] as const).map((name) => {
      const [stored, own] = [effect, computed].map((each) => Reflect.get(each, name));
      // A record that is too large leaves some out.
      return [name, stored === undefined ? own : filled(stored, own)];
    });
    const context = effect.kind === 'action' && { context: (computed as typeof effect).context };
    return { ...effect, ...Object.fromEntries(fields), ...context };
  };
  const actorOf = (actor: Actor, computed: Actor): Actor => {
    const effects = actor.effects.map((effect, i) => effectOf(effect, computed.effects[i] as Effect));
    const hasContext = !isUnstored(actor.context);
    // An action's context is a patch to its actor's, so the two must come from the same side.
    const keepsPatch = (effect: Effect): boolean =>
      hasContext && !isUnstored(asRecord(Reflect.get(effect, 'context')).set);
    return {
      ...actor,
      src: filled(actor.src, computed.src),
      context: filled(actor.context, computed.context),
      output: filled(actor.output, computed.output),
      effects: effects.map((effect, i) => {
        const own = actor.effects[i] as Effect;
        return own.kind === 'action' && keepsPatch(own) ? { ...effect, context: own.context } : effect;
      }) as Effect[],
    };
  };
  return { ...replayed, actors: recorded.actors.map((actor, i) => actorOf(actor, replayed.actors[i] as Actor)) };
}
