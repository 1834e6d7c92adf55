/**
 * NATS JetStream: a file-backed stream with three replicas, accessed through the NATS text protocol over TCP.
 *
 * NATS has no multi-message request, so a batch is several publishes in one write. It is done when all of them are acknowledged.
 *
 * Protocol: https://docs.nats.io/reference/reference-protocols/nats-protocol
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { freePort } from '../../../harness/ports.ts';
import {
  type Client,
  type ClientCallbacks,
  type Endpoint,
  numbersIn,
  type Shape,
  type System,
  textOf,
  type WritePath,
} from '../systems.ts';
import { tcpClient } from '../wires.ts';
import { missing, type PeerStatus, runPeer, untilDone } from './servers.ts';

const stream = 'log';

// -------------------------------------------------------------------------------------------------------- protocol

export const connectLine = `CONNECT ${JSON.stringify({ verbose: false, pedantic: false, headers: true, no_responders: true, lang: 'bench', version: '1' })}\r\n`;
const pong = Buffer.from('PONG\r\n');

export const publish = (subject: string, reply: string | undefined, text: string): string =>
  `PUB ${subject} ${reply === undefined ? '' : `${reply} `}${Buffer.byteLength(text)}\r\n${text}\r\n`;

const lineEnd = 13;
const nothing = Buffer.alloc(0);

const isMessage = (line: string): boolean => line.startsWith('MSG ') || line.startsWith('HMSG ');

/** Parses server output from chunks of any size. Calls `got` for each line, with the payload in the case of MSG and HMSG. */
export function natsReader(got: (line: string, payload: Buffer) => void): (chunk: Buffer) => void {
  let rest: Buffer = nothing;
  return (chunk) => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let at = 0;
    for (;;) {
      const end = bytes.indexOf(lineEnd, at);
      if (end < 0 || end + 2 > bytes.length) break;
      const line = bytes.toString('latin1', at, end);
      if (!isMessage(line)) {
        got(line, nothing);
        at = end + 2;
        continue;
      }
      const from = end + 2;
      const to = from + Number(line.slice(line.lastIndexOf(' ') + 1));
      if (Number.isNaN(to)) throw new Error(`malformed message: ${line}`);
      if (to + 2 > bytes.length) break;
      got(line, bytes.subarray(from, to));
      at = to + 2;
    }
    rest = at === bytes.length ? nothing : bytes.subarray(at);
  };
}

/** A message's reply subject, or undefined if it has none. */
export function replyOf(line: string): string | undefined {
  const [kind, , , ...more] = line.split(' ');
  return more.length > (kind === 'HMSG' ? 2 : 1) ? more[0] : undefined;
}

/** Why a publish was refused, or undefined if it was stored. */
export function refusalOf(payload: Buffer): string | undefined {
  if (payload.length > 9 && payload.toString('latin1', 0, 9) === '{"stream"') return undefined;
  const text = payload.toString('latin1');
  return (
    /"description":"([^"]*)"/.exec(text)?.[1] ?? (text.startsWith('NATS/1.0 503') ? 'no leader' : text.slice(0, 80))
  );
}

// ---------------------------------------------------------------------------------------------------------- clients

export const newInbox = (): string => `_INBOX.${randomBytes(8).toString('hex')}`;

/** With `subjects`, it publishes to that many subjects in turn, and every message holds the number of its subject. */
function writer(at: Endpoint, { bytes, batch, numbered }: Shape, told: ClientCallbacks, subjects?: number): Client {
  const inbox = newInbox();
  const toSubject = (index: number): Buffer => Buffer.from(publish(`${stream}.${index}`, inbox, textOf(index, bytes)));
  const textsFrom = (n: number): string =>
    Array.from({ length: batch }, (_, index) => publish(stream, inbox, textOf(n * batch + index, bytes))).join('');
  const same = Buffer.from(textsFrom(0));
  let isReady = false;
  let heard = { ready: false, isPinged: false, done: 0, refused: 0, why: '' };
  /** The replies received so far for the oldest unfinished request. */
  let answers = 0;
  let refusals = 0;
  const read = natsReader((line, payload) => {
    if (line === 'PING') heard.isPinged = true;
    if (line === 'PONG' && !isReady) {
      isReady = true;
      heard.ready = true;
    }
    if (line.startsWith('-ERR')) throw new Error(line);
    if (payload.length === 0) return;
    const why = refusalOf(payload);
    if (why !== undefined) {
      heard.why = why;
      refusals++;
    }
    if (++answers < batch) return;
    if (refusals === 0) heard.done++;
    else heard.refused++;
    answers = 0;
    refusals = 0;
  });
  return tcpClient(
    at,
    {
      hello: Buffer.from(`${connectLine}SUB ${inbox} 1\r\nPING\r\n`),
      encode: (n) => (subjects ? toSubject(n % subjects) : numbered ? Buffer.from(textsFrom(n)) : same),
      parse(chunk) {
        heard = { ready: false, isPinged: false, done: 0, refused: 0, why: '' };
        read(chunk);
        return { ...heard, ...(heard.isPinged && { answer: pong }) };
      },
    },
    told,
  );
}

