/** What XState calls the parts of a build. The choices for an operator use these names. */
import type { Build } from './build.ts';
import { type Action, type Code, type Invocation, itemsOf, keyOf, type State } from './program.ts';

export const pathOf = ({ parts }: Build, state: State): string =>
  parts
    .pathOf(state)
    .slice(1)
    .map(({ key }) => key)
    .join('.');

export function stateIdOf(build: Build, state: State): string {
  const [root] = build.parts.pathOf(state);
  return state.id ?? [root!.id ?? '(machine)', pathOf(build, state)].filter(Boolean).join('.');
}

export const invocationIdOf = (build: Build, state: State, invocation: Invocation): string =>
  invocation.id ?? `${state.invoke.indexOf(invocation)}.${stateIdOf(build, state)}`;

const placeName = (index: number, list: string, path: string): string =>
  `number ${index + 1} of ${list} in ${path || 'the machine'}`;

/** The name of an action or an actor, or else its place. An enqueued function has neither. An actor may have several places, of which `invocation` picks one. */
export function nameOf(build: Build, uid: number | undefined, invocation?: number): string | undefined {
  const place = build.parts.placeOf<Code>(uid);
  if (!place || place.part.isEnqueued) return undefined;
  const { part: code, state } = place;
  if (code.form === 'named') return code.name;
  const path = pathOf(build, state);
  const own = state.invoke.findIndex((each) => each.uid === invocation);
  const invoked = own >= 0 ? own : state.invoke.findIndex((each) => each.code === code);
  if (invoked >= 0) return placeName(invoked, 'invoke', path);
  const [list, actions] = namedListsOf(build, state).find(([, each]) => each.includes(code))!;
  return placeName(itemsOf(actions).indexOf(code), list, path);
}

/** A state's lists of actions, each with its name. */
export function namedListsOf(build: Build, state: State): (readonly [string, readonly Action[]])[] {
  return [
    ['entry', state.entry],
    ['exit', state.exit],
    ...state.on.flatMap(({ event, branches }) =>
      branches.map(({ actions }, i) => [`on ${event} ${i}`, actions] as const),
    ),
    ...state.after.map(
      (delay) => [`on xstate.after.${keyOf(delay)}.${stateIdOf(build, state)} 0`, delay.transition.actions] as const,
    ),
    ...state.invoke.flatMap((each) => [
      [`on xstate.done.actor.${invocationIdOf(build, state, each)} 0`, each.onDone.actions] as const,
      [`on xstate.error.actor.${invocationIdOf(build, state, each)} 0`, each.onError.actions] as const,
    ]),
  ];
}
