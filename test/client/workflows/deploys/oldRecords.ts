/** Builds the records that 0.10.0 would have stored. They say less about the machine, and lack every whole value that has a hole. */
import type { Actor, Effect, InlineSource, Instance, Source } from '../../../../client/workflows/instance.ts';
import type { StepRecord } from '../../../../client/workflows/messages.ts';
import { hasHole } from '../../../../client/workflows/values.ts';

/** Such a record does not know its place in the stream, so no reader begins at it. */
export function asOldRecord({ count, state, status, tasks }: StepRecord, instance: Instance): StepRecord {
  const actors = instance.actors.map((actor) => ({
    ...asOldWork(actor),
    isCrowded: undefined,
    effects: actor.effects.map(asOldWork),
  }));
  return { count, state, status, tasks, instance: { ...instance, actors, holes: undefined } };
}

function asOldWork<Work extends Actor | Effect>(work: Work): Work {
  if ('kind' in work && work.kind === 'timer') return { ...work, after: undefined };
  return { ...work, src: asOldSource(work.src), invoked: undefined };
}

function asOldSource(source: Source): Source {
  if (hasHole(source)) return { $: 'unstored' };
  if (typeof source === 'string') return source;
  const { id: _, among, ...place } = source as InlineSource;
  // An actor that a state invokes twice is recorded in its first place.
  const first =
    among?.isShared && place.list === 'invoke' ? among.tokens.indexOf(among.tokens[place.index]!) : place.index;
  return first === place.index ? place : { ...place, index: first, rank: place.rank.replace(/^\d+/, '1') };
}
