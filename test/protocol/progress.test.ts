import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Progress } from '../../protocol/progress.ts';
import { windowBytesMin } from '../../protocol/window.ts';

const Sending = suite('progress of a follower (R8, R9)');

Sending('starts by probing: sends one frame and waits for its answer', () => {
  const progress = new Progress(11, 0);
  assert.ok(progress.probing);
  assert.is(progress.room, windowBytesMin);
  progress.sent(12, 100, 1);
  assert.is(progress.room, 0);
  assert.is(progress.next, 13);
  assert.is(progress.match, 0);
  assert.is(progress.acknowledged(12, false, 5), 1);
  assert.not.ok(progress.probing);
  assert.is(progress.match, 12);
  assert.ok(progress.room > 0);
});

Sending('streams until the window is full, and continues as ACKs arrive', () => {
  const progress = new Progress(1, 0);
  progress.acknowledged(0, false, 0);
  let end = 0;
  while (progress.room > 0) progress.sent(++end, 10_000, end);
  assert.is(end, Math.ceil(windowBytesMin / 10_000));
  assert.is(progress.acknowledged(2, false, 50), 2);
  assert.is(progress.room, windowBytesMin - (end - 2) * 10_000);
  progress.acknowledged(end, false, 60);
  assert.ok(progress.idle);
});

Sending('times an ACK from the first frame with that end index, not from later ones', () => {
  const progress = new Progress(1, 0);
  for (const [end, at] of [
    [1, 10],
    [2, 20],
    [2, 90],
  ] as const)
    progress.sent(end, 100, at);
  assert.is(progress.acknowledged(2, false, 100), 20);
});

Sending('sends a batch that is larger than the window on its own', () => {
  const progress = new Progress(1, 0);
  progress.acknowledged(0, false, 0);
  progress.sent(1, 10 * windowBytesMin, 0);
  assert.is(progress.room, 0);
  progress.acknowledged(1, false, 0);
  assert.is(progress.room, windowBytesMin);
});

Sending('the window grows while it is full and pings are fast, and shrinks when pings are delayed', () => {
  const progress = new Progress(1, 0);
  progress.acknowledged(0, false, 0);
  let end = 0;
  const fill = (): void => {
    while (progress.room > 0) progress.sent(++end, 32 * 1024, 0);
    progress.acknowledged(end, false, 1);
  };
  progress.noteRoundTrip(100);
  assert.is(progress.room, windowBytesMin, 'it was not full: nothing was learned');
  for (let i = 0; i < 8; i++) {
    fill();
    progress.noteRoundTrip(110);
  }
  assert.is(progress.room, 4 * 1024 * 1024);
  progress.noteRoundTrip(200); // Neither fast nor delayed.
  assert.is(progress.room, 4 * 1024 * 1024);
  for (let i = 0; i < 8; i++) progress.noteRoundTrip(300);
  assert.is(progress.room, windowBytesMin);
});

Sending('limits the number of empty frames in flight', () => {
  const progress = new Progress(1, 0);
  progress.acknowledged(0, false, 0);
  let sent = 0;
  while (progress.room > 0 && sent < 10_000) {
    progress.sent(0, 0, 0);
    sent++;
  }
  assert.is(sent, 1024);
});

Sending('an ACK from a learner advances next but not match (R-D3)', () => {
  const progress = new Progress(1, 0);
  progress.sent(5, 10, 0);
  progress.acknowledged(5, true, 1);
  assert.ok(progress.learner);
  assert.is(progress.match, 0);
  assert.is(progress.next, 6);
});

Sending('an ACK never moves match or next backwards', () => {
  const progress = new Progress(1, 0);
  progress.sent(9, 10, 0);
  progress.acknowledged(9, false, 1);
  progress.acknowledged(4, false, 2);
  assert.is(progress.match, 9);
  assert.is(progress.next, 10);
});

Sending('a REJECT restarts probing at the index where the logs may agree', () => {
  const progress = new Progress(101, 0);
  progress.sent(100, 0, 0);
  assert.ok(progress.rejected(40, 1));
  assert.is(progress.next, 41);
  assert.ok(progress.probing);
  assert.ok(progress.idle);
});

Sending('ignores the REJECTs of frames that were sent before the first REJECT arrived', () => {
  const progress = new Progress(1, 0);
  progress.acknowledged(100, false, 0);
  for (let end = 101; end < 110; end++) progress.sent(end, 10, 0);
  assert.ok(progress.rejected(40, 1));
  progress.sent(45, 10, 1); // The probe.
  assert.not.ok(progress.rejected(90, 2));
  assert.is(progress.next, 46);
  assert.ok(progress.rejected(20, 3), 'the answer to the probe itself');
  assert.is(progress.next, 21);
});

Sending('a restart forgets the frames in flight but keeps the match index', () => {
  const progress = new Progress(1, 0);
  progress.sent(5, 10, 0);
  progress.acknowledged(5, false, 0);
  progress.sent(9, 10, 0);
  progress.restart(6, 100);
  assert.is(progress.match, 5);
  assert.is(progress.next, 6);
  assert.ok(progress.idle);
  assert.is(progress.movedAt, 100);
  progress.restart(-3, 100);
  assert.is(progress.next, 1);
});

Sending('measures silence from when the first unanswered frame was sent', () => {
  const progress = new Progress(1, 0);
  progress.sent(1, 10, 500);
  assert.is(progress.movedAt, 500);
  progress.sent(2, 10, 700);
  assert.is(progress.movedAt, 500);
});

Sending.run();
