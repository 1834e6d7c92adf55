/**
 * Redis: a stream on a primary with two replicas. Every write is followed by WAIT 1 in the same TCP write.
 *
 * Redis has no consensus. Data on the primary and one replica can still be lost in a failover, and the failover must be started
 * from outside, by Sentinel or an operator. So the benchmark does not crash its leader.
 *
 * Protocol: https://redis.io/docs/latest/develop/reference/protocol-spec/ (RESP2)
 */
import { realpathSync } from 'node:fs';
import { connect } from 'node:net';
import { basename, join } from 'node:path';
import { freePort } from '../../../harness/ports.ts';
import {
  type Client,
  type ClientCallbacks,
  type Endpoint,
  numbersIn,
  type Running,
  type Shape,
  type System,
  textOf,
  type WritePath,
} from '../systems.ts';
import { tcpClient } from '../wires.ts';
import { commandPath, missing, type PeerStatus, runPeer, versionOf } from './servers.ts';

const stream = 'log';

// -------------------------------------------------------------------------------------------------------- protocol

export const command = (...words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join('')}`;

export type Reply = string | number | null | Error | Reply[];

const lineEnd = 13;
const nothing = Buffer.alloc(0);

/** Calls `got` for each complete reply, from chunks of any size. No element is parsed twice, however long an array is. */
export function respReader(got: (reply: Reply) => void): (chunk: Buffer) => void {
  let rest: Buffer = nothing;
  /** The arrays that are still incomplete, innermost last. */
  const open: { readonly items: Reply[]; missing: number }[] = [];

  const add = (reply: Reply): void => {
    let whole = reply;
    for (let list = open.at(-1); list !== undefined; list = open.at(-1)) {
      list.items.push(whole);
      if (--list.missing > 0) return;
      whole = list.items;
      open.pop();
    }
    got(whole);
  };
  /** Parses one element. Returns the offset of the next one, or undefined if this one is incomplete. */
  const element = (bytes: Buffer, at: number): number | undefined => {
    const end = bytes.indexOf(lineEnd, at);
    if (end < 0 || end + 2 > bytes.length) return undefined;
    const line = bytes.toString('latin1', at + 1, end);
    const next = end + 2;
    switch (bytes[at]) {
      case 0x2b: // +
        add(line);
        return next;
      case 0x2d: // -
        add(new Error(line));
        return next;
      case 0x3a: // :
        add(Number(line));
        return next;
      case 0x24: {
        // $
        const to = next + Number(line);
        if (line === '-1') add(null);
        else if (to + 2 > bytes.length) return undefined;
        else add(bytes.toString('latin1', next, to));
        return line === '-1' ? next : to + 2;
      }
      case 0x2a: // *
        if (line === '-1') add(null);
        else if (line === '0') add([]);
        else open.push({ items: [], missing: Number(line) });
        return next;
      default:
        throw new Error(`malformed reply: ${bytes.toString('latin1', at, Math.min(end, at + 80))}`);
    }
  };
  return (chunk) => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let at = 0;
    for (let next = element(bytes, at); next !== undefined; next = at < bytes.length ? element(bytes, at) : undefined)
      at = next;
    rest = at === bytes.length ? nothing : bytes.subarray(at);
  };
}

// ---------------------------------------------------------------------------------------------------------- clients

const wait = command('WAIT', '1', '0');

function writer(at: Endpoint, { bytes, batch, numbered }: Shape, told: ClientCallbacks): Client {
  const request = (n: number): Buffer => {
    const adds = Array.from({ length: batch }, (_, index) =>
      command('XADD', stream, '*', 'm', textOf(n * batch + index, bytes)),
    );
    return Buffer.from(adds.join('') + wait);
  };
  const same = request(0);
  let done = 0;
  let refused = 0;
  let why = '';
  /** The replies received so far for the oldest unfinished request. It gets one per message, then one for WAIT. */
  let replies = 0;
  let isBad = false;
  const read = respReader((reply) => {
    replies++;
    if (reply instanceof Error) {
      isBad = true;
      why = reply.message;
    }
    if (replies <= batch) return;
    if (isBad || reply === 0) refused++;
    else done++;
    replies = 0;
    isBad = false;
  });
  const parse = (chunk: Buffer) => {
    done = 0;
    refused = 0;
    read(chunk);
    return { done, refused, why };
  };
  return tcpClient(at, { encode: (n) => (numbered ? request(n) : same), parse }, told);
}

interface Session {
  /** Rejects if the reply is an error or the connection closes. */
  ask(...words: readonly string[]): Promise<Reply>;
  close(): void;
}

function session({ host, port }: Endpoint): Session {
  const socket = connect({ host, port, noDelay: true });
  let answered: (reply: Reply) => void = () => undefined;
  socket.on(
    'data',
    respReader((reply) => answered(reply)),
  );
  socket.on('error', (error) => answered(error));
  socket.on('close', () => answered(new Error('closed')));
  return {
    ask: (...words) =>
      new Promise((resolve, reject) => {
        answered = (reply) => (reply instanceof Error ? reject(reply) : resolve(reply));
        socket.write(command(...words));
      }),
    close: () => socket.destroy(),
  };
}

/** [id, [name, text]] */
type Entry = [string, string[]];

// ---------------------------------------------------------------------------------------------------------- system

/** XADD and WAIT 1 in one write, over TCP. */
const xadd: WritePath = {
  name: 'xadd',
  isSingle: true,
  isBatched: true,
  connect: writer,
};

const pageEntries = '10000';

const infoOf = (text: Reply): Map<string, string> =>
  new Map(
    String(text)
      .split('\r\n')
      .map((line) => line.split(':') as [string, string]),
  );

/** Valkey is a fork of Redis with the same options, and serves as well. */
const serverName = (): string => ['redis-server', 'valkey-server'].find((name) => commandPath(name)) ?? 'redis-server';

/** Valkey's packages also install it as `redis-server`, so the version says which of the two ran. */
async function version(): Promise<string> {
  const file = realpathSync(commandPath(serverName())!);
  return `${versionOf(file)}${basename(file).startsWith('valkey') ? ' (Valkey)' : ''}`;
}

async function start(folder: string, replicas: number): Promise<Running> {
  // Compression is off because the benchmark's repetitive messages would shrink to almost nothing when Redis rewrites its file.
  const settings = { appendonly: 'yes', appendfsync: 'always', save: '', rdbcompression: 'no' };
  const ports = await Promise.all(Array.from({ length: 1 + replicas }, freePort));
  const nodes = ports.map((port, index) => {
    const name = `n${index + 1}`;
    const own = join(folder, name);
    const options = { port: String(port), bind: '127.0.0.1', dir: own, ...settings };
    const args = Object.entries(options).flatMap(([option, value]) => [`--${option}`, value]);
    if (index > 0) args.push('--replicaof', '127.0.0.1', String(ports[0]));
    return { name, folder: own, args, at: { host: '127.0.0.1', port } };
  });
  return runPeer({
    command: serverName(),
    version,
    settings: { ...settings, save: 'none', failover: 'manual' },
    nodes,
    way: xadd,
    isFailingOver: false,
    async status(): Promise<PeerStatus> {
      const asking = session(nodes[0]!.at);
      try {
        const info = infoOf(await asking.ask('INFO', 'replication'));
        const offset = info.get('master_repl_offset');
        const inStep = [info.get('slave0'), info.get('slave1')].filter(
          (slave) => slave?.includes('state=online') && slave.includes(`offset=${offset},`),
        );
        return { leader: 0, isInStep: inStep.length === replicas };
      } finally {
        asking.close();
      }
    },
  });
}

export const redis: System = {
  name: 'redis',
  ackMeans: 'the primary has it on disk (fsync), a replica has received it; no consensus, no automatic failover',
  isLeaderOnly: true,
  ways: [xadd],
  missing: () => missing(serverName(), 'redis-server'),

  start: (folder) => start(folder, 2),

  async tail(at, got) {
    const reading = session(at);
    const read = numbersIn(got);
    const newest = (await reading.ask('XREVRANGE', stream, '+', '-', 'COUNT', '1')) as Entry[];
    let last = newest[0]?.[0] ?? '0';
    const next = async (): Promise<void> => {
      for (;;) {
        const reply = (await reading.ask('XREAD', 'BLOCK', '0', 'STREAMS', stream, last)) as [[string, Entry[]]];
        for (const [id, [, text = '']] of reply[0][1]) {
          last = id;
          read(Buffer.from(text));
        }
      }
    };
    next().catch(() => undefined); // Runs until the connection is closed.
    return { close: reading.close };
  },

  async readAll(at) {
    const reading = session(at);
    let total = 0;
    let from = '-';
    for (;;) {
      const page = (await reading.ask('XRANGE', stream, from, '+', 'COUNT', pageEntries)) as Entry[];
      total += page.length;
      const last = page.at(-1);
      if (last === undefined) break;
      from = `(${last[0]}`;
    }
    reading.close();
    return total;
  },
};

/** Redis as BullMQ is usually run. Only the application's rows use it. */
export const loneRedis: System = {
  ...redis,
  ackMeans: 'its one server has it on disk (fsync); no replica, no failover',
  start: (folder) => start(folder, 0),
};
