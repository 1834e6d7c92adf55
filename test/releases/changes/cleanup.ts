/** Programs that rely on the cleanup of finished jobs. */
import * as assert from 'uvu/assert';
import { untilTrue } from '../../support/waiting.ts';
import type { Program } from './change.ts';

export const cleanup: readonly Program[] = [
  {
    lines: ['Raising `keepFinished` did not reach'],
    name: 'an id is free after the time of `keepFinished`, which a later worker without that option leaves alone',
    async run({ log, connect, declare }) {
      await declare('brief');
      const brief = log.queue('brief', { keepFinished: { seconds: 0 } });
      const first = brief.work(() => {});
      await (await brief.add(1, { id: 'a' })).result();
      await first.stop();
      connect()
        .queue('brief')
        .work(() => {});
      await untilTrue('the cleanup', async () => (await brief.job('a').status()).state === 'unknown');
      assert.is((await brief.add(2, { id: 'a' })).isNew, true);
    },
  },
  {
    lines: ['The runs of a schedule pushed other finished jobs'],
    name: 'the count of `keepFinished` bounds the runs of a schedule, and the other jobs too',
    async run({ log, declare }) {
      await declare('ticking');
      const queue = log.queue('ticking', { keepFinished: { count: 2 } });
      const runs: string[] = [];
      queue.work(({ id, due }) => void (due && runs.push(id)));
      for (const id of ['a', 'b', 'c', 'd']) await (await queue.add(1, { id })).result();
      await queue.schedule('tick', 1, { everyMs: 100 });
      await untilTrue('four runs', () => runs.length >= 4);
      await queue.unschedule('tick');
      for (const id of ['a', `${runs[0]}`])
        await untilTrue(`the cleanup of ${id}`, async () => (await queue.job(id).status()).state === 'unknown');
    },
  },
];
