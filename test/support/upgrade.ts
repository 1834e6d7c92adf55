/** Clients for a cluster whose nodes run different releases, and the checks to make at the end. */
import * as assert from 'uvu/assert';
import { isDone } from '../history/facts.ts';
import type { Append, Event, Read } from '../history/history.ts';
import { startLoad } from './loadClient.ts';
import { startReading } from './readers.ts';
import { printNote, type RealCluster, untilTrue } from './realCluster.ts';

export interface Clients {
  /** Waits until every running node has served `count` more writes of each kind and `count` more linearizable reads. */
  served(count: number): Promise<void>;
  stop(): Promise<readonly Event[]>;
}

/** These tests spend most of their time starting nodes, so the clients pause to leave them CPU time. */
const thinkMs = 50;

/** Starts three kinds of client: writers that never retry, writers that retry with an idempotency key, and readers. */
export function startClients({ targets, nodes }: RealCluster): Clients {
  const once = startLoad({ targets, connections: 9, name: 'once', thinkMs });
  const byKey = startLoad({ targets, connections: 9, name: 'key', retryByKey: true, thinkMs });
  const reading = startReading(nodes, once, thinkMs);
  return {
    served: async (count) => {
      const lists: readonly (readonly (Append | Read)[])[] = [once.operations, byKey.operations, reading.reads];
      const since = lists.map(({ length }) => length);
      const running = nodes.filter((node) => node.running);
      await untilTrue(`${running.map(({ id }) => id).join(' and ')} to serve all clients`, () =>
        lists.every((list, i) => {
          const done = list.slice(since[i]).filter((each) => each.kind === 'read' || isDone(each));
          return running.every(({ id }) => done.filter(({ node }) => node === id).length >= count);
        }),
      );
    },
    stop: async () => {
      const events = (await Promise.all([once, byKey, reading].map((client) => client.stop()))).flat();
      printNote(
        `${events.length} calls; writes: ${JSON.stringify(once.counts)}, by key: ${JSON.stringify(byKey.counts)}`,
      );
      return events;
    },
  };
}

/**
 * Has an earlier release write the cluster's first message, so that only an operator can upgrade the log format. Then restarts
 * all nodes on the current build.
 */
export async function begunBy(release: string, cluster: RealCluster): Promise<void> {
  for (const next of [release, undefined]) {
    for (const node of cluster.nodes) node.release = next;
    cluster.start();
    await cluster.ready();
    await cluster.leads(Math.max(...cluster.ids));
    if (next === undefined) return;
    assert.is((await cluster.nodes[0]?.post('the first'))?.status, 200);
    for (const node of cluster.nodes) await node.kill('SIGTERM');
  }
}

/** Asserts that no acknowledged write was lost, duplicated or moved, and that no start found a damaged log. */
export async function allIsWell(cluster: RealCluster, events: readonly Event[], starts: number): Promise<void> {
  assert.equal(await cluster.faults(events), []);
  assert.is(await cluster.violations(), 0);
  const opened = cluster.nodes.flatMap((node) => node.logLines()).filter(({ event }) => /^log_(?:re|dam)/.test(event));
  assert.equal(
    opened.map(({ event }) => event),
    Array.from({ length: starts }, () => 'log_recovered'),
  );
}
