/**
 * Measures what clients notice of a membership change (joint consensus): the longest gap in acknowledged writes. The same run
 * measures a leadership transfer and a quiet period for comparison. Five nodes run and all replicate the log. Between changes the
 * voters are 3, 4 and 5. Clients connect to node 4, which is always a voter.
 */
import type { RealCluster } from '../../test/support/realCluster.ts';
import { median, type Row } from './book.ts';
import type { EngineJob } from './engine.ts';
import { LoadProcess } from './load.ts';
import { ours } from './ours.ts';
import { clusterOf, VerdictBuilder } from './own.ts';
import { pause, type Scenario, type Stage, textBytes, times, words } from './stage.ts';

const usual = [3, 4, 5];
const changes: readonly { readonly id: string; readonly name: string; readonly voters: readonly number[] }[] = [
  { id: 'follower', name: 'a follower is replaced', voters: [2, 4, 5] },
  { id: 'leader', name: 'the leader leaves', voters: [2, 3, 4] },
  { id: 'five', name: 'three voters become five', voters: [1, 2, 3, 4, 5] },
];
/** How long to keep measuring after a change. The preferred leader regains leadership two seconds after it has caught up. */
const afterMs = 4_000;
const mostMs = 200;
const triesMax = 100;

/** Changes the voters, with retries. The leader refuses until the new voters have been nearly caught up for a while. */
async function vote(cluster: RealCluster, voters: readonly number[]): Promise<void> {
  for (let tries = 1; ; tries++) {
    const call = { method: 'PATCH', body: JSON.stringify({ voters }), headers: { 'Content-Type': 'application/json' } };
    const answer = await cluster
      .node(4)
      .call('/cluster', call)
      .catch((error: Error) => error);
    if (!(answer instanceof Error) && answer.status === 200) return;
    if (tries === triesMax) {
      const why = answer instanceof Error ? answer.message : answer.body;
      throw new Error(`could not change the voters to ${voters.join(', ')}: ${why}`);
    }
    await pause(200);
  }
}

async function measure(stage: Stage): Promise<void> {
  const { system, wanted, book, say } = stage;
  const cluster = clusterOf(stage);
  for (const id of [4, 5]) (await cluster.join(id)).start();
  await vote(cluster, usual);
  await cluster.leads(5);
  const at = [{ host: '127.0.0.1', port: cluster.node(4).port }];
  const job: EngineJob = { at, clients: 9, window: 8, batch: 1, bytes: textBytes, rate: 1_000 };
  const load = await LoadProcess.start(system.name, 'http', job);
  const gaps = new Map<string, number[]>();
  const gapOf = async (id: string, name: string, act: () => Promise<void>): Promise<void> => {
    await load.mark();
    await act();
    await pause(afterMs);
    const { longestGapMs } = await load.look();
    const row: Row = { id: `voters-${id}`, scenario: 'voters', words: `${name}: longest gap`, unit: 'ms', best: 'low' };
    book.add(row, system.name, longestGapMs);
    gaps.set(name, [...(gaps.get(name) ?? []), longestGapMs]);
    say(`    ${name}: longest gap ${words(longestGapMs)} ms`);
  };
  try {
    await pause(wanted.warmMs);
    for (const _ of times(wanted.rounds)) {
      await gapOf('calm', 'no change', () => pause(0));
      for (const { id, name, voters } of changes) {
        await gapOf(id, name, () => vote(cluster, voters));
        await gapOf(`${id}-back`, `${name}, and back`, async () => {
          await vote(cluster, usual);
          await cluster.leads(5);
        });
      }
      await gapOf('handover', 'the leader stops and transfers leadership', async () => {
        await cluster.kill(5, 'SIGTERM');
      });
      cluster.node(5).start();
      await cluster.leads(5);
      await pause(afterMs);
    }
  } finally {
    await load.end();
  }
  const judge = new VerdictBuilder();
  for (const [name, found] of gaps)
    judge.look(median(found) < mostMs, `${name}: ${words(median(found))} ms, at worst ${words(Math.max(...found))} ms`);
  book.verdicts.push(judge.verdict('voters', system.name));
}

export const voters: Scenario = {
  name: 'voters',
  words:
    'membership changes under steady load: longest gap in acknowledged writes, compared with a leadership transfer',
  isLong: true,
  systems: [ours],
  run: measure,
};
