/** Clients that make linearizable reads continuously and record the results. */
import { Agent } from 'node:http';
import type { Read } from '../history/history.ts';
import { messagesIn } from '../history/messages.ts';
import { type Load, newClient, now } from './loadClient.ts';
import { pause, type RealNode } from './realCluster.ts';

export interface Reading {
  /** The successful reads so far. */
  readonly reads: readonly Read[];
  stop(): Promise<readonly Read[]>;
}

/**
 * Runs three readers per node until the load stops. They read the newest message known to exist. Failed reads are not recorded.
 */
export function startReading(
  nodes: readonly RealNode[],
  load: Load,
  thinkMs = 5,
  mayGoOn?: () => Promise<void>,
): Reading {
  const reads: Read[] = [];
  const reader = async (node: RealNode): Promise<void> => {
    const client = newClient();
    const agent = new Agent({ keepAlive: true });
    while (!load.isOver) {
      const afterId = Math.max(0, load.newestId - 1);
      const beganAt = now();
      try {
        const answer = await node.call(`/messages?consistency=linearizable&timeout=2000&limit=1&after=${afterId}`, {
          headers: { Accept: 'application/x-ndjson' },
          withinMs: 10_000,
          agent,
        });
        if (answer.status === 200) {
          const shown = messagesIn(answer.body);
          reads.push({
            kind: 'read',
            client,
            node: node.id,
            beganAt,
            endedAt: now(),
            linearizable: true,
            afterId,
            shown,
            complete: shown.length === 0,
          });
        }
      } catch {
        // A failed read returned nothing, so there is nothing to check.
      }
      await pause(thinkMs);
      await mayGoOn?.();
    }
    agent.destroy();
  };
  const readers = nodes.flatMap((node) => [reader(node), reader(node), reader(node)]);
  return {
    reads,
    stop: async () => {
      await Promise.all(readers);
      return reads;
    },
  };
}
