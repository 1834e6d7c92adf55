/**
 * Measures how long `log.state` takes on a stream with a million events that has a snapshot, in alternating turns with an empty
 * stream. The state is a sum, so the size of the snapshot plays no part.
 *
 * A replica writes a snapshot after every 1,000 events. So the start is measured twice: with a snapshot of the last event, and with
 * 999 events after it. Every start must reach the right state, and must fold only the events after the snapshot.
 */
import { connect } from '../../../client/node.ts';
import { untilTrue } from '../../../test/support/realCluster.ts';
import { median } from '../book.ts';
import { ours } from '../ours.ts';
import { VerdictBuilder } from '../own.ts';
import { inTurns, pause, restMs, type Stage, words } from '../stage.ts';
import { createStreams, listStreams } from '../streams/calls.ts';

const scenario = 'replica-start';
const maxRatio = 10;
const eventsPerAppend = 5_000;
/** About how many pairs of starts fit into a second. */
const pairsPerSecond = 20;

interface Side {
  readonly stream: string;
  readonly events: number;
  /** The number of events that a start has to fold. */
  readonly unsaved: number;
}

async function run({ running, wanted, book, say }: Stage): Promise<void> {
  const { leader } = await running.endpoints();
  const log = connect(`http://${leader.host}:${leader.port}`);
  const judge = new VerdictBuilder();
  const saved = wanted.messages ?? wanted.million;
  const append = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left -= eventsPerAppend)
      await log.stream('long').append(Array(Math.min(left, eventsPerAppend)).fill(1));
  };
  const start = async ({ stream, events, unsaved }: Side) => {
    let folded = 0;
    const reduce = (sum: number, event: number): number => {
      folded++;
      return sum + event;
    };
    const beganAt = performance.now();
    const replica = await log.state(stream, { initial: 0, reduce, version: '1' });
    const ms = performance.now() - beganAt;
    if (replica.state !== events)
      throw new Error(`the replica of ${stream} counted ${replica.state} of ${events} events`);
    if (folded !== unsaved) throw new Error(`the replica of ${stream} folded ${folded} events instead of ${unsaved}`);
    return { replica, ms };
  };
  const timeOf = async (side: Side): Promise<number> => {
    const { replica, ms } = await start(side);
    replica.close();
    await pause(restMs);
    return ms;
  };

  try {
    await createStreams(leader, ['empty', 'long']);
    await append(saved);
    const first = await start({ stream: 'long', events: saved, unsaved: saved });
    say(`    without a snapshot: ${words(first.ms)} ms for ${words(saved)} events`);
    await untilTrue('the snapshot', async () => (await listStreams(leader, 'snapshots/')).length > 0);
    first.replica.close();
    for (const unsaved of [0, 999]) {
      await append(unsaved);
      const name = `${words(saved)} events in the snapshot and ${unsaved} after it`;
      const sides = [
        { stream: 'long', events: saved + unsaved, unsaved },
        { stream: 'empty', events: 0, unsaved: 0 },
      ];
      for (const until = performance.now() + wanted.warmMs; performance.now() < until;) await inTurns(sides, 1, timeOf);
      const pairs = Math.ceil(wanted.runs * wanted.seconds * pairsPerSecond);
      const [long = [], empty = []] = await inTurns(sides, pairs, timeOf);
      for (const [what, samples] of Object.entries({ [name]: long, 'an empty stream': empty })) {
        const row = { id: `${scenario} ${what}`, scenario, words: `start of a replica, ${what}` };
        for (const ms of samples) book.add({ ...row, unit: 'ms', best: 'low' }, ours.name, ms);
        say(`    ${what}: ${median(samples).toFixed(2)} ms`);
      }
      const ratio = median(long.map((ms, pair) => ms / empty[pair]!));
      judge.look(ratio <= maxRatio, `${name}: ${ratio.toFixed(2)} times an empty stream, target at most ${maxRatio}`);
    }
  } finally {
    await log.close();
  }
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

export const replicaStart = {
  name: scenario,
  words: 'the start of log.state from the snapshot of a million events, beside an empty stream',
  isLong: true,
  systems: [ours],
  run,
};
