/** The bound on the memory of large responses. test/processes/waitingCalls/ sends every such call against it, at a real node. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type HttpWorld, inWorld, metricsAt } from '../../support/httpWorld.ts';
import { untilTrue } from '../../support/waiting.ts';
import { QueueCalls } from '../queues/queueCalls.ts';

const Answers = suite('large answers');

const mebibyte = 1024 * 1024;
const value = 'x'.repeat(4_000_000);

const heldAt = async ({ url }: HttpWorld): Promise<number> =>
  Number(/^dlog_http_held_bytes (\d+)/m.exec(await metricsAt(url))?.[1]);

/** Adds a job whose status is larger than the buffers of a connection, and asks for that status without reading it. */
async function leaveUnread(world: HttpWorld, queue: QueueCalls): Promise<Socket> {
  await queue.add('large', { value });
  await queue.run('/complete', { result: value });
  const socket = connect({ host: '127.0.0.1', port: world.port }).on('error', () => {});
  socket.write('GET /v1/queues/files/job?id=large&value=true HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
  await once(socket, 'readable');
  return socket;
}

Answers(
  'wait until a client has taken an earlier one, while small answers and claims go on',
  inWorld(
    async (world) => {
      const queue = new QueueCalls(world, 'files');
      const socket = await leaveUnread(world, queue);
      let isAnswered = false;
      const waiting = queue.status('large').finally(() => (isAnswered = true));
      await queue.add('next', { value });
      assert.is((await queue.claim()).value, value);
      await queue.add('small');
      assert.is((await queue.status('small')).state, 'waiting');
      assert.not(isAnswered);
      socket.resume();
      assert.is((await waiting).result, value);
      await untilTrue('the room to be empty', async () => (await heldAt(world)) < mebibyte);
      socket.destroy();
    },
    { hasLargeWrites: true, limits: { maxAnswerBytes: 9 * mebibyte, holdMs: 600_000, stallMs: 600_000 } },
  ),
);

Answers(
  'do not wait long for a client that does not read',
  inWorld(
    async (world) => {
      const queue = new QueueCalls(world, 'files');
      const socket = await leaveUnread(world, queue);
      assert.ok((await heldAt(world)) > 2 * value.length);
      assert.is((await queue.status('large')).result, value);
      await once(socket.resume(), 'close');
      assert.ok(socket.bytesRead < 2 * value.length);
    },
    { hasLargeWrites: true, limits: { maxAnswerBytes: 9 * mebibyte, holdMs: 100, stallMs: 600_000 } },
  ),
);

Answers.run();
