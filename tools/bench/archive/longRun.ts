/** Writes many times the retention limit at full speed. Disks and memory must stay flat, and the first message readable. */
import { statfsSync } from 'node:fs';
import { change, type Tenth, tenthOf } from '../keep.ts';
import { LoadProcess } from '../load.ts';
import { ours } from '../ours.ts';
import type { VerdictBuilder } from '../own.ts';
import { type Stage, times, words } from '../stage.ts';
import { archivedOf, batchedWrites, rowOf, write } from './setup.ts';

const gigabyte = 1e9;
const messageBytes = 1024;
/** The same allowances as in the scenario `keep`. */
const spareBytes = 0.3 * gigabyte;
const maxGrowthMiB = 64;
const firstText = 'the first message';

export async function measureLongRun(stage: Stage, judge: VerdictBuilder): Promise<void> {
  const { wanted, book, system, folder, say } = stage;
  const { cluster, endpoints, reaches } = archivedOf(stage);
  const bytes = (wanted.gb ?? 0) * gigabyte;
  // A short run gets about the lowest limit that a cluster accepts.
  const keptBytes = bytes < 5 * gigabyte ? 0.27 * gigabyte : gigabyte;
  const { bavail, bsize } = statfsSync(folder);
  const neededBytes = 1.5 * bytes + cluster.nodes.length * (keptBytes + spareBytes);
  if (bavail * bsize < neededBytes)
    throw new Error(`this needs ${words(neededBytes / 1e6)} MB of disk. Choose another with --dir, or a smaller --gb`);

  const leader = await cluster.leader();
  const firstId = await write(leader, firstText);
  await reaches(firstId); // A new server takes seconds over its first upload.
  await change(leader, { keep: { bytes: keptBytes, seconds: 0 } });
  const job = { ...batchedWrites, at: [(await endpoints()).leader], bytes: messageBytes, patienceMs: 120_000 };
  const load = await LoadProcess.start(ours.name, job.way, job);
  const tenths: Tenth[] = [];
  try {
    for (const i of times(10)) {
      const tenth = await tenthOf(load, cluster, bytes / messageBytes / 10);
      tenths.push(tenth);
      const { rate, diskBytes, memoryMiB } = tenth;
      const lag = Number((await (await cluster.leader()).call('/health')).json.archive_lag_seconds);
      book.add(rowOf('throughput with an archive and a retention limit', 'messages/s', 'high'), system.name, rate);
      book.add(rowOf('peak disk use per node', 'GB', 'low'), system.name, diskBytes / gigabyte);
      book.add(rowOf('peak memory per node', 'MiB', 'low'), system.name, memoryMiB);
      say(
        `    ${words(((i + 1) * bytes) / 1e7)} MB: ${words(rate)}/s, ${(diskBytes / gigabyte).toFixed(2)} GB of disk, ` +
          `${memoryMiB.toFixed(0)} MiB of memory, archive ${lag.toFixed(1)} s behind`,
      );
    }
  } finally {
    await load.end();
  }

  const disk = Math.max(...tenths.map(({ diskBytes }) => diskBytes));
  judge.look(
    disk <= keptBytes + spareBytes,
    `peak disk use per node was ${(disk / gigabyte).toFixed(2)} GB, with a limit of ${keptBytes / gigabyte} GB`,
  );
  const [second = 0, last = 0] = [tenths[1]?.memoryMiB, tenths[9]?.memoryMiB];
  judge.look(
    last - second <= maxGrowthMiB,
    `memory ${second.toFixed(0)} MiB in the second tenth, ${last.toFixed(0)} in the last`,
  );
  for (const node of cluster.nodes) {
    const start = Number((await node.call('/cluster')).json.first_id);
    const { status, json } = await node.call(`/messages/${firstId}`);
    judge.look(
      start > firstId && json.content === firstText,
      `the disk of node ${node.id} starts at ${words(start)}, and it answers ${status} for message ${firstId}`,
    );
  }
}
