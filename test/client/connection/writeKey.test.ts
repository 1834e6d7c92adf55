/** When a write carries `Key-Since` (R116). The library's simulation shows that every kind of write does so. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LogError } from '../../../client/common/errors.ts';
import { keyYoungMs } from '../../../client/common/limits.ts';
import { CallKey } from '../../../client/connection/callKey.ts';
import { SessionPosition } from '../../../client/connection/sessionPosition.ts';
import { WriteKey } from '../../../client/connection/writeKey.ts';
import { standardRuntime } from '../../../client/runtime/runtime.ts';

const Keys = suite('client: the key of a write');

const expired = new LogError('KEY_EXPIRED', 'too old', { outcome: 'unknown' });
const lost = new LogError('TIMEOUT', 'no answer', { outcome: 'unknown' });
const refused = new LogError('NO_LEADER', 'no leader', { outcome: 'not_done' });

function aKey({ isOwn = true, idleMs = 2 * keyYoungMs, lamport = 7, Key = WriteKey, leftMs = 30_000 } = {}) {
  const clock = { wall: 1e12, monotonic: 0 };
  const runtime = { ...standardRuntime, now: () => clock.wall, monotonicNow: () => clock.monotonic };
  const memory = new SessionPosition();
  memory.noteTime(lamport);
  memory.wroteAt = clock.wall - idleMs;
  const key = new Key(runtime, memory, 'k', isOwn);
  const nextSince = (): string | undefined => key.beginAttempt({ path: '/' }, { leftMs }).headers?.['Key-Since'];
  /** Makes an attempt that fails, and returns whether the next one follows at once. */
  const fail = (error: LogError): boolean => {
    nextSince();
    return key.noteFailure(error);
  };
  return { clock, key, nextSince, fail };
}

Keys("goes on without an idle session's time once that is refused, also after an attempt that got no answer", () => {
  const { nextSince, fail } = aKey();
  assert.equal([nextSince(), fail(lost), nextSince()], ['7', false, '7']);
  assert.equal([fail(expired), nextSince(), fail(expired)], [true, undefined, false]);
});

Keys("keeps the time with a caller's key only if the session is busy, because keys were then forgotten early", () => {
  const busy = aKey({ isOwn: false, idleMs: 1000 });
  assert.equal([busy.fail(expired), busy.nextSince()], [false, '7']);
  const idle = aKey({ isOwn: false });
  assert.equal([idle.fail(expired), idle.nextSince()], [true, undefined]);
});

Keys("keeps a busy session's time after an attempt that got no answer, because keys were then forgotten early", () => {
  const { nextSince, fail } = aKey({ idleMs: 1000 });
  assert.equal([fail(lost), fail(expired), nextSince()], [false, false, '7']);
});

Keys('does not age while every attempt is refused', () => {
  const { clock, fail } = aKey({ idleMs: 1000 });
  fail(refused);
  clock.wall += 10 * keyYoungMs;
  assert.ok(fail(expired));
});

for (const name of ['wall', 'monotonic'] as const)
  Keys(`carries the time again once an attempt without an answer is old by the ${name} clock`, () => {
    for (const lamport of [7, 0]) {
      const { clock, nextSince, fail } = aKey({ lamport });
      if (lamport > 0) fail(expired);
      fail(lost);
      clock[name] += keyYoungMs - 1;
      assert.is(nextSince(), undefined);
      clock[name] += 1;
      assert.equal([nextSince(), fail(expired)], [`${lamport}`, false]);
    }
  });

Keys("is short-lived only if it is the client's own, the session is busy, and the call ends soon", () => {
  const nameWith = (options: Parameters<typeof aKey>[0]): string => {
    const { key, fail } = aKey({ Key: CallKey, idleMs: 1000, ...options });
    fail(refused);
    fail(lost);
    return key.name;
  };
  assert.is(nameWith({}), '~1~k');
  for (const options of [{ isOwn: false }, { idleMs: keyYoungMs }, { lamport: 0 }, { leftMs: keyYoungMs + 1 }])
    assert.is(nameWith(options), 'k', JSON.stringify(options));
});

Keys('lacks the time in only one attempt that may be committed, if it is short-lived', () => {
  const { nextSince, fail } = aKey({ Key: CallKey, idleMs: 1000 });
  assert.equal([fail(expired), fail(refused), nextSince()], [true, false, undefined]);
  assert.equal([fail(lost), nextSince(), fail(expired)], [false, '7', false]);
});

Keys.run();
