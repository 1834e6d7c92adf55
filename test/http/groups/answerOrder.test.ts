import { setImmediate } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { AnswerOrder } from '../../../http/groups/answerOrder.ts';
import { awaited, runAsync } from '../../../http/groups/asyncTask.ts';
import { VirtualClock } from '../../../testing/virtualClock.ts';

async function afterMicrotasks(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await null;
}

const Order = suite("groups: the order of a worker's answers");

Order('two claims whose reads end almost together are answered in order, without waiting for a timer', async () => {
  for (let microtasks = 0; microtasks <= 20; microtasks++) {
    const order = new AnswerOrder();
    const stoppedClock = new VirtualClock();
    const answered: string[] = [];
    const claim = (name: string, read: Promise<void>) =>
      void runAsync(order.keep('worker', stoppedClock, awaited(read))).then(() => answered.push(name));
    claim('first', afterMicrotasks(microtasks));
    claim('second', afterMicrotasks(10));
    await setImmediate();
    assert.equal(answered, ['first', 'second'], `the first read took ${microtasks} microtasks`);
  }
});

Order.run();
