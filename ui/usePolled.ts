/** Keeps a component's data up to date by asking the node again and again. */
import { signal } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';

/** The newest response and its time. If the latest call failed, there is an `error`, and the response is old. */
export type Polled<T> = { readonly value?: T; readonly atMs?: number; readonly error?: Error & { code?: string } };

export interface Polling<T> {
  /** The pause after a response. Default: Infinity, so it asks only once. */
  readonly pauseMs?: (value: T, tookMs: number) => number;
  /** The pause after a failure. Default: 2,000 ms. */
  readonly retryMs?: number;
  /** When one of these changes, it cancels the pending call and asks at once. */
  readonly inputs?: readonly unknown[];
  /** Subscribes to news, after which it asks again within the given time. Returns the function that unsubscribes. */
  readonly onNews?: (hurry: (withinMs: number) => void) => () => void;
}

/** Calls never overlap, and a hidden page makes only the first one. `ask` gets the previous response. */
export function usePolled<T>(
  ask: (signal: AbortSignal, before: T | undefined) => Promise<T>,
  { pauseMs = () => Infinity, retryMs = 2000, inputs = [], onNews }: Polling<T> = {},
): Polled<T> {
  const [polled, setPolled] = useState<Polled<T>>({});
  const latest = useRef({ ask, polled });
  latest.current = { ask, polled };
  useEffect(() => {
    const leaving = new AbortController();
    let [dueAt, isAsking] = [Infinity, false];
    let timer: ReturnType<typeof setTimeout> | undefined;
    const hurry = (withinMs: number): void => {
      dueAt = Math.min(dueAt, Date.now() + withinMs);
      clearTimeout(timer);
      if (isAsking || dueAt === Infinity) return;
      timer = setTimeout(
        () => (document.hidden ? hurry(0) : refresh()),
        Math.max(dueAt - Date.now(), document.hidden ? 250 : 0),
      );
    };
    const refresh = async (): Promise<void> => {
      [dueAt, isAsking] = [Infinity, true];
      const { ask, polled } = latest.current;
      const beganAt = performance.now();
      const next: Polled<T> = await ask(leaving.signal, polled.value).then(
        (value) => ({ value, atMs: Date.now() }),
        (error) => ({ ...polled, error }),
      );
      if (leaving.signal.aborted) return;
      isAsking = false;
      setPolled(next);
      hurry(next.error ? retryMs : pauseMs(next.value as T, performance.now() - beganAt));
    };
    const { error, ...answer } = latest.current.polled;
    if (error) setPolled(answer); // It was about the previous inputs.
    const unsubscribe = onNews?.(hurry);
    clearTimeout(timer);
    void refresh();
    return () => {
      leaving.abort();
      clearTimeout(timer);
      unsubscribe?.();
    };
  }, inputs);
  return polled;
}

/** Whether the code for a part of a page has failed to load. The page then says so above its other parts. */
export const isPartMissing = signal(false);
export function notePartMissing(): undefined {
  isPartMissing.value = true;
}

/** Loads a part that the first view can do without. */
export const useLoaded = <T>(isNeeded: boolean, load: () => Promise<T>): T | undefined =>
  usePolled(async () => (isNeeded ? load().catch(notePartMissing) : undefined), { inputs: [isNeeded] }).value;
