/** Runs `archive verify` and `archive restore` on a folder that holds a simulated cluster's archive. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ObjectStore, StoreOutcome } from '../../../actors/ports.ts';
import { withRetries } from '../../../command/archive/archiveSource.ts';
import type { OpenStore } from '../../../storage/archive/open.ts';
import { lockFolder } from '../../../storage/lock/folderLock.ts';
import { anArchive, type Objects, Site } from '../../actors/restore/world.ts';
import { append } from '../../support/streamWorld.ts';
import { untilTrue } from '../../support/waiting.ts';
import { advanceUntil, filesIn, withLocalNode } from '../localNode.ts';
import { type Ran, run } from '../running.ts';
import { ArchivedNode } from './archivedNode.ts';

const { site } = anArchive();
const [timeline = ''] = site.timelines();
const root = mkdtempSync(join(tmpdir(), 'archive-restore-'));

function aBucket(name: string, objects: Objects = site.objects): string {
  for (const [object, bytes] of objects) {
    const path = join(root, name, object);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, bytes);
  }
  return pathToFileURL(join(root, name)).href;
}
const url = aBucket('intact');

const unset = { ARCHIVE_URL: '', NODE_ID: '', DATA_MARKER: '', SEGMENT_MB: '16' };
/** These commands call no node, so the address is never used. */
const archive = (words: readonly string[], env = {}): Promise<Ran> =>
  run(['http://127.0.0.1:1'], ['archive', ...words], { env: { ...unset, ...env } });
function assertExit({ code, out, err }: Ran, wanted: number, ...words: readonly (string | RegExp)[]): void {
  assert.is(code, wanted, err);
  for (const one of words) assert.match(wanted === 0 ? out : err, one);
}

const Command = suite('archive verify and archive restore');
Command.after(() => rmSync(root, { recursive: true }));

Command('restore a folder from which a node starts, and say what is in it', async () => {
  assertExit(await archive(['verify'], { ARCHIVE_URL: url }), 0, `${timeline} is intact`, 'the last id is 1205');
  const folder = join(root, 'data');
  mkdirSync(join(folder, 'lost+found'), { recursive: true });
  writeFileSync(join(folder, 'mounted'), '');
  const env = { ARCHIVE_URL: url, NODE_ID: '1', DATA_MARKER: 'mounted' };
  const restored = await archive(['restore', folder, '--before', '305'], env);
  assertExit(restored, 0, 'the last id is 300,', 'The ids from 301 on are left out too', 'Start node 1');
  assertExit(await archive(['restore', folder], env), 1, 'not empty');
  const { blocks, size } = statSync(join(folder, 'segment-0000000001'));
  assert.ok(512 * blocks >= size, 'the segment that the node writes to is allocated');
  await withLocalNode(async (node) => {
    await node.restart(filesIn(folder));
    assert.is((await node.messages()).length, 300);
    assert.is(await node.append(['new']), 1_000_000_000);
  });
});

Command('restore pending timers, and none that has fired or was cancelled', async () => {
  const world = await ArchivedNode.start();
  const folder = join(root, 'timers');
  const set = (stream: string, timers: object) =>
    world.node.call('POST', '/v1/append', { appends: [{ stream, timers }] });
  const timer = (after_ms: number, value: string) => ({ after_ms, value });
  try {
    await set('mail', { a: timer(0, 'fired'), b: timer(120_000, 'cancelled'), c: timer(120_000, 'pending') });
    await world.node.cluster.advance(1_000);
    await set('mail', { b: null });
    await world.node.append(['one', 'two']);
    const bucket = pathToFileURL(join(world.folder, 'bucket')).href;
    const isArchived = async () => (await archive(['verify', bucket])).out.includes('the last id is 2');
    await advanceUntil(world.node.cluster, 'the archive to catch up', isArchived);
    assertExit(await archive(['restore', bucket, folder, '--node-id', '1']), 0);
  } finally {
    await world.stop();
  }
  await withLocalNode(async (node) => {
    await node.restart(filesIn(folder));
    assert.equal(await node.json('GET', '/v1/stream/mail'), ['fired']);
    await advanceUntil(node.cluster, 'the timer', async () => (await node.call('GET', '/v1/timers/mail')).length === 0);
    assert.equal(await node.json('GET', '/v1/stream/mail'), ['fired', 'pending']);
  });
});

Command('refuse a Unix time, which would count as an id and restore the mistake too', async () => {
  const folder = join(root, 'unix');
  const restore = ['restore', url, folder, '--node-id', '1', '--before'];
  for (const id of ['1700000000', '1207'])
    assertExit(await archive([...restore, id]), 1, `has the id ${id}`, '15:00:00Z');
  assert.not.match(readdirSync(folder).join(), /identity|segment/);
  assertExit(await archive([...restore, '1206']), 0, 'the last id is 1205');
});

Command('name a bad object, and a --before that works', async () => {
  const name = site.cluster.bucket.names('/deltas/').at(-2)!;
  const damaged = aBucket('damaged', new Map(site.objects).set(name, Buffer.from('rubbish')));
  const restore = ['restore', damaged, join(root, 'part'), '--node-id', '1'];
  assertExit(await archive(['verify', damaged]), 1, `${name} is corrupt`);
  assertExit(await archive(restore), 1, `${name} is corrupt`, 'use --before 1204');
  assertExit(await archive([...restore, '--before', '1204']), 0, 'the last id is 1203', 'ends at damage');
});

