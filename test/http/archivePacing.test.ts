import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ArchivePacing } from '../../http/load/archivePacing.ts';

const Pacing = suite('pacing of archive reads');

Pacing('a large read waits while the event loop is busy and a small one does not, until the node is idle', async () => {
  const pacing = new ArchivePacing();
  let isReleased = false;
  // At the rate of a busy node, this would take days.
  const large = pacing.pay(1e12).then(() => {
    isReleased = true;
  });
  for (let turns = 0; turns < 20; turns++) {
    for (const end = performance.now() + 2; performance.now() < end;);
    await new Promise((done) => setImmediate(done));
    await pacing.pay(100);
  }
  assert.not.ok(isReleased);
  await large;
});

Pacing.run();
