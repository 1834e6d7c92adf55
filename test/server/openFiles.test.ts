/** With a low limit on open files, the log and the peers get their share, and clients get the rest. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { roomForClients } from '../../server/node/openFiles.ts';

const Files = suite('open files');

Files('give clients what the log and the peers leave', () => {
  assert.equal(roomForClients(10_000, 2, 1_048_576), { maxConnections: 10_000, maxSurplus: 100 });
  assert.equal(roomForClients(10_000, 2, Number.POSITIVE_INFINITY), { maxConnections: 10_000, maxSurplus: 100 });
  for (const [peers, files] of [
    [2, 1024],
    [2, 256],
    [6, 256],
  ] as const) {
    const { maxConnections, maxSurplus } = roomForClients(10_000, peers, files);
    assert.is(maxConnections + maxSurplus + 80 + 64 + 8 * peers, files);
    assert.ok(maxConnections > maxSurplus);
  }
  assert.is(roomForClients(20, 2, 1024).maxConnections, 20);
});

Files.run();
