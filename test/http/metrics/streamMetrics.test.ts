/** The metrics of named streams. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { call } from '../../support/httpCall.ts';
import { inWorld } from '../../support/httpWorld.ts';
import { until } from '../../support/waiting.ts';

const Metrics = suite('stream metrics');

Metrics(
  'count streams, writes by result, and the bytes that are kept and copied',
  inWorld(async ({ port }) => {
    const send = async (method: string, path: string, body: string, headers = {}): Promise<number> =>
      (await call(port, path, { method, body, headers: { 'Content-Type': 'application/json', ...headers } })).status;
    const read = async (): Promise<Record<string, number>> => {
      const { body } = await call(port, '/metrics', { headers: { Accept: 'text/plain' } });
      const samples = String(body).matchAll(/^dlog_(streams|stream_writes\S+|kept_bytes|copied_bytes_total) (\d+)$/gm);
      return Object.fromEntries([...samples].map(([, name, value]) => [name, Number(value)]));
    };
    const writes = (written: number, unchanged: number, refused: number) => ({
      'stream_writes_total{result="written"}': written,
      'stream_writes_total{result="unchanged"}': unchanged,
      'stream_writes_total{result="refused"}': refused,
    });
    assert.equal(await read(), { streams: 0, kept_bytes: 0, copied_bytes_total: 0, ...writes(0, 0, 0) });

    const both = '{"appends":[{"stream":"kept","keep":true,"values":[12345]},{"stream":"plain","values":[1]}]}';
    assert.is(await send('POST', '/v1/append', both), 200);
    assert.is(await send('PUT', '/v1/stream/brief', '[]'), 201);
    assert.is(await send('PUT', '/v1/stream/brief', '[]'), 200);
    assert.is(await send('DELETE', '/v1/stream/brief', ''), 204);
    assert.is(await send('POST', '/v1/stream/brief', '1'), 404);
    assert.is(await send('POST', '/v1/stream/kept', '1', { 'Stream-Expected-Offset': '-1' }), 409);
    const expected = { streams: 2, kept_bytes: 5, copied_bytes_total: 0, ...writes(3, 1, 2) };
    assert.equal(await read(), expected);

    for (const message of ['"one"', '"two"']) assert.is(await send('POST', '/messages', `[${message}]`), 200);
    assert.is(await send('PATCH', '/cluster', '{"first_id":2}'), 200);
    const after = await until('the copy', async () => {
      const now = await read();
      return Number(now.copied_bytes_total) >= 5 ? now : undefined;
    });
    assert.equal({ ...after, copied_bytes_total: 0 }, expected, "the leader's own writes are not counted");
  }),
);

Metrics.run();
