/** Clients for a cluster whose nodes run different releases, and the checks to make at the end. */
import { statSync } from 'node:fs';
import * as assert from 'uvu/assert';
import type { IncidentsView } from '../../api/incidentShapes.ts';
import { isDone } from '../history/facts.ts';
import type { Append, Event, Read } from '../history/history.ts';
import { LiveClient } from './liveClient.ts';
import { startLoad } from './loadClient.ts';
import { startReading } from './readers.ts';
import { printNote, type RealCluster, type RealNode, untilTrue } from './realCluster.ts';
import { ok } from './wholeReads.ts';

export interface Clients {
  /** Waits until every running node has served `count` more writes of each kind and `count` more linearizable reads. */
  served(count: number, running?: readonly RealNode[]): Promise<void>;
  stop(): Promise<readonly Event[]>;
}

/** Each client pauses this long after a call, however slow the nodes are. */
const thinkMs = 50;

/** Lets the clients rest during a step that their load would only slow down. */
export class Breaks {
  #ended: Promise<unknown> | undefined;

  readonly mayGoOn = async (): Promise<void> => {
    await this.#ended;
  };

  during<T>(step: Promise<T>): Promise<T> {
    this.#ended = step.catch(() => {});
    return step;
  }

  /** The clients rest only while Node.js loads the program. The node recovers its log and catches up under load. */
  start(node: RealNode): Promise<void> {
    const { size } = statSync(node.logFile);
    node.start();
    return this.during(
      untilTrue(`${node.id} to log its start`, () => !node.running || statSync(node.logFile).size > size),
    );
  }
}

/** Starts three kinds of client: writers that never retry, writers that retry with an idempotency key, and readers. */
export function startClients({ targets, nodes }: RealCluster, mayGoOn?: Breaks['mayGoOn']): Clients {
  const once = startLoad({ targets, connections: 9, name: 'once', thinkMs, mayGoOn });
  const byKey = startLoad({ targets, connections: 9, name: 'key', retryByKey: true, thinkMs, mayGoOn });
  const reading = startReading(nodes, once, thinkMs, mayGoOn);
  return {
    served: async (count, running = nodes.filter((node) => node.running)) => {
      const lists: readonly (readonly (Append | Read)[])[] = [once.operations, byKey.operations, reading.reads];
      const since = lists.map(({ length }) => length);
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

/** The cluster's log format, according to this node. */
export const agreedFormat = async (node: RealNode): Promise<number> =>
  ((await node.call('/cluster')).json.format as { readonly agreed: number }).agreed;

/** Waits until this node's dashboard shows all nodes. */
export async function showsAll(port: number): Promise<void> {
  const page = (await new LiveClient(port).opened()).want();
  const shown = (): readonly number[] => page.ticks.flatMap(({ views }) => views.map(({ view }) => view.node));
  await page.hears('all nodes', () => new Set(shown()).size === 3);
  page.hangUp();
}

/** Waits until all nodes, whatever their release, report the given number of starts for each of them. */
export async function remembersStarts({ nodes }: RealCluster, starts: ReadonlyMap<number, number>): Promise<void> {
  const remembers = (node: RealNode): Promise<void> =>
    untilTrue(`${node.id} to report all starts`, async () => {
      const answer = node.call('/incidents').catch((error) => {
        throw new Error(`/incidents has failed at node ${node.id} (${node.release ?? 'this build'}): ${error}`);
      });
      const histories = ((await ok(answer)).json as unknown as IncidentsView).nodes;
      const eventsOf = (id: number) => histories.find((history) => history.id === id)?.events ?? [];
      return nodes.every(({ id }) => eventsOf(id).filter(({ kind }) => kind === 'started').length === starts.get(id));
    });
  await Promise.all(nodes.map(remembers));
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

/** The values of a short stream as this node has them. Unlike the default read, this one needs no leader. */
export const localValuesOf = async (node: RealNode, stream: string): Promise<unknown> =>
  (await ok(node.call(`/v1/stream/${stream}?consistency=session`))).json;

/** Waits for /health/ready. Unlike /health, that also waits for the raise of an old log. */
export const becomesReady = (node: RealNode): Promise<void> =>
  untilTrue(`${node.id} to be ready`, async () => (await node.call('/health/ready')).status === 200);
