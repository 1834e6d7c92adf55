import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LearnerPacing } from '../../../actors/replication/leader/learnerPacing.ts';

const Pace = suite('learner pacing');

const pieceBytes = 1000;
const done = { idle: true, quickestMs: 0 };
const underWay = { idle: false, quickestMs: 0 };

Pace('while clients write, each chunk is followed by a pause four times as long as it took', () => {
  const copying = new LearnerPacing(pieceBytes);
  const begins = (peer: number, progress: typeof done, at: number): boolean => {
    copying.appended(1, at);
    return copying.begins(peer, progress, at);
  };
  assert.ok(begins(4, done, 0));
  assert.not.ok(begins(4, underWay, 10));
  assert.not.ok(begins(4, done, 20));
  assert.ok(begins(5, done, 50), 'each for itself');
  assert.not.ok(begins(4, done, 99));
  assert.ok(begins(4, done, 100));
  copying.disconnected(4);
  assert.ok(begins(4, done, 101));
});

Pace('the round trip does not count as work, and a stalled learner does not get a long pause', () => {
  const copying = new LearnerPacing(pieceBytes);
  const far = { idle: true, quickestMs: 200 };
  copying.begins(4, far, 0);
  copying.appended(1, 210);
  assert.not.ok(copying.begins(4, far, 210));
  copying.appended(1, 250);
  assert.ok(copying.begins(4, far, 250));
  copying.appended(1, 9000);
  assert.not.ok(copying.begins(4, far, 9000));
  copying.appended(1, 9500);
  assert.ok(copying.begins(4, far, 9500));
});

Pace('there is no pause when no client writes, or when the learner would fall behind', () => {
  const copying = new LearnerPacing(pieceBytes);
  copying.appended(1, 0);
  assert.ok(copying.begins(4, done, 0));
  assert.ok(copying.begins(4, underWay, 100), 'nobody writes: the next one before the answer');
  copying.appended(400, 110);
  assert.not.ok(copying.begins(4, done, 110));
  copying.appended(400, 120);
  assert.ok(copying.begins(4, done, 120));
});

Pace.run();
