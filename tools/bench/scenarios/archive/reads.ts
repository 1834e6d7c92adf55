/**
 * Reads archived history and restores it, in turns with a plain download of the same chunks. All rates count the bytes of the
 * chunks, although a reader gets more than that as JSON. Two more figures show what limits them: the same read from the node's
 * disk, and a download that is synced to a file.
 */
import { execFile } from 'node:child_process';
import { closeSync, fsyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { AwsV4Signer } from 'aws4fetch';
import { installedCommand } from '../../../harness/command.ts';
import { median } from '../../engine/book.ts';
import type { VerdictBuilder } from '../../engine/own.ts';
import { inTurns, type Stage, textBytes, words } from '../../engine/stage.ts';
import { type Archived, archivedOf, download, fill, readMessages, rowOf, startArchived, trim } from './setup.ts';

const leastPart = 0.5;
const sizes = [textBytes, 64_000];

/** Gets each chunk with one request, one after the other. Returns the number of bytes. */
async function downloadChunks({ server, url, bucket, timeline }: Archived, take = (_: Buffer): unknown => 0) {
  const { AWS_ACCESS_KEY_ID = '', AWS_SECRET_ACCESS_KEY = '', AWS_REGION = '', AWS_ENDPOINT_URL } = server.env;
  const keys = { accessKeyId: AWS_ACCESS_KEY_ID, secretAccessKey: AWS_SECRET_ACCESS_KEY, region: AWS_REGION };
  let bytes = 0;
  for (const name of await bucket.chunks(timeline)) {
    const address = `${AWS_ENDPOINT_URL}/${url.slice('s3://'.length)}/${name}`;
    const { headers } = await new AwsV4Signer({ ...keys, service: 's3', url: address }).sign();
    await download(address, Object.fromEntries(headers), (piece) => {
      bytes += piece.length;
      take(piece);
    });
  }
  return bytes;
}

async function downloadToFile(running: Archived, path: string): Promise<number> {
  const file = openSync(path, 'w');
  try {
    const bytes = await downloadChunks(running, (piece) => writeSync(file, piece));
    fsyncSync(file);
    return bytes;
  } finally {
    closeSync(file);
  }
}

async function restore({ url, server, cluster }: Archived, folder: string): Promise<undefined> {
  // The command must not find the developer's own cluster or token.
  const { API_TOKEN: _, API_TOKEN_FILE: __, NODE_EXTRA_CA_CERTS: ___, ...inherited } = process.env;
  const urls = cluster.nodes.map(({ port }) => `http://127.0.0.1:${port}`);
  const env = { ...inherited, ...server.env, NODE_ID: '1', DISTRIBUTED_LOG_URLS: urls.join() };
  await promisify(execFile)(process.execPath, [installedCommand(), 'archive', 'restore', url, folder], { env });
}

/** A step returns how many bytes it has moved, or nothing if that was the whole log. */
type Steps = Readonly<Record<string, () => Promise<unknown>>>;
type Timings = Readonly<Record<string, readonly { readonly bytes: unknown; readonly ms: number }[]>>;

async function timed(steps: Steps, runs: number, scratch: string): Promise<Timings> {
  const timings = await inTurns(Object.values(steps), runs, async (step) => {
    const beganAt = performance.now();
    const timing = { bytes: await step(), ms: performance.now() - beganAt };
    rmSync(scratch, { recursive: true, force: true });
    return timing;
  });
  return Object.fromEntries(Object.keys(steps).map((name, i) => [name, timings[i] ?? []]));
}

async function measureSize(stage: Stage, judge: VerdictBuilder, running: Archived, size: number): Promise<void> {
  const { wanted, book, system, folder, say } = stage;
  const node = await running.cluster.leader();
  const scratch = join(folder, 'restored');
  const lastId = await fill(running, stage, size);
  await running.reaches(lastId);
  const plain = { 'plain download': () => downloadChunks(running) };
  const read = () => readMessages(node, 0, lastId);
  // A restore loads only what the nodes had on disk, so it comes before the trim.
  const whole = {
    ...plain,
    restore: () => restore(running, scratch),
    'download to a file': () => downloadToFile(running, scratch),
    'read from disk': read,
  };
  const before = await timed(whole, wanted.runs, scratch);
  await trim(running, lastId);
  const after = await timed({ ...plain, 'read from the archive': read }, wanted.runs, scratch);

  const logBytes = await downloadChunks(running);
  const ratesOf = (timings: Timings, name: string): number[] =>
    (timings[name] ?? []).map(({ bytes = logBytes, ms }) => Number(bytes) / ms / 1000);
  const title = `messages of ${words(size)} bytes`;
  for (const timings of [before, after])
    for (const name of Object.keys(timings)) {
      const rates = ratesOf(timings, name);
      for (const rate of rates) book.add(rowOf(`${title}: ${name}`, 'MB/s', 'high'), system.name, rate);
      say(`    ${title}: ${name}: ${words(median(rates))} MB/s`);
    }
  for (const [timings, name, limit] of [
    [after, 'read from the archive', 'read from disk'],
    [before, 'restore', 'download to a file'],
  ] as const) {
    const partOf = (others: readonly number[]): number =>
      median(ratesOf(timings, name).map((rate, i) => rate / others[i]!));
    const part = partOf(ratesOf(timings, 'plain download'));
    judge.aim(
      `${name} ${size}`,
      part,
      { least: leastPart },
      `${title}: ${name} at ${part.toFixed(2)} of a plain download, target ${leastPart} ` +
        `(${partOf(ratesOf(before, limit)).toFixed(2)} of a ${limit})`,
    );
  }
}

export async function measureReads(stage: Stage, judge: VerdictBuilder): Promise<void> {
  for (const size of sizes) {
    const running = await startArchived(stage.folder, archivedOf(stage).server, `reads-${size}`, { nodes: 1 });
    await measureSize(stage, judge, running, size).finally(running.stop);
  }
}
