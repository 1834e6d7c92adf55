/** One Postgres server, for DBOS and pg-boss. It is only looked up, never installed. */
import { spawn, spawnSync } from 'node:child_process';
import { chownSync, closeSync, existsSync, openSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freePort } from '../../../harness/ports.ts';
import { endChild, tracked } from '../../engine/children.ts';
import type { Running, System } from '../systems.ts';
import { commandPath, missing, untilDone, versionOf } from './servers.ts';

const debian = '/usr/lib/postgresql';
/** Debian keeps the server's programs out of the PATH. */
const path = (): string =>
  [process.env.PATH, ...(existsSync(debian) ? readdirSync(debian) : []).map((n) => `${debian}/${n}/bin`)].join(':');
const settings = { fsync: 'on', synchronous_commit: 'on', shared_buffers: '512MB', max_connections: '100' };
const nobody = { uid: 65_534, gid: 65_534 };

async function start(folder: string): Promise<Running> {
  const bin = dirname(realpathSync(commandPath('postgres', path())!));
  const at = { host: '127.0.0.1', port: await freePort() };
  const isRoot = process.getuid?.() === 0;
  if (isRoot) chownSync(folder, nobody.uid, nobody.gid);
  // Postgres refuses to run as root. Another user may not be able to enter the folder's parents, so it gets the open folder.
  const [log, opened] = [openSync(`${folder}.log`, 'a'), openSync(folder, 'r')];
  const data = isRoot ? '/proc/self/fd/3/data' : join(folder, 'data');
  const options = { cwd: '/', stdio: ['ignore' as const, log, log, opened], ...(isRoot && nobody) };
  const failure = (what: string): Error => new Error(`${what}: ${readFileSync(`${folder}.log`, 'utf8').slice(-500)}`);

  const init = spawnSync(
    join(bin, 'initdb'),
    [data, '-U', 'postgres', '-A', 'trust', '-E', 'UTF8', '--no-locale'],
    options,
  );
  if (init.status !== 0) throw init.error ?? failure('initdb failed');
  const flags = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
  const address = ['-h', at.host, '-p', `${at.port}`];
  const server = tracked(spawn(join(bin, 'postgres'), ['-D', data, '-k', '', ...address, ...flags], options));
  for (const descriptor of [log, opened]) closeSync(descriptor);
  const stop = (): Promise<void> => endChild(server, 'SIGQUIT'); // It also ends the server's own children.
  await untilDone('starting Postgres', async () => {
    if (spawnSync(join(bin, 'pg_isready'), address).status !== 0) throw failure('it accepts no connections');
  }).catch((error) => stop().then(() => Promise.reject(error)));

  return {
    version: versionOf(join(bin, 'postgres')),
    settings,
    folders: [folder],
    endpoints: async () => ({ leader: at, others: [] }),
    processes: () => [{ name: 'postgres', pid: server.pid ?? 0 }],
    hasChildren: true,
    stop,
  };
}

export const postgres: System = {
  name: 'postgres',
  ackMeans: 'its one server has it on disk (fdatasync); no replica, no failover',
  ways: [],
  missing: () => missing('postgres', 'postgresql', path()),
  start,
};
