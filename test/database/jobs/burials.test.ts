import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { plainRecordOf } from '../../../database/decide/jobs/replay.ts';
import { offsetText } from '../../../database/schema/envelopes.ts';
import type { Position } from '../../../database/schema/groupRows.ts';
import { keptAppend } from '../../../database/schema/requests.ts';
import { audit } from '../../simulation/jobs/audit.ts';
import { jobSteps, QueueWorld, step } from '../../simulation/jobs/queueWorld.ts';
import { remove } from '../../support/streamWorld.ts';

const Burials = suite('jobs that die together');

/** Adds the jobs a to e, of which c has a sequence, and lets them die in that order at the same moment. */
async function afterDeaths(whileRunning?: (world: QueueWorld) => Promise<unknown>): Promise<QueueWorld> {
  const world = new QueueWorld(1);
  await world.declare();
  const leases: Position[] = [];
  for (const id of 'abcde') {
    await world.ask(...jobSteps(id, id, { sequence: id === 'c' ? 's' : undefined }));
    leases.push((await world.claim())!);
  }
  await whileRunning?.(world);
  const failures = leases.map(({ group, stream, lease, offset, count }) => {
    const receipt = { stream, lease: lease!.number, offset, count };
    return step({ kind: 'fail', group, receipt, error: 'no', isPermanent: true });
  });
  for (const failure of failures) void world.write(world.at, [failure]);
  await world.run(500);
  audit(world.table, 'q');
  return world;
}

Burials('have their letters in order, and each names its own in its mark and its outcome', async () => {
  const world = await afterDeaths();
  const letters = await world.openLetters();
  assert.is(letters.map(({ contents }) => JSON.parse(`${contents}`).job.id).join(''), 'abcde');
  for (const [i, { offset, count }] of letters.entries()) {
    const name = `jobs/q/${'abcde'[i]}`;
    const [, outcome] = ((await world.read(world.at, name, 0)) as [number, string][]).at(-1)!;
    assert.equal(world.table.named(name)?.job?.letter, { offset, count });
    assert.equal(JSON.parse(outcome), { state: 'dead', error: 'no', failures: 1, letter: offsetText(offset) });
  }
  assert.equal([world.counts, world.group.lag, world.group.handled], [{ dead: 5 }, 0, 5]);
});

Burials('share an append of letters, unless they have a sequence', async () => {
  const letters = await (await afterDeaths()).openLetters();
  const followsAtOnce = letters.slice(1).map(({ offset }, i) => offset === letters[i]!.offset + 1);
  assert.equal(followsAtOnce, [true, false, false, true]);
});

Burials('get one letter each, even if a record is closed and takes no outcome', async () => {
  const world = await afterDeaths((world) => world.ask(step(keptAppend('jobs/q/b', { close: true }))));
  assert.equal([world.counts, world.group.lag, world.table.named('jobs/q/b')?.job?.state], [{ dead: 5 }, 0, 'dead']);
});

Burials(
  'are found by the start of their letters, unless they have a sequence or a newer job has their id',
  async () => {
    const world = await afterDeaths();
    await world.ask(remove('jobs/q/d'));
    await world.ask(...jobSteps('d', 'newer'));
    const records = (await world.openLetters()).map(({ offset, contents }) =>
      plainRecordOf(world.table, { offset, value: contents }),
    );
    assert.equal(
      records.map((record) => record?.name),
      ['jobs/q/a', 'jobs/q/b', undefined, undefined, 'jobs/q/e'],
    );
  },
);

Burials.run();
