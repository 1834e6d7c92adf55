import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { wayOf } from '../../tools/bench/way.ts';

const Way = suite('bench: message path');

Way('gives the median time at which each point is first passed, earliest first', () => {
  const messages = [
    { sentAt: 100, arrivedAt: 110 },
    { sentAt: 200, arrivedAt: 220 },
    { sentAt: 300, arrivedAt: 310 },
  ];
  const marks = [
    { at: 105, place: 'disk' },
    { at: 101, place: 'batch' },
    { at: 109, place: 'disk' },
    { at: 204, place: 'batch' },
    { at: 219, place: 'disk' },
    { at: 302, place: 'batch' },
    { at: 306, place: 'disk' },
  ];
  assert.equal(wayOf(messages, marks), [
    ['batch', 2],
    ['disk', 6],
  ]);
});

Way('ignores marks outside of any message, and points that few messages pass', () => {
  const messages = [
    { sentAt: 100, arrivedAt: 110 },
    { sentAt: 200, arrivedAt: 210 },
  ];
  const marks = [50, 103, 150, 205, 250].map((at) => ({ at, place: 'disk' }));
  assert.equal(wayOf(messages, [...marks, { at: 107, place: 'seldom' }]), [['disk', 4]]);
});

Way.run();
