/** The advice about disk space, for real streams on disks whose sizes are made up. */
import * as assert from 'uvu/assert';
import type { NodeStatus } from '../../../actors/status.ts';
import type { CompactionView, SpaceView } from '../../../api/spaceShapes.ts';
import { connect } from '../../../client/node.ts';
import { estimateDeletedBytes } from '../../../diagnosis/cluster/space/deletedBytes.ts';
import { makeToken, tokensIn } from '../../../http/auth/tokenFile.ts';
import { minRetainedBytesOf } from '../../../protocol/membership/changes.ts';
import { adviceFor } from '../../../ui/membership/parts.ts';
import { clusterWords } from '../../../ui/membership/words.ts';
import { asJson, type HttpWorld, httpSuite } from '../../support/httpWorld.ts';
import { slow } from '../../support/seeds.ts';
import { untilTrue } from '../../support/waiting.ts';

const Space = httpSuite('advice about disk space');

const owner = { Authorization: 'Bearer the-token-of-the-owner-of-this-log' };
const segmentBytes = 64 * 1024;

async function post({ url }: HttpWorld, path: string, body: object): Promise<void> {
  const answer = await fetch(url + path, asJson(body, owner));
  assert.ok(answer.ok, await answer.text());
}
const write = (world: HttpWorld, names: readonly string[], bytes: number, keep = true): Promise<void> =>
  post(world, '/v1/append', { appends: names.map((stream) => ({ stream, keep, values: ['x'.repeat(bytes)] })) });
const adviceAt = async ({ url }: HttpWorld): Promise<SpaceView> =>
  (await fetch(`${url}/cluster/space`, { headers: owner })).json() as Promise<SpaceView>;

function fillDisks({ node }: HttpWorld, log: number, keep = { bytes: 0, seconds: 0 }): void {
  const space = { log, free: 0, room: { bytes: 0, reserve: 3 * segmentBytes, segmentBytes } };
  node.statusPatch = { diskFull: true };
  node.clusterPatch = { keep, nodes: node.cluster().nodes.map((each) => ({ ...each, space })) };
}

type Report = NonNullable<NodeStatus['compaction']>;
const reportOf = (report: Partial<Report>): Report => ({
  ...{ liveBytes: 1000, reclaimableBytes: 0, freedBytes: 0, writtenBytes: 0 },
  ...{ heldBackBy: null, failure: null, horizonHold: null, ...report },
});
const healthAt = async ({ url }: HttpWorld, headers = {}): Promise<string> =>
  (await fetch(`${url}/health`, { headers })).text();

Space('advises no removal on a full disk if compaction will free enough', async (world) => {
  const hintFor = (report: Partial<Report>): Promise<string> => {
    fillDisks(world, 2e6);
    world.node.statusPatch = { diskFull: true, logBytes: 2e6, compaction: reportOf(report) };
    return healthAt(world);
  };
  const mostlyDead = { liveBytes: 1e5, reclaimableBytes: 1.9e6 };
  assert.match(await hintFor(mostlyDead), 'you need not remove anything');
  assert.not.match(await hintFor(mostlyDead), 'distributed-log retention');
  assert.match(
    await hintFor({ liveBytes: 1.7e6, reclaimableBytes: 3e5 }),
    /probably not enough.*distributed-log retention/,
  );
  assert.match(await hintFor({ ...mostlyDead, heldBackBy: 'snapshot' }), /waits for a backup.*need not remove/);
  for (const stuck of [{ heldBackBy: 'setting' }, { heldBackBy: 'space' }, { failure: 'EIO' }] as const)
    assert.match(await hintFor({ ...mostlyDead, ...stuck }), /"DISK_FULL"[^}]*distributed-log retention/);
});

Space('does not count a deleted stream as live, even in the newest file', async (world) => {
  await write(world, ['large'], 30_000);
  const liveBytes = async (): Promise<number> => (await adviceAt(world)).compaction?.live_bytes ?? Number.NaN;
  assert.ok((await liveBytes()) > 30_000);
  await fetch(`${world.url}/v1/stream/large`, { method: 'DELETE', headers: owner });
  assert.ok((await liveBytes()) < 3000, `${await liveBytes()}`);
});

