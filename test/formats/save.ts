/**
 * `node test/formats/save.ts` saves a data folder of the newest log format for the tests, with its archive, a backup and the
 * responses of the node that wrote it. It replaces the saved folder, unless that format is released, as the floor always is.
 *
 *   the first segments: compacted before the archive was turned on, and then trimmed and deleted, so only the archive has them
 *   the next ones: compacted and merged, with a summary and a stream index; they hold the copies of the kept streams
 *   the ones after the horizon: they hold two checkpoints, and padding that is not compacted yet
 *   the image of the stream table: it ends where the writes of the last part begin
 *   the last segment: open when the node is killed with -9; the archive has its newest writes in deltas
 *
 * Beside it, `embedded` is the folder of a program with `openLog` that was killed while a job ran. It has a small first segment.
 */

import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import * as assert from 'uvu/assert';
import { keyMemory } from '../../actors/node.ts';
import { isImageName } from '../../actors/store/image/imageFile.ts';
import { segmentName, segmentsAmong } from '../../actors/store/segments/segmentFiles.ts';
import { connect } from '../../client/node.ts';
import { entriesIn } from '../../diagnosis/incidents/historyFormat.ts';
import { ByteWriter } from '../../protocol/formats/bytes.ts';
import { floorFormat, newestFormat } from '../../protocol/formats/logFormats.ts';
import { inProcess } from '../support/inProcessCluster.ts';
import { succeeds, urlsOf } from '../support/operator.ts';
import {
  longTimeouts,
  pause,
  type RealCluster,
  type RealNode,
  untilTrue,
  withCluster,
} from '../support/realCluster.ts';
import type { Envelope, Lease } from '../support/shopLoad.ts';
import { segmentsIn } from '../support/storedLog.ts';
import { until } from '../support/waiting.ts';
import { forwards, ok } from '../support/wholeReads.ts';
import { saveQueue, saveWorkflow } from './applicationOfFormat7.ts';
import { saveRefund, saveReports } from './applicationOfFormat8.ts';
import { saveFormat9 } from './applicationOfFormat9.ts';
import { saveFormat10 } from './applicationOfFormat10.ts';
import { saveFormat11 } from './applicationOfFormat11.ts';
import { startProgram, todaysPackage } from './embeddedJobs.ts';
import { filesIn, folderOf, packFolder } from './folders.ts';
import { prefixes, prefixesOf, questionsAbout, streams } from './questions.ts';
import { saveRebasedArchive } from './rebasedArchive.ts';
import {
  dueAfterMs,
  type Exchange,
  exchange,
  historyOf,
  parts,
  type Recording,
  type SavedParcels,
  type SavedReports,
  settingsOf,
} from './recording.ts';
import { automaticUses, usesOfFormat9 } from './usesOfFormat9.ts';
import { missingUses, usesOfBatches, usesOfFiles } from './usesOfFormat10.ts';
import { missingUsesOfFormat11 } from './usesOfFormat11.ts';

type Headers = Readonly<Record<string, string>>;

const paddingStart = 'This is only padding';
const shortLivedWrite = (name: string): object => ({ appends: [{ stream: `${name}/short`, values: ['short-lived'] }] });
const expiredKey: Headers = { 'Idempotency-Key': '~1~expired:1' };

class Writer {
  readonly #node: RealNode;
  /** The writes that are safe to repeat. */
  readonly repeatable: Exchange[] = [];
  readonly taskKeys: Record<string, Record<string, string>> = {};
  readonly reports: Record<string, SavedReports> = {};
  readonly parcels: Record<string, SavedParcels> = {};
  readonly unstartedReceipts: Record<string, string> = {};

  constructor(node: RealNode) {
    this.#node = node;
  }

