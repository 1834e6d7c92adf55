/** The write latency that each node's clients see, from the latest second with writes within the last ten. */

import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { NodeId } from '../../actors/protocol/epoch.ts';
import type { IncidentsView, Waits } from '../../http/incidents/view.ts';
import { basePath } from '../basePath.ts';
import { isLive } from '../live.ts';

const askEveryMs = 3000;

/** Nodes that did not respond are absent. Null means that the node had no writes. */
export const writeWaits = signal<ReadonlyMap<NodeId, Waits | null>>(new Map());

async function ask(): Promise<void> {
  if (!isLive.peek() || document.hidden) return;
  const said = await fetch(`${basePath}/incidents?since=10s`)
    .then((response): Promise<IncidentsView> | null => (response.ok ? response.json() : null))
    .catch(() => null);
  const heard = said?.nodes.filter(({ since }) => since !== null) ?? [];
  writeWaits.value = new Map(
    heard.map(({ id, slices }) => [id, slices.findLast(({ writes }) => writes.max_ms !== null)?.writes ?? null]),
  );
}

export function useWriteWaits(): void {
  useEffect(() => {
    const stop = isLive.subscribe(() => void ask());
    const timer = setInterval(ask, askEveryMs);
    return () => {
      stop();
      clearInterval(timer);
    };
  }, []);
}
