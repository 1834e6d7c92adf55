/** What a leader must wait for: the end of a time to live (R47), and the sweep of a new group (R83). */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { rowsOf } from '../support/streamRows.ts';
import { append, putGroup, toGroup } from '../support/streamWorld.ts';
import { ifMissing, World } from './namedStreamsWorld.ts';

const Streams = suite('named streams and time');

const upheavals = {
  'the leader keeps changing': (world: World): void => {
    world.cluster.crash(3);
    world.cluster.run(3000);
    world.settle();
  },
  'all nodes keep restarting': (world: World): void => {
    world.cluster.run(5000);
    world.restartAll();
  },
};
for (const [what, upheaval] of Object.entries(upheavals))
  Streams(`a time to live ends, but not early, although ${what} (R47)`, async () => {
    const world = new World(1);
    const { clock } = world.cluster;
    const createdAt = clock.now();
    await world.written(1, append('brief', { ifMissing, ttlSeconds: 40 }), append('lasting', { ifMissing }));
    while (world.view(1).table.named('brief') && clock.now() < createdAt + 100_000) upheaval(world);
    assert.ok(clock.now() - createdAt >= 50_000, 'it ended before its time and the slack for reads');
    assert.is(
      rowsOf(world.view(1).table)
        .map(({ name }) => name)
        .join(),
      'lasting',
    );
  });

Streams('a use counts on all nodes, although a restarted leader logs it with an old reading (R47)', async () => {
  const world = new World(1);
  const { cluster } = world;
  const usedAt = (): number => world.view(1).table.named('brief')!.usedAt;
  await world.written(1, append('brief', { ifMissing, ttlSeconds: 40 }));
  const reading = usedAt();
  for (const id of [2, 3]) cluster.crash(id);
  cluster.run(60_000);
  for (const id of [2, 3]) {
    cluster.network.cut(1, id);
    cluster.start(id);
  }
  cluster.run(20);
  await world.written(3, append('brief', {}, 'used'));
  world.scenario.healAll();
  assert.ok(cluster.runUntil(() => world.view(1).table.named('brief')?.count === 1, 5000));
  assert.is(usedAt(), reading, 'the leader was meant to repeat the reading');
  assert.ok(world.view(1).streamClock() - usedAt() < 100, 'as the next leader, node 1 would expire the stream');
});

for (const [streams, first] of [
  [100, 'jobs/urgent'],
  [2000, 'jobs/0'],
] as const)
  Streams(
    `a claim waits for the sweep of a new group, within a limit: of ${streams} streams, it gets ${first} (R83)`,
    async () => {
      const world = new World(1, { streamSizes: { sweepRows: 1 } });
      for (let from = 0; from < streams; from += 100)
        await world.written(
          1,
          ...Array.from({ length: 100 }, (_, i) => append(`jobs/${from + i}`, { ifMissing }, 'x')),
        );
      await world.written(1, append('jobs/urgent', { ifMissing, routing: { priority: 1 } }, 'x'));
      await world.written(1, putGroup('late', 'jobs/*'));
      const { table } = world.view(1);
      const group = table.groups.named('late')!;
      await world.written(1, toGroup({ kind: 'claim', group: group.row.id, worker: 'w', max: 1 }));
      assert.is(Array.from(group.held.keys(), (id) => table.get(id)?.name).join(), first);
    },
  );

Streams.run();
