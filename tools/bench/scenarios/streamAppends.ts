/** 64 clients append to 1,000 streams in turn, or to as many subjects of NATS. Each side is then read back. */
import { type Contest, eachAlone, type Scenario } from '../engine/compare.ts';
import { textBytes, words } from '../engine/stage.ts';
import { ours, roomOf } from '../systems/ours.ts';
import { countOnSubjects, nats } from '../systems/peers/nats.ts';
import { type Endpoint, textOf } from '../systems/systems.ts';
import { closedLoop, throughput } from './plainLog.ts';
import { inParallel } from './shop/shop.ts';

const streams = 1_000;

async function callStream({ host, port }: Endpoint, method: string, index: number): Promise<string> {
  const url = `http://${host}:${port}/v1/stream/${roomOf(index)}`;
  const response = await fetch(url, { method, headers: { 'content-type': 'application/json' } });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${url} returned ${response.status}: ${text}`);
  return text;
}

const createStreams = (at: Endpoint): Promise<void> => inParallel(16, streams, (index) => callStream(at, 'PUT', index));

async function countInStreams(at: Endpoint): Promise<number> {
  let count = 0;
  await inParallel(16, streams, async (index) => {
    const messages: { message: string }[] = JSON.parse(await callStream(at, 'GET', index));
    const wrong = messages.find(({ message }) => message !== textOf(index, textBytes));
    if (wrong) throw new Error(`${roomOf(index)} has a wrong message: ${wrong.message}`);
    count += messages.length;
  });
  return count;
}

/** Checks that each side has stored at least what it acknowledged, and that this log refused and lost nothing. */
export const readBack: Contest = eachAlone('reading back', async ({ name, system, running, writes, count }) => {
  const stored = await count!((await running.endpoints()).leader);
  if (stored < writes.acknowledged)
    throw new Error(`${name}: ${words(writes.acknowledged)} acknowledged, ${words(stored)} stored`);
  if (system === ours && writes.errors.size > 0)
    throw new Error(`some writes failed (${[...writes.errors].join(', ')})`);
});

const more = { streams: `${streams}` };

export const streamAppends: Scenario = {
  name: 'stream-appends',
  words: '64 clients append to 1,000 streams, beside NATS JetStream',
  minutes: 1,
  runs: 17,
  seconds: 0.3,
  sides: [
    { name: 'ours', system: ours, way: 'streams', more, prepare: createStreams, count: countInStreams },
    { name: 'nats', system: nats, way: 'subjects', more, count: countOnSubjects },
  ],
  contests: () => [
    throughput('stream-appends 64', 'appends to streams, 64 clients', (cluster) => ({
      ...cluster,
      load: closedLoop(64),
    })),
    readBack,
  ],
};
