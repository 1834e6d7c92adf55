/** The memory that live readers share. test/processes/liveReaders.soak.test.ts tries it with real connections. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { pieceBytes } from '../../../http/load/limits.ts';
import { LiveReaders } from '../../../http/load/liveReaders.ts';
import { until } from '../../support/httpWorld.ts';

const Readers = suite('the memory of live readers');

/**
 * Starts six readers with a memory budget of four pieces. Each reads one piece, and holds it until the test lets its
 * client take it.
 */
function sixReaders(holdMs: number) {
  const readers = new LiveReaders({ maxLiveBytes: 4 * pieceBytes, holdMs });
  const [read, disconnected]: [number[], number[]] = [[], []];
  const takes: (() => void)[] = [];
  for (let i = 0; i < 6; i++)
    void readers
      .read(async () => read.push(i))
      .then(() => readers.hold(pieceBytes, new Promise((take) => takes.push(take)), () => disconnected.push(i)));
  return { read, disconnected, takes };
}

Readers('readers without room wait in order, until a client has taken its piece', async () => {
  const { read, disconnected, takes } = sixReaders(60_000);
  for (let i = 0; i < 5; i++) await nextTurn();
  assert.equal(read, [0, 1, 2, 3]);
  for (const count of [5, 6]) {
    takes.shift()?.();
    await until(() => read.length === count, 'the next reader');
  }
  assert.equal([read, disconnected], [[0, 1, 2, 3, 4, 5], []]);
});

Readers('the slowest clients are disconnected, but only until half of the room is free', async () => {
  const { read, disconnected } = sixReaders(20);
  await until(() => read.length === 6, 'all readers');
  assert.equal(disconnected, [0, 1]);
});

Readers('reads from an archive that hangs leave room for the others, and all get their turn afterwards', async () => {
  const readers = new LiveReaders({ maxLiveBytes: 4 * pieceBytes, holdMs: 60_000 });
  const { promise: bucket, resolve: answer } = Promise.withResolvers<void>();
  const archived = Array.from({ length: 6 }, (_, i) => readers.readArchive(() => bucket.then(() => i)));
  await nextTurn();
  assert.is(await readers.read(async () => 'local'), 'local');
  answer();
  assert.equal(await Promise.all(archived), [0, 1, 2, 3, 4, 5]);
});

Readers.run();
