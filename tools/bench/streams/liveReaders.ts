/**
 * Measures delivery to thousands of live readers (SSE), in alternating turns with a single reader. Both get 1,000 writes per
 * second at the leader, spread over the streams that are being read, and all readers are at the same follower.
 *
 * The writers and the readers run in this process, so they share a clock. Every reader must get each of its messages once.
 */
import { connect, type Socket } from 'node:net';
import { untilTrue } from '../../../test/support/realCluster.ts';
import { median } from '../book.ts';
import { Engine } from '../engine.ts';
import { Histogram, type Percentiles } from '../histogram.ts';
import { ours } from '../ours.ts';
import { VerdictBuilder } from '../own.ts';
import { inTurns, type Stage, textBytes, times, words } from '../stage.ts';
import { type Endpoint, numbersIn, type WritePath } from '../systems.ts';
import { httpSpeaker, post, tcpClient } from '../wires.ts';
import { createStreams, forEach } from './calls.ts';
import { bodyOf, json, pathOf, roomOf, toStreams } from './ways.ts';

const scenario = 'stream-readers';
const rate = 1_000;
const maxRatio = 3;
/** A node ends an event stream after a minute, so a turn must be shorter than that. */
const maxTurnSeconds = 30;

interface Audience {
  readonly name: string;
  readonly streams: number;
  readonly readersPerStream: number;
}
interface Sample {
  readonly latencyMs: Percentiles;
  readonly writesPerSecond: number;
}

/** Resolves when the node has accepted the reader. */
const follow = ({ host, port }: Endpoint, name: string, got: (n: number) => void, sockets: Socket[]): Promise<void> =>
  new Promise((resolve, reject) => {
    const socket = connect({ host, port });
    sockets.push(socket);
    socket.on('error', reject).on('close', () => reject(new Error(`the node closed a reader of ${name}`)));
    socket.once('data', (head: Buffer) => {
      if (head.includes('HTTP/1.1 200')) resolve();
      else reject(new Error(`reader ${sockets.length} was refused: ${`${head}`.split('\r\n').at(-1)}`));
    });
    socket.on('data', numbersIn(got));
    socket.write(`GET ${pathOf(name)}?offset=now&live=sse HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
  });

/** Sends message n to stream n % streams, and records when. */
const timedWay = (streams: number, sentAt: Float64Array): WritePath => ({
  ...toStreams,
  connect: (at, { bytes }, told) => {
    const encode = (n: number): Buffer => {
      sentAt[n] = performance.now();
      return post(pathOf(roomOf(n % streams)), json, bodyOf(n, bytes));
    };
    return tcpClient(at, httpSpeaker(encode), told);
  },
});

async function sampleOf({ running, wanted }: Stage, { streams, readersPerStream }: Audience): Promise<Sample> {
  const { leader, others } = await running.endpoints();
  const warmUps = Math.ceil((wanted.warmMs / 1000) * rate);
  const messages = warmUps + Math.ceil(Math.min(wanted.seconds, maxTurnSeconds) * rate);
  const sentAt = new Float64Array(messages);
  const job = { at: [leader], clients: 64, window: 1, batch: 1, bytes: textBytes, rate, messages, patienceMs: 60_000 };
  const writers = new Engine(timedWay(streams, sentAt), job);
  const latency = new Histogram();
  const sockets: Socket[] = [];
  let undelivered = messages * readersPerStream;
  let fault: string | undefined;
  const readerOf = (stream: number): ((n: number) => void) => {
    const seen = new Set<number>();
    return (n) => {
      if (n % streams !== stream || seen.has(n)) fault = `a reader of ${roomOf(stream)} got message ${n} wrongly`;
      seen.add(n);
      undelivered--;
      if (n >= warmUps) latency.add(performance.now() - sentAt[n]!);
    };
  };
  try {
    await forEach(times(streams * readersPerStream), (i) =>
      follow(others[0] ?? leader, roomOf(i % streams), readerOf(i % streams), sockets),
    );
    await writers.start();
    const isDelivered = (): boolean => {
      const { refused, lost } = writers.look();
      if (lost > 0 || Object.keys(refused).length > 0) fault = `writes failed: ${JSON.stringify({ ...refused, lost })}`;
      if (fault !== undefined) throw new Error(fault);
      return undelivered === 0;
    };
    await untilTrue('every reader to get all its messages', isDelivered, 60_000);
  } finally {
    writers.stop();
    for (const socket of sockets) socket.destroy();
  }
  const writesPerSecond = ((messages - 1 - warmUps) * 1000) / (sentAt[messages - 1]! - sentAt[warmUps]!);
  return { latencyMs: latency.percentiles(), writesPerSecond };
}

async function run(stage: Stage): Promise<void> {
  const { running, wanted, book, say } = stage;
  const streams = wanted.streams ?? 500;
  const many = { name: `${words(10 * streams)} readers on ${words(streams)} streams`, streams, readersPerStream: 10 };
  const audiences = [many, { name: 'a single reader', streams: 1, readersPerStream: 1 }];
  await createStreams((await running.endpoints()).leader, times(streams).map(roomOf));
  const [crowd = [], single = []] = await inTurns(audiences, wanted.runs, async (audience) => {
    const turn = await sampleOf(stage, audience);
    for (const part of ['p50', 'p99'] as const) {
      const row = { id: `${scenario} ${audience.name} ${part}`, words: `delivery to ${audience.name}, ${part}` };
      book.add({ ...row, scenario, unit: 'ms', best: 'low' }, ours.name, turn.latencyMs[part]);
    }
    const { count, p50 } = turn.latencyMs;
    say(
      `    ${audience.name}: p50 ${p50.toFixed(2)} ms in ${words(count)} deliveries, ${words(turn.writesPerSecond)} writes/s`,
    );
    return turn;
  });
  const judge = new VerdictBuilder();
  const ratio = median(crowd.map(({ latencyMs }, pair) => latencyMs.p50 / single[pair]!.latencyMs.p50));
  judge.look(
    ratio <= maxRatio,
    `${many.name}: p50 is ${ratio.toFixed(2)} times a single reader's, target at most ${maxRatio}`,
  );
  const reached = median(crowd.map(({ writesPerSecond }) => writesPerSecond));
  judge.look(reached >= 0.95 * rate, `${many.name}: ${words(reached)} writes/s, target ${words(rate)}`);
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

export const streamReaders = {
  name: scenario,
  words: 'delivery to 5,000 live readers on 500 streams at 1,000 writes per second, beside a single reader',
  isLong: true,
  systems: [ours],
  run,
};
