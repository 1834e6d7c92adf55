/**
 * This release must open, without loss, the data that earlier releases wrote, and raise it to the floor format by itself. `test/formats/`
 * has a folder per format version.
 *
 * `1` was written by commit 2ecb1f5: three data directories from a five-node cluster, all killed with -9.
 * - Node 4 was the last leader and has the whole log. Its newest messages are in a second segment.
 * - Node 5 led twice. It has replaced ten uncommitted entries, ends with ten more, and lacks everything after them.
 * - Node 1 stopped early and is megabytes behind.
 * `messages.ndjson` is the result of a linearizable read at node 4 at that time.
 *
 * `2`, `3` and `4` were written by versions 0.3.0, 0.6.0 and 0.7.0: one node, killed with -9, to which the session `kept` had
 * sent `line 1` to `line 600` in two streams. In `3` and `4`, messages before 400 are trimmed; a key checkpoint holds their keys.
 *
 * `5` and `6` were written by versions 0.8.0 and 0.9.0, with `test/formats/save.ts`, which says what they hold. Each has an archive
 * of version 1, and a backup by that version's command. `5` has no timers, changed streams or job control.
 * `6/workflows` is for workflows.slow.test.ts.
 *
 * `7` was written by version 0.10.0 in the same way. It adds limits, tenants, priorities, finished streams, shared leases, schedules, a
 * job queue, a workflow with recorded steps, and an image of the stream table. Its backup has the consumer groups.
 *
 * `8` was written by version 0.11.0. It adds declared queues with their settings, jobs in every state, attempts, unique keys, and a
 * workflow with sealed records.
 *
 * `9` was written by version 0.12.0. It adds packed jobs in the log, in a checkpoint and in the image, batches with their
 * replies, raised limits, runs that are counted apart, and streams and workflows that have used `take` and `handled`.
 * `9/embedded` is a folder of `openLog`, with a small first segment and a lease that names its embedded instance.
 *
 * `10` was written by version 0.13.0. It adds compacted and merged segments, short-lived keys, and jobs with steps that are parked. Its
 * archive begins with compacted batches. usesOfFormat10.ts lists all that is new in it.
 *
 * `11` was written by version 0.14.0. It adds output, restarts, families, quotas and offsets that a restore has skipped, as
 * usesOfFormat11.ts lists. `11/rebased` is an archive with a base.
 */

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isImageName } from '../../actors/store/image/imageFile.ts';
import { connect } from '../../client/node.ts';
import { floorFormat } from '../../protocol/formats/logFormats.ts';
import { openLog } from '../../server/index.ts';
import { run } from '../command/running.ts';
import { withInProcessCluster, withRunningInProcess } from '../support/inProcessCluster.ts';
import { succeeds, urlsOf } from '../support/operator.ts';
import { type RealNode, untilTrue } from '../support/realCluster.ts';
import { endsOf, heavy, isSoak } from '../support/seeds.ts';
import { type Lease, postJson } from '../support/shopLoad.ts';
import { agreedFormat, becomesReady } from '../support/upgrade.ts';
import { drain, forwards, ok, textAt, valuesOf } from '../support/wholeReads.ts';
import { finishesQueue, finishesWorkflow, hasQueue, hasWorkflow } from './applicationOfFormat7.ts';
import { finishesRefund, finishesReports, hasReports } from './applicationOfFormat8.ts';
import { finishesFormat9, hasFormat9 } from './applicationOfFormat9.ts';
import { finishesFormat10, regainsKey } from './applicationOfFormat10.ts';
import { finishesFormat11 } from './applicationOfFormat11.ts';
import { finishesJobs, hasEndedLease } from './embeddedJobs.ts';
import { folderOf, unpacked, unpackFolder } from './folders.ts';
import { readRecording, resetClock, setClockAfter, withSavedArchive } from './opening.ts';
import { restoresRebasedArchive } from './rebasedArchive.ts';
import {
  dueAfterMs,
  exchange,
  historyOf,
  isKeptGroup,
  parts,
  type Recording,
  settingsOf,
  withFieldsOf,
  withoutDeadGroups,
  withParkedState,
} from './recording.ts';
import { missingUses, usesOfBatches, usesOfFiles } from './usesOfFormat10.ts';
import { missingUsesOfFormat11 } from './usesOfFormat11.ts';

