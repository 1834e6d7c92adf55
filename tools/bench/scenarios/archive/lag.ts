/** Measures how long after its acknowledgement a message can be found in the bucket. The bucket is polled, so this errs upwards. */
import { median } from '../../engine/book.ts';
import { LoadProcess } from '../../engine/load.ts';
import type { VerdictBuilder } from '../../engine/own.ts';
import { pause, type Stage, textBytes } from '../../engine/stage.ts';
import { ours } from '../../systems/ours.ts';
import { type Archived, archivedOf, batchedWrites, rowOf, singleWrites, write } from './setup.ts';

const maxLagMs = 3_000;
const pollMs = 50;
const giveUpMs = 300_000;

async function lagsOf({ cluster, bucket, timeline }: Archived, ms: number): Promise<number[]> {
  const leader = await cluster.leader();
  const lags: number[] = [];
  const waiting: { readonly id: number; readonly at: number }[] = [];
  const end = performance.now() + ms;
  do {
    if (performance.now() < end) waiting.push({ id: await write(leader, 'a probe'), at: performance.now() });
    if (performance.now() > end + giveUpMs) throw new Error(`the message ${waiting[0]?.id} did not reach the bucket`);
    await pause(pollMs);
    const lastId = await bucket.lastId(timeline);
    while (waiting[0] && waiting[0].id <= lastId) lags.push(performance.now() - waiting.shift()!.at);
  } while (waiting.length > 0 || performance.now() < end);
  return lags;
}

export async function measureLag(stage: Stage, judge: VerdictBuilder): Promise<void> {
  const { wanted, book, system, say } = stage;
  const running = archivedOf(stage);
  for (const load of [undefined, singleWrites, batchedWrites]) {
    await running.reaches(await write(await running.cluster.leader(), 'the end of the previous load'));
    const at = [(await running.endpoints()).leader];
    const job = load && { ...load, at, bytes: textBytes, patienceMs: 120_000 };
    const writer = job && (await LoadProcess.start(ours.name, job.way, job));
    const ms = 2000 * wanted.seconds;
    // The load ends with the probes. Otherwise an archive that falls behind would let the disk fill up.
    const [lags] = await Promise.all([lagsOf(running, ms), pause(ms + maxLagMs).then(() => writer?.end())]);
    const title = `from acknowledgement to bucket, ${load?.name ?? 'no other load'}`;
    for (const lag of lags) book.add(rowOf(title, 'ms', 'low'), system.name, lag);
    const longest = Math.max(...lags);
    const line = `${title}: median ${median(lags).toFixed(0)} ms, at most ${longest.toFixed(0)}`;
    say(`    ${line}`);
    const check = `${line}, target under ${maxLagMs}`;
    if (load) judge.aim(`lag ${load.name}`, longest, { most: maxLagMs }, check);
    else judge.look(longest < maxLagMs, check);
  }
}
