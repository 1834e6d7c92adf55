/** A differential test of plainFrames.ts: two WebSockets get the same chunks, and one of them is read by `ws` alone. */
import type { IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { takePlainFrames } from '../../../http/door/plainFrames.ts';
import { createWebSockets } from '../../../http/door/upgrades.ts';
import { SeededDice } from '../../support/dice.ts';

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

function aFrame(dice: SeededDice, first: number, length: number, mask = 0x80): Buffer {
  const head = length < 126 ? [mask | length] : [mask | 126, length >> 8, length & 0xff];
  // Much of the payload looks like the start of a frame.
  const rest = Array.from({ length: length + (mask ? 4 : 0) }, () => dice.pick([0x81, 0x82, dice.int(256)]));
  return Buffer.from([first, ...head, ...rest]);
}
function someFrames(dice: SeededDice): Buffer[] {
  const plain = aFrame(dice, dice.pick([0x81, 0x82]), dice.pick([0, 1, 3, 10, 125, 126, 301]));
  if (dice.chance(0.8)) return [plain];
  if (dice.chance(0.7)) return [aFrame(dice, 0x01, 5), aFrame(dice, 0x89, 2), aFrame(dice, 0x80, 5)];
  return dice.pick([
    [aFrame(dice, 0x88, 0)],
    [aFrame(dice, 0x01, 5), plain],
    [aFrame(dice, 0x81, 0, 0)],
    [aFrame(dice, 0xc1, 3)],
    [aFrame(dice, 0x81, maxFrameBytes + 1)],
  ]);
}

Frames(
  'give the same result as ws when whole, fragmented, invalid or sent after close, however they are split',
  async () => {
    let count = 0;
    for (let seed = 0; seed < 300; seed++) {
      const dice = new SeededDice(`frames ${seed}`);
      const frames = Array.from({ length: 12 }, () => someFrames(dice)).flat();
      const all = Buffer.concat(frames);
      const cuts = [0, ...Array.from({ length: dice.int(12) }, () => dice.int(all.length))].sort((a, b) => a - b);
      const pieces = dice.chance(0.3) ? frames : cuts.map((at, i) => all.subarray(at, cuts[i + 1]));
      const heard = await heardOf(pieces, true);
      assert.equal(heard, await heardOf(pieces, false), `seed ${seed}`);
      count += heard.length;
    }
    assert.ok(count > 2000);
  },
);

Frames.run();
