/** The write latency that each node's clients see, from the latest second with writes within the last ten. */

import type { IncidentsView, Waits } from '../../diagnosis/incidents/view.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { basePath } from '../basePath.ts';
import { isLive } from '../live.ts';
import { usePolled } from '../usePolled.ts';

/** Nodes that did not respond are absent. Null means that the node had no writes. */
type WriteWaits = ReadonlyMap<NodeId, Waits | null>;

async function ask(_: AbortSignal, before: WriteWaits = new Map()): Promise<WriteWaits> {
  if (!isLive.peek()) return before;
  const view = await fetch(`${basePath}/incidents?since=10s`)
    .then((response): Promise<IncidentsView> | null => (response.ok ? response.json() : null))
    .catch(() => null);
  const heard = view?.nodes.filter(({ since }) => since !== null) ?? [];
  return new Map(
    heard.map(({ id, slices }) => [id, slices.findLast(({ writes }) => writes.max_ms !== null)?.writes ?? null]),
  );
}

export const useWriteWaits = (): WriteWaits =>
  usePolled(ask, { pauseMs: () => 3000, inputs: [isLive.value] }).value ?? new Map();
