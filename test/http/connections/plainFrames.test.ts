/** A differential test of plainFrames.ts: two WebSockets get the same chunks, and one of them is read by `ws` alone. */
import type { IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { takePlainFrames } from '../../../http/connections/plainFrames.ts';
import { createWebSockets } from '../../../http/connections/upgrades.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { isFull } from '../../support/seeds.ts';

const Frames = suite('plain frames');

const maxFrameBytes = 4000;
const headers = {
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
};

async function heardOf(pieces: readonly Buffer[], isPlain: boolean): Promise<string[]> {
  const heard: string[] = [];
  const socket = new Duplex({ read: () => {}, write: (_, __, done) => done() });
  const request = { method: 'GET', url: '/', headers } as IncomingMessage;
  createWebSockets({ maxFrameBytes, stallMs: 1000 }).handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
    const take = (data: Buffer): void => void heard.push(data.toString('hex'));
    if (isPlain) takePlainFrames(webSocket, take);
    else webSocket.on('message', take);
    webSocket.on('ping', () => heard.push('ping')).on('error', ({ message }) => heard.push(message));
    webSocket.onLast = () => heard.push('last');
  });
  await turn();
  for (const piece of pieces) socket.push(Buffer.from(piece));
  await turn();
  socket.destroy();
  return heard;
}

function aFrame(random: SeededRandom, first: number, length: number, mask = 0x80): Buffer {
  const head = length < 126 ? [mask | length] : [mask | 126, length >> 8, length & 0xff];
  // Much of the payload looks like the start of a frame.
  const rest = Array.from({ length: length + (mask ? 4 : 0) }, () => random.pick([0x81, 0x82, random.int(256)]));
  return Buffer.from([first, ...head, ...rest]);
}
function someFrames(random: SeededRandom): Buffer[] {
  const plain = aFrame(random, random.pick([0x81, 0x82]), random.pick([0, 1, 3, 10, 125, 126, 301]));
  if (random.chance(0.8)) return [plain];
  if (random.chance(0.7)) return [aFrame(random, 0x01, 5), aFrame(random, 0x89, 2), aFrame(random, 0x80, 5)];
  return random.pick([
    [aFrame(random, 0x88, 0)],
    [aFrame(random, 0x01, 5), plain],
    [aFrame(random, 0x81, 0, 0)],
    [aFrame(random, 0xc1, 3)],
    [aFrame(random, 0x81, maxFrameBytes + 1)],
  ]);
}

Frames(
  'give the same result as ws when whole, fragmented, invalid or sent after close, however they are split',
  async () => {
    const seeds = isFull ? 300 : 60;
    let count = 0;
    for (let seed = 0; seed < seeds; seed++) {
      const random = new SeededRandom(`frames ${seed}`);
      const frames = Array.from({ length: 12 }, () => someFrames(random)).flat();
      const all = Buffer.concat(frames);
      const cuts = [0, ...Array.from({ length: random.int(12) }, () => random.int(all.length))].sort((a, b) => a - b);
      const pieces = random.chance(0.3) ? frames : cuts.map((at, i) => all.subarray(at, cuts[i + 1]));
      const heard = await heardOf(pieces, true);
      assert.equal(heard, await heardOf(pieces, false), `seed ${seed}`);
      count += heard.length;
    }
    assert.ok(count > (2000 * seeds) / 300);
  },
);

Frames.run();
