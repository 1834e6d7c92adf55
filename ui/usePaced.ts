/** Polling for reads that take long in a large log. */
import { useRef } from 'preact/hooks';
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
  const tookMs = useRef(0);
  return usePolled<T>(
    async (signal, before) => {
      const beganAt = performance.now();
      const answer = await ask(signal, before);
      tookMs.current = performance.now() - beganAt;
      return answer;
    },
    { pauseMs: () => Math.max(minPauseMs, pausePerMs * tookMs.current), inputs: [actionCount.value, ...inputs] },
  );
}
