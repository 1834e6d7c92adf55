/** Large bodies and frames take turns, so that a crowd of uploads cannot hold the event loop for long. */
import { PassThrough } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import * as assert from 'uvu/assert';
import { Turns } from '../../../http/load/turns.ts';
import { BodyBudget, discardRest, readBody } from '../../../http/request/body.ts';
import { requestError } from '../../support/faultyFacade.ts';
import { httpSuite, jsonOf } from '../../support/httpWorld.ts';
import { StreamClient } from '../../support/streamClient.ts';
import { blockEventLoop } from '../../support/waiting.ts';

const Large = httpSuite('large bodies');

const mebibyte = 1024 * 1024;
const chunk = Buffer.alloc(64 * 1024);

/** A request whose chunks have all arrived, as in the buffers of the kernel. */
function aRequest(chunks: readonly Buffer[], headers: Record<string, string> = {}) {
  const req = new PassThrough({ objectMode: true });
  for (const each of chunks) req.write(each);
  const length = chunks.reduce((sum, each) => sum + each.length, 0);
  const socket = { setTimeout: () => {} };
  return Object.assign(req.end(), { headers: { 'content-length': `${length}`, ...headers }, socket });
}
const read = (req: PassThrough, room: BodyBudget) =>
  readBody(req as never, { writeContinue: () => {} }, { maxBytes: 4 * mebibyte, stallMs: 30_000, room });

Large(
  'reach their routes in order, and in separate iterations of the event loop, even if they are packed',
  async () => {
    const body = Buffer.alloc(mebibyte);
    for (const [bytes, encoding] of [
      [body, 'identity'],
      [gzipSync(body), 'gzip'],
    ] as const) {
      const room = new BodyBudget(256 * mebibyte);
      const arrivals: number[] = [];
      let iteration = 0;
      for (let i = 0; i < 5; i++)
        void read(aRequest([bytes], { 'content-encoding': encoding }), room).then(() => (arrivals[i] = iteration));
      for (; arrivals[4] === undefined; iteration++) await nextIteration();
      assert.equal(
        arrivals,
        [...new Set(arrivals)].sort((a, b) => a - b),
        encoding,
      );
      assert.is(room.heldBytes, 0);
    }
  },
);

Large('are not read any further once the turn is used up, nor discarded all at once', async () => {
  const room = new BodyBudget(256 * mebibyte);
  const chunks = Array.from({ length: 32 }, () => chunk);
  const [wanted, refused] = [aRequest(chunks), aRequest(chunks)];
  room.turns.run(() => room.turns.spend(1000));
  const reading = read(wanted, room);
  discardRest(refused as never);
  await new Promise((resolve) => process.nextTick(resolve));
  assert.equal([wanted.isPaused(), refused.isPaused()], [true, true]);
  assert.is(((await reading) as Buffer).length, 2 * mebibyte);
  while (!refused.readableEnded) await nextIteration();
});

Large('leave the event loop to others after a turn that has overrun', async () => {
  const { turns } = new BodyBudget(mebibyte);
  const { setTimeout: real } = globalThis;
  const rests: number[] = [];
  globalThis.setTimeout = ((work: () => void, ms: number) => real(work, rests.push(ms))) as typeof setTimeout;
  try {
    turns.run(() => blockEventLoop(40));
    await turns.run(() => {});
  } finally {
    globalThis.setTimeout = real;
  }
  assert.ok(rests.some((ms) => ms >= 30));
});

Large('are refused unparsed by a node that has no room for them', async ({ url, node }) => {
  node.writeRefusal = (bytes = 0) => (bytes > 64 * 1024 ? requestError('OVERLOADED') : null);
  const codeFor = async (body: string): Promise<unknown> => {
    const headers = { 'Content-Type': 'application/json' };
    return (await jsonOf(await fetch(`${url}/messages`, { method: 'POST', headers, body }))).code;
  };
  assert.equal([await codeFor('?'.repeat(200_000)), await codeFor('?')], ['OVERLOADED', 'MALFORMED_JSON']);
});

Large(
  'stay in order with the frames and the end that follow them on an append stream',
  { hasLargeWrites: true },
  async ({ port, node }) => {
    const frames = ['a'.repeat(300_000), 'b', 'c'.repeat(300_000), 'd'];
    const clients = await Promise.all([1, 2].map(() => new StreamClient(port).opened()));
    const { run } = Turns.prototype;
    // Every turn is used up by its first step, as on a busy node.
    Turns.prototype.run = function (this: Turns, work) {
      return run.call(this, () => {
        work();
        this.spend(1000);
      });
    };
    try {
      const ends = await Promise.all(
        clients.map((client, i) => client.send(...frames.map((text) => i + text)).finish()),
      );
      for (const { code, lines } of ends) assert.equal([code, lines.at(-1)?.n], [1000, 4]);
    } finally {
      Turns.prototype.run = run;
    }
    const written = node.appends.flatMap(({ contents }) => contents.map((content) => content.toString('utf8', 0, 2)));
    assert.equal(
      written.filter((text) => text.startsWith('0')),
      ['0a', '0b', '0c', '0d'],
    );
  },
);

Large.run();
