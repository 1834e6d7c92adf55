/** `npm run cloud -- logs` against a fake Cloud Logging and a fake docker. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { logFilter } from '../../scripts/cloud/logs.ts';
import { exitOf, FakeCloudWorld, failure, fine } from './cloudWorld.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

interface Entry {
  readonly timestamp: string;
  readonly severity: string;
  readonly jsonPayload: { readonly node_id: number; readonly event: string; readonly message: string };
}
/** A log entry at this time. The fake clock starts at 0. */
const entryAt = (ms: number): Entry => ({
  timestamp: new Date(ms).toISOString(),
  severity: 'INFO',
  jsonPayload: { node_id: 8001, event: 'told', message: `${ms / hourMs} h` },
});

/**
 * Filters entries as gcloud does (command_lib/logs/read.py): --freshness, one day by default, applies only if the order is
 * newest first and the filter has no timestamp.
 */
function read(all: readonly Entry[], argv: readonly string[]): readonly Entry[] {
  const line = argv.join(' ');
  const value = (pattern: RegExp): string | undefined => pattern.exec(line)?.[1];
  const isNewestFirst = value(/--order=(\w+)/) !== 'asc';
  const freshHours = Number(value(/--freshness=(\d+)h/) ?? 24);
  const from =
    value(/timestamp>="([^"]+)"/) ??
    new Date(isNewestFirst && !line.includes('timestamp') ? -freshHours * hourMs : -30 * dayMs).toISOString();
  const found = all.filter(({ timestamp }) => timestamp >= from).sort((a, b) => (a.timestamp < b.timestamp ? -1 : 1));
  return (isNewestFirst ? found.reverse() : found).slice(0, Number(value(/--limit=(\d+)/) ?? Infinity));
}

const machine = { name: 'log-node-1', zone: 'x/us-central1-a', status: 'RUNNING', networkInterfaces: [{}] };
const aWorld = (entries: readonly Entry[]): FakeCloudWorld =>
  new FakeCloudWorld((argv) => {
    const line = argv.join(' ');
    if (line.includes('instances list')) return fine([machine]);
    if (line.includes('logging read')) return fine(read(entries, argv));
    // Go's duration syntax has no unit for days.
    if (line.includes('docker logs') && !/ --since=\d+[smh] /.test(line)) return failure('failed to parse value');
    return fine({});
  });
const logsOf = async (entries: readonly Entry[], ...given: readonly string[]): Promise<readonly string[]> => {
  const world = aWorld(entries);
  assert.is(await exitOf(world, 'logs', ...given), 0);
  return world.said;
};

const Logs = suite('cloud logs');

Logs('cover the last hour or the requested period, newest last', async () => {
  const entries = [-0.5, -30, -3, -0.25, -60].map((hours) => entryAt(hours * hourMs));
  const told = (lines: readonly string[]): readonly string[] => lines.map((line) => line.split('\t').at(-1) ?? '');
  assert.equal(told(await logsOf(entries)), ['-0.5 h', '-0.25 h']);
  assert.equal(told(await logsOf(entries, '--since', '2d')), ['-30 h', '-3 h', '-0.5 h', '-0.25 h']);
  assert.is((await logsOf(entries))[0], '1969-12-31 23:30:00\t8001\tINFO\ttold\t-0.5 h');
});
Logs('keep the newest lines if there are too many', async () => {
  const entries = Array.from({ length: 3000 }, (_, i) => entryAt(-i * 1000));
  const lines = await logsOf(entries);
  assert.is(lines.length, 1001);
  assert.match(lines.at(-2) ?? '', '1970-01-01 00:00:00');
  assert.match(lines.at(-1) ?? '', 'the newest 1000 lines');
});
Logs('say where to look when there are none', async () => {
  assert.match((await logsOf([])).join(), 'npm run cloud -- status');
});
Logs('of one node can be followed from any time', async () => {
  for (const since of ['30m', '2d']) await logsOf([], 'log-node-1', '--follow', '--since', since);
});
Logs('are found by container, time, severity and node', () => {
  assert.is(
    logFilter('WARNING', '8002', new Date(0)),
    'logName:"logs/cos_containers" jsonPayload."cos.googleapis.com/container_name"="distributed-log" timestamp>="1970-01-01T00:00:00.000Z" severity>=WARNING jsonPayload.node_id=8002',
  );
});
Logs.run();
