/**
 * Measures how much memory nodes need for a log of a given size, and how fast a node with an empty disk catches up while there
 * are no writes. The baseline is a plain copy of the same bytes over a local socket.
 */
import { createReadStream, createWriteStream } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { segmentName, segmentsAmong } from '../../actors/store/segments/segmentFiles.ts';
import { until } from '../../test/support/realCluster.ts';
import { rowMaker } from './book.ts';
import { LoadProcess } from './load.ts';
import { ours } from './ours.ts';
import { clusterOf } from './own.ts';
import { pause, type Scenario, type Stage, textBytes, words } from './stage.ts';
import type { Load } from './systems.ts';
import { bytesIn, residentMiB } from './usage.ts';

const filling: Load = { clients: 4, window: 4, batch: 512 };
const mostMs = 600_000;
const mebibyte = 2 ** 20;

/** Copies the segments over a socket into one file and syncs it. Returns the rate in MiB/s. */
async function plainCopy(from: string, to: string): Promise<number> {
  const names = segmentsAmong(await readdir(from)).map(segmentName);
  let bytes = 0;
  const beganAt = performance.now();
  const received = new Promise<void>((resolve, reject) => {
    const server = createServer((socket) => {
      const file = createWriteStream(to);
      socket.on('data', (data) => {
        bytes += data.length;
      });
      pipeline(socket, file)
        .then(async () => {
          const written = await open(to, 'r+');
          await written.datasync();
          await written.close();
          server.close();
          resolve();
        })
        .catch(reject);
    });
    server.listen(0, '127.0.0.1', () => {
      const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
      pipeline(async function* () {
        for (const name of names) yield* createReadStream(join(from, name), { highWaterMark: mebibyte });
      }, socket).catch(reject);
    });
  });
  await received;
  return bytes / mebibyte / ((performance.now() - beganAt) / 1000);
}

async function measure(stage: Stage): Promise<void> {
  const { system, running, wanted, book, folder, say } = stage;
  const cluster = clusterOf(stage);
  const count = wanted.messages ?? wanted.million;
  const row = rowMaker('catch-up', 'catch-up-', `${words(count)} messages: `);
  const { leader } = await running.endpoints();
  const writer = await LoadProcess.start(system.name, 'socket', {
    ...filling,
    at: [leader],
    bytes: textBytes,
    messages: count,
  });
  await writer.finished().finally(() => writer.end());
  await pause(wanted.warmMs);
  const leading = await cluster.leader();
  for (const { process } of cluster.nodes)
    book.add(row('memory', 'memory per node', 'MiB', 'low'), system.name, residentMiB(process?.pid ?? 0));

  const newcomer = await cluster.join(4);
  const last = Number((await leading.post('the last one')).json.id);
  newcomer.start();
  await until(
    'the new node to start copying',
    async () => (await newcomer.health().catch(() => undefined)) !== undefined,
    mostMs,
  );
  const beganAt = performance.now();
  const hasLast = async (): Promise<true | undefined> =>
    (await newcomer.call(`/messages/${last}`).catch(() => undefined))?.status === 200 || undefined;
  await until('the new node to catch up', hasLast, mostMs);
  const seconds = (performance.now() - beganAt) / 1000;
  const rate = (await bytesIn(newcomer.dataDir)) / mebibyte / seconds;
  book.add(row('copy', 'catch-up from an empty disk', 'MiB/s', 'high'), system.name, rate);
  const plain = await plainCopy(leading.dataDir, join(folder, 'copy'));
  book.add(row('plain', 'a plain copy over a socket', 'MiB/s', 'high'), system.name, plain);
  say(`    copied in ${seconds.toFixed(1)} s: ${rate.toFixed(0)} MiB/s, a plain copy ${plain.toFixed(0)} MiB/s`);
}

export const catchUp: Scenario = {
  name: 'catch-up',
  words: 'memory use with a large log, and how fast a new node catches up compared with a plain copy',
  isLong: true,
  systems: [ours],
  run: measure,
};
