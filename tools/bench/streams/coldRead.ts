/**
 * Reads a stream of 200 messages that are spread evenly over a large log, and one whose 200 messages are adjacent. The rest of the
 * log belongs to other streams, so the index of every segment has something in it.
 *
 * Before each read the node is restarted, its code is warmed up on a third stream, and its files are dropped from the page cache.
 * One node is enough, because reads come from the local disk.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { type RealNode, untilTrue } from '../../../test/support/realCluster.ts';
import { median } from '../book.ts';
import { oneNode, ours } from '../ours.ts';
import { clusterOf, VerdictBuilder } from '../own.ts';
import { inTurns, type Stage, textBytes, times, words } from '../stage.ts';
import { type Endpoint, textOf } from '../systems.ts';
import { bytesIn, diskReadBytes } from '../usage.ts';
import { createStreams, forEach, request, textsIn } from './calls.ts';
import { bodyOf, pathOf, roomOf } from './ways.ts';

const scenario = 'stream-cold';
const messages = 200;
const maxRatio = 20;
const fillerBytes = 1_000;
const fillerMessagesPerStream = 10;
const indexedWithinMs = 30 * 60_000;

/** Writes `bytes` of messages to 1,000 other streams, at most 100 of them in a request. More than a few such requests overload a node. */
async function fill(at: Endpoint, bytes: number): Promise<void> {
  const values = JSON.stringify(times(fillerMessagesPerStream).map((n) => textOf(n, fillerBytes)));
  const appends = Math.ceil(bytes / values.length);
  await forEach(
    times(Math.ceil(appends / 100)),
    (part) => {
      const list = times(Math.min(100, appends - 100 * part)).map(
        (i) => `{"stream":"${roomOf((100 * part + i) % 1_000)}","values":${values}}`,
      );
      return request(at, 'POST', '/v1/append', `{"appends":[${list}]}`);
    },
    4,
  );
}

async function writeLog(at: Endpoint, bytes: number, say: Stage['say']): Promise<void> {
  const append = (name: string, n: number) => request(at, 'POST', pathOf(name), bodyOf(n, textBytes));
  await createStreams(at, ['warm-up', 'adjacent', 'spread']);
  await append('warm-up', 0);
  for (const n of times(messages)) {
    await fill(at, bytes / messages);
    await append('spread', n);
    if (n === messages / 2) for (const each of times(messages)) await append('adjacent', each);
    if ((n + 1) % 50 === 0) say(`    wrote ${words(((n + 1) / messages) * (bytes / 1e6))} MB`);
  }
}

/** Indexes are written in the background. The open segment and the preallocated one after it do not have one yet. */
function isIndexed({ dataDir }: RealNode): boolean {
  const countOf = (pattern: RegExp): number => filesIn(dataDir).filter((path) => pattern.test(path)).length;
  return countOf(/\/index-\d+$/) >= countOf(/\/segment-\d{10}$/) - 2;
}

const filesIn = (folder: string): string[] =>
  readdirSync(folder, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));

/** This needs GNU dd, but no privileges. Dirty pages cannot be dropped, so they are written first. */
function dropFromPageCache(folder: string): void {
  const files = filesIn(folder);
  execFileSync('sync', files);
  for (const path of files) execFileSync('dd', [`if=${path}`, 'iflag=nocache', 'count=0', 'status=none']);
}

async function run(stage: Stage): Promise<void> {
  const { running, wanted, book, folder, say } = stage;
  const bytes = (wanted.logMb ?? 10_000) * 1e6;
  const { bavail, bsize } = statfsSync(folder);
  if (bavail * bsize < 1.2 * bytes + 1e9)
    throw new Error(
      `${words((bavail * bsize) / 1e6)} MB of free disk space is too little for a log of ${words(bytes / 1e6)} MB. ` +
        'Choose another disk with --dir, or a smaller log with --log-mb',
    );
  const node = await clusterOf(stage).leader();
  const { leader: at } = await running.endpoints();
  await writeLog(at, bytes, say);
  await untilTrue('the indexes to be written', () => isIndexed(node), indexedWithinMs);
  const stored = await bytesIn(node.dataDir);
  if (stored < bytes) throw new Error(`the log has ${words(stored)} bytes instead of ${words(bytes)}`);

  const judge = new VerdictBuilder();
  const readCold = async (name: string): Promise<number> => {
    await running.reopen?.();
    for (const _ of times(wanted.warmMs / 10)) await request(at, 'GET', pathOf('warm-up'));
    dropFromPageCache(node.dataDir);
    await request(at, 'HEAD', pathOf('warm-up')); // This reopens the connection if it has timed out, and reads no file.
    const pid = node.process?.pid ?? 0;
    const [bytesBefore, beganAt] = [diskReadBytes(pid), performance.now()];
    const body = await request(at, 'GET', pathOf(name));
    const [ms, fromDisk] = [performance.now() - beganAt, diskReadBytes(pid) - bytesBefore];
    if (
      textsIn(body).join() !==
      times(messages)
        .map((n) => textOf(n, textBytes))
        .join()
    )
      throw new Error(`the stream ${name} does not hold the ${messages} messages that were written to it`);
    if (fromDisk === 0) judge.look(false, `the read of ${name} did not touch the disk, so it was not cold`);
    const row = { id: `${scenario} ${name}`, scenario, words: `cold read of ${messages} ${name} messages` };
    book.add({ ...row, unit: 'ms', best: 'low' }, ours.name, ms);
    say(`    ${row.words}: ${ms.toFixed(1)} ms, ${words(fromDisk / 1024)} KiB from disk`);
    return ms;
  };
  const [spread = 0, adjacent = 0] = (await inTurns(['spread', 'adjacent'], wanted.runs, readCold)).map(median);
  judge.look(
    spread <= maxRatio * adjacent,
    `${messages} messages spread over ${words(stored / 1e6)} MB: ${spread.toFixed(1)} ms, ` +
      `${(spread / adjacent).toFixed(1)} times adjacent ones (${adjacent.toFixed(1)} ms), target at most ${maxRatio}`,
  );
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

export const streamCold = {
  name: scenario,
  words: `a cold read of ${messages} messages spread over a log of 10 GB, beside ${messages} adjacent ones`,
  isLong: true,
  systems: [oneNode],
  run,
};
