/** Programs that use HTTP or the command. */
import { once } from 'node:events';
import * as assert from 'uvu/assert';
import { WebSocket } from 'ws';
import { pause, untilTrue } from '../../support/waiting.ts';
import type { Program } from './change.ts';
import { ownerToken, upTo } from './world.ts';

export const calls: readonly Program[] = [
  {
    lines: ['A sick node does not lead', 'A web page could read and change the log'],
    name: 'a probe finds a busy node healthy and ready, also by the name localhost',
    async run({ cluster }) {
      const node = cluster.node(1);
      for (const path of ['/health', '/health/ready'])
        assert.is((await node.call(path, { headers: { Host: `localhost:${node.port}` } })).status, 200);
    },
  },
  {
    lines: ['A claim over HTTP stops waiting', 'no longer declares the queue'],
    name: 'a worker over HTTP declares its queue, waits for a job, and renews, fails and completes it in its sequence',
    async run({ call, log }) {
      const claiming = call('/v1/queues/foreign/claim?timeout=25000', { worker: 'python' });
      await untilTrue('the queue', async () => (await call('/v1/queues/foreign')).status === 200);
      await call('/v1/queues/foreign/jobs', { id: 'a', value: 7, sequence: 's' });
      const { receipt, value } = (await claiming).json;
      assert.equal([value, (await call('/v1/queues/foreign/renew', { receipt })).status], [7, 200]);
      await call('/v1/queues/foreign/fail', { receipt, error: 'no', retry_after_ms: 1 });
      const again = (await call('/v1/queues/foreign/claim?timeout=25000', {})).json;
      await call('/v1/queues/foreign/complete', { receipt: again.receipt, result: 8 });
      assert.equal([again.failures, await log.queue('foreign').job('a').result()], [1, 8]);
    },
  },
  {
    lines: ['can report `progress`'],
    name: 'a worker over HTTP renews a cancelled job until its handler ends, and the next job of the sequence waits for that',
    async run({ call, declare }) {
      await declare('unaware');
      const post = (route: string, body: object) => call(`/v1/queues/unaware/${route}`, body);
      for (const id of ['a', 'b']) await post('jobs', { id, value: id, sequence: 's' });
      const { receipt } = (await post('claim?timeout=25000', {})).json;
      await post('job/cancel', { id: 'a' });
      assert.is((await post('renew', { receipt })).status, 200);
      assert.is((await post('claim?timeout=0', {})).status, 204);
      assert.is((await post('complete', { receipt })).status, 409);
      assert.is((await post('claim?timeout=25000', {})).json.id, 'b');
    },
  },
  {
    lines: ['It now refuses a repeated field'],
    name: 'a value may repeat a field, and each append of a write has its own `finish`',
    async run({ call }) {
      const append = (name: string): string =>
        `{"stream":"repeated/${name}","values":[{"finish":1,"finish":2}],"finish":{"keep_seconds":3600}}`;
      assert.is((await call('/v1/append', `{"appends":[${append('a')},${append('b')}]}`)).status, 200);
      assert.is((await call('/v1/delete', { prefix: 'repeated/', dry_run: true })).json.streams, 2);
      assert.match(`${(await call('/v1/stream/repeated/a')).body}`, '{"finish":1,"finish":2}');
    },
  },
  {
    lines: ['Waiting calls could exhaust', 'Large answers could exhaust'],
    name: 'a hundred calls wait for one large result, and all get it without a retry',
    async run({ call, log, declare }) {
      await declare('awaited');
      const queue = log.queue('awaited');
      await queue.add(1, { id: 'a' });
      const waiting = upTo(100).map(() => call('/v1/queues/awaited/job?id=a&wait=true&timeout=60000'));
      await pause(200);
      queue.work(() => 'x'.repeat(200_000));
      for (const { json, body } of await Promise.all(waiting))
        assert.is(`${json.result}`.length, 200_000, `${body}`.slice(0, 500));
    },
  },
  {
    lines: ['A huge id in'],
    name: 'the longest id can be cancelled, and one that is too long for any job is only unknown',
    async run({ log }) {
      const queue = log.queue('ids');
      const { id } = await queue.add(1, { id: 'x'.repeat(237) });
      assert.is(await queue.cancel({ ids: [id, 'y'.repeat(2_000)] }), 1);
      assert.is((await queue.job('y'.repeat(2_000)).status()).state, 'unknown');
    },
  },
  {
    lines: ['`ws` is updated'],
    name: 'a message arrives whole if it is sent in a thousand fragments',
    async run({ cluster, call }) {
      const headers = { Authorization: `Bearer ${ownerToken}` };
      const socket = new WebSocket(`ws://127.0.0.1:${cluster.node(1).port}/append`, { headers });
      await once(socket, 'open');
      for (const n of upTo(1_000)) socket.send('ab', { fin: n === 999 });
      const isStored = async (): Promise<boolean> => `${(await call('/messages')).body}`.includes('ab'.repeat(1_000));
      await untilTrue('the message', isStored).finally(() => socket.terminate());
    },
  },
  {
    lines: ['The command escapes control characters', 'rounded long numbers'],
    name: "a script gets a job's exact result from the command, and ordinary numbers cause no warning",
    async run({ log, command, notices }) {
      const value = {
        text: 'a\u009b\u001b\n\\u0041é',
        numbers: [0.1, 1e21, 2 ** 53 - 1, -5e-324],
        id: '1790000000000000123',
      };
      const queue = log.queue('printed');
      queue.work((job) => job.value);
      await (await queue.add(value, { id: 'a' })).result();
      assert.equal(JSON.parse(await command('jobs', 'printed', 'a', '--wait')), value);
      assert.equal(
        notices.filter((text) => /number|digit/.test(text)),
        [],
      );
    },
  },
];
