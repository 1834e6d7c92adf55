/** Append streams write each value once, whatever happens to their connections. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Socket } from '../../client/appendSocket.ts';
import { connectWith } from './connectWith.ts';
import { fakeNodes, never } from './falseNodes.ts';

const Streams = suite('client: streams');

/** A socket that is already open. `on` is called for each frame, with its number on this connection. */
function aSocket(on: (frame: number, socket: { answer(n: number, count: number): void; end(): void }) => void): Socket {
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
  return socket;
}

Streams('ignore an acknowledgement that arrives after its connection has ended', async () => {
  const opened: string[] = [];
  let answerLate: () => void = () => {};
  const connect = connectWith((url) => {
    opened.push(new URL(url).search);
    if (opened.length > 1)
      return aSocket((frame, { answer }) => {
        if (frame === 1) answerLate();
        if (frame === 3) answer(3, 3);
      });
    return aSocket((frame, { answer, end }) => {
      if (frame < 2) return;
      answerLate = () => answer(2, 2);
      end();
    });
  });
  const log = connect(['http://a.test', 'http://b.test'], { fetch: fakeNodes(never).fetch });
  assert.equal(await log.appendFrom(['1', '2', '3'], { session: 's' }), { count: 3, next: 4 });
  assert.equal(opened, ['?session=s&from=1', '?session=s&from=1']);
});

Streams.run();
