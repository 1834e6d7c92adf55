/**
 * NATS JetStream's durable pull consumers, with explicit acknowledgements and three replicas on disk. All other settings are the
 * defaults. A worker fetches a batch and acknowledges each message, as the client libraries' `fetch` and `ack` do.
 */
import { connect } from 'node:net';
import { untilTrue } from '../../../test/support/realCluster.ts';
import { ask, connectLine, natsReader, newInbox, publish, refusalOf, replyOf } from '../peers/nats.ts';
import { untilDone } from '../peers/servers.ts';
import { textBytes, times } from '../stage.ts';
import { type Endpoint, textOf } from '../systems.ts';
import { numberAt, type Queue, type Worker } from './queue.ts';

interface Connection {
  readonly server: string;
  readonly inbox: string;
  /** Sends `text`, and resolves when `got` has been called for `replies` messages. Rejects if `got` throws. */
  exchange(text: string, replies: number, got: (line: string, payload: Buffer) => void): Promise<void>;
  /** Everything that is sent in one event loop turn goes out in one write. */
  send(text: string): void;
  close(): void;
}

const open = ({ host, port }: Endpoint): Promise<Connection> =>
  new Promise((opened, failed) => {
    const socket = connect({ host, port, noDelay: true });
    const inbox = newInbox();
    let fail: (error: Error) => void = failed;
    let onMessage = (_line: string, _payload: Buffer): void => {};
    let unsent = '';
    const flush = (): void => {
      socket.write(unsent, (error) => error && fail(error));
      unsent = '';
    };
    const send = (text: string): void => {
      if (unsent === '') setImmediate(flush);
      unsent += text;
    };
    const exchange: Connection['exchange'] = (text, replies, got) =>
      new Promise((resolve, reject) => {
        let left = replies;
        fail = reject;
        onMessage = (line, payload) => {
          got(line, payload);
          if (--left > 0) return;
          onMessage = (surplus) => {
            throw new Error(`NATS sent a message that was not asked for: ${surplus}`);
          };
          resolve();
        };
        send(text);
      });
    const read = natsReader((line, payload) => {
      if (payload.length > 0) onMessage(line, payload);
      else if (line === 'PING') send('PONG\r\n');
      else if (line.startsWith('-ERR')) throw new Error(line);
      else if (line.startsWith('INFO ')) {
        const server = (JSON.parse(line.slice(5)) as { server_name: string }).server_name;
        opened({ server, inbox, exchange, send, close: () => socket.destroy() });
      }
    });
    socket.on('data', (chunk: Buffer) => {
      try {
        read(chunk);
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    socket.on('error', (error) => fail(error)).on('close', () => fail(new Error('the connection to NATS closed')));
    send(`${connectLine}SUB ${inbox} 1\r\n`);
  });

async function openTo(servers: readonly Endpoint[], name: string): Promise<Connection> {
  for (const at of servers) {
    const connection = await open(at);
    if (connection.server === name) return connection;
    connection.close();
  }
  throw new Error(`no NATS server is called ${name}`);
}

const fetchTimeoutNs = 10_000_000_000;

const workerOn = ({ inbox, exchange, send, close }: Connection, consumer: string): Worker => ({
  async take(max, got) {
    const next = publish(
      `$JS.API.CONSUMER.MSG.NEXT.${consumer}`,
      inbox,
      `{"batch":${max},"expires":${fetchTimeoutNs}}`,
    );
    await exchange(next, max, (line, payload) => {
      const ack = replyOf(line);
      if (ack === undefined) throw new Error(`a fetch from NATS failed: ${payload}`);
      got(numberAt(payload, 0));
      send(publish(ack, undefined, '+ACK'));
    });
    return max;
  },
  close,
});

interface ConsumerInfo {
  readonly cluster?: { readonly leader?: string };
  readonly delivered: { readonly consumer_seq: number };
  readonly ack_floor: { readonly stream_seq: number };
  readonly num_ack_pending: number;
}

/** Workers connect to their consumer's leader, which need not be the stream's leader. */
export const natsQueue = (servers: readonly [Endpoint, ...Endpoint[]]): Queue => ({
  name: 'NATS JetStream',
  isOrdered: false,

  async fill({ name, streams, perStream }) {
    const config = { name, subjects: [`${name}.*`], storage: 'file', num_replicas: 3 };
    await untilDone('creating the stream', () => ask(servers[0], `$JS.API.STREAM.CREATE.${name}`, config));
    const leader = await untilDone("finding the stream's leader", async () => {
      const { cluster } = await ask(servers[0], `$JS.API.STREAM.INFO.${name}`, {});
      return openTo(servers, (cluster as { leader: string }).leader);
    });
    try {
      for (const position of times(perStream)) {
        const toSubject = (stream: number): string =>
          publish(`${name}.${stream}`, leader.inbox, textOf(position * streams + stream, textBytes));
        await leader.exchange(times(streams).map(toSubject).join(''), streams, (_line, payload) => {
          const why = refusalOf(payload);
          if (why !== undefined) throw new Error(`NATS refused a message: ${why}`);
        });
      }
    } finally {
      leader.close();
    }
  },

  async createGroup(name, backlog) {
    const consumer = `${backlog.name}.${name}`;
    const call = async (verb: string, body?: unknown): Promise<ConsumerInfo> =>
      (await ask(servers[0], `$JS.API.CONSUMER.${verb}.${consumer}`, body)) as unknown as ConsumerInfo;
    const config = { durable_name: name, ack_policy: 'explicit', deliver_policy: 'all', num_replicas: 3 };
    const { cluster } = await untilDone('creating a consumer', () =>
      call('DURABLE.CREATE', { stream_name: backlog.name, config }),
    );
    return {
      connect: async () => workerOn(await openTo(servers, cluster?.leader ?? ''), consumer),
      settle: () =>
        untilTrue('NATS to process all acknowledgements', async () => (await call('INFO')).num_ack_pending === 0),
      async finish() {
        const info = await call('INFO');
        const messages = backlog.streams * backlog.perStream;
        if (info.delivered.consumer_seq !== messages || info.ack_floor.stream_seq !== messages)
          throw new Error(`the NATS consumer has not finished: ${JSON.stringify(info)}`);
        await call('DELETE');
      },
    };
  },
});