  async send(method: string, path: string, body?: unknown, headers: Headers = {}): Promise<Exchange> {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const sent = await exchange(this.#node, path, { method, headers, ...(text !== undefined && { body: text }) });
    assert.ok(sent.answer.status < 300, `${method} ${path}: ${JSON.stringify(sent.answer)}`);
    if (headers['Idempotency-Key'] ?? headers['Producer-Id']) this.repeatable.push(sent);
    return sent;
  }
  stream(method: string, name: string, body?: unknown, headers?: Headers): Promise<Exchange> {
    return this.send(method, `/v1/stream/${name}`, body, headers);
  }
  append(stream: string, fields: object): Promise<Exchange> {
    return this.send('POST', '/v1/append', { appends: [{ stream, ...fields }] });
  }
  async claim(group: string, max = 1, query = ''): Promise<Lease> {
    return (await this.send('POST', `/v1/groups/${group}/claim${query}`, { worker: 'w1', max })).answer.body as Lease;
  }
  async fail(group: string, fields: object = {}): Promise<void> {
    const { messages } = await this.claim(group);
    const failure = { receipt: messages[0]?.receipt, error: 'out of tea', ...fields };
    await this.send('POST', `/v1/groups/${group}/fail`, failure);
  }

  /** Fills the current segment with a stream that compresses well, and deletes that stream. */
  async writePadding(): Promise<void> {
    await this.stream('PUT', 'padding', []);
    for (let i = 0; i < 5; i++) await this.stream('POST', 'padding', [paddingStart.padEnd(3_400_000, '.')]);
    await this.stream('DELETE', 'padding');
  }

  /** Ends the current segment, and waits until it is compacted. */
  async endSegment(): Promise<void> {
    await this.writePadding();
    const isCompacted = (): true | undefined =>
      [...segmentsIn(this.#node.dataDir)].every(({ bytes }) => !bytes.includes(paddingStart)) || undefined;
    await until('the padding to be compacted', isCompacted, 120_000, 1000);
  }

  /** Leaves one timer pending. Others have fired, or were replaced or cancelled. */
  async writeTimers(name: string): Promise<void> {
    const stream = `${name}/timed`;
    const set = (timers: object) => this.send('POST', '/v1/append', { appends: [{ stream, timers }] });
    const later = (value: string) => ({ after_ms: dueAfterMs, value });
    await set({ fired: { after_ms: 0, value: 'fired' }, pending: later('replaced'), cancelled: later('cancelled') });
    await set({ pending: later('due'), cancelled: null });
    await untilTrue('a timer to fire', async () => (await forwards(this.#node, stream)).length === 1);
  }

  /** Truncates a kept stream, and changes the settings of other streams in every possible way. */
  async changeStreams(name: string): Promise<void> {
    const append = (to: string, values: unknown[], settings: object = {}) =>
      this.send('POST', '/v1/append', { appends: [{ stream: `${name}/${to}`, values, ...settings }] });
    await append('truncated', ['dropped', 'left'], { keep: true });
    const [, left] = await forwards(this.#node, `${name}/truncated`);
    await this.send('POST', '/v1/truncate', { stream: `${name}/truncated`, before: left?.offset });
    await append('changed', ['changed'], { ttl_seconds: 86_400 });
    await this.stream('PATCH', `${name}/changed`, { keep: true, ttl_seconds: 7 * 86_400 });
    await append('cleared', ['cleared'], { keep: true, ttl_seconds: 86_400 });
    await this.stream('PATCH', `${name}/cleared`, { keep: false, ttl_seconds: null });
    await append('promoted', ['before']);
    await append('promoted', ['after'], { keep: true });
  }

  /** Pauses one group, and one stream of another. Leaves a third with a dead letter in each state. */
  async controlGroups(name: string): Promise<void> {
    const call = (path: string, body: object) => this.send('POST', `/v1/groups/${name}-${path}`, body);
    const jobs = ['dead', 'discarded', 'handled', 'replaying'];
    await this.stream('PUT', `${name}/jobs`, jobs);
    for (const group of ['paused', 'held', 'letters'])
      await this.send('PUT', `/v1/groups/${name}-${group}`, { streams: `${name}/jobs`, max_backoff_ms: 5000 });
    await call('paused/pause', {});
    await call('held/pause', { stream: `${name}/jobs` });

    for (const _ of jobs) await this.fail(`${name}-letters`, { permanent: true });
    await call('letters/claim?timeout=500', {}); // This moves the last job to the dead letters.
    const letters = await forwards(this.#node, `dead/${name}-letters`);
    assert.is(letters.length, jobs.length);
    const letterOf = (job: string) => ({ letter: letters[jobs.indexOf(job)]?.offset });
    await call('letters/discard', letterOf('discarded'));
    await call('letters/replay', letterOf('handled'));
    await call('letters/ack', { receipt: (await this.claim(`${name}-letters`)).messages[0]?.receipt });
    await call('letters/replay', letterOf('replaying'));
  }

  /** Leaves a schedule that has run once, and one that waits for a leap day. */
  async writeSchedules(name: string): Promise<void> {
    const stream = `${name}/scheduled`;
    const often = { every_ms: dueAfterMs, at: new Date().toISOString(), value: 'often' };
    const seldom = { cron: '30 2 29 2 *', time_zone: 'Europe/Berlin', value: 'seldom' };
    await this.append(stream, { timers: { often, seldom, cancelled: seldom } });
    await this.append(stream, { timers: { cancelled: null }, expected_timers: ['cancelled', 'seldom'] });
    await untilTrue('a schedule to run', async () => (await forwards(this.#node, stream)).length === 1);
  }

  /** Finishes streams with each kind of limit, and appends to one of them again. */
  async finishStreams(name: string): Promise<void> {
    const finish = (stream: string, limits: object) =>
      this.append(`${name}/finished/${stream}`, { values: [stream], finish: limits });
    await this.send('PUT', `/v1/groups/${name}-finishing`, { streams: `${name}/finished/*` });
    await this.append(`${name}/finished/lasting`, { values: ['lasting'] });
    await this.claim(`${name}-finishing`); // The finish ends this lease.
    await this.append(`${name}/finished/lasting`, { finish: {} });
    await finish('brief', { keep_seconds: dueAfterMs / 1000 });
    for (const stream of ['counted-1', 'counted-2']) await finish(stream, { keep_streams: 2 });
    await finish('reopened', { keep_seconds: dueAfterMs / 1000 });
    await this.append(`${name}/finished/reopened`, { values: ['again'] });
  }

  /** Leaves a group with tenants and priorities, one whose rates are used up, and one for each kind of hold. */
  async limitGroups(name: string): Promise<void> {
    const put = (group: string, settings: object) => this.send('PUT', `/v1/groups/${name}-${group}`, settings);
    const call = (path: string, body: object) => this.send('POST', `/v1/groups/${name}-${path}`, body);
    const job = (id: string, routing: object) => this.append(`${name}/tenants/${id}`, { values: [id], ...routing });

    const limits = { limit: { concurrency: 5 }, tenant_limit: { concurrency: 3 } };
    await put('turns', { streams: `${name}/tenants/*`, tries: 1, ...limits });
    await job('late', { priority: 5 });
    for (const id of ['acme-1', 'acme-2']) await job(id, { tenant: 'acme' });
    await call('turns/ack', { receipt: (await this.claim(`${name}-turns`)).receipt, keep_place: true });
    await job('bolt', { tenant: 'bolt', priority: 4 });
    await job('urgent', { tenant: 'bolt', priority: 1 });

    const streams = `${name}/limited`;
    await this.append(streams, { values: [1, 2], tenant: 'acme' });
    const limit = { rate: { max: 1, per_ms: dueAfterMs } };
    await put('rated', { streams, limit, tenant_limit: limit });
    await call('rated/ack', { receipt: (await this.claim(`${name}-rated`)).messages[0]?.receipt, started_ms_ago: 0 });
    for (const [group, hold] of Object.entries({ holding: 'group', holdingTenant: 'tenant', released: 'group' })) {
      await put(group, { streams });
      await this.fail(`${name}-${group}`, { hold, retry_after_ms: dueAfterMs });
    }
    await call('released/resume', {});
  }

  /** Leaves a shared lease whose message has begun, a message whose shared leases have run out twice, and one that then runs alone. */
  async shareLeases(name: string): Promise<void> {
    const streams = `${name}/risky`;
    const put = (group: string, settings: object) =>
      this.send('PUT', `/v1/groups/${name}-${group}`, { streams, backoff_ms: 0, ...settings });
    const claim = (group: string) => this.claim(`${name}-${group}`, 1, '?shared=true');
    const renew = async (group: string, fields: object) =>
      this.send('POST', `/v1/groups/${name}-${group}/renew`, { receipt: (await claim(group)).receipt, ...fields });
    const crashTwice = async (group: string): Promise<void> => {
      await put(group, { lease_ms: 1000 });
      const isFree = async () => (await this.#node.call(`/v1/groups/${name}-${group}`)).json.leased === 0;
      for (let i = 0; i < 2; i++) {
        await claim(group);
        await untilTrue('a lease to run out', isFree);
      }
      await put(group, { lease_ms: 600_000 });
    };
    await this.append(streams, { values: ['risky'] });
    await put('shared', { lease_ms: 600_000, limit: { rate: { max: 5, per_ms: dueAfterMs } } });
    await renew('shared', { started_ms_ago: 0 });
    await Promise.all(['crashed', 'alone'].map(crashTwice));
    await renew('alone', { alone: true });
  }

  async runApplication(name: string): Promise<void> {
    const log = connect(urlsOf([this.#node]));
    await saveQueue(log, name);
    this.taskKeys[name] = await saveWorkflow(log, name);
    this.reports[name] = await saveReports(this.#node, log, name);
    await saveRefund(log, name);
    this.parcels[name] = await saveFormat9(this.#node, log, name, async (path, body) => {
      const key = `${name}-${path.split('/').at(-1)}-9`;
      return (await this.send('POST', path, body, { 'Idempotency-Key': key })).answer.body;
    });
    this.unstartedReceipts[name] = await saveFormat10(this.#node, log, name);
    await saveFormat11(log, name);
    await log.close();
  }

  /** Writes streams of every kind below `name/`, a group of every kind on them, and some messages. Returns an open receipt. */
  async writeEverything(name: string): Promise<string> {
    const key = (what: string): Headers => ({ 'Idempotency-Key': `${name}-${what}` });
    await this.send('POST', '/', { message: `${name}: plain, ¡olé! 🍵` });
    await this.send('POST', '/', { message: `${name}: keyed` }, key('message'));
    await this.send('POST', '/messages', [`${name}: one`, `${name}: two`], key('batch'));

    await this.stream('PUT', `${name}/json`, [{ text: 'tea' }, 2, 'three']);
    await this.stream('POST', `${name}/json`, [[4]], { ...key('append'), 'Stream-Seq': 'b' });
    const binary = { method: 'PUT', body: Buffer.of(0, 255, 128, 10), headers: { 'Content-Type': 'image/png' } };
    assert.is((await this.#node.call(`/v1/stream/${name}/binary`, binary)).status, 201);
    await this.stream('PUT', `${name}/closed`, ['first']);
    await this.stream('POST', `${name}/closed`, ['last'], { 'Stream-Closed': 'true' });
    await this.stream('PUT', `${name}/source`, ['shared']);
    await this.stream('PUT', `${name}/fork`, ['own'], { 'Stream-Forked-From': `/v1/stream/${name}/source` });
    await this.stream('POST', `${name}/source`, ['after the fork']);
    await this.stream('DELETE', `${name}/source`, undefined, key('delete'));
    await this.stream('PUT', `${name}/produced`, []);
    for (const seq of ['0', '1']) {
      const producer = { 'Producer-Id': 'till', 'Producer-Epoch': '3', 'Producer-Seq': seq };
      await this.stream('POST', `${name}/produced`, [seq], producer);
    }
    await this.stream('PUT', `${name}/ttl`, ['for a day'], { 'Stream-TTL': '86400' });
    await this.stream('PUT', `${name}/expiring`, ['for long'], { 'Stream-Expires-At': '2999-01-01T00:00:00Z' });
    await this.stream('PUT', `${name}/kept`, ['kept 1', 'kept 2'], { 'Stream-Keep': 'true' });
    const appends = ['json', 'kept'].map((to) => ({ stream: `${name}/${to}`, values: ['atomic'] }));
    await this.send('POST', '/v1/append', { appends }, key('atomic'));
    await this.send('POST', '/v1/append', shortLivedWrite(name), { 'Idempotency-Key': `~1~${name}:1` });
    await this.writeTimers(name);
    await this.changeStreams(name);
    await this.controlGroups(name);
    await this.writeSchedules(name);
    await this.finishStreams(name);
    await this.limitGroups(name);
    await this.shareLeases(name);
    await this.runApplication(name);

    // Leases start again at full length under a new leader, so a test has ten minutes to see them.
    const settings = { streams: `${name}/json`, lease_ms: 600_000, backoff_ms: 600_000 };
    for (const group of ['acked', 'leased', 'waiting', 'deleted'])
      await this.send('PUT', `/v1/groups/${name}-${group}`, settings);
    await this.send('PUT', `/v1/groups/${name}-failed`, { ...settings, backoff_ms: 0, tries: 2 });
    await this.send('DELETE', `/v1/groups/${name}-deleted`);
    const results = [{ stream: `${name}/results`, values: ['done'] }];
    const { receipt } = (await this.claim(`${name}-acked`, 2)).messages[1] ?? {};
    await this.send('POST', `/v1/groups/${name}-acked/ack`, { receipt, appends: results }, key('ack'));
    await this.send('PUT', `/v1/groups/${name}-now`, { streams: `${name}/*`, from: 'now' });
    await this.fail(`${name}-waiting`, { retry_after_ms: dueAfterMs });
    for (let i = 0; i < 2; i++) await this.fail(`${name}-failed`);
    // This claim moves the first message to the dead letters. Acknowledging the lease's own receipt releases the second one.
    await this.send('POST', `/v1/groups/${name}-failed/ack`, { receipt: (await this.claim(`${name}-failed`)).receipt });
    return (await this.claim(`${name}-leased`, 3)).messages[2]?.receipt as string;
  }
}

/** Lets a short-lived key expire, which takes over ten minutes. So the node runs in this process, where its clock can skip them. */
async function expireKey(cluster: RealCluster): Promise<void> {
  const realNode = cluster.node(1);
  const node = inProcess(cluster, realNode);
  node.start();
  await cluster.ready();
  // A restore begins like this, which needs a log without streams.
  await new Writer(node).send('POST', '/v1/restore', { first_offset: 1e12 });
  await ok(node.call('/v1/append', { body: JSON.stringify(shortLivedWrite('expired')), headers: expiredKey }));
  await node.clock?.skip(1.1 * keyMemory.lastMs);
  // The key is forgotten when the horizon moves.
  await new Writer(node).writePadding();
  const hasExpired = async (): Promise<boolean> => {
    await node.clock?.skip(5000);
    return missingUses(node.dataDir, ['shortKeyFloor']).length === 0;
  };
  await untilTrue('the key to expire', hasExpired, 120_000);
  await node.kill();
  cluster.nodes[0] = realNode;
}

async function record(cluster: RealCluster, archive: string, backup: string): Promise<Recording> {
  const node = cluster.node(1);
  const writer = new Writer(node);
  const from = Date.now();
  await expireKey(cluster);
  cluster.start();
  await cluster.ready();
  await writer.writeEverything('trimmed');
  await writer.endSegment();
  await node.kill('SIGTERM');
  node.env.ARCHIVE_URL = pathToFileURL(archive).href;
  // A quiet spell would end the segment before its padding, and without that it is not worth compacting.
  node.env.COMPACTION = '0';
  cluster.start();
  await cluster.ready();
  await writer.send('POST', '/', { message: 'the last trimmed one' });
  const { id } = (await node.post('the new start')).json;
  await writer.send('PATCH', '/cluster', { first_id: id });
  await writer.send('PATCH', '/cluster', { archive: { seconds: 90 * 86_400 } });
  await writer.writeEverything('indexed');
  await writer.writePadding();
  await node.kill('SIGTERM');
  node.env.COMPACTION = undefined;
  cluster.start();
  await cluster.ready();
  await writer.endSegment();
  // Files are merged only while there is no age limit.
  const compactedUses = [...usesOfFiles, ...usesOfBatches.filter((use) => use.startsWith('compacted'))];
  await untilTrue('a merged file', () => missingUses(node.dataDir, compactedUses).length === 0, 120_000);
  await writer.send('PATCH', '/cluster', { keep: { seconds: 30 * 86_400, bytes: 1e9 } });
  const isSettled = (): boolean => {
    const names = filesIn(node.dataDir);
    const [lowest = 1] = segmentsAmong(names);
    return lowest > 1 && names.includes(segmentName(lowest).replace('segment', 'index'));
  };
  await untilTrue('the files to settle', isSettled, 120_000);

  // The incident history gets an absence from the restart, and a delay from the pause.
  await node.kill('SIGTERM');
  // The writes that make an image due would also move the horizon past that image.
  node.env.COMPACTION = '0';
  node.start();
  await cluster.ready();
  // The node has started from a checkpoint, so only new jobs are packed.
  await writer.send('POST', '/v1/queues/indexed-indexes/add-many', { jobs: [{ id: 'packed', value: 'packed' }] });
  await writer.writePadding();
  await untilTrue('an image', () => filesIn(node.dataDir).some(isImageName), 120_000);
  cluster.pause(1);
  setTimeout(() => cluster.resume(1), 1500);
  await writer.send('POST', '/', { message: 'delayed' });
  const receipt = await writer.writeEverything('open');
  // The stream of a finished task expires after a minute, which must not happen in the middle of a test. These are the last ones.
  const returnsTasks = async () => String((await node.call('/v1/streams?prefix=tasks/open-returns/')).body);
  await untilTrue('the finished tasks to expire', async () => !(await returnsTasks()).includes('.0.000'), 180_000);

  const questions = [
    ...['/messages', '/v1/streams', '/v1/groups', '/v1/schedules'].map((path) => [path] as const),
    ...parts.flatMap(questionsAbout),
    [
      '/v1/append',
      { body: JSON.stringify(shortLivedWrite('expired')), headers: { ...expiredKey, 'Key-Since': '1' } },
    ] as const,
    ...writer.repeatable.map(({ path, request }) => [path, request] as const),
  ];
  const exchanges: Exchange[] = [];
  for (const [path, request] of questions) exchanges.push(await exchange(node, path, request));
  const contents: Record<string, readonly Envelope[]> = {};
  for (const name of [
    ...prefixes,
    ...parts.flatMap(prefixesOf),
    ...parts.flatMap((part) => streams.map((stream) => `${part}/${stream}`)),
  ])
    contents[name] = await forwards(node, name);
  await succeeds([node], ['backup', join(backup, 'messages.ndjson')]);
  await pause(5000); // The node saves its history every second, and uploads every two.
  // The leader also writes by itself, for example when a stream expires.
  await until(
    'a complete archive',
    async () => (await node.call('/cluster/archive')).json.lag_seconds === 0 || undefined,
  );
  const period = { from, to: Date.now() };
  const [settings, history] = [await settingsOf(node), await historyOf(node, period)];
  return {
    period,
    exchanges,
    contents,
    settings,
    history,
    receipt,
    taskKeys: writer.taskKeys,
    reports: writer.reports,
    parcels: writer.parcels,
    unstartedReceipts: writer.unstartedReceipts,
  };
}

function assertUses(dataDir: string, expected: readonly string[]): void {
  const uses = usesOfFormat9(dataDir);
  for (const use of expected) assert.ok(uses.has(use), `no write in ${dataDir} has used ${use}`);
}

async function saveEmbedded(dir: string): Promise<void> {
  const program = await startProgram(todaysPackage, dir, 'leave');
  await program.kill();
  assertUses(dir, ['opening']);
  assert.ok(statSync(join(dir, segmentName(1))).size < 1024 * 1024);
  // This file names a process of this machine.
  rmSync(join(dir, 'access'));
}

const folder = folderOf(newestFormat);
if (existsSync(folder) && newestFormat <= floorFormat)
  throw new Error(`Format ${newestFormat} is released, so ${folder} must stay as that release wrote it.`);
// Attempts store their stacks, which would put this machine's paths into the saved data.
Error.stackTraceLimit = 0;
await withCluster({ nodes: 1, env: longTimeouts }, async (cluster) => {
  const { dataDir } = cluster.node(1);
  const archive = join(cluster.folder, 'archive');
  const backup = join(cluster.folder, 'backup');
  const rebased = join(cluster.folder, 'rebased');
  for (const path of [archive, backup, rebased]) mkdirSync(path);
  const embedded = join(cluster.folder, 'embedded');
  await saveEmbedded(embedded);
  const [recording] = await Promise.all([record(cluster, archive, backup), saveRebasedArchive(rebased)]);
  await cluster.kill(1);

  const kinds = new Set(entriesIn(readFileSync(join(dataDir, 'diary'), 'utf8')).map(({ kind }) => kind));
  assert.equal([...kinds].sort(), ['absence', 'delay', 'event', 'sign', 'slice']);
  for (const kind of ['chunks', 'deltas']) assert.match(filesIn(archive).join(), kind);
  assert.is(filesIn(dataDir).filter(isImageName).length, 1);
  assertUses(dataDir, [...automaticUses, 'dropSlots', 'raise', 'run']);
  assert.equal(missingUses(dataDir, [...usesOfFiles, ...usesOfBatches]), []);
  assert.equal(missingUsesOfFormat11(dataDir), []);
  // Only the packed jobs of an image store a queue's prefix as a text of its own.
  const image = readFileSync(join(dataDir, filesIn(dataDir).find(isImageName) as string));
  assert.ok(image.includes(new ByteWriter().text('jobs/indexed-indexes/').finish()), 'the image has no slots');

  rmSync(folder, { recursive: true, force: true });
  packFolder(dataDir, join(folder, '1'));
  packFolder(embedded, join(folder, 'embedded'));
  packFolder(archive, join(folder, 'archive'));
  packFolder(rebased, join(folder, 'rebased'));
  packFolder(backup, join(folder, 'backup'));
  writeFileSync(join(folder, 'recording.json.gz'), gzipSync(JSON.stringify(recording, null, 2)));
  process.stdout.write(`${folder}\n`);
});
