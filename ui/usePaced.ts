import { actionCount } from './actions.tsx';
import { type Polled, usePolled } from './usePolled.ts';

/** An open page keeps the node busy for at most about a fifth of the time. */
const pausePerMs = 4;

/** It asks again at once after each action, and when one of `inputs` changes. */
export function usePaced<T>(
  ask: (signal: AbortSignal, before?: T) => Promise<T>,
  minPauseMs: number,
  inputs: readonly unknown[] = [],
): Polled<T> {
  const pauseMs = (_: T, tookMs: number): number => Math.max(minPauseMs, pausePerMs * tookMs);
  return usePolled(ask, { pauseMs, inputs: [actionCount.value, ...inputs] });
}
