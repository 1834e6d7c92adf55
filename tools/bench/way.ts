/**
 * Traces a message's path from its client to a reader on another node, and reports how long after sending it passes each point.
 *
 * The nodes record the times themselves (waymarks.ts), using a clock that all processes on a machine share. A message is only
 * sent once the previous one has arrived, so every mark in that interval belongs to it.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { unbundled } from '../../test/support/releases.ts';
import { median } from './book.ts';
import type { Passage } from './loadProcess.ts';
import { type OwnRunning, ours, startOurs } from './ours.ts';
import { clusterOf, wayCalled } from './own.ts';
import { delivered, restMs, type Stage, warmed } from './stage.ts';
import type { System } from './systems.ts';

export interface Mark {
  /** Fractional milliseconds since 1970. */
  readonly at: number;
  readonly place: string;
}

/** The median milliseconds to each point, earliest first. A point is omitted unless more than half of the messages pass it. */
export function wayOf(messages: readonly Passage[], marks: readonly Mark[]): readonly (readonly [string, number])[] {
  const inOrder = [...marks].sort((a, b) => a.at - b.at);
  const passed = new Map<string, number[]>();
  let next = 0;
  for (const { sentAt, arrivedAt } of messages) {
    const seen = new Set<string>();
    for (; (inOrder[next]?.at ?? Number.POSITIVE_INFINITY) <= arrivedAt; next++) {
      const { at, place } = inOrder[next] as Mark;
      if (at < sentAt || seen.has(place)) continue;
      seen.add(place);
      const all = passed.get(place);
      if (all) all.push(at - sentAt);
      else passed.set(place, [at - sentAt]);
    }
  }
  return [...passed]
    .filter(([, all]) => all.length > messages.length / 2)
    .map(([place, all]) => [place, median(all)] as const)
    .sort(([, a], [, b]) => a - b);
}

const waymarks = new URL('waymarks.js', import.meta.url).href;
const marksOf = (folder: string, id: number): string => join(folder, `node-${id}.marks.json`);
const marked: System = {
  ...ours,
  start: (folder): Promise<OwnRunning> =>
    startOurs(folder, {
      release: unbundled,
      envOf: (id) => ({ NODE_OPTIONS: `--import=${waymarks}`, WAYMARKS_TO: marksOf(folder, id) }),
    }),
};

export const way = {
  name: 'way',
  words: 'the timeline of one message, from the write to a reader at another node',
  isLong: true,
  systems: [marked],
  run: async (stage: Stage): Promise<void> => {
    const { system, running, wanted, folder, book } = stage;
    const cluster = clusterOf(stage);
    const { leader, others } = await running.endpoints();
    const socket = wayCalled(system, 'socket');
    await warmed(stage, socket);
    const { latencyMs, messages } = await delivered(stage, socket, { ms: wanted.seconds * 1000, pauseMs: restMs });
    await Promise.all(cluster.nodes.map((node) => node.kill('SIGTERM')));
    const nameOf = (port: number): string => {
      if (port === leader.port) return 'the leader';
      return port === others[0]?.port ? "the reader's node" : 'the third node';
    };
    const marks = cluster.nodes.flatMap(({ id, port }) =>
      (JSON.parse(readFileSync(marksOf(folder, id), 'utf8')) as Mark[]).map(({ at, place }) => ({
        at,
        place: `${nameOf(port)} ${place}`,
      })),
    );
    const lines = [...wayOf(messages, marks), ['the reader receives it', latencyMs.p50] as const].map(
      ([place, ms]) => `${ms.toFixed(2).padStart(6)} ms  ${place}`,
    );
    book.verdicts.push({ scenario: 'way', system: system.name, held: true, lines });
  },
};
