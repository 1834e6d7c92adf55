/** Measures how late timers fire: one at a time on an idle cluster, and 100,000 together beside a million pending ones. */
import { connect } from '../../../../client/node.ts';
import { clusterOf, elections, VerdictBuilder } from '../../engine/own.ts';
import { pause, type Stage, times, words } from '../../engine/stage.ts';
import { residentMiB } from '../../engine/usage.ts';
import { ours } from '../../systems/ours.ts';
import { forEach } from '../../systems/streamCalls.ts';

const scenario = 'timers';
const inWrite = 1_000;

type LogClient = ReturnType<typeof connect>;

/** Sets `count` timers, a thousand in each stream below the prefix. */
const setAll = (log: LogClient, prefix: string, count: number, at: Date): Promise<void> =>
  forEach(
    times(count / inWrite),
    (i) => {
      const timers = Object.fromEntries(times(inWrite).map((n) => [`t${n}`, { at, value: n }]));
      return log.appendAll([{ stream: `${prefix}/${i}`, timers }]);
    },
    2,
  );

/** Resolves with the time at which a live reader has all `count` messages below the prefix. */
async function arrival(log: LogClient, prefix: string, count: number): Promise<number> {
  let seen = 0;
  for await (const _ of log.stream(`${prefix}/*`).follow()) if (++seen === count) break;
  return Date.now();
}

async function lateWhenIdle(log: LogClient): Promise<number[]> {
  const late: number[] = [];
  for (const i of times(30)) {
    const at = new Date(Date.now() + 150 + 7 * i);
    await log.stream(`single${i}/timer`).schedule(i, { at });
    late.push((await arrival(log, `single${i}`, 1)) - at.getTime());
  }
  return late;
}

async function run(stage: Stage): Promise<void> {
  const { running, book } = stage;
  const { host, port } = (await running.endpoints()).leader;
  const log = connect(`http://${host}:${port}`);
  const judge = new VerdictBuilder();
  const add = (id: string, text: string, unit: 'ms' | 'MiB', value: number): void =>
    book.add({ id: `${scenario} ${id}`, scenario, words: text, unit, best: 'low' }, ours.name, value);
  const memory = (): number => Math.max(...running.processes().map(({ pid }) => residentMiB(pid)));
  try {
    const late = await lateWhenIdle(log);
    for (const ms of late) add('idle', 'a timer reaches a reader after its time, idle', 'ms', ms);
    judge.look(Math.min(...late) >= 0, 'no timer fired early');
    judge.aim('idle', Math.max(...late), { most: 50 }, `the latest of 30 timers took ${Math.max(...late)} ms`);

    const [before, electionsBefore] = [memory(), await elections(clusterOf(stage))];
    const beganAt = Date.now();
    await setAll(log, 'pending', 900_000, new Date(Date.now() + 86_400_000));
    // The others take a ninth as long to set, and must not be due before that is done.
    const at = new Date(Date.now() + (Date.now() - beganAt) / 5);
    await setAll(log, 'due', 100_000, at);
    add('memory', 'a million timers: extra memory', 'MiB', memory() - before);
    await pause(at.getTime() - Date.now());
    let [doneAt, longestMs] = [0, 0];
    const reading = arrival(log, 'due', 100_000).then((time) => (doneAt = time));
    while (doneAt === 0) {
      const began = performance.now();
      await Promise.race([reading, log.stream('other').append([1])]);
      longestMs = Math.max(longestMs, performance.now() - began);
    }
    const tookMs = doneAt - at.getTime();
    add('burst', '100,000 timers that are due together reach a reader', 'ms', tookMs);
    add('others', 'the slowest other write meanwhile', 'ms', longestMs);
    judge.aim('burst', tookMs, { most: 10_000 }, `100,000 timers took ${words(tookMs)} ms, target at most 10,000`);
    judge.look((await elections(clusterOf(stage))) === electionsBefore, 'there was no election');
  } finally {
    await log.close();
  }
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

export const timers = {
  name: scenario,
  words: 'how late timers fire: singly, and 100,000 together among a million',
  isLong: true,
  systems: [ours],
  run,
};
