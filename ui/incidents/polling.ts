/** Fetches `GET /incidents` repeatedly, for the incidents page and for the overview. */
import { effect } from '@preact/signals';
import { basePath } from '../basePath.ts';
import { isLive, state } from '../live.ts';

/** A paused node accepts a request and never answers it. */
const timeoutMs = 10_000;
/** The delay before we repeat a failed request. */
export const retryMs = 3000;
/** The delay before we ask about a new event, so that the peers have noticed it too. */
const newsMs = 1500;

/** Resolves with the response's JSON, which is not validated yet. Rejects with the node's reason, if it gave one. */
export async function fetchIncidents(query: string): Promise<unknown> {
  const response = await fetch(`${basePath}/incidents?${query}`, { signal: AbortSignal.timeout(timeoutMs) });
  if (response.ok) return response.json();
  const { error, detail } = (await response.json().catch(() => null)) ?? {};
  throw new Error([error ?? `HTTP ${response.status}`, detail].filter(Boolean).join(': '));
}

/**
 * Calls `ask` now, and again after the pause that it returns, until it returns null or the returned function is called. An event
 * in the feed, or a change of its connection, shortens the pause. A hidden page does not ask.
 */
export function poll(ask: (isWanted: () => boolean) => Promise<number | null>): () => void {
  let dueAt = 0;
  let isAsking = false;
  let isOver = false;
  const look = async (): Promise<void> => {
    if (isOver || isAsking || document.hidden || Date.now() < dueAt) return;
    [isAsking, dueAt] = [true, Number.POSITIVE_INFINITY];
    const pauseMs = await ask(() => !isOver);
    isAsking = false;
    if (pauseMs === null) isOver = true;
    else dueAt = Math.min(dueAt, Date.now() + pauseMs);
  };
  const stopNews = effect(() => {
    void [state.events.value, isLive.value];
    dueAt = Math.min(dueAt, Date.now() + newsMs);
  });
  const timer = setInterval(look, 250);
  queueMicrotask(look); // The caller may be an effect, which must not subscribe to what `ask` reads.
  return () => {
    isOver = true;
    clearInterval(timer);
    stopNews();
  };
}
