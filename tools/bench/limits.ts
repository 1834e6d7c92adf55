/**
 * The upper limits of this machine: bare servers that only reply, and a file that is only written and synced.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { open, unlink } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ours } from './ours.ts';
import { wayCalled } from './own.ts';
import {
  type ClientCodec,
  type CodecResult,
  numbersIn,
  type Running,
  type Shape,
  type System,
  textOf,
  type WritePath,
} from './systems.ts';
import { httpSpeaker, post, tcpClient } from './wires.ts';

const scriptOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const all = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of all) child.kill('SIGKILL');
});

async function start(name: string, script: string, args: readonly string[]): Promise<Running> {
  const child = fork(scriptOf(script), args, { execArgv: [] });
  all.add(child);
  const ports = await new Promise<number[]>((resolve, reject) => {
    child.once('message', (told) => resolve([told].flat() as number[]));
    child.once('exit', (code, signal) => reject(new Error(`the bare server exited: ${signal ?? code}`)));
  });
  const [leader, ...others] = ports.map((port) => ({ host: '127.0.0.1', port }));
  return {
    version: process.version,
    settings: {},
    folders: [],
    endpoints: async () => ({ leader: leader!, others }),
    processes: () => [{ name, pid: child.pid ?? 0 }],
    stop: async () => {
      const ended = new Promise((resolve) => child.once('exit', resolve));
      child.kill('SIGKILL');
      await ended;
      all.delete(child);
    },
  };
}

/** Counts responses by the number of bytes echoed. */
function echoSpeaker({ bytes, numbered }: Shape): ClientCodec {
  const text = Buffer.from(textOf(0, bytes));
  let have = 0;
  return {
    encode: (n) => (numbered ? Buffer.from(textOf(n, bytes)) : text),
    parse: (chunk): CodecResult => {
      have += chunk.length;
      const done = Math.floor(have / bytes);
      have -= done * bytes;
      return { done, refused: 0 };
    },
  };
}

const http: WritePath = {
  name: 'http',
  words: 'POST with keep-alive; the server reads the body and returns a short JSON response',
  isSingle: true,
  peaks: () => [],
  connect: (at, { bytes }, told) => {
    const request = post('/', 'application/json', `{"message":"${textOf(0, bytes)}"}`);
    const speaker = httpSpeaker(() => request);
    return tcpClient(at, speaker, told);
  },
};
const echo: WritePath = {
  name: 'echo',
  words: 'the server echoes the bytes',
  isSingle: true,
  peaks: () => [],
  connect: (at, shape, told) => tcpClient(at, echoSpeaker(shape), told),
};

const bare = (name: string, way: WritePath): System => ({
  name,
  ackMeans: 'received, but not stored',
  ways: [way],
  missing: () => null,
  start: () => start(name, './bareServer.js', [name]),
});
/** A bare quorum acknowledges by the same rule as this log but does nothing else, so the difference is the log's own overhead. */
const quorum = (name: string, way: WritePath, speaks: 'tcp' | 'webSockets'): System => ({
  ...bare(name, way),
  ackMeans: 'synced to disk by a majority, but not readable',
  start: (folder) => start(name, './bareQuorum.js', [speaks, folder]),
  tail: async ({ host, port }, got) => {
    const reader = connect({ host, port }).on('data', numbersIn(got));
    await once(reader, 'data');
    return { close: () => reader.destroy() };
  },
});
export const bareServers: readonly System[] = [
  bare('node:http', http),
  bare('koa', http),
  bare('tcp', echo),
  quorum('quorum', echo, 'tcp'),
  quorum('quorum-ws', wayCalled(ours, 'socket'), 'webSockets'),
];

const fileBytes = 64 * 1024 * 1024;

/** Entries per second for one pre-zeroed file, with one pwrite and fdatasync for every `batch` entries (group commit). */
export async function groupCommits(folder: string, batch: number, bytes: number, ms: number): Promise<number> {
  const path = join(folder, `group-commit-${batch}`);
  const file = await open(path, 'w+');
  try {
    const zeros = Buffer.alloc(1024 * 1024);
    for (let at = 0; at < fileBytes; at += zeros.length) await file.write(zeros, 0, zeros.length, at);
    await file.sync();
    const entries = Buffer.from(textOf(0, bytes).repeat(batch));
    const beganAt = performance.now();
    let commits = 0;
    let at = 0;
    while (performance.now() - beganAt < ms) {
      if (at + entries.length > fileBytes) at = 0;
      await file.write(entries, 0, entries.length, at);
      await file.datasync();
      at += entries.length;
      commits++;
    }
    return (commits * batch * 1000) / (performance.now() - beganAt);
  } finally {
    await file.close();
    await unlink(path);
  }
}
