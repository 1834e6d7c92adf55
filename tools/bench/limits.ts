/**
 * The upper limits of this machine: bare servers that only reply, and a file that is only written and synced.
 *
 * These limits leave out replication, which costs most. With one client, release 0.7.1 reached 0.63 of the rate of three bare
 * processes that only synced each message and replied. So even a log without any overhead of its own would not be twice as fast.
 */
import { fork } from 'node:child_process';
import { open, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { endChild, tracked } from './children.ts';
import { type Contest, record } from './comparison/compare.ts';
import { textBytes, times } from './stage.ts';
import { type ClientCodec, type Running, type Shape, type System, textOf, type WritePath } from './systems.ts';
import { httpSpeaker, post, tcpClient } from './wires.ts';

const script = fileURLToPath(new URL('./bareServer.js', import.meta.url));

async function start(name: string): Promise<Running> {
  const child = tracked(fork(script, [name], { execArgv: [] }));
  const port = await new Promise<number>((resolve, reject) => {
    child.once('message', (told) => resolve(told as number));
    child.once('exit', (code, signal) => reject(new Error(`the bare server exited: ${signal ?? code}`)));
  });
  return {
    version: process.version,
    settings: {},
    folders: [],
    endpoints: async () => ({ leader: { host: '127.0.0.1', port }, others: [] }),
    processes: () => [{ name, pid: child.pid ?? 0 }],
    stop: () => endChild(child),
  };
}

/** Counts responses by the number of bytes echoed. */
function echoSpeaker({ bytes, numbered }: Shape): ClientCodec {
  const text = Buffer.from(textOf(0, bytes));
  let have = 0;
  return {
    encode: (n) => (numbered ? Buffer.from(textOf(n, bytes)) : text),
    parse: (chunk) => {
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
  start: () => start(name),
});
export const bareServers: readonly System[] = [bare('node:http', http), bare('koa', http), bare('tcp', echo)];

const fileBytes = 64 * 1024 * 1024;

/** Entries per second for one pre-zeroed file, with one pwrite and fdatasync for every `batch` entries (group commit). */
async function groupCommits(folder: string, batch: number, bytes: number, ms: number): Promise<number> {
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

/** Adds a column for the disk, and needs no cluster. */
export const diskAlone: Contest = {
  words: 'the disk alone',
  run: async (bench) => {
    const { folder, wanted } = bench;
    for (const batch of [1, 16, 64, 256]) {
      const words = `one file, an fdatasync after ${batch === 1 ? 'every entry' : `every ${batch} entries`} of 100 B`;
      const rates = [];
      for (const _ of times(wanted.runs)) rates.push(await groupCommits(folder, batch, textBytes, wanted.tryMs));
      record(
        bench,
        { id: `disk-${batch}`, scenario: 'limits', words, unit: 'entries/s', best: 'high' },
        [{ name: 'disk' }],
        [rates],
      );
    }
  },
};

/** The columns that stand for the machine's limits rather than for real logs. */
export const limitNames = [...bareServers.map(({ name }) => name), 'disk'];