interface Session {
  /** Rejects if the response is an error or does not arrive in time. */
  ask(subject: string, body: unknown, withinMs?: number): Promise<Record<string, unknown>>;
  listen(subject: string, got: (line: string, payload: Buffer) => void): void;
  close(): void;
}

/** A connection for everything except writes. It handles one request at a time. */
function session({ host, port }: Endpoint): Session {
  const socket = connect({ host, port, noDelay: true });
  const inbox = newInbox();
  let answered: (payload: Buffer | Error) => void = () => undefined;
  let listener: (line: string, payload: Buffer) => void = () => undefined;
  const read = natsReader((line, payload) => {
    if (line === 'PING') socket.write(pong);
    if (!isMessage(line)) return;
    if (line.includes(inbox)) answered(payload);
    else if (line.startsWith('HMSG ') && payload.toString('latin1', 0, 12) === 'NATS/1.0 100') {
      const reply = replyOf(line); // Flow control: the server sends more once we reply.
      if (reply !== undefined) socket.write(publish(reply, undefined, ''));
    } else listener(line, payload);
  });
  socket.on('data', read);
  socket.on('error', (error) => answered(error));
  socket.on('close', () => answered(new Error('closed')));
  socket.write(`${connectLine}SUB ${inbox} 1\r\n`);
  return {
    ask: (subject, body, withinMs = 5_000) =>
      new Promise((resolve, reject) => {
        const late = setTimeout(() => reject(new Error(`no answer to ${subject}`)), withinMs);
        answered = (payload) => {
          clearTimeout(late);
          if (payload instanceof Error) return reject(payload);
          const text = payload.toString('utf8');
          if (!text.startsWith('{')) return reject(new Error(text.slice(0, 80)));
          const answer = JSON.parse(text) as Record<string, unknown>;
          if (answer.error === undefined) resolve(answer);
          else reject(new Error(JSON.stringify(answer.error)));
        };
        socket.write(publish(subject, inbox, body === undefined ? '' : JSON.stringify(body)));
      }),
    listen(subject, got) {
      listener = got;
      socket.write(`SUB ${subject} 2\r\n`);
    },
    close: () => socket.destroy(),
  };
}

export async function ask(
  at: Endpoint,
  subject: string,
  body: unknown,
  withinMs?: number,
): Promise<Record<string, unknown>> {
  const asking = session(at);
  try {
    return await asking.ask(subject, body, withinMs);
  } finally {
    asking.close();
  }
}

/**
 * Creates a consumer like the client libraries' ordered consumer: in memory, without acknowledgements, and with flow control. It
 * retries, because servers that have only just learned their leader may ignore the first requests.
 */
const consume = (at: Endpoint, policy: 'all' | 'new', got: (payload: Buffer) => void): Promise<Session> =>
  untilDone('creating a consumer', () => tryConsume(at, policy, got));

async function tryConsume(at: Endpoint, policy: 'all' | 'new', got: (payload: Buffer) => void): Promise<Session> {
  const reading = session(at);
  const inbox = newInbox();
  reading.listen(inbox, (_line, payload) => got(payload));
  const config = {
    deliver_subject: inbox,
    deliver_policy: policy,
    ack_policy: 'none',
    max_deliver: 1,
    replay_policy: 'instant',
    flow_control: true,
    idle_heartbeat: 5_000_000_000,
    inactive_threshold: 300_000_000_000,
    num_replicas: 1,
    mem_storage: true,
  };
  try {
    await reading.ask(`$JS.API.CONSUMER.CREATE.${stream}`, { stream_name: stream, config });
    return reading;
  } catch (error) {
    reading.close();
    throw error;
  }
}

// ---------------------------------------------------------------------------------------------------------- system

/** PUB with a reply inbox, over TCP. */
const jetstream: WritePath = {
  name: 'jetstream',
  isSingle: true,
  isBatched: true,
  connect: writer,
};