Command('list several timelines and stop, unless the URL names one', async () => {
  const other = '0123456789abcdef-01234567';
  const copies = [...site.objects].map(([name, bytes]) => [name.replace(timeline, other), bytes] as const);
  const shared = aBucket('shared', new Map([...site.objects, ...copies]));
  const folder = join(root, 'chosen');
  const listed = await archive(['restore', shared, folder, '--node-id', '1']);
  assertExit(listed, 1, 'holds 2 timelines', other, new RegExp(`${timeline} +1 +1205 +2023-`));
  assert.not.ok(existsSync(folder));
  const chosen = ['restore', `${shared}/${timeline}/`, folder, '--node-id', '1', '--before', '2030-01-01T00:00Z'];
  assertExit(await archive(chosen), 0, 'the last id is 1205', 'all of it was restored');
});

Command('describe a log that has only streams by its times', async () => {
  const streams = new Site().begin();
  for (let i = 0; i < 5; i++) {
    streams.toStreams(append('a', { ifMissing: { keep: false } }, `${i}`));
    streams.run(3000);
  }
  const intact = aBucket('streams', streams.objects);
  assertExit(await archive(['verify', intact]), 0, 'the log has only streams', 'any time since its first write');
  const both = aBucket('both', new Map([...site.objects, ...streams.objects]));
  const listed = await archive(['verify', both]);
  const [, firstWrite = '', lastWrite = ''] = / - +- +(\S+Z) +(\S+Z) +yes/.exec(listed.err) ?? [];
  assert.ok(Date.parse(lastWrite) - Date.parse(firstWrite) >= 12_000, listed.err);

  const name = streams.cluster.bucket.names('/deltas/').at(-1)!;
  const damaged = aBucket('damaged-streams', new Map(streams.objects).set(name, Buffer.from('rubbish')));
  const restore = ['restore', damaged, join(root, 'streams-part'), '--node-id', '1'];
  const refused = await archive(restore);
  assertExit(refused, 1, `${name} is corrupt`, /use --before \S+Z/);
  const [, time = ''] = /--before (\S+)/.exec(refused.err) ?? [];
  assertExit(await archive([...restore, '--before', lastWrite]), 1, `use --before ${time}`);
  assertExit(await archive([...restore, '--before', time.replace('T', ' ')]), 0, 'only streams', 'ends at damage');
  await withLocalNode(async (node) => {
    await node.restart(filesIn(join(root, 'streams-part')));
    assert.is(await (await fetch(`${node.url}/v1/stream/a`)).text(), '0123');
  });
});

Command('write nothing without an archive, the data disk, or the lock', async () => {
  const folder = join(root, 'refused');
  mkdirSync(folder);
  const restore = ['restore', url, folder, '--node-id', '1'];
  assertExit(await archive(['verify', pathToFileURL(folder).href]), 1, 'there is no archive at');
  assertExit(await archive(restore, { DATA_MARKER: '.data-disk' }), 1, 'mounted?');
  assert.equal(readdirSync(folder), []);
  const lock = await lockFolder(folder);
  assertExit(await archive(restore).finally(() => lock.release()), 1, 'in use by another process');
});

Command('report all wrong arguments, and never show a refused URL', async () => {
  const wrong = await archive(['restore', 's3://key:secret@bucket', 'dir', '--before', '2026-03-01']);
  assertExit(wrong, 2, 'URL: (hidden)', '--before: 2026-03-01; accepted', '--node-id: (nothing given');
  assert.not.match(wrong.err, 'secret');
  assertExit(await archive(['restore', url, '--node-id', '0']), 2, 'DIR: (nothing given)', '--node-id: 0');
  assertExit(await archive(['verify']), 2, 'no ARCHIVE_URL');
  assertExit(await archive(['check']), 2, /ACTION: check; accepted: .*verify/);
});

Command('repeat a download that failed, but not one of a missing object', async () => {
  const kinds = ['failed', 'failed', 'missing', 'failed'] as const;
  let calls = 0;
  const get: ObjectStore['get'] = (_name, _offset, _length, done) =>
    void setImmediate(done, { ok: false, error: { kind: kinds[calls++] ?? 'failed', message: `call ${calls}` } });
  const outcomes: StoreOutcome<Buffer>[] = [];
  withRetries({ get } as OpenStore, () => {}).get('name', 0, 1, (outcome) => outcomes.push(outcome));
  await untilTrue('an answer', () => outcomes.length > 0);
  assert.equal(outcomes, [{ ok: false, error: { kind: 'missing', message: 'call 3' } }]);
});

Command('neither repeat nor report a download that is under way when the store is closed', () => {
  const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;
  const failures: (() => void)[] = [];
  const get: ObjectStore['get'] = (_name, _offset, _length, done) =>
    void failures.push(() => done({ ok: false, error: { kind: 'failed', message: 'the store is closed' } }));
  const store = withRetries({ get, close: () => {} } as OpenStore, assert.unreachable);
  const before = timers();
  for (const name of ['pausing', 'running']) store.get(name, 0, 1, () => assert.unreachable(name));
  failures[0]?.();
  assert.is(timers(), before + 1);
  store.close();
  failures[1]?.();
  assert.is(timers(), before);
});

Command.run();
