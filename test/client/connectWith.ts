/** A client whose WebSockets come from the test. */

import { type Connect, connectBy } from '../../client/connect.ts';
import { consumeAs } from '../../client/consumer.ts';
import { groupOf } from '../../client/group.ts';
import { lifetime } from '../../client/lifetime.ts';
import { listings } from '../../client/listings.ts';
import { serverTransport } from '../../client/request.ts';
import type { OpenSocket, Socket } from '../../client/webSocket.ts';

export const connectWith = (openSocket: OpenSocket): Connect =>
  connectBy({
    openSocket,
    transport: serverTransport,
    full: { ...listings, ...lifetime, group: groupOf, consume: consumeAs(() => 'test') },
  });

/** A socket that is already open. `on` is called for each frame, with its number on this connection. */
export function aSocket(on: (frame: number, socket: { answer(n: number, count: number): void; end(): void }) => void) {
  let sent = 0;
  const socket = {
    readyState: 1,
    bufferedAmount: 0,
    onopen: () => {},
    onmessage: (_: { readonly data: string }) => {},
    onclose: (_: { readonly code: number; readonly reason: string }) => {},
    onerror: () => {},
    send: () => on(++sent, wire),
    close: () => {},
  };
  const wire = {
    answer: (n: number, count: number) =>
      socket.onmessage({ data: `${JSON.stringify({ n, count, first_id: 1, lamport_timestamp: 9 })}\n` }),
    end: () => socket.onclose({ code: 1006, reason: '' }),
  };
  return socket satisfies Socket;
}
