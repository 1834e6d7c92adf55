/** Schedules that would not do what their author means are refused. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { clientTests } from '../world.ts';

const Doubtful = suite('schedules that are probably a mistake');
const test = clientTests(Doubtful);
const monthly = { cron: '0 0 1 * *' };
const inDays = (days: number): Date => new Date(Date.now() + days * 86_400_000);

test(
  'are refused by streams and queues, with the remedy',
  async ({ log }) => {
    const setters = [
      (options: typeof monthly) => log.stream('s').schedule(1, { name: 'bill', ...options }),
      (options: typeof monthly) => log.queue('q').schedule('bill', 1, options),
    ];
    for (const set of setters) {
      const outcomeOf = (options: object) => set({ ...monthly, ...options }).then(() => 'set', String);
      assert.match(await outcomeOf({ cron: '0 10 * * ? *' }), 'Leave out the year');
      assert.match(await outcomeOf({ timeZone: 'BST' }), 'ambiguous time zone');
      assert.match(await outcomeOf({ at: inDays(-3) }), 'not a start date');
      // A program may set its schedule at each start, also once its first run has passed.
      const at = inDays(1);
      for (const first of [at, at, inDays(-3), new Date()]) assert.is(await outcomeOf({ at: first }), 'set');
      assert.match(await outcomeOf({ at: inDays(2) }), 'end the schedule and set it again');
    }
  },
  { nodes: 1 },
);

Doubtful.run();
