/** This log, configured as in production: three nodes, fsync on, and logging to a file at level info. */
import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { httpCall } from '../../../command/localCluster/httpCall.ts';
import type { ClusterOptions } from '../../harness/cluster.ts';
import { ProcessCluster, productionDefaults } from '../../harness/cluster.ts';
import type { RealNode } from '../../harness/realNode.ts';
import { until } from '../../harness/waiting.ts';
import { said } from '../engine/machine.ts';
import { comparedRelease } from '../scenarios/badDays/libraries.ts';
import { type Endpoint, numbersIn, type Running, type Shape, type System, textOf, type WritePath } from './systems.ts';
import { httpSpeaker, post, socketSpeaker, tcpClient, textFrame } from './wires.ts';

const host = '127.0.0.1';
const endpointOf = ({ port }: RealNode): Endpoint => ({ host, port });

const linesOf = (n: number, { batch, bytes }: Shape): string =>
  Array.from({ length: batch }, (_, i) => `"${textOf(n * batch + i, bytes)}"\n`).join('');

/** Builds the request once and reuses it, unless each request has to be different. */
const prepared = (shape: Shape, make: (n: number) => Buffer): ((n: number) => Buffer) => {
  if (shape.numbered) return make;
  const bytes = make(0);
  return () => bytes;
};

/** HTTP/1.1 with keep-alive: POST / with JSON; POST /messages with NDJSON. */
const http: WritePath = {
  name: 'http',
  isSingle: true,
  isBatched: true,
  connect: (at, shape, told) => {
    const encode = prepared(shape, (n) =>
      shape.batch === 1
        ? post('/', 'application/json', `{"message":"${textOf(n, shape.bytes)}"}`)
        : post('/messages', 'application/x-ndjson', linesOf(n, shape)),
    );
    return tcpClient(at, httpSpeaker(encode), told);
  },
};

/** WebSocket /append: one text frame per message, or NDJSON frames. */
const socket: WritePath = {
  name: 'socket',
  isSingle: true,
  connect: (at, shape, told) => {
    const encode = prepared(shape, (n) => textFrame(shape.batch === 1 ? textOf(n, shape.bytes) : linesOf(n, shape)));
    return tcpClient(at, socketSpeaker(shape.batch === 1 ? '/append' : '/append?format=ndjson', encode), told);
  },
};

/**
 * Each connection gets a new session. Nothing is resumed here, and a repeated key would not create a new message.
 * WebSocket /append?session=…: one text frame per message, each with its own Idempotency-Key.
 */
const session: WritePath = {
  name: 'session',
  isSingle: false,
  connect: (at, shape, told) => {
    const encode = prepared(shape, (n) => textFrame(textOf(n, shape.bytes)));
    const name = randomBytes(8).toString('hex');
    return tcpClient(at, socketSpeaker(`/append?session=${name}`, encode), told);
  },
};

export const roomOf = (index: number): string => `rooms/${index}`;

/** POST /v1/stream/NAME, to `at.more.streams` streams in turn. Every message holds the number of its stream. */
const toStreams: WritePath = {
  name: 'streams',
  isSingle: false,
  connect: (at, { bytes }, told) => {
    const streams = Number(at.more?.streams);
    const encode = (n: number): Buffer =>
      post(`/v1/stream/${roomOf(n % streams)}`, 'application/json', `{"message":"${textOf(n % streams, bytes)}"}`);
    return tcpClient(at, httpSpeaker(encode), told);
  },
};

/** Sends a raw GET request, and passes the response to `take` as it arrives. */
function stream(at: Endpoint, path: string, accept: string, take: (chunk: Buffer) => void) {
  const connection = connect({ host: at.host, port: at.port });
  connection.on('data', take);
  connection.write(`GET ${path} HTTP/1.1\r\nHost: ${host}\r\nAccept: ${accept}\r\nConnection: close\r\n\r\n`);
  return connection;
}

async function tail(at: Endpoint, got: (n: number) => void): Promise<{ close(): void }> {
  const { json } = await httpCall(`http://${at.host}:${at.port}`, '/', { body: '{"message":"the tail begins here"}' });
  const find = numbersIn(got);
  const connection = await new Promise<ReturnType<typeof connect>>((resolve, reject) => {
    const made = stream(at, `/messages?after=${json.id}`, 'text/event-stream', (chunk) => {
      resolve(made);
      find(chunk);
    });
    made.once('error', reject);
  });
  return { close: () => connection.destroy() };
}

const brace = '}'.charCodeAt(0);
const newline = '\n'.charCodeAt(0);

