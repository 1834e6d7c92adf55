/** Transports for bareQuorum.ts: either raw TCP, or WebSockets with TLS between peers, as real nodes use. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { WebSocketServer } from 'ws';
import { takePlainFrames } from '../../http/connections/plainFrames.ts';
import { ServerSocket } from '../../http/connections/upgrades.ts';
import { WebSocketLinks } from '../../transport/webSocketLinks.ts';

export type Send = (bytes: Buffer) => void;

export interface BareWay {
  /** This method and the next one resolve with the port that they listen on. */
  serveClients(take: (bytes: Buffer, answer: Send) => void): Promise<number>;
  /** `joined` is called for each new follower, and returns the handler for that follower's messages. */
  serveFollowers(joined: (sendBatch: Send) => Send): Promise<number>;
  dial(self: number, port: number, takeBatch: Send): Promise<Send>;
}

const host = '127.0.0.1';
const headBytes = 4;
const ignore = (): void => {};

export async function portOf(server: Server): Promise<number> {
  await once(server.listen({ host, port: 0 }), 'listening');
  return (server.address() as AddressInfo).port;
}

const tcp: BareWay = {
  serveClients: (take) =>
    portOf(
      createServer({ noDelay: true }, (client) => {
        const answer: Send = (bytes) => client.write(bytes);
        client.on('error', ignore).on('data', (bytes: Buffer) => take(bytes, answer));
      }),
    ),
  serveFollowers: (joined) =>
    portOf(
      createServer({ noDelay: true }, (follower) => {
        const head = Buffer.alloc(headBytes);
        const hear = joined((batch) => {
          head.writeUInt32BE(batch.length);
          follower.write(Buffer.concat([head, batch]));
        });
        follower.on('data', hear);
      }),
    ),
  dial: async (_, port, takeBatch) => {
    const leader = connect({ host, port, noDelay: true });
    let rest: Buffer = Buffer.alloc(0);
    leader.on('error', ignore).on('data', (chunk: Buffer) => {
      rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
      while (rest.length >= headBytes) {
        const end = headBytes + rest.readUInt32BE();
        if (rest.length < end) break;
        takeBatch(rest.subarray(headBytes, end));
        rest = rest.subarray(end);
      }
    });
    return (bytes) => leader.write(bytes);
  },
};

/** Node 1 is the leader. */
function linksOf(self: number, port: number): WebSocketLinks {
  const peers = new Map([1, 2, 3].map((id) => [id, { host, port }]));
  return new WebSocketLinks({ self, peers, host, port: 0, secret: 'of-this-bench', tls: 'required' });
}

const webSockets: BareWay = {
  serveClients: async (take) => {
    const server = new WebSocketServer({ host, port: 0, skipUTF8Validation: true, WebSocket: ServerSocket });
    server.on('connection', (client) => {
      let n = 0;
      const answer: Send = () => client.say(`{"n":${++n}}\n`, ignore);
      client.on('error', ignore);
      takePlainFrames(client, (bytes) => take(bytes, answer));
    });
    await once(server, 'listening');
    return (server.address() as AddressInfo).port;
  },
  serveFollowers: async (joined) => {
    const links = linksOf(1, 1);
    const { port } = await links.start();
    links.listen((connection) => ({ frame: joined((batch) => connection.send(batch)), closed: ignore }));
    return port;
  },
  dial: (self, port, takeBatch) =>
    new Promise((resolve, reject) =>
      linksOf(self, port).dial(1, {
        opened: (connection) => resolve((bytes) => connection.send(bytes)),
        frame: takeBatch,
        closed: ({ reason }) => reject(new Error(reason)),
      }),
    ),
};

export const bareWays = { tcp, webSockets };
