/** Programs that rely on the cleanup of finished jobs. */
import * as assert from 'uvu/assert';
import { untilTrue } from '../../support/waiting.ts';
import type { Program } from './change.ts';
import { upTo } from './world.ts';

export const cleanup: readonly Program[] = [
  {
    lines: ['Deleted data leaves the disk by itself'],
    name: 'old messages, offsets, waiting jobs and own keys outlast 100 MB of deleted streams, and a restart',
    nodes: { count: 1 },
    async run({ log, call, cluster }) {
      const append = (stream: string, value: string) => call('/v1/append', { appends: [{ stream, values: [value] }] });
      const plain = await log.append('plain', { key: 'own-key' });
      await log.queue('patient').add('waits', { id: 'a' });
      for (const round of upTo(10)) {
        await append('lasting', `message ${round}`);
        for (const i of upTo(20)) assert.is((await append(`passing/${i}`, 'x'.repeat(500_000))).status, 200);
        await call('/v1/delete', { prefix: 'passing/' });
      }
      const read = async () => `${(await call('/v1/stream/lasting?offset=-1')).body}`;
      const before = await read();
      assert.match(before, /message 0.*message 9/s);
      // A release without compaction reports no sizes.
      await untilTrue(
        'the space to be freed',
        async () => {
          const { compaction } = (await call('/health')).json as { compaction?: Record<string, number> };
          return !compaction || Number(compaction.live_bytes) + Number(compaction.reclaimable_bytes) < 70e6;
        },
        90_000,
      );
      await cluster.node(1).kill();
      cluster.start();
      await cluster.ready();
      assert.is(await read(), before);
      assert.is((await log.append('plain', { key: 'own-key' })).id, plain.id);
      log.queue('patient').work(({ value }) => value);
      assert.is(await log.queue('patient').job('a').result(), 'waits');
    },
  },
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
