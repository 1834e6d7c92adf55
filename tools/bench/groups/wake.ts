/**
 * Measures the time from the start of an append until an idle worker has the message, with the worker at the leader and at a
 * follower. The commit time is the duration of the same append to a stream that no group reads. All appends go to the leader, and
 * the three kinds take turns message by message, each on an idle cluster.
 */
import { median } from '../book.ts';
import { ours } from '../ours.ts';
import { VerdictBuilder } from '../own.ts';
import { inTurns, pause, restMs, type Stage, textBytes, words } from '../stage.ts';
import { createStreams, request } from '../streams/calls.ts';
import { pathOf } from '../streams/ways.ts';
import { textOf } from '../systems.ts';
import { Connection, connectWorker, finishGroup, groupPath, type Worker } from './ourQueue.ts';

const scenario = 'group-wake';
const maxRatio = 3;
/** About how many rounds, of one message for each side, fit into a second. */
const roundsPerSecond = 50;

interface Side {
  readonly name: string;
  readonly stream: string;
  readonly worker?: Worker;
}

/** Returns the milliseconds until the side's worker has message n or, without a worker, until the append is answered. */
async function timeOf(writer: Connection, { stream, worker }: Side, n: number, rest: () => unknown): Promise<number> {
  let [sentAt, arrivedAt] = [0, 0];
  const append = async (): Promise<number> => {
    await rest(); // Meanwhile the claim reaches its node and starts to wait.
    sentAt = performance.now();
    await writer.post(pathOf(stream), `"${textOf(n, textBytes)}"`);
    return performance.now();
  };
  const taken = worker?.take(100, (got) => {
    if (got !== n || arrivedAt > 0) throw new Error(`the worker of ${stream} got message ${got} wrongly`);
    arrivedAt = performance.now();
  });
  const [answeredAt] = await Promise.all([append(), taken]);
  return (worker ? arrivedAt : answeredAt) - sentAt;
}

async function run({ running, wanted, book, say }: Stage): Promise<void> {
  const { leader, others } = await running.endpoints();
  const places = [
    { name: 'a worker at the leader', stream: 'wake-leader', at: leader },
    { name: 'a worker at a follower', stream: 'wake-follower', at: others[0] ?? leader },
  ];
  const judge = new VerdictBuilder();
  const sides: Side[] = [{ name: 'the commit', stream: 'wake-nobody' }];
  const writer = await Connection.open(leader);
  try {
    for (const { name, stream, at } of places) {
      await request(leader, 'PUT', groupPath(stream), JSON.stringify({ streams: stream }));
      sides.push({ name, stream, worker: await connectWorker(at, stream) });
    }
    await createStreams(
      leader,
      sides.map(({ stream }) => stream),
    );
    let sent = 0;
    const rounds = (count: number, rest: () => unknown): Promise<number[][]> =>
      inTurns(sides, count, (side) => timeOf(writer, side, sent++, rest));
    // The warm-up does not rest, because V8 only optimizes code that runs often.
    for (const until = performance.now() + 3 * wanted.warmMs; performance.now() < until;) await rounds(2, () => {});
    const samples = await rounds(Math.ceil(wanted.runs * wanted.seconds * roundsPerSecond), () => pause(restMs));
    for (const { stream } of places) await finishGroup(leader, stream);

    for (const [i, { name, worker }] of sides.entries()) {
      const sorted = samples[i]!.toSorted((a, b) => a - b);
      const [p50, p99] = [median(sorted), sorted[Math.floor(0.99 * sorted.length)]!];
      for (const [part, ms] of Object.entries({ p50, p99 })) {
        const row = { id: `${scenario} ${name} ${part}`, scenario, words: `from an append to ${name}, ${part}` };
        book.add({ ...row, unit: 'ms', best: 'low' }, ours.name, ms);
      }
      say(`    ${name}: p50 ${p50.toFixed(2)} ms in ${words(sorted.length)} messages`);
      const ratio = p50 / median(samples[0]!);
      if (worker)
        judge.look(ratio <= maxRatio, `${name}: ${ratio.toFixed(2)} commit times, target at most ${maxRatio}`);
    }
  } finally {
    writer.close();
    for (const { worker } of sides) worker?.close();
  }
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

export const groupWake = {
  name: scenario,
  words: 'the time from an append until an idle worker has the message, beside the commit time',
  isLong: true,
  systems: [ours],
  run,
};