Space('counts on no compaction at a follower that can store nothing', { nodes: 3 }, async (world) => {
  await write(world, ['a'], 1, false);
  const { nodeId } = world.node.status();
  const spaceOf = (log: number, bytes: number) => ({ log, free: bytes, room: { bytes, reserve: 1e5, segmentBytes } });
  const nodes = world.node.cluster().nodes.map((each) => {
    const space = each.id === nodeId ? spaceOf(2e6, 0) : spaceOf(1e5, 1e7);
    return { ...each, space };
  });
  world.node.clusterPatch = { nodes };
  world.node.statusPatch = { diskFull: true, logBytes: 2e6, compaction: reportOf({ reclaimableBytes: 1.9e6 }) };
  assert.equal((await adviceAt(world)).room?.stalled_nodes, [nodeId]);
  assert.match(await healthAt(world), `Compaction cannot free the disk of ${nodeId}`);
  assert.not.match(await healthAt(world), /need not remove|distributed-log retention/);
});

Space('the dashboard names a size limit only if compaction will not make the log fit', async ({ node }) => {
  const space = { log: 9e9, free: 1e9 };
  const cluster = { ...node.cluster(), nodes: node.cluster().nodes.map((each) => ({ ...each, space })) };
  const commandsFor = (compaction: CompactionView): unknown =>
    adviceFor(node.status().nodeId, cluster, [], { kind: 'healthy', reasons: [] }, clusterWords.en, compaction).map(
      ({ command }) => command,
    );
  assert.equal(commandsFor({ reclaimable_bytes: 5e9 }), []);
  assert.equal(commandsFor({ reclaimable_bytes: 1e8 }), ['retention --gb 8']);
  assert.equal(commandsFor({ reclaimable_bytes: 5e9, held_back: { cause: 'failure' } }), ['retention --gb 8']);
});

Space('says what holds compaction back, and first what needs an operator', async (world) => {
  const holdFor = async (report: Partial<Report>): Promise<unknown> => {
    world.node.statusPatch = { compaction: reportOf(report) };
    return (await adviceAt(world)).compaction?.held_back;
  };
  const behind = { cause: 'follower', node: 2 } as const;
  assert.is(await holdFor({}), undefined);
  assert.equal(await holdFor({ horizonHold: behind }), behind);
  assert.equal(await holdFor({ horizonHold: { cause: 'archive', node: 0 } }), { cause: 'archive' });
  assert.equal(await holdFor({ horizonHold: behind, heldBackBy: 'table' }), { cause: 'catching_up' });
  assert.equal(await holdFor({ horizonHold: behind, failure: 'EIO' }), { cause: 'failure' });
  const atLeader = { cause: 'setting', node: 3 } as const;
  assert.equal(await holdFor({ horizonHold: atLeader, heldBackBy: 'snapshot' }), atLeader);
  const metrics = await (await fetch(`${world.url}/metrics`, { headers: { Accept: 'text/plain' } })).text();
  assert.equal(metrics.match(/^dlog_(live_bytes .*|compaction_held_back.* 1)$/gm), [
    'dlog_live_bytes 1000',
    'dlog_compaction_held_back{cause="setting"} 1',
  ]);
});

Space(
  'tells only those who may read the log why a rewrite has failed',
  { apiToken: owner.Authorization.slice('Bearer '.length), tokenFor: 'all' },
  async (world) => {
    world.node.statusPatch = { compaction: reportOf({ failure: 'EIO at /srv/log' }) };
    assert.match(await healthAt(world, owner), /"healthy".*COMPACTION_FAILED.*EIO at \/srv\/log/);
    assert.match(await healthAt(world), 'COMPACTION_FAILED');
    assert.not.match(await healthAt(world), '/srv/log');
  },
);

Space('a follower names a limit that fits, and a trim only for plain messages', { nodes: 3 }, async (world) => {
  await write(world, ['a'], 1);
  fillDisks(world, 2e6, { bytes: 5e9, seconds: 7 * 86_400 });
  const { room } = await adviceAt(world);
  assert.equal([room?.limit?.command, room?.trim], ['retention --days 7 --gb 0.0014', null]);
  fillDisks(world, 2e6, { bytes: 1.4e6, seconds: 0 });
  await post(world, '/messages', Array(100).fill('plain'));
  const { room: later } = await adviceAt(world);
  assert.equal([later?.limit, later?.limit_fits, later?.trim], [null, true, 'trim 51']);
});