const Formats = suite('stored data of earlier releases');

Formats(
  'version 1, with several leaders, truncated entries and lagging nodes, is complete everywhere and writable',
  async () => {
    const folder = folderOf(1);
    const whole = unpacked(join(folder, 'messages.ndjson'));
    await withInProcessCluster({ nodes: 5 }, async (cluster) => {
      const ids = [1, 4, 5];
      for (const id of ids) unpackFolder(join(folder, `${id}`), cluster.node(id).dataDir);
      cluster.start(...ids);
      await cluster.ready(...ids);
      for (const id of ids)
        assert.ok((await cluster.node(id).messages()).equals(whole), `node ${id} shows other messages`);

      const count = whole.toString().trimEnd().split('\n').length;
      assert.is((await cluster.node(1).post('of this release')).json.id, count + 1);
      assert.is(await agreedFormat(cluster.node(1)), floorFormat);
    });
  },
);

for (const version of [2, 3, 4])
  Formats(`version ${version} is complete, keeps a session's keys, and the session resumes`, async () => {
    const folder = folderOf(version);
    await withInProcessCluster({ nodes: 1 }, async (cluster) => {
      const node = cluster.node(1);
      unpackFolder(join(folder, '1'), node.dataDir);
      cluster.start();
      await cluster.ready();
      assert.ok((await node.messages()).equals(unpacked(join(folder, 'messages.ndjson'))));
      assert.is((await node.call('/messages/450/relation/451')).json.relation, 'concurrent', 'each is a write');

      const log = connect(`http://127.0.0.1:${node.port}`);
      await log.appendFrom(
        Array.from({ length: 900 }, (_, i) => `line ${i + 1}`),
        { session: 'kept' },
      );
      await log.close();
      for (const n of [7, 450, 601, 900]) {
        assert.is((await node.post(`line ${n}`, { key: `kept:${n}` })).json.id, n);
        assert.is((await node.post('another', { key: `kept:${n}` })).json.code, 'KEY_REUSED');
      }
      assert.is((await node.post('the next')).json.id, 901);
    });
  });

const mustMatch = (actual: unknown, recorded: unknown, what: string): void =>
  assert.equal(withFieldsOf(recorded, actual), recorded, what);

const runningFormatOf = (version: number): number => Math.max(version, floorFormat);

/** The parts are independent, and their checks spend much of their time waiting. */
async function inEachPart(check: (name: string) => Promise<void>): Promise<void> {
  await Promise.all(parts.map(check));
}

Formats.after.each(resetClock);

/** The archive's compacted batches precede a trim, so only a restore to an earlier point loads them. */
async function restoresCompactedPart(node: RealNode, { exchanges }: Recording, folder: string): Promise<void> {
  const messages = exchanges.find(({ path }) => path === '/messages')?.answer.body as { id: number; content: string }[];
  const before = `${messages.find(({ content }) => content === 'the new start')?.id}`;
  const words = ['archive', 'restore', node.env.ARCHIVE_URL as string, folder, '--before', before];
  const { code, err } = await run(urlsOf([node]), words, { env: { NODE_ID: '1' } });
  assert.is(code, 0, err);
  assert.equal(missingUses(folder, missingUses(node.dataDir, usesOfBatches)), []);
}

const restOf = async (node: RealNode, group: string): Promise<unknown[]> =>
  (await drain(node, group)).map(({ value }) => value);

function losesDeadGroups(node: RealNode): Promise<void> {
  const areGone = async (): Promise<boolean> => !(await textAt(node, '/v1/groups')).includes('.dead"');
  return untilTrue('the leader to delete the groups QUEUE.dead', areGone);
}

