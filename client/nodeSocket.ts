/**
 * The WebSocket of programs on Node. Frames that are sent in one go leave together: a system call for each would cost more than all
 * else that the client does with it.
 */
import './lendRequire.ts'; // It must be evaluated just before ws.
import { WebSocket } from 'ws';
import type { OpenSocket } from './appendSocket.ts';
import { takeBackRequire } from './lendRequire.ts';

takeBackRequire();

/** A source that never waits would keep them all. */
const maxHeld = 64;

export const openSocket: OpenSocket = (url, headers) => {
  const webSocket = new WebSocket(url, { headers, perMessageDeflate: false, handshakeTimeout: 5_000 });
  webSocket.once('upgrade', ({ socket }) => {
    const send = webSocket.send.bind(webSocket);
    let held = 0;
    const letGo = (): void => {
      if (held > 0) socket.uncork();
      held = 0;
    };
    webSocket.send = (text: string): void => {
      if (held++ === 0) {
        socket.cork();
        process.nextTick(letGo);
      }
      send(text);
      if (held === maxHeld || socket.writableLength >= socket.writableHighWaterMark) letGo();
    };
  });
  return webSocket;
};