/** Counts the lines of NDJSON. The extra lines added by chunked encoding are skipped, because they do not end in a brace. */
function readAll(at: Endpoint): Promise<number> {
  return new Promise((resolve, reject) => {
    let count = 0;
    let last = 0;
    const connection = stream(at, '/messages', 'application/x-ndjson', (chunk) => {
      if (chunk[0] === newline && last === brace) count++;
      for (let i = chunk.indexOf(newline, 1); i >= 0; i = chunk.indexOf(newline, i + 1))
        if (chunk[i - 1] === brace) count++;
      last = chunk[chunk.length - 1] ?? 0;
    });
    connection.on('error', reject);
    connection.on('end', () => resolve(count));
  });
}

/** A node with a large log takes long to start. One that has exited is reported by the wait after this one. */
const startMs = 600_000;
const hasStarted = async (node: RealNode): Promise<true | undefined> =>
  !node.running || (await node.health())?.status === 200 || undefined;

/** Exposes the cluster for scenarios that only apply to this log. */
interface OwnRunning extends Running {
  readonly cluster: ProcessCluster;
}

export const clusterOf = (running: Running): ProcessCluster => (running as OwnRunning).cluster;

/** The sum of the elections that the running nodes have seen. */
export async function elections({ nodes }: ProcessCluster): Promise<number> {
  let sum = 0;
  for (const node of nodes.filter(({ running }) => running)) sum += Number((await node.metrics()).leader_elections);
  return sum;
}

/** `best` is the node that leads when all nodes are up. It defaults to the highest id. */
export async function startOurs(
  folder: string,
  options: ClusterOptions = {},
  best?: number,
  prepare?: (cluster: ProcessCluster) => void,
): Promise<OwnRunning> {
  const env = { ...productionDefaults, NODE_DISABLE_COMPILE_CACHE: '1', ...options.env };
  const cluster = await ProcessCluster.plan({ ...options, env, parent: folder });
  prepare?.(cluster);
  let crashes = 0;
  const inOrder = async (): Promise<void> => {
    for (const node of cluster.nodes) await until(`node ${node.id} to start`, () => hasStarted(node), startMs);
    await cluster.ready();
    // After its second crash, the best node cools down before it leads again.
    if (crashes < 2) await cluster.leads(best ?? Math.max(...cluster.ids), 30_000);
  };
  try {
    cluster.start();
    await inOrder();
  } catch (error) {
    process.stderr.write(`${cluster.report()}\n`);
    await cluster.end();
    throw error;
  }
  const reopen = async (): Promise<number> => {
    await Promise.all(cluster.nodes.map((node) => node.kill('SIGTERM')));
    crashes = 0;
    const beganAt = performance.now();
    cluster.start();
    await until(
      'a write to succeed',
      async () => {
        for (const node of cluster.nodes) {
          const answer = await node.call('/', { body: '{"message":"again"}', withinMs: 20_000 }).catch(() => undefined);
          if (answer?.status === 200) return true;
        }
        return undefined;
      },
      startMs,
    );
    const ms = performance.now() - beganAt;
    await inOrder();
    return ms;
  };
  let crashed: RealNode | undefined;
  return {
    cluster,
    version: options.release ?? (said('git', 'rev-parse', '--short', 'HEAD') || 'unknown'),
    settings: { FSYNC: 'always', LOG_LEVEL: 'info', ...env } as Record<string, string>,
    folders: cluster.nodes.map(({ dataDir }) => dataDir),
    endpoints: async () => {
      const leader = await cluster.leader();
      return { leader: endpointOf(leader), others: cluster.nodes.filter((node) => node !== leader).map(endpointOf) };
    },
    processes: () =>
      cluster.nodes
        .filter(({ running }) => running)
        .map((node) => ({ name: `${node.id}`, pid: node.process?.pid ?? 0 })),
    crashLeader: async () => {
      crashes++;
      crashed = await cluster.leader();
      await crashed.kill('SIGKILL');
    },
    silenceLeader: async () => {
      crashes++;
      crashed = await cluster.leader();
      cluster.pause(crashed.id);
    },
    mend: async () => {
      if (crashed?.running) cluster.resume(crashed.id);
      else crashed?.start();
      await inOrder();
    },
    // The nodes keep their counts of crashes only in memory.
    forgetCrashes: async () => {
      if (crashes > 0) await reopen();
    },
    reopen,
    stop: () => cluster.end(),
  };
}

export const ours = {
  name: 'ours',
  ackMeans: 'a majority has it on disk (fdatasync), in the same order on every node',
  ways: [http, socket, session, toStreams],
  missing: () => null,
  start: (folder) => startOurs(folder),
  tail,
  readAll,
} satisfies System;

/** This log with other settings than its defaults. */
export const oursWith = (options: ClusterOptions): System => ({
  ...ours,
  start: (folder) => startOurs(folder, options),
});

/** The nodes of the last release. They take part only in the scenarios for jobs and workflows, and only if `--systems` names them. */
export const comparedReleaseNodes = (options: ClusterOptions = {}): System => ({
  ...oursWith({ ...options, release: comparedRelease }),
  name: comparedRelease,
});