/** Asserts that the node answers as the one that wrote the data did, and that its groups and producers can continue. */
async function continuesRecording(node: RealNode, recording: Recording): Promise<void> {
  await losesDeadGroups(node);
  for (const { path, request, answer } of withParkedState(withoutDeadGroups(recording.exchanges)))
    mustMatch((await exchange(node, path, request)).answer, answer, `${JSON.stringify(request)} to ${path}`);
  for (const [name, messages] of Object.entries(recording.contents))
    mustMatch(await forwards(node, name), messages, name);

  await ok(postJson(node, '/v1/groups/open-leased/ack', { receipt: recording.receipt }));
  assert.equal(await restOf(node, 'open-leased'), [[4], 'atomic']);
  const headers = { 'Producer-Id': 'till', 'Producer-Epoch': '3', 'Producer-Seq': '2' };
  for (const name of parts) {
    assert.equal(await restOf(node, `${name}-acked`), ['three', [4], 'atomic']);
    await ok(node.call(`/v1/stream/${name}/produced`, { body: '["2"]', headers }));
    assert.equal(await valuesOf(node, `${name}/produced`), ['0', '1', '2']);
  }
}

async function readsByTime(node: RealNode): Promise<void> {
  for (const name of parts) {
    const { time } = (await forwards(node, `${name}/json`)).at(-1) ?? {};
    assert.equal((await ok(node.call(`/v1/stream/${name}/json?since=${time}`))).json, ['atomic']);
  }
}

/** Asserts that pauses, replays, timers and back-offs end as they should. */
async function continuesFormat6(node: RealNode, recording: Recording): Promise<void> {
  const log = connect(urlsOf([node]));
  try {
    await inEachPart(async (name) => {
      await log.group(`${name}-paused`).resume();
      await log.group(`${name}-held`).resume({ stream: `${name}/jobs` });
      for (const group of ['paused', 'held'])
        assert.equal(await restOf(node, `${name}-${group}`), ['dead', 'discarded', 'handled', 'replaying']);
      for (const [job, lettersLeft] of Object.entries({ replaying: 1, dead: 0 })) {
        const { json } = await ok(postJson(node, `/v1/groups/${name}-letters/claim`, {}));
        mustMatch(json, { replayed: true, messages: [{ value: job }] }, `the replay in ${name}`);
        const { receipt } = (json as unknown as Lease).messages[0] ?? {};
        await ok(postJson(node, `/v1/groups/${name}-letters/ack`, { receipt }));
        assert.is(await log.group(`${name}-letters`).replay(), lettersLeft);
      }
    });

    await node.kill();
    setClockAfter(recording, dueAfterMs);
    node.start();
    await inEachPart(async (name) => {
      await untilTrue('the timer to fire', async () => (await log.stream(`${name}/timed`).timers()).length === 0);
      assert.equal(await valuesOf(node, `${name}/timed`), ['fired', 'due']);
      assert.equal(await restOf(node, `${name}-waiting`), await valuesOf(node, `${name}/json`));
    });
  } finally {
    await log.close();
  }
}

const claimAt = async (node: RealNode, group: string): Promise<unknown> =>
  (await ok(postJson(node, `/v1/groups/${group}/claim?shared=true`))).json;

async function changeGroup(node: RealNode, group: string, settings: object): Promise<void> {
  const { streams } = (await ok(node.call(`/v1/groups/${group}`))).json;
  await ok(node.call(`/v1/groups/${group}`, { method: 'PUT', body: JSON.stringify({ streams, ...settings }) }));
}

/** Asserts that only a lease that was confirmed as alone costs tries when it runs out, and that earlier crashes are remembered. */
async function remembersCrashes(node: RealNode): Promise<void> {
  await inEachPart(async (name) => {
    mustMatch(await claimAt(node, `${name}-crashed`), { alone: true, failures: 0 }, `${name}-crashed`);
    for (const group of ['shared', 'alone']) await changeGroup(node, `${name}-${group}`, { lease_ms: 1000 });
  });
  // The open leases start again, with the new length.
  await node.kill();
  node.start();
  await untilTrue('the node to start', async () => (await node.health())?.status === 200);
  for (const name of parts)
    for (const [group, failures] of Object.entries({ shared: 0, alone: 3 }))
      mustMatch(await claimAt(node, `${name}-${group}`), { failures }, `${name}-${group}`);
}

