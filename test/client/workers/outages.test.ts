import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LogError } from '../../../client/common/errors.ts';
import { SocketBroken } from '../../../client/connection/sockets.ts';
import { standardRuntime } from '../../../client/runtime/runtime.ts';
import { TimedAttempts } from '../../../client/workers/outages.ts';

/** How long the outage seems after four attempts that each fail in this way. */
function outageMsAfter(error: LogError, attemptMs: number): number {
  let now = 0;
  const tries = new TimedAttempts({ ...standardRuntime, now: () => now });
  for (let attempt = 0; attempt < 4; attempt++) {
    tries.begin();
    now += attemptMs;
    tries.note('node', error);
  }
  tries.begin();
  return tries.outageMs;
}

test('an outage lasts through failed attempts, unless a node had held the claim until it ended', () => {
  const broken = new SocketBroken(new Error('the connection was closed'));
  const reset = new LogError('UNREACHABLE', 'socket hang up', { cause: { code: 'ECONNRESET' } });
  assert.equal([outageMsAfter(broken, 3_000), outageMsAfter(reset, 3_000)], [0, 0]);
  assert.equal([outageMsAfter(broken, 100), outageMsAfter(new LogError('NO_LEADER', 'none'), 3_000)], [300, 9_000]);
});

test.run();
