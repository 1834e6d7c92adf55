/** XState has no calls for two things that a step needs after a deploy. So the machine is lent what does them, for one transition. */
import type { AnyEventObject, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { spawnChild } from '../xstateVersion.ts';
import { pathOf } from './parts.ts';

/** The type of an action that says that a state is being left. Its `params` is the state's path. */
export const exitMark = 'xstate.left';

export function withExitMarks<R>(states: readonly AnyStateNode[], transition: () => R): R {
  for (const node of states) node.exit.push({ type: exitMark, params: pathOf(node) });
  try {
    return transition();
  } finally {
    for (const node of states) node.exit.pop();
  }
}

/** `transition` gets an event that runs the entry actions and invocations of these states, which must be active. */
export function withEntry<R>(states: readonly AnyStateNode[], transition: (event: AnyEventObject) => R): R {
  // XState remembers a state's transitions for each type of event, so the type says which states it enters.
  const eventType = `xstate.enter.${states.map(pathOf).join()}`;
  const source = states.at(-1) as AnyStateNode;
  const actions = states.flatMap(({ entry, invoke }) => [
    ...entry,
    ...invoke.map((each) => spawnChild(each.src as never, { ...each, syncSnapshot: !!each.onSnapshot } as never)),
  ]);
  source.transitions.set(eventType, [
    { source, eventType, actions, reenter: false } as unknown as AnyTransitionDefinition,
  ]);
  try {
    return transition({ type: eventType });
  } finally {
    source.transitions.delete(eventType);
  }
}