/** Asserts that the jobs and instances are as they were left, and that each finishes once its time has come. */
async function continuesFormat7(node: RealNode, recording: Recording): Promise<void> {
  const log = connect(urlsOf([node]));
  const finishedIn = async (name: string): Promise<string> =>
    (await log.listStreams({ prefix: `${name}/finished/` })).map(({ stream }) => stream.split('/').at(-1)).join();
  try {
    await inEachPart(async (name) => {
      await hasQueue(log, name);
      await hasWorkflow(log, name);
      assert.equal(await restOf(node, `${name}-finishing`), ['again']);
      assert.is(await finishedIn(name), 'brief,counted-1,counted-2,lasting,reopened');
      await log.appendAll([{ stream: `${name}/finished/counted-3`, values: [3], finish: { keepStreams: 2 } }]);
      for (const value of ['urgent', 'acme-1', 'acme-2', 'bolt', 'late'])
        mustMatch(await claimAt(node, `${name}-turns`), { messages: [{ value }] }, `the turn of ${value} in ${name}`);
    });
    await continuesFormat6(node, recording);

    // A restore from the backup starts `keep_seconds` again. No schedule is due for a second time yet.
    await node.kill();
    setClockAfter(recording, 1.75 * dueAfterMs);
    node.start();
    await inEachPart(async (name) => {
      await finishesQueue(log, name);
      await finishesWorkflow(log, name, recording.taskKeys?.[name] ?? {});
      assert.equal(await valuesOf(node, `${name}/scheduled`), ['often', 'often']);
      // Rates and holds are on the stream clock, which has stood still meanwhile (R84).
      await changeGroup(node, `${name}-rated`, { limit: {}, tenant_limit: {} });
      assert.equal(await restOf(node, `${name}-rated`), [2]);
      for (const group of ['holding', 'holdingTenant']) await log.group(`${name}-${group}`).resume();
      for (const group of ['holding', 'holdingTenant', 'released'])
        assert.equal(await restOf(node, `${name}-${group}`), [1, 2]);
      await untilTrue('the cleanup', async () => (await finishedIn(name)) === 'counted-2,counted-3,lasting,reopened');
    });
  } finally {
    await log.close({ timeoutMs: 0 });
  }
}

/** Adds the checks of formats 8 to 11, if the recording has their queues, around those of format 7, which let the time pass. */
async function continuesApplications(node: RealNode, recording: Recording, { isBackup = false } = {}): Promise<void> {
  const log = connect(urlsOf([node]));
  const reports = Object.entries(recording.reports ?? {});
  const parcels = Object.entries(recording.parcels ?? {});
  const unstarted = Object.entries(recording.unstartedReceipts ?? {});
  const { format } = recording.settings;
  const partsOfFormat11 = format >= 11 ? parts : [];
  try {
    if (!isBackup) for (const [name, receipt] of unstarted) await regainsKey(node, log, name, receipt);
    for (const [name, saved] of parcels) await hasFormat9(node, log, name, isBackup ? undefined : saved);
    for (const [name, saved] of reports) await hasReports(node, log, name, saved, isBackup);
    await continuesFormat7(node, recording);
    await Promise.all([
      ...reports.flatMap(([name]) => [finishesReports(node, log, name), finishesRefund(log, name)]),
      ...parcels.map(([name]) => finishesFormat9(log, name, isBackup, format)),
      ...unstarted.map(([name]) => finishesFormat10(log, name)),
      ...partsOfFormat11.map((name) => finishesFormat11(log, name, isBackup)),
    ]);
  } finally {
    await log.close({ timeoutMs: 0 });
  }
}

/** Asserts all that a data folder and an archive keep. */
async function continuesAll(node: RealNode, recording: Recording, version: number): Promise<void> {
  await continuesRecording(node, recording);
  if (version < 6) return;
  await readsByTime(node);
  if (version < 7) return continuesFormat6(node, recording);
  if (version < floorFormat && !isSoak) return;
  await remembersCrashes(node);
  await continuesApplications(node, recording);
}

