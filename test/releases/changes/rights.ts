/** Programs whose tokens have only the rights that the release's manual names. */
import * as assert from 'uvu/assert';
import { failureOf } from '../../client/outcomes.ts';
import { untilTrue } from '../../support/waiting.ts';
import type { Program } from './change.ts';

export const rights: readonly Program[] = [
  {
    lines: ["could change a queue's jobs", 'needs only `read:jobs/NAME/`'],
    name: 'a producer, a worker and an operator of a queue, and a plain group below jobs/, need no further right',
    rights: [
      'write:jobs/narrow/',
      'read:jobs/narrow/,write:jobs/narrow/,read=dead/narrow,write=dead/narrow',
      'read:jobs/render/,write=dead/render',
    ],
    async run({ log, connect, call, tokens: [producer, worker, consumer] }) {
      await connect(producer).queue('narrow').addAll([1, 2], { sequence: 's' });
      const queue = connect(worker).queue('narrow');
      await queue.pause();
      await queue.resume();
      queue.work(() => {});
      const done = async () => (await call('/v1/queues/narrow/count?state=done', undefined, worker)).json.count;
      await untilTrue('the jobs', async () => (await done()) === 2);

      await log.stream('jobs/render/a').append([1]);
      connect(consumer).consume('render', { streams: 'jobs/render/*' }, () => {});
      await untilTrue('the message', async () => (await log.describeGroup('render').catch(() => {}))?.lag === 0);
    },
  },
  {
    lines: ['A token for one job no longer sees'],
    name: 'a token for one job learns what that job has died of',
    rights: ['read=jobs/single/a'],
    async run({ log, connect, library, tokens: [token], declare }) {
      await declare('single');
      log.queue('single').work(() => Promise.reject(new library.PermanentFailure('no such user')));
      await log.queue('single').add(1, { id: 'a' });
      const job = connect(token).queue('single').job('a');
      assert.match((await failureOf(job.result())).message, 'no such user');
      assert.equal({ ...(await job.status()) }, { state: 'dead', failures: 1, error: 'no such user' });
    },
  },
  {
    lines: ['now ends if its token loses any right'],
    name: 'a waiting call goes on when the file of tokens gains another token',
    rights: ['read:jobs/patient/'],
    async run({ log, call, addToken, tokens: [token], declare }) {
      await declare('patient');
      await log.queue('patient').add(1, { id: 'a' });
      const waiting = call('/v1/queues/patient/job?id=a&wait=true&timeout=60000', undefined, token);
      const added = addToken('read:jobs/patient/,read:other/');
      await untilTrue('the new token', async () => (await call('/v1/queues/patient', undefined, added)).status === 200);
      log.queue('patient').work(() => 'ok');
      const { json, body } = await waiting;
      assert.is(json.result, 'ok', `${body}`);
    },
  },
];