Space('names no limit that the leader would refuse, or that would free nothing', async (world) => {
  await write(world, ['unkept'], 1, false);
  fillDisks(world, 300_000);
  assert.ok(Number((await adviceAt(world)).room?.limit?.bytes) >= minRetainedBytesOf(segmentBytes));
  fillDisks(world, 1000);
  const { room, kept } = await adviceAt(world);
  assert.equal([room?.limit, room?.missing_bytes, kept], [null, 5 * segmentBytes, null]);
  world.node.statusPatch = { blockedTrim: { cause: 'noRoom', streamId: 0, neededBytes: 33_554_432 } };
  assert.match(await (await fetch(`${world.url}/health`)).text(), /"TRIM_BLOCKED","needed_bytes":33554432,.*Add 34 MB/);
});

Space('names a limit if the kept data is well below the log, whatever compaction counts as live', async (world) => {
  await write(world, ['a', 'b', 'c'], 100_000);
  const namesLimit = async (logBytes: number): Promise<boolean> => {
    fillDisks(world, logBytes);
    world.node.statusPatch = { diskFull: true, logBytes, compaction: reportOf({ liveBytes: logBytes }) };
    return /distributed-log retention/.test(await healthAt(world));
  };
  assert.equal([await namesLimit(2e6), await namesLimit(310_000)], [true, false]);
});

const chat = makeToken('chat', ['read:chat/']);
Space(
  'names the largest kept prefixes, but only to those who may read them',
  { apiToken: owner.Authorization.slice('Bearer '.length), tokens: tokensIn(chat.line), tokenFor: 'all' },
  async (world) => {
    await write(world, ["secret's; ledger"], 300_000);
    await write(world, ['chat/eu/1', 'chat/eu/2'], 100_000);
    await write(world, ['unkept'], 400_000, false);
    world.node.clusterPatch = { keep: { bytes: 1.1e6, seconds: 0 } };
    assert.is((await adviceAt(world)).kept, null);
    world.node.clusterPatch = { keep: { bytes: 0.9e6, seconds: 0 } };
    assert.equal(
      (await adviceAt(world)).kept?.largest.map(({ steps }) => steps.at(-1)?.command),
      ["streams --truncate 'secret'\\''s; ledger' --before now", 'streams --delete-prefix chat/eu/'],
    );
    const namesFor = async (headers: Record<string, string>): Promise<readonly string[]> => {
      const health = await (await fetch(`${world.url}/health`, { headers })).text();
      assert.match(health, /"healthy".*KEPT_DATA_TOO_LARGE.*Kept data takes 500 KB/);
      return ['secret', 'chat'].filter((name) => health.includes(name));
    };
    assert.equal(await namesFor({}), []);
    assert.equal(await namesFor({ Authorization: `Bearer ${chat.token}` }), ['chat']);
    assert.equal(await namesFor(owner), ['secret', 'chat']);
  },
);

Space(
  'names discarded letters on a full disk, until they are deleted',
  { apiToken: owner.Authorization.slice('Bearer '.length), tokens: tokensIn(chat.line), tokenFor: 'all' },
  async (world) => {
    await write(world, ['mails'], 1);
    await fetch(`${world.url}/v1/groups/g`, { ...asJson({ streams: 'mails' }, owner), method: 'PUT' });
    await write(world, ['dead/g'], 300_000);
    await post(world, '/v1/groups/g/discard', {});
    fillDisks(world, 4e5);
    world.node.statusPatch = { diskFull: true, logBytes: 4e5, compaction: reportOf({ liveBytes: 4e5 }) };
    await untilTrue('the letters are measured', async () => !!(await adviceAt(world)).finished_letters);
    assert.match(await healthAt(world, owner), /DISK_FULL.*dead\/g holds about 300 KB .* group g --clean/);
    assert.not.match(await healthAt(world, { Authorization: `Bearer ${chat.token}` }), 'dead/g');
    await post(world, '/v1/truncate', { stream: 'dead/g', before: 'now' });
    assert.is((await adviceAt(world)).finished_letters, undefined);
  },
);