/** The fields of a backup that a restore does not preserve (docs/backup.md). */
const lostFields = /^(?:log_id|up_to|plain|groups|offset|time|lamport_timestamp|node_id|physical_timestamp|seen)$/;

interface BackupLine {
  readonly stream?: string;
  readonly offset?: string;
  readonly finished_to?: string;
  readonly positions?: readonly { readonly group: string }[];
  readonly saved_groups?: readonly { readonly group: string; readonly letters: Record<string, string | string[]> }[];
}

/** Messages get new offsets. So an offset that names a place in a stream is replaced by the number of messages up to there. */
function preservedIn(path: string): unknown[] {
  // A restore skips ids, which the last line of the next backup says.
  const texts = readFileSync(path, 'utf8')
    .replace(/^\{"next_id":\d+\}$/m, '')
    .trimEnd()
    .split('\n');
  // Up to version 10, a queue has the mark `restoring`. It is no stored data, but an order to the restore of 0.10.0.
  const withoutMark = (name: string, value: unknown): unknown => (name === 'restoring' ? undefined : value);
  const lines: BackupLine[] = texts.map((text) => JSON.parse(text, withoutMark));
  const offsetsByStream = new Map<string, string[]>();
  let offsets: string[] = [];
  for (const { stream, offset } of lines) {
    if (stream) {
      offsets = [];
      offsetsByStream.set(stream, offsets);
    } else if (offset) offsets.push(offset);
  }
  const countTo = (stream: string, to: string): number =>
    offsetsByStream.get(stream)?.filter((offset) => offset <= to).length ?? 0;

  return lines.map((line) => {
    const fields = Object.fromEntries(Object.entries(line).filter(([name]) => !lostFields.test(name)));
    if (line.stream && line.finished_to) fields.finished_to = countTo(line.stream, line.finished_to);
    if (line.stream) fields.positions = line.positions?.filter(isKeptGroup) ?? [];
    if (line.saved_groups)
      fields.saved_groups = line.saved_groups.filter(isKeptGroup).map(({ letters, ...settings }) => {
        const counts = (to: string | string[]) => [to].flat().map((each) => countTo(`dead/${settings.group}`, each));
        return { ...settings, letters: Object.entries(letters).map(([state, to]) => [state, counts(to)]) };
      });
    return fields;
  });
}

const recordedVersions = [5, 6, 7, 8, 9, 10, 11];

for (const version of recordedVersions) {
  const recording = readRecording(version);

  Formats(`version ${version} keeps its messages, keys, streams, groups, settings and incident history`, async () => {
    setClockAfter(recording);
    await withInProcessCluster({ nodes: 1 }, async (cluster) => {
      const node = withSavedArchive(cluster, version);
      unpackFolder(join(folderOf(version), '1'), node.dataDir);
      if (version >= 10) assert.equal(missingUses(node.dataDir, [...usesOfFiles, ...usesOfBatches]), []);
      if (version >= 11) assert.equal(missingUsesOfFormat11(node.dataDir), []);
      cluster.start();
      await cluster.ready();
      await becomesReady(node);
      mustMatch(await settingsOf(node), { ...recording.settings, format: runningFormatOf(version) }, 'the settings');
      mustMatch(await historyOf(node, recording.period), recording.history, 'the incident history');
      // The image's layout has changed since version 9, so the node must notice that and read its log.
      if (version >= 7) await node.logged(version <= 9 ? 'image_dropped' : 'image_loaded');
      await continuesAll(node, recording, version);

      // Without the archive, only its copy in the log can supply the kept stream.
      await node.kill('SIGTERM');
      node.env.ARCHIVE_URL = undefined;
      cluster.start();
      await cluster.ready();
      await ok(node.call('/cluster', { method: 'PATCH', body: '{"archive":"off"}' }));
      assert.is((await node.call('/v1/stream/trimmed/json')).json.code, 'OFFSET_GONE');
      assert.equal(await valuesOf(node, 'trimmed/kept'), ['kept 1', 'kept 2', 'atomic']);
      if (version < 6) return;
      for (const name of ['trimmed/changed', 'trimmed/promoted'])
        mustMatch(await forwards(node, name), recording.contents[name], name);
      assert.equal((await node.call('/v1/stream/trimmed/truncated?offset=first')).json, ['left']);
      assert.is((await node.call('/v1/stream/trimmed/cleared')).json.code, 'OFFSET_GONE');
    });
  });

  // An image is only a cache. A release that changes its layout reads the log instead, as this one does for earlier versions.
  if (version >= 10)
    heavy(Formats)(`version ${version} has the same streams and groups without its image`, async () => {
      setClockAfter(recording);
      await withInProcessCluster({ nodes: 1 }, async (cluster) => {
        const node = withSavedArchive(cluster, version);
        unpackFolder(join(folderOf(version), '1'), node.dataDir);
        for (const name of readdirSync(node.dataDir).filter(isImageName)) rmSync(join(node.dataDir, name));
        cluster.start();
        await cluster.ready();
        await continuesRecording(node, recording);
      });
    });
}

