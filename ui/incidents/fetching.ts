/** Fetches `GET /incidents`, for the incidents page and for the overview. */
import { effect } from '@preact/signals';
import type { Waits } from '../../api/incidentShapes.ts';
import type { RouteQuery } from '../../client/wire.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { call } from '../api.ts';
import { isLive, state } from '../live.ts';
import type { Polling } from '../usePolled.ts';

/** The delay before we ask about a new event, so that the peers have noticed it too. */
const newsMs = 1500;

export const fetchIncidents = (query: RouteQuery<'GET /incidents'>) =>
  call('GET /incidents', { query, timeoutMs: 10_000 });

/** Nodes that did not respond are absent. Null means that the node had no writes. */
export type WriteWaits = ReadonlyMap<NodeId, Waits | null>;

export async function fetchWriteWaits(): Promise<WriteWaits> {
  const view = await fetchIncidents({ since: '10s' }).catch(() => null);
  const heard = view?.nodes.filter(({ since }) => since !== null) ?? [];
  return new Map(
    heard.map(({ id, slices }) => [id, slices.findLast(({ writes }) => writes.max_ms !== null)?.writes ?? null]),
  );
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
