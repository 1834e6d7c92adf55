/**
 * Gives this log a past, because some costs only appear once it has closed segments and a large table of streams. By default, an *aged*
 * log has received 200 MB in 200,000 streams. An earlier release that takes part is aged too, but the rivals begin empty.
 */
import { connect, type Log } from '../../../../client/node.ts';
import { type Bench, pause, settleDisk, textBytes, times, words } from '../../engine/stage.ts';
import type { Endpoint } from '../../systems/systems.ts';
import { inParallel, orderOf } from './shop.ts';

const streamsPerWrite = 100;
const ordersPerAppend = 10;
const progressSteps = 4;

/** Fills a log with orders: 200 MB in 200,000 streams, unless the options say otherwise. */
export async function age({ host, port }: Endpoint, { wanted, say }: Bench): Promise<void> {
  const { isQuick, streams = isQuick ? 100 : 200_000, logMb = isQuick ? 2 : 200 } = wanted;
  const writesPerPass = Math.ceil(streams / streamsPerWrite);
  const writes = writesPerPass * Math.ceil((logMb * 1e6) / (streams * ordersPerAppend * textBytes));
  const log = connect(`http://${host}:${port}`);
  const beganAt = performance.now();
  let done = 0;
  const write = async (n: number): Promise<void> => {
    const first = (n % writesPerPass) * streamsPerWrite;
    const ids = times(Math.min(streamsPerWrite, streams - first)).map((i) => first + i);
    await log.appendAll(ids.map((id) => ({ stream: `past/${id}`, values: Array(ordersPerAppend).fill(orderOf(id)) })));
    if (++done % Math.ceil(writes / progressSteps) !== 0 && done < writes) return;
    const progress = `${words((100 * done) / writes)} % after ${words((performance.now() - beganAt) / 1000)} s`;
    say(`    filling a log with ${words(logMb)} MB in ${words(streams)} streams: ${progress}`);
  };
  try {
    await inParallel(4, writes, write);
  } finally {
    await log.close();
  }
  settleDisk();
}

/** This is more than a segment (32 MiB), and more than a node's caches of recent batches (32 MiB) and of segments (8 MiB) together. */
const buryingMiB = 48;
/** After such a burst, each node writes the index of the closed segment and an image of its table. The nodes get this long for that. */
const settlingMs = 5_000;

/** Appends so much to a stream that all earlier messages lie in closed segments, and in none of the nodes' caches. */
export async function bury(log: Log<unknown>, stream: string): Promise<void> {
  const mebibyte: readonly string[] = Array(256).fill('.'.repeat(4096));
  await inParallel(2, buryingMiB, () => log.stream(stream).append(mebibyte));
  settleDisk();
  await pause(settlingMs);
}