for (const version of endsOf(recordedVersions)) {
  const recording = readRecording(version);

  Formats(
    `the archive of version ${version} passes verification, and restores all of that but the history`,
    async () => {
      setClockAfter(recording);
      await withInProcessCluster({ nodes: 1 }, async (cluster) => {
        const node = withSavedArchive(cluster, version);
        const url = node.env.ARCHIVE_URL as string;
        for (const words of [
          ['verify', url],
          ['restore', url, node.dataDir],
        ]) {
          const { code, err } = await run(urlsOf([node]), ['archive', ...words], { env: { NODE_ID: '1' } });
          assert.is(code, 0, err);
        }
        if (version >= 10) await restoresCompactedPart(node, recording, join(cluster.folder, 'earlier'));
        cluster.start();
        await cluster.ready();
        assert.is(await agreedFormat(node), runningFormatOf(version));
        await (isSoak ? continuesAll(node, recording, version) : continuesRecording(node, recording));
      });
    },
  );

  Formats(`the backup of version ${version} restores all that it holds`, async () => {
    setClockAfter(recording);
    await withRunningInProcess({ nodes: 1 }, async ({ folder, nodes }) => {
      const [saved, again] = [join(folder, 'messages.ndjson'), join(folder, 'again.ndjson')];
      unpackFolder(join(folderOf(version), 'backup'), folder);
      await succeeds(nodes, ['restore', saved]);
      const [node] = nodes as [RealNode];
      await succeeds(nodes, ['backup', again]);
      for (const suffix of ['', '.streams'])
        mustMatch(preservedIn(again + suffix), preservedIn(saved + suffix), `messages.ndjson${suffix}`);
      if (version < 7 || !isSoak) return;

      // The messages that were leased are delivered again.
      for (const name of parts) {
        assert.equal(await restOf(node, `${name}-acked`), ['three', [4], 'atomic']);
        assert.equal(await restOf(node, `${name}-leased`), await valuesOf(node, `${name}/json`));
        assert.equal(await restOf(node, `${name}-now`), []);
        for (const group of ['shared', 'crashed', 'alone'])
          assert.equal(await restOf(node, `${name}-${group}`), ['risky']);
      }
      await continuesApplications(node, recording, { isBackup: true });
      await losesDeadGroups(node);
    });
  });
}

Formats('an archive in which a base has replaced chunks restores all that is live', () => restoresRebasedArchive(11));

async function continuesEmbedded(version: number): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'embedded-'));
  unpackFolder(join(folderOf(version), 'embedded'), dir);
  const log = await openLog({ dir });
  try {
    await hasEndedLease(log);
    log.queue<string>('mails').work(({ value, attach }) => attach({ stream: 'sent', values: [value] }));
    await finishesJobs(log);
  } finally {
    await log.close();
    rmSync(dir, { recursive: true });
  }
}

// Each folder waits some seconds for its lease, so they open side by side.
Formats('each folder of openLog ends the lease of the opening that is gone, and runs each job once', async () => {
  await Promise.all([9, 10, 11].map(continuesEmbedded));
});

Formats.run();
