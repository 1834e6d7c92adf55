/** Many clients read the whole log at once, while another makes small requests. */
import { connect } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inWorld, until } from '../../support/httpWorld.ts';

const Readers = suite('many readers');

Readers(
  'do not delay small requests, which are answered long before the large reads finish',
  inWorld(
    async ({ port, node }) => {
      const text = 'x'.repeat(10_000);
      node.fill(Array.from({ length: 500 }, () => text));
      const readers = 100;
      let readBytes = 0;
      let ended = 0;
      const ask = (path: string, taken: (bytes: number) => void): void => {
        const socket = connect(port, '127.0.0.1', () =>
          socket.write(`GET ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n`),
        );
        socket.on('data', ({ length }) => taken(length));
        socket.on('close', () => ended++);
      };
      for (let i = 0; i < readers; i++) ask('/messages', (bytes) => (readBytes += bytes));
      await until(() => readBytes > 0, 'the first reader');
      const answeredAt: number[] = [];
      for (const path of ['/health/live', '/messages/7', '/messages?after=490'])
        ask(path, () => answeredAt.push(readBytes));
      await until(() => ended === readers + 3, 'all answers');
      const all = readers * 500 * text.length;
      assert.ok(readBytes > all);
      assert.ok(
        answeredAt.slice(0, 3).every((read) => read < all / 2),
        `answered when ${answeredAt.map((read) => ((100 * read) / all).toFixed(0))} % were read`,
      );
    },
    { hasLargeWrites: true },
  ),
);

Readers.run();
