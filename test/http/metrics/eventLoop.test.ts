import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { EventLoop } from '../../../http/health/eventLoop.ts';

const Loop = suite('a process that stood still');

Loop('counts that time for what it reads then, but not for what follows on an answer', () => {
  const loop = new EventLoop();
  loop.watch();
  loop.stop();
  const [stoppedAt, answered, other] = [performance.now(), {}, {}];
  loop.answered(stoppedAt + 2000, answered);
  assert.ok(loop.arrivedAt(stoppedAt + 2001, other) <= stoppedAt);
  assert.is(loop.arrivedAt(stoppedAt + 2001, answered), stoppedAt + 2000);
});

Loop.run();
