/** The delays of a machine's states, and the names that XState gives their timers. Pure. */
import type { AnyStateNode } from 'xstate';
import type { Effect, Timer } from '../instance.ts';
import { effectOf, pathOf } from './parts.ts';

export const delayPrefix = 'xstate.after.';

export const isDelay = (effect: Effect): effect is Timer =>
  effect.kind === 'timer' && effect.name.startsWith(delayPrefix);

export const nameOf = (node: AnyStateNode, delay: string): string => `${delayPrefix}${delay}.${node.id}`;

const delays = new WeakMap<AnyStateNode, Readonly<Record<string, number>>>();

/** A state's delays, each with a token for what it does. */
export function delaysOf(node: AnyStateNode): Readonly<Record<string, number>> {
  const found =
    delays.get(node) ??
    Object.fromEntries(node.after.map(({ delay, eventType }) => [delay, effectOf(node.transitions.get(eventType))]));
  delays.set(node, found);
  return found;
}

export function asDelayOf(node: AnyStateNode, delay: string, timer: Timer): Timer {
  const name = nameOf(node, delay);
  const after = { state: pathOf(node), delay, all: delaysOf(node) };
  return { ...timer, name, type: name, event: { type: name }, after, isForeign: undefined };
}

/** Which of a state's deployed delays a pending one is. */
export interface Match {
  readonly found?: string | undefined;
  /** If none was found, the delays that it could be. Without any, it is gone. */
  readonly candidates: readonly string[];
}
