/** The parser of the socket's frames returns what was sent or a clear error, and no record makes a route throw. */
import { once } from 'node:events';
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocket } from 'ws';
import { HttpError } from '../../api/errors.ts';
import { recordsIn } from '../../http/socket/frames.ts';
import { anHttpWorld } from '../support/httpWorld.ts';
import { anyDamage, damaged, holds, record } from './property.ts';

const Frames = suite('any frame of a socket');

const paths = [
  '/v1/append',
  '/v1/stream/a',
  '/v1/stream/a/*',
  '/v1/stream/%ff',
  '/v1/groups/g',
  '/v1/groups/g/ack',
  '/',
];
const queries = ['', '?timeout=50', '?envelope=true', '?envelope=true&last=1', '?%', '?leases=0', '#'];
const bodies = ['', '{"appends":[{"stream":"a","values":[1]}]}', '{"streams":"a"}', '{"receipt":"1.1.0.0.8"}'];
const call = record({
  method: fc.constantFrom('GET', 'POST', 'PUT', 'DELETE', 'HEAD', 'other'),
  path: fc.tuple(fc.constantFrom(...paths), fc.constantFrom(...queries)).map((parts) => parts.join('')),
  headers: fc.dictionary(fc.constantFrom('authorization', 'idempotency-key', 'key-since', 'log-id'), fc.string(), {
    noNullPrototype: true,
  }),
  body: fc.oneof(fc.constantFrom(...bodies), fc.json()),
});
const calls = fc.array(call, { minLength: 1, maxLength: 4 }).map((all) => all.map((one, id) => ({ id, ...one })));
const frameOf = (all: readonly { body: string }[]): Buffer =>
  Buffer.from(all.map(({ body, ...head }) => `${JSON.stringify(head)}\n${body}`).join('\x1e'));

Frames('gives back its calls', () =>
  holds(
    fc.property(calls, (all) =>
      assert.equal(
        recordsIn(frameOf(all)),
        all.map((one) => ({ ...one, body: Buffer.from(one.body) })),
      ),
    ),
  ),
);

Frames('is answered call by call or refused as a whole, however it is damaged', async () => {
  const world = await anHttpWorld();
  const answersTo = async (frame: Buffer, count: number): Promise<{ id: number | null; status: number }[]> => {
    const webSocket = new WebSocket(`${world.url.replace('http', 'ws')}/v1/socket`);
    const heads: { id: number | null; status: number }[] = [];
    await once(webSocket, 'open');
    await new Promise<void>((resolve) => {
      webSocket.on('close', () => resolve());
      webSocket.on('message', (data) => {
        for (const one of String(data).split('\x1e')) heads.push(JSON.parse(one.split('\n')[0]!));
        if (heads.length >= count) resolve();
      });
      webSocket.send(frame);
    });
    webSocket.terminate();
    return heads;
  };
  try {
    await holds(
      fc.property(calls, fc.array(anyDamage, { maxLength: 2 }), async (all, damages) => {
        const frame = damaged(frameOf(all), damages);
        const records = recordsIn(frame);
        const ids = records instanceof HttpError ? [null] : records.flatMap((one) => ('id' in one ? one.id : []));
        const expected = new Set(ids).size < ids.length ? [null] : ids;
        const heads = await answersTo(frame, expected.length);
        assert.equal(heads.map(({ id }) => id).sort(), [...expected].sort());
        assert.ok(heads.every(({ status }) => status !== 500));
      }),
    );
  } finally {
    await world.stop();
  }
});

Frames.run();
