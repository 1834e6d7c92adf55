/**
 * Counts the messages that `log.consume` delivers again when the leader is killed under load. Writers append to all streams while 8
 * workers consume them, and the client library knows all three nodes. The killed node returns before the next kill.
 *
 * If a claim's response is lost with the leader, no worker gets that lease, and its stream waits until the lease runs out. Those
 * messages arrive late but once, so they are counted separately.
 */
import { connect } from '../../../client/node.ts';
import { untilTrue } from '../../../test/support/realCluster.ts';
import { ours } from '../ours.ts';
import { VerdictBuilder } from '../own.ts';
import { pause, type Stage, times, words } from '../stage.ts';
import { request } from '../streams/calls.ts';
import { finishGroup, groupPath } from './ourQueue.ts';

const scenario = 'group-failover';
const group = 'failover';
/** This is a tenth of the default, so that the run does not end with half a minute of waiting for a lost lease. */
const leaseMs = 3_000;
/** The writers stay this many messages per stream ahead of the workers, so that the workers are always busy. */
const lagPerStream = 10;

async function run({ running, wanted, book, say }: Stage): Promise<void> {
  const streams = wanted.streams ?? 1_000;
  const { leader, others } = await running.endpoints();
  const log = connect([leader, ...others].map(({ host, port }) => `http://${host}:${port}`));
  /** Each stream holds the values 0, 1, 2…, so this is also the next value that is due. */
  const handled = new Map<string, number>();
  const counts = { written: 0, delivered: 0, redelivered: 0, delayed: 0 };
  let fault: unknown;
  let isWriting = true;
  const fail = (error: unknown): void => {
    fault ??= error;
  };
  const waitFor = (what: string, isDone: () => boolean | Promise<boolean>): Promise<void> =>
    untilTrue(what, () => (fault === undefined ? isDone() : Promise.reject(fault)));

  async function write(): Promise<void> {
    for (let value = 0; isWriting; value++) {
      await waitFor('the workers to catch up', () => counts.written - counts.delivered < lagPerStream * streams);
      const appends = times(streams).map((stream) => ({ stream: `jobs/${stream}`, values: [value] }));
      await Promise.all(
        times(Math.ceil(streams / 100)).map((i) => log.appendAll(appends.slice(100 * i, 100 * i + 100))),
      );
      counts.written += streams;
    }
  }
  const options = { streams: 'jobs/*', concurrency: 8, leaseMs, backoffMs: 0 };
  const workers = log.consume<number>(group, options, async ({ stream, value, failures }) => {
    const due = handled.get(stream) ?? 0;
    if (value > due) fail(new Error(`${stream} delivered message ${value} before message ${due}`));
    counts[value < due ? 'redelivered' : 'delivered']++;
    if (value === due && failures > 0) counts.delayed++;
    handled.set(stream, Math.max(due, value + 1));
  });
  workers.done.catch(fail);
  const writing = write().catch(fail);
  const underLoad = async (): Promise<void> => {
    const { delivered } = counts;
    await pause(wanted.warmMs / 3);
    await waitFor('the workers to make progress', () => counts.delivered > delivered + lagPerStream * streams);
  };

  try {
    for (const round of times(wanted.rounds)) {
      if (round > 0) await running.mend!();
      await underLoad();
      await running.crashLeader!();
      await underLoad();
      say(
        `    kill ${round + 1}: ${words(counts.delivered)} delivered so far, ${words(counts.redelivered)} of them again`,
      );
    }
    isWriting = false;
    await writing;
    const at = (await running.endpoints()).leader;
    const hasNoLag = async (): Promise<boolean> => JSON.parse(await request(at, 'GET', groupPath(group))).lag === 0;
    await waitFor('the group to acknowledge every message', hasNoLag);
    await workers.stop();
    await finishGroup(at, group);
  } finally {
    isWriting = false;
    await log.close({ timeoutMs: 1_000 });
  }
  const { written, delivered, redelivered, delayed } = counts;
  if (delivered !== written)
    throw new Error(`${words(written)} messages were written, but ${words(delivered)} delivered`);
  const row = { id: scenario, scenario, words: 'messages redelivered when the leader is killed' };
  book.add({ ...row, unit: '', best: 'low' }, ours.name, redelivered);
  const judge = new VerdictBuilder();
  const kills = wanted.rounds === 1 ? '1 kill' : `${wanted.rounds} kills`;
  judge.look(
    redelivered === 0,
    `${words(redelivered)} of ${words(written)} messages redelivered in ${kills}, target 0`,
  );
  judge.tell(`${words(delayed)} messages waited for a lease that no worker had received to run out`);
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

export const groupFailover = {
  name: scenario,
  words: 'the messages that log.consume delivers again when the leader is killed under load',
  isLong: true,
  systems: [ours],
  run,
};