/** PUB with a reply inbox, over TCP, to many subjects in turn. */
const toSubjects: WritePath = {
  name: 'subjects',
  isSingle: false,
  connect: (at, shape, told) => writer(at, shape, told, Number(at.more?.streams ?? 1)),
};

/** Counts what `toSubjects` has stored, and checks the last message of each subject. */
export async function countOnSubjects(at: Endpoint): Promise<number> {
  const asking = session(at);
  try {
    const { state } = await asking.ask(`$JS.API.STREAM.INFO.${stream}`, { subjects_filter: `${stream}.*` });
    let total = 0;
    for (const [subject, count] of Object.entries((state as { subjects?: Record<string, number> }).subjects ?? {})) {
      const { message } = await asking.ask(`$JS.API.STREAM.MSG.GET.${stream}`, { last_by_subj: subject });
      const text = atob((message as { data: string }).data);
      if (text !== textOf(Number(subject.split('.')[1]), text.length))
        throw new Error(`the last message of ${subject} is wrong: ${text}`);
      total += count;
    }
    return total;
  } finally {
    asking.close();
  }
}

interface StreamCluster {
  readonly leader?: string;
  readonly replicas?: readonly { readonly name: string; readonly current: boolean; readonly lag?: number }[];
}

/** A short timeout, because servers without a leader do not respond at all. */
const infoMs = 500;

async function streamInfo(at: Endpoint): Promise<{ cluster: StreamCluster; messages: number }> {
  const { cluster, state } = (await ask(at, `$JS.API.STREAM.INFO.${stream}`, {}, infoMs)) as {
    cluster: StreamCluster;
    state: { messages: number };
  };
  return { cluster, messages: state.messages };
}

export const nats: System = {
  name: 'nats',
  ackMeans: 'a majority has it in the page cache, by Raft; on disk (fsync) every 2 minutes',
  ways: [jetstream, toSubjects],
  missing: () => missing('nats-server', 'nats-server'),

  async start(folder) {
    const ports = await Promise.all([1, 2, 3].map(async () => ({ client: await freePort(), route: await freePort() })));
    const routes = ports.map(({ route }) => `nats://127.0.0.1:${route}`).join(', ');
    const nodes = ports.map(({ client, route }, index) => {
      const name = `n${index + 1}`;
      const own = join(folder, name);
      mkdirSync(own, { recursive: true });
      const lines = [
        `server_name: ${name}`,
        `listen: "127.0.0.1:${client}"`,
        `jetstream { store_dir: ${JSON.stringify(own)}, max_file_store: 100GB }`,
        `cluster { name: bench, listen: "127.0.0.1:${route}", routes: [${routes}] }`,
      ];
      writeFileSync(join(own, 'nats.conf'), `${lines.join('\n')}\n`);
      const at = { host: '127.0.0.1', port: client };
      return { name, folder: own, args: ['--config', join(own, 'nats.conf')], at };
    });
    return runPeer({
      command: 'nats-server',
      settings: { storage: 'file', replicas: '3', sync_interval: '2 min (default)', max_file_store: '100 GB' },
      nodes,
      way: jetstream,
      isFailingOver: true,
      async prepare() {
        const config = { name: stream, subjects: [stream, `${stream}.*`], storage: 'file', num_replicas: 3 };
        await untilDone('creating the stream', () => ask(nodes[0]!.at, `$JS.API.STREAM.CREATE.${stream}`, config));
      },
      async status(alive): Promise<PeerStatus | undefined> {
        const { cluster } = await Promise.any(alive.map((index) => streamInfo(nodes[index]!.at)));
        const leader = nodes.findIndex(({ name }) => name === cluster.leader);
        if (!alive.includes(leader)) return undefined;
        const replicas = cluster.replicas ?? [];
        const inStep = replicas.filter(({ current, lag }) => current && (lag ?? 0) === 0);
        return { leader, isInStep: inStep.length === nodes.length - 1 };
      },
    });
  },

  async tail(at, got) {
    const reading = await consume(at, 'new', numbersIn(got));
    return { close: reading.close };
  },

  async readAll(at) {
    const { messages } = await untilDone('counting the messages', () => streamInfo(at));
    let count = 0;
    let finish: () => void = () => undefined;
    const finished = new Promise<void>((resolve) => {
      finish = resolve;
    });
    const reading = await consume(at, 'all', () => {
      if (++count >= messages) finish();
    });
    if (messages > 0) await finished;
    reading.close();
    return count;
  },
};
