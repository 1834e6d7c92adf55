/**
 * The application of platforms.slow.test.ts.
 *
 *   node program.js owner DIR          shares the folder, and never finishes the job `a`
 *   node program.js guest DIR PORTS…   is refused, shares the folder, runs that job and restarts. With ports, it also archives a copy
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { openLog, readConfig, serve } from 'distributed-log'; // The bundle starts much faster than its modules.
import { asRecord } from '../../protocol/unknown.ts';
import { untilTrue } from '../support/waiting.ts';

const [role, dir = '', port, peerPort] = process.argv.slice(2);
const say = (text: string): boolean => process.stdout.write(`${text}\n`);
/** No test waits this long, so a job that runs again has not waited for its lease. */
const leaseMs = 600_000;

async function own(): Promise<void> {
  const queue = (await openLog({ dir, shared: true })).queue('q');
  await queue.add(1, { id: 'a' });
  queue.work(() => new Promise(() => say('began')), { leaseMs });
}

async function archive(): Promise<void> {
  mkdirSync('archive');
  const variables = {
    NODE_ID: '1',
    PORT: port,
    PEERS: `1@127.0.0.1:${peerPort}`,
    DATA_DIR: 'copy',
    ARCHIVE_URL: pathToFileURL('archive').href,
  };
  const config = readConfig(variables, (path) => readFileSync(path, 'utf8'));
  if ('faults' in config) throw new Error(JSON.stringify(config.faults));
  const node = await serve(config.ok);
  const url = `http://127.0.0.1:${port}`;
  await untilTrue(
    'the archive',
    async () => asRecord(await (await fetch(`${url}/cluster/archive`)).json()).lag_seconds === 0,
  );
  await node.stop();
  const objects = readdirSync('archive', { recursive: true, encoding: 'utf8' }).map((name) => join('archive', name));
  say(`archived: ${objects.some((path) => statSync(path).size > 100 && statSync(path).isFile())}`);
}

async function visit(): Promise<void> {
  const { code, message } = await openLog({ dir }).then(Object, Object);
  say(`${code}: ${/pid \d+/.exec(message)}`);

  const guest = await openLog({ dir, shared: true });
  const queue = guest.queue('q');
  queue.work(() => 'done', { leaseMs });
  say(`shares: ${(await queue.job('a').status()).state}`);
  say(`took over: ${await queue.job('a').result()}`);
  await guest.close();
  cpSync(dir, 'copy', { recursive: true, dereference: false });
  if (port) await archive();

  const restarted = (await openLog({ dir })).queue('q');
  restarted.work(() => {});
  say(`restarted: ${await restarted.job('a').result()}`);
}

await (role === 'owner' ? own() : visit());