slow(Space)('finds one large stream among more small ones than it looks at', async (world) => {
  const namesOf = (part: number) => Array.from({ length: 100 }, (_, i) => `many/${part}-${i}`);
  await Promise.all(Array.from({ length: 80 }, (_, part) => write(world, namesOf(part), 10)));
  await write(world, ['one'], 300_000);
  world.node.clusterPatch = { keep: { bytes: 1e6, seconds: 0 } };
  const { bytes = 0, largest = [] } = (await adviceAt(world)).kept ?? {};
  assert.equal(
    largest.map(({ prefix }) => prefix),
    ['many/', 'one'],
  );
  assert.ok(Math.abs(largest.reduce((sum, each) => sum + each.bytes, 0) / bytes - 1) < 0.15);
});

const isMostlyDeleted = async ({ node }: HttpWorld): Promise<boolean> => {
  const logBytes = node.status().logBytes ?? 0;
  return 2 * (await estimateDeletedBytes(node.streams, logBytes, node.status().lastId > 0)) > logBytes;
};

Space('takes neither live messages nor their overhead for deleted data', async (world) => {
  await write(world, ['gone/0'], 1);
  await post(world, '/v1/delete', { prefix: 'gone/' });
  for (let i = 0; i < 30; i++) await write(world, ['tiny'.repeat(50)], 1, false);
  assert.not.ok(await isMostlyDeleted(world));
  for (let i = 0; i < 30; i++) world.node.fill(['x'.repeat(10_000)]);
  assert.not.ok(await isMostlyDeleted(world));
  for (let i = 0; i < 30; i++) await write(world, [`gone/${i}`], 60_000);
  assert.not.ok(await isMostlyDeleted(world));
  await post(world, '/v1/delete', { prefix: 'gone/' });
  assert.ok(await isMostlyDeleted(world));
});

/** Runs jobs on two queues of a new client, and returns what its `notice` has received. */
async function noticesOfWorkers({ url }: HttpWorld): Promise<string[]> {
  const heard: string[] = [];
  const log = connect(url, { notice: (text) => heard.push(text) });
  try {
    for (const name of ['a', 'b']) {
      const queue = log.queue(name);
      const jobs = [await queue.add('1'), await queue.add('2'), await queue.add('3')];
      queue.work(({ value }) => value);
      for (const job of jobs) await job.result();
      await (await queue.add('4')).result();
    }
  } finally {
    await log.close();
  }
  return heard;
}

/** Compaction is turned off, unless `compaction` says otherwise. */
async function deleteMostOf(
  world: HttpWorld,
  log: number,
  free: number,
  compaction = reportOf({ heldBackBy: 'setting' }),
): Promise<void> {
  const { node } = world;
  await write(world, ['gone/0'], 1);
  await post(world, '/v1/delete', { prefix: 'gone/' });
  node.statusPatch = { logBytes: log, diskUsed: log / (log + free), compaction };
  node.clusterPatch = { nodes: node.cluster().nodes.map((each) => ({ ...each, space: { log, free } })) };
}

Space('a client with workers is told once that deleted data fills the disk, until a limit is set', async (world) => {
  await deleteMostOf(world, 2e9, 1e8);
  const [warning, ...others] = await noticesOfWorkers(world);
  assert.match(
    warning ?? '',
    /is deleted data.* run: distributed-log retention --gb 0.5\. .* removes only deleted data/,
  );
  assert.equal(others, []);
  world.node.clusterPatch = { keep: { bytes: 5e8, seconds: 0 } };
  assert.equal(await noticesOfWorkers(world), []);
});

Space('a program with openLog is told its option, and sooner on a small disk', { isEmbedded: true }, async (world) => {
  await deleteMostOf(world, 6e8, 4e8);
  assert.match((await noticesOfWorkers(world)).join(), 'add this option to openLog(): retention: { gb: 0.5 }.');
});

Space('nobody is told of deleted data that compaction will free', async (world) => {
  await deleteMostOf(world, 2e9, 1e10, reportOf({ reclaimableBytes: 2e9 }));
  assert.equal([await noticesOfWorkers(world), (await adviceAt(world)).deleted], [[], null]);
});

Space('nobody is told of deleted data in a log that is small for its disk', async (world) => {
  await deleteMostOf(world, 6e8, 1e10);
  assert.equal(await noticesOfWorkers(world), []);
});

Space.run();
