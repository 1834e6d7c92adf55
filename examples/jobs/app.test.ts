/** Runs on a real node in memory, whose clock the test moves. It needs no cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testLog } from 'distributed-log/testing';
import { signUp, work } from './app.ts';

test('welcomes a user once, and counts the user in the nightly report', async (t) => {
  const log = await testLog();
  t.after(() => log.close());
  const sent: string[] = [];
  await work(log, 'http://127.0.0.1', (to, text) => sent.push(`${to}: ${text}`));
  await signUp(log, 'ada@example.com');
  await assert.rejects(signUp(log, 'ada@example.com'), { code: 'OFFSET_CONFLICT' });
  await log.advance(24 * 3_600_000);
  assert.deepEqual(sent.sort(), ['ada@example.com: Welcome!', 'boss@example.com: Users so far: 1']);
});
