/** A cluster with an archive on an S3 server of its own, and the calls that the parts of the scenario share. */
import { get } from 'node:http';
import { BucketView } from '../../../harness/bucketView.ts';
import type { ClusterOptions } from '../../../harness/cluster.ts';
import type { RealNode } from '../../../harness/realNode.ts';
import { type Seaweed, startSeaweed } from '../../../harness/seaweed.ts';
import { until, untilTrue } from '../../../harness/waiting.ts';
import { type Row, rowMaker } from '../../engine/book.ts';
import { LoadProcess } from '../../engine/load.ts';
import type { Stage } from '../../engine/stage.ts';
import { type OwnRunning, ours, startOurs } from '../../systems/ours.ts';
import { request } from '../../systems/streamCalls.ts';
import type { Load, System } from '../../systems/systems.ts';

export const scenario = 'archive';

export const rowOf = (words: string, unit: string, best: Row['best']): Row =>
  rowMaker(scenario)(`${scenario} ${words}`, words, unit, best);

export interface NamedLoad extends Load {
  readonly name: string;
  readonly way: string;
}
export const singleWrites: NamedLoad = { name: '64 clients', way: 'http', clients: 64, window: 1, batch: 1 };
export const batchedWrites: NamedLoad = { name: 'batches', way: 'socket', clients: 4, window: 4, batch: 256 };

export interface Archived extends OwnRunning {
  readonly server: Seaweed;
  readonly url: string;
  readonly bucket: BucketView;
  readonly timeline: string;
  /** Waits until this message is in the bucket. */
  reaches(id: number): Promise<void>;
}

export async function startArchived(
  folder: string,
  server: Seaweed,
  prefix: string,
  options: ClusterOptions = {},
): Promise<Archived> {
  const url = `${server.url}/${prefix}`;
  // `envOf` keeps the keys out of the settings that are saved with the results.
  const running = await startOurs(folder, { ...options, envOf: () => ({ ...server.env, ARCHIVE_URL: url }) });
  const leader = await running.cluster.leader();
  const timeline = await until('a timeline', async () => {
    const { archive } = (await leader.call('/cluster')).json as { archive?: { timeline: string } };
    return archive?.timeline;
  });
  const bucket = new BucketView(url, server.env);
  return {
    ...running,
    server,
    url,
    bucket,
    timeline,
    reaches: async (id) => {
      await until(`${id} to be archived`, async () => (await bucket.lastId(timeline)) >= id || undefined, 300_000, 200);
    },
    stop: async () => {
      bucket.close();
      await running.stop();
    },
  };
}

export const archived: System = {
  ...ours,
  start: async (folder) => {
    const server = await startSeaweed({ parent: folder, moreGb: 2_000 });
    try {
      const running = await startArchived(folder, server, 'main');
      return { ...running, stop: () => running.stop().finally(server.stop) };
    } catch (error) {
      await server.stop();
      throw error;
    }
  },
};
export const archivedOf = ({ running }: Stage): Archived => running as Archived;

/** Returns the id of a new message. */
export async function write(node: RealNode, text: string): Promise<number> {
  const { status, body, json } = await node.post(text, { timeoutMs: 60_000 });
  if (status !== 200) throw new Error(`a write was answered with ${status}: ${body}`);
  return Number(json.id);
}

/** Writes history into an empty log, by default several times what a node caches of its archive. Returns the last id. */
export async function fill(running: OwnRunning, { wanted }: Stage, bytes: number): Promise<number> {
  const batch = Math.min(256, Math.ceil(256_000 / bytes));
  const messages = batch * Math.ceil(((wanted.logMb ?? 300) * 1e6) / bytes / batch);
  const job = { ...batchedWrites, batch, bytes, messages, patienceMs: 120_000 };
  const load = await LoadProcess.start(ours.name, job.way, { ...job, at: [(await running.endpoints()).leader] });
  await load.finished().finally(() => load.end());
  return write(await running.cluster.leader(), 'the end of the history');
}

/** Removes all messages before this id from the disks, which leaves them only in the bucket. */
export async function trim(running: Archived, id: number): Promise<void> {
  await running.reaches(id);
  await request((await running.endpoints()).leader, 'PATCH', '/cluster', JSON.stringify({ first_id: id }));
  for (const node of running.cluster.nodes)
    await untilTrue(`${node.id} to trim`, async () => (await node.call('/cluster')).json.first_id === id);
}

/** Passes a response to `take` piece by piece. Rejects unless it is a complete 200. */
export function download(url: string, headers: Record<string, string>, take: (piece: Buffer) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    get(url, { headers }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`${url} was answered with ${response.statusCode}`));
      response.on('data', take).on('error', reject).on('end', resolve);
    }).on('error', reject);
  });
}

/** Reads messages as NDJSON, and checks their number. */
export async function readMessages({ port }: RealNode, after: number, count: number): Promise<void> {
  let lines = 0;
  const url = `http://127.0.0.1:${port}/messages?after=${after}&limit=${count}`;
  await download(url, { accept: 'application/x-ndjson' }, (piece) => {
    for (let at = piece.indexOf(10); at >= 0; at = piece.indexOf(10, at + 1)) lines++;
  });
  if (lines !== count) throw new Error(`${url} returned ${lines} messages`);
}
