/**
 * Measures the memory and start time that streams cost. Three single nodes hold no streams, a tenth of them and all of them, with
 * one message each, and are restarted in turns. A single node leads, and a leader needs more memory than a follower.
 */
import { median } from '../book.ts';
import { oneNode, ours } from '../ours.ts';
import { VerdictBuilder } from '../own.ts';
import { inTurns, pause, type Stage, textBytes, times, words } from '../stage.ts';
import { type Endpoint, type Running, textOf } from '../systems.ts';
import { residentMiB } from '../usage.ts';
import { forEach, listStreams, readTexts, request } from './calls.ts';
import { bodyOf, roomOf } from './ways.ts';

const scenario = 'stream-table';
const costs = [
  { key: 'memoryMiB', name: 'memory after a restart', unit: 'MiB', limit: 100 },
  { key: 'startMs', name: 'time to the first write', unit: 'ms', limit: 2_000 },
] as const;

interface Subject {
  readonly streams: number;
  readonly running: Running;
  readonly at: Endpoint;
}

const memoryOf = ({ running }: Subject): number => residentMiB(running.processes()[0]!.pid);

const create = ({ at, streams }: Subject): Promise<void> =>
  forEach(times(Math.ceil(streams / 100)), (part) => {
    const indexes = times(Math.min(100, streams - 100 * part)).map((i) => 100 * part + i);
    const list = indexes.map((i) => `{"stream":"${roomOf(i)}","expected":"-1","values":[${bodyOf(i, textBytes)}]}`);
    return request(at, 'POST', '/v1/append', `{"appends":[${list}]}`);
  });

/** Checks that all streams are listed, and reads up to a hundred of them. */
async function verify({ at, streams }: Subject): Promise<void> {
  const listed = (await listStreams(at, '')).length;
  if (listed !== streams) throw new Error(`the node lists ${words(listed)} streams instead of ${words(streams)}`);
  for (let i = streams - 1; i >= 0; i -= Math.ceil(streams / 100))
    if ((await readTexts(at, roomOf(i))).join() !== textOf(i, textBytes))
      throw new Error(`${roomOf(i)} does not hold the message that was written to it`);
}

async function run({ running, wanted, book, folder, say }: Stage): Promise<void> {
  const most = wanted.streams ?? 100_000;
  const tenth = Math.round(most / 10);
  const judge = new VerdictBuilder();
  const subjects: Subject[] = [];
  try {
    for (const streams of [0, tenth, most]) {
      const own = streams === 0 ? running : await oneNode.start(folder);
      const subject = { streams, running: own, at: (await own.endpoints()).leader };
      subjects.push(subject);
      await create(subject);
      say(`    ${words(streams)} streams: ${words(memoryOf(subject))} MiB right after creating them`);
    }
    const restarts = await inTurns(subjects, wanted.runs, async (subject) => {
      const startMs = await subject.running.reopen!();
      await pause(wanted.warmMs);
      return { startMs, memoryMiB: memoryOf(subject) };
    });
    for (const subject of subjects) await verify(subject);

    for (const { key, name, unit, limit } of costs) {
      const samples = restarts.map((each) => each.map((restart) => restart[key]));
      for (const [i, { streams }] of subjects.entries()) {
        const row = { id: `${scenario} ${key} ${streams}`, scenario, words: `${words(streams)} streams: ${name}` };
        for (const sample of samples[i]!) book.add({ ...row, unit, best: 'low' }, ours.name, sample);
      }
      const [none = 0, few = 0, all = 0] = samples.map(median);
      const extra = `${words(most)} streams add ${words(all - none)} ${unit}`;
      judge.aim(key, all - none, { most: limit }, `${name}: ${extra}, target at most ${words(limit)}`);
      // The cost of the tenth can be smaller than the noise, which multiplying by ten would turn into the result.
      const noise = Math.max(...samples[0]!) - Math.min(...samples[0]!);
      judge.look(
        all - none <= 10 * Math.max(few - none, noise),
        `${name}: ${extra} and ${words(tenth)} add ${words(few - none)} (noise ${words(noise)}), target at most 10 times as much`,
      );
    }
  } finally {
    for (const subject of subjects.slice(1)) await subject.running.stop();
  }
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

export const streamTable = {
  name: scenario,
  words: 'the memory and start time of a node with 100,000 streams, beside 10,000 and none',
  isLong: true,
  systems: [oneNode],
  run,
};
