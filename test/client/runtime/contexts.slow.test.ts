/** The async context in which the library runs an application's code (R120). */
import { AsyncLocalStorage } from 'node:async_hooks';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { untilTrue } from '../../support/waiting.ts';
import { queueTests } from '../queues/queues.ts';

const Contexts = suite('async contexts');
const test = queueTests(Contexts);
const user = new AsyncLocalStorage<string>();

test('a handler and its callbacks run in the context of work(), whoever adds the job', async (log) => {
  const seen: (string | undefined)[] = [];
  const note = (): void => {
    seen.push(user.getStore());
    user.enterWith('a handler');
  };
  const queue = log.queue('q');
  user.run('worker', () => queue.work(note, { onDone: note }));
  for (let i = 0; i < 20; i++) await user.run(`request ${i}`, async () => (await queue.add(i)).result());
  await untilTrue('all callbacks', () => seen.length === 40);
  assert.equal([...new Set(seen)], ['worker']);
});

Contexts.run();
