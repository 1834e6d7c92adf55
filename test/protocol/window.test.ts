import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { firstWindowBytes, Window, windowBytesMax, windowBytesMin } from '../../protocol/window.ts';

const Windows = suite('the flow control window');

/** Records `times` round trips, each with a full window. */
function used(window: Window, rttMs: number, times: number): Window {
  for (let i = 0; i < times; i++) {
    window.noteFull();
    window.noteRoundTrip(rttMs);
  }
  return window;
}

Windows('grows up to a limit while it is full and round trips show no queueing, even on a long link', () => {
  for (const rttMs of [1, 252]) {
    assert.is(used(new Window(), rttMs, 1).bytes, 2 * firstWindowBytes);
    assert.is(used(new Window(), rttMs, 100).bytes, windowBytesMax);
  }
});

Windows('does not grow while it is not full', () => {
  const window = new Window();
  for (let i = 0; i < 10; i++) window.noteRoundTrip(100);
  assert.is(window.bytes, firstWindowBytes);
});

Windows('shrinks down to a limit when round trips take much longer than the fastest one', () => {
  const window = used(new Window(), 100, 10);
  window.noteRoundTrip(250);
  assert.is(window.bytes, windowBytesMax, 'a little longer is no queue');
  window.noteRoundTrip(261);
  assert.is(window.bytes, 2 * 1024 * 1024);
  for (let i = 0; i < 100; i++) window.noteRoundTrip(1000);
  assert.is(window.bytes, windowBytesMin);
});

Windows.run();
