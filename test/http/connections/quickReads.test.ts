import { once } from 'node:events';
import { type AddressInfo, connect, createServer, Socket } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { readQuickly } from '../../../http/connections/quickReads.ts';
import { until } from '../../support/httpWorld.ts';
import { SeededRandom } from '../../support/seededRandom.ts';

const Reads = suite('quick reads');

async function aPair(): Promise<{ readonly client: Socket; readonly socket: Socket }> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, noDelay: true });
  const [socket] = await once(server, 'connection');
  server.close();
  assert.ok(readQuickly(socket), 'this Node keeps `onread` elsewhere: all works, and reads are slower');
  return { client, socket };
}

Reads("deliver each socket's own bytes in order, and its end, however it is paused", async () => {
  const passes = async (seed: number): Promise<void> => {
    const random = new SeededRandom(`reads ${seed}`);
    const { client, socket } = await aPair();
    const sent = Array.from({ length: 100 }, (_, i) =>
      Buffer.alloc(random.pick([1, 9, 5000, 70_000]), `${seed} ${i} `),
    );
    const heard: Buffer[] = [];
    socket.on('data', (piece: Buffer) => {
      assert.not.ok(socket.isPaused());
      heard.push(piece);
      if (random.chance(0.8)) return;
      socket.pause();
      setTimeout(() => socket.resume(), 1);
    });
    for (const piece of sent) await turn(client.write(piece));
    client.end();
    await once(socket, 'end');
    assert.ok(Buffer.concat(heard).equals(Buffer.concat(sent)), `seed ${seed}`);
  };
  await Promise.all([1, 2, 3, 4].map(passes));
});

Reads('stop while the socket is paused', async () => {
  const { client, socket } = await aPair();
  const bytes = 4 * 1024 * 1024;
  socket.pause();
  client.end(Buffer.alloc(bytes));
  await until(() => socket.readableLength >= socket.readableHighWaterMark, 'a full stream');
  const { bytesRead } = socket;
  for (let i = 0; i < 20; i++) await turn(socket.read(0));
  assert.is(socket.bytesRead, bytesRead);
  assert.ok(bytesRead <= 128 * 1024);
  await once(socket.resume(), 'end');
  assert.is(socket.bytesRead, bytes);
});

Reads('do not hold on to a shared buffer while they wait', async () => {
  const { client, socket } = await aPair();
  socket.pause();
  client.end('a');
  await until(() => socket.readableLength === 1, 'the byte');
  assert.is(socket.read().buffer.byteLength, 1);
});

Reads('leave a socket alone if it is not open', () => assert.not.ok(readQuickly(new Socket())));

Reads.run();
