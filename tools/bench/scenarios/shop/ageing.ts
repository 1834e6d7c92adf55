/**
 * Gives this log a past, because some costs only appear once it has closed segments and a large table of streams. An *aged*
 * log has received 200 MB in 200,000 streams. An earlier release that takes part is aged too, but the rivals begin empty.
 */
import { connect } from '../../../../client/node.ts';
import { type Bench, settleDisk, textBytes, times, words } from '../../engine/stage.ts';
import type { Endpoint } from '../../systems/systems.ts';
import { inParallel, orderOf } from './shop.ts';

const streamsPerWrite = 100;
const ordersPerAppend = 10;
const progressSteps = 4;

/** Fills a log with orders: 200 MB in 200,000 streams. */
export async function age({ host, port }: Endpoint, { wanted, say }: Bench): Promise<void> {
  const streams = wanted.isQuick ? 100 : 200_000;
  const logMb = wanted.isQuick ? 2 : 200;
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
