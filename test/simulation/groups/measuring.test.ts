/** Finished dead letters count only as the stubs that a copy makes of them (R74). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { erasedLetter } from '../../../database/schema/letters.ts';
import { append, putGroup } from '../../support/streamWorld.ts';
import { QueueWorld, step } from '../jobs/queueWorld.ts';

const Measuring = suite('the size of dead letters');
const stub = erasedLetter.length;

class World extends QueueWorld {
  readonly #offsets: number[] = [];

  async add(...sizes: number[]): Promise<void> {
    for (const size of sizes) {
      await this.ask(append('dead/q', { ifMissing: { keep: true } }, 'x'.repeat(size)));
      this.#offsets.push(this.table.named('dead/q')!.tail);
    }
  }
  pointOf(count: number) {
    return { offset: this.#offsets[count - 1]!, count };
  }
  take(origin: string | null, ...counts: number[]): Promise<string> {
    const letters = counts.map((count) => ({ ...this.pointOf(count), origin }));
    const stream = this.table.named('dead/q')!.id;
    return this.ask(step({ kind: 'takeLetters', group: this.group.row.id, stream, letters }));
  }
  async keptBytes(): Promise<number> {
    await this.run(1_000);
    return this.table.keptBytes;
  }
}

async function withLetters(...sizes: number[]): Promise<World> {
  const world = new World(1, { streamSizes: { partBytes: 1_000 } });
  await world.ask(putGroup('q', 'in'));
  await world.add(...sizes);
  return world;
}

Measuring('leaves out the finished ones, which stay readable, through restarts, trims and truncations', async () => {
  const world = await withLetters(20, 5_000, 300, 7_000, 40);
  const texts = await world.texts(1, 'dead/q');
  await world.take(null, 2, 4);
  await world.take('in', 3);
  await world.add(1_000);
  assert.is(await world.keptBytes(), 1_360 + 2 * stub);
  assert.is(world.table.named('dead/q')?.bytes, 13_360);
  assert.ok((await world.texts(1, 'dead/q')).startsWith(texts));

  await world.take(null, 1);
  world.restartAll();
  assert.is(await world.keptBytes(), 1_340 + 3 * stub);
  world.fill();
  world.trimAll(1);
  world.restartAll();
  assert.is(await world.keptBytes(), (await world.texts(1, 'dead/q')).replaceAll(',', '').length);

  await world.ask(step({ kind: 'truncate', name: 'dead/q', id: world.group.letters.stream, cut: world.pointOf(3) }));
  assert.is(await world.keptBytes(), 1_040 + stub);
  await world.take(null, 5, 6);
  assert.is(await world.keptBytes(), 3 * stub);
  world.settle();
});

Measuring('includes them again once their group is deleted', async () => {
  const world = await withLetters(5_000, 20);
  await world.take(null, 1);
  assert.is(await world.keptBytes(), 20 + stub);
  await world.ask(step({ kind: 'deleteGroup', group: world.group.row.id }));
  assert.is(await world.keptBytes(), 5_020);
});

Measuring.run();
