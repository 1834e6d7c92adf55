/** Fetches `GET /incidents`, for the incidents page and for the overview. */
import { effect } from '@preact/signals';
import { basePath } from '../basePath.ts';
import { isLive, state } from '../live.ts';
import type { Polling } from '../usePolled.ts';

/** A paused node accepts a request and never answers it. */
const timeoutMs = 10_000;
/** The delay before we ask about a new event, so that the peers have noticed it too. */
const newsMs = 1500;

/** Resolves with the response's JSON, which is not validated yet. Rejects with the node's reason, if it gave one. */
export async function fetchIncidents(query: string): Promise<unknown> {
  const response = await fetch(`${basePath}/incidents?${query}`, { signal: AbortSignal.timeout(timeoutMs) });
  if (response.ok) return response.json();
  const { error, detail } = (await response.json().catch(() => null)) ?? {};
  throw new Error([error ?? `HTTP ${response.status}`, detail].filter(Boolean).join(': '));
}

/** An event in the feed, or a change of its connection, shortens the pause between requests. */
export const incidentPolling: Polling<unknown> = {
  retryMs: 3000,
  onNews: (hurry) =>
    effect(() => {
      void [state.events.value, isLive.value];
      hurry(newsMs);
    }),
};
