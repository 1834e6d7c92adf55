/**
 * A real S3 server for tests: SeaweedFS, on loopback, with one empty bucket.
 *
 *   const Test = needs('weed') ? Suite : Suite.skip;
 *   const s3 = await startSeaweed();
 *   startNode({ ...s3.env, ARCHIVE_URL: `${s3.url}/some/prefix` });
 *
 * It takes several seconds to start, so tests should share one and use different prefixes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { AwsClient } from 'aws4fetch';
import { freePort } from './ports.ts';

export interface Seaweed {
  /** `s3://` and the name of the bucket. */
  readonly url: string;
  /** The server's address and keys. */
  readonly env: Readonly<
    Record<'AWS_ENDPOINT_URL' | 'AWS_REGION' | 'AWS_ACCESS_KEY_ID' | 'AWS_SECRET_ACCESS_KEY', string>
  >;
  /** Sends a signed request for an object in the bucket, for example to overwrite it with corrupt bytes. */
  fetch(key: string, init?: RequestInit): Promise<Response>;
  /** Freezes the server: connections open, but nothing is answered. */
  pause(): void;
  resume(): void;
  /** Ends the server and deletes its data. */
  stop(): Promise<void>;
}

const bucket = 'archive';
const keys = { accessKeyId: 'TESTACCESSKEY', secretAccessKey: 'test-secret-key-of-seaweed' };
const startDeadlineMs = 120_000;

/** The server keeps its data in a new folder in `parent`, and holds up to 8 GB plus `moreGb`. */
export async function startSeaweed({ parent = tmpdir(), moreGb = 0 } = {}): Promise<Seaweed> {
  const folder = mkdtempSync(join(parent, 'seaweed-'));
  const ports = new Map<string, number>();
  for (const part of ['master', 'volume', 'filer', 's3'])
    for (const option of [`${part}.port`, `${part}.port.grpc`]) ports.set(option, await freePort());
  const endpoint = `http://127.0.0.1:${ports.get('s3.port')}`;
  const env = {
    AWS_ENDPOINT_URL: endpoint,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: keys.accessKeyId,
    AWS_SECRET_ACCESS_KEY: keys.secretAccessKey,
  };
  const options = [
    `-dir=${folder}`,
    '-ip=127.0.0.1',
    '-ip.bind=127.0.0.1',
    '-master.telemetry=false',
    '-master.volumeSizeLimitMB=256',
    `-volume.max=${32 + 4 * moreGb}`,
    '-volume.minFreeSpace=0',
    '-s3',
    '-s3.port.iceberg=0',
    ...[...ports].map(([option, port]) => `-${option}=${port}`),
  ];
  // It inherits no variables, so it sees none of the developer's cloud credentials.
  const server = spawn('weed', ['server', ...options], {
    cwd: folder,
    env: { ...env, PATH: process.env.PATH, HOME: folder, TMPDIR: folder },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let output = '';
  server.stderr.on('data', (text: Buffer) => {
    output = (output + text).slice(-4000);
  });
  const kill = (): void => void server.kill('SIGKILL');
  process.on('exit', kill);
  await once(server, 'spawn');
  const exited = once(server, 'exit');

  const client = new AwsClient({ ...keys, service: 's3', region: env.AWS_REGION, retries: 0 });
  const seaweed: Seaweed = {
    url: `s3://${bucket}`,
    env,
    fetch: (key, init) => client.fetch(`${endpoint}/${bucket}${key && `/${key}`}`, init),
    pause: () => void server.kill('SIGSTOP'),
    resume: () => void server.kill('SIGCONT'),
    stop: async () => {
      process.off('exit', kill);
      kill();
      await exited;
      rmSync(folder, { recursive: true, force: true });
      // It puts a Unix socket for each port in /tmp, whatever TMPDIR says.
      const own = new RegExp(`^seaweedfs-.*-(?:${[...ports.values()].join('|')})\\.sock$`);
      for (const name of readdirSync('/tmp')) if (own.test(name)) rmSync(join('/tmp', name), { force: true });
    },
  };

  const succeeds = (method: string, key: string, body: string | null = null): Promise<boolean> =>
    seaweed.fetch(key, { method, body, signal: AbortSignal.timeout(20_000) }).then(
      (response) => response.arrayBuffer().then(() => response.ok),
      () => false,
    );
  // The server accepts objects only once its volume server has registered, which is later than it accepts buckets.
  const isReady = async (): Promise<boolean> =>
    ((await succeeds('HEAD', '')) || (await succeeds('PUT', ''))) &&
    (await succeeds('PUT', 'ready', 'x'.repeat(4096))) &&
    (await succeeds('DELETE', 'ready'));
  for (const deadline = Date.now() + startDeadlineMs; !(await isReady()); await sleep(100)) {
    if (server.exitCode === null && Date.now() < deadline) continue;
    await seaweed.stop();
    throw new Error(`SeaweedFS did not start:\n${output}`);
  }
  return seaweed;
}
