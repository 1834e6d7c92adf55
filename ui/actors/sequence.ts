/**
 * Builds the list of an actor's events on one node, in the order in which the actor handled them. Pure.
 *
 * Like a snapshot, the list has the state changes, and only the last occurrence of each other kind of event. Otherwise heartbeats
 * would push the last election and the last message out of sight within seconds. Clocks decide nothing: many events share a
 * millisecond.
 */
import type { ActorView } from '../../actors/observation.ts';
import type { Change } from './drawing.ts';

export interface Step {
  readonly key: string;
  readonly number: number;
  readonly wallMs: number;
  readonly event: string;
  readonly sender?: string | null;
  readonly change?: Change;
}
export interface Sequence {
  /** The number of events that the actor had handled in the latest snapshot. */
  readonly handled: number;
  /** Oldest first. */
  readonly steps: readonly Step[];
}
export const noSequence: Sequence = { handled: 0, steps: [] };

const maxSteps = 100;

export function withSnapshot({ handled, steps }: Sequence, { events, last, changes = [] }: ActorView): Sequence {
  // The numbers start again when the node restarts.
  const seen = events < handled ? 0 : handled;
  const added = new Map<string, Step>();
  const add = ({ number, wallMs, event }: Change | ActorView['last'][number], details: Partial<Step>): void => {
    const key = `${number} ${wallMs} ${event}`;
    if (number > seen) added.set(key, { key, number, wallMs, event, ...details });
  };
  for (const one of last) add(one, { sender: one.from });
  for (const change of changes) add(change, { change });
  const ordered = [...added.values()].sort((a, b) => a.number - b.number);
  const isRepeated = (old: Step): boolean =>
    ordered.some(({ event, sender }) => event === old.event && sender === old.sender);
  const kept = steps.filter((old) => old.change || !isRepeated(old));
  return { handled: events, steps: [...kept, ...ordered].slice(-maxSteps) };
}
