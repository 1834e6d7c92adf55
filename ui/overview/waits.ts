/** How long writes take, as clients of each node have it: of the newest second with writes, if that is not long ago. */

import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { NodeId } from '../../actors/protocol/epoch.ts';
import type { IncidentsView, Waits } from '../../http/incidents/view.ts';
import { basePath } from '../basePath.ts';
import { isLive } from '../live.ts';

const askEveryMs = 3000;

/** A node that did not answer is not in it; null: nobody wrote there. */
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
