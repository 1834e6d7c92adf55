/**
 * The reference server of the Durable Streams protocol: one file-backed node, without replication.
 *
 * It depends on a native module (LMDB), so it is not a dev dependency. It is installed into the user's cache on first use.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../../harness/ports.ts';
import { createStreams } from '../streamCalls.ts';
import { roomOf, toStreams } from '../streamWays.ts';
import type { System } from '../systems.ts';
import { runPeer } from './servers.ts';

const name = '@durable-streams/server';
const version = '0.3.7';
const cache = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'distributed-log', `reference-${version}`);
/** This file is written last, so it also marks the installation as complete. */
const launcher = join(cache, 'serve.mjs');
const program = `import { DurableStreamTestServer } from '${name}';
const [port, dataDir] = process.argv.slice(2);
await new DurableStreamTestServer({ host: '127.0.0.1', port: Number(port), dataDir }).start();
`;

/** Returns why the installation failed, or null if the server is there. */
function install(): string | null {
  if (existsSync(launcher)) return null;
  mkdirSync(cache, { recursive: true });
  const args = ['install', '--prefix', cache, '--ignore-scripts', '--no-audit', '--no-fund', `${name}@${version}`];
  const { status, stderr, error } = spawnSync('npm', args, { encoding: 'utf8', timeout: 300_000 });
  if (status !== 0) return `npm ${args.join(' ')} failed: ${error?.message ?? stderr.trim().split('\n')[0]}`;
  writeFileSync(launcher, program);
  return null;
}

export const reference: System = {
  name: 'reference',
  ackMeans: 'one node has it on disk (fdatasync)',
  ways: [toStreams],
  missing: install,

  async start(folder) {
    const at = { host: '127.0.0.1', port: await freePort() };
    const own = join(folder, 'n1');
    const running = await runPeer({
      command: 'node',
      settings: { storage: 'file' },
      nodes: [{ name: 'n1', folder: own, args: [launcher, `${at.port}`, own], at }],
      way: toStreams,
      isFailingOver: false,
      status: () => createStreams(at, [roomOf(0)]).then(() => ({ leader: 0, isInStep: true })),
    });
    return { ...running, version };
  },
};
