/**
 * The archive, with real nodes and a real S3 server. The nodes reach the server through a cable that the tests can cut. The
 * disaster is recovered with the commands of docs/archive.md, as they are printed there.
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterView } from '../../api/cluster.ts';
import { Cable } from '../../scripts/wan/cable.ts';
import { BucketView } from '../../tools/harness/bucketView.ts';
import { startSeaweed } from '../../tools/harness/seaweed.ts';
import { type Ran, runProcess as run } from '../command/running.ts';
import { needs } from '../support/needs.ts';
import { succeeds, urlsOf } from '../support/operator.ts';
import { freePort, longTimeouts, type RealCluster, type RealNode, until, untilTrue } from '../support/realCluster.ts';
import { heavy } from '../support/seeds.ts';
import { SharedCluster } from '../support/sharedCluster.ts';
import { bill, createGroup, type Envelope, type Lease, postJson, startShop } from '../support/shopLoad.ts';
import { backwards, drain, forwards, ok, textAt, valuesOf } from '../support/wholeReads.ts';

const Archive = suite('the archive in S3');

const server = needs('weed') ? await startSeaweed() : undefined;
const direct: NodeJS.ProcessEnv = server?.env ?? {};
const cable = new Cable(0, 0, await freePort(), Number(direct.AWS_ENDPOINT_URL?.split(':').at(-1)));
const wrongSecret = 'not-the-secret-access-key';
await cable.open();

/** A test that fails leaves its cluster behind, and the next one gets another prefix. */
let clusters = 0;
const shared = new SharedCluster(Archive, {
  env: { ...longTimeouts, ...direct, AWS_ENDPOINT_URL: `http://127.0.0.1:${cable.port}`, LOG_LEVEL: 'debug' },
  envOf: (id) => ({ ARCHIVE_URL: `${server?.url}/log-${id === 1 ? ++clusters : clusters}` }),
});
Archive.after(async () => {
  cable.close();
  await server?.stop();
});

interface World {
  readonly cluster: RealCluster;
  readonly nodes: readonly [RealNode, RealNode, RealNode];
  readonly url: string;
  readonly bucket: BucketView;
  readonly timeline: string;
}

const test = (name: string, check: (world: World) => Promise<void>): void =>
  (server ? Archive : Archive.skip)(name, () =>
    shared.use(async (cluster) => {
      const url = cluster.node(1).env.ARCHIVE_URL as string;
      const bucket = new BucketView(url, direct);
      try {
        const timeline = await until('a timeline', async () => (await viewAt(cluster.node(3))).archive?.timeline);
        await check({ cluster, nodes: cluster.nodes as [RealNode, RealNode, RealNode], url, bucket, timeline });
        for (const { logFile, process } of cluster.nodes)
          mustHideSecrets(readFileSync(logFile, 'utf8') + process?.stderr);
      } finally {
        cable.heal();
        bucket.close();
      }
    }),
  );

function mustHideSecrets(text: string): string {
  for (const secret of [direct.AWS_SECRET_ACCESS_KEY as string, wrongSecret])
    assert.not.ok(text.includes(secret), 'a secret key was revealed');
  return text;
}

// --------------------------------------------------------------------------------------------------------- writing

const viewAt = async (node: RealNode): Promise<ClusterView> => (await ok(node.call('/cluster'))).json as never;

const write = async (node: RealNode, text: string): Promise<number> => Number((await ok(node.post(text))).json.id);

const textOf = (before: number, round: number, i: number): string => `${before} ${round} ${i} é`.padEnd(1000, '.');

/** Writes a little over one block of messages, and of the streams `NAME/a` and `NAME/b`. Returns the id before the first. */
async function fill(node: RealNode, name: string): Promise<number> {
  const before = await write(node, `before ${name}`);
  for (let round = 0; round < 4; round++) {
    const values = Array.from({ length: 100 }, (_, i) => textOf(before, round, i));
    await ok(postJson(node, '/messages', values));
    await ok(postJson(node, '/v1/append', { appends: ['a', 'b'].map((to) => ({ stream: `${name}/${to}`, values })) }));
  }
  return before;
}

/** Trims everything that has been written so far, and returns the id of the new first message. */
async function trimAll(nodes: readonly RealNode[]): Promise<number> {
  const [node] = nodes as [RealNode];
  const id = await write(node, 'the new start');
  await ok(node.call('/cluster', { method: 'PATCH', body: JSON.stringify({ first_id: id }) }));
  for (const each of nodes) await untilTrue(`${each.id} to trim`, async () => (await viewAt(each)).first_id === id);
  return id;
}

/** A node reads trimmed messages from its disk for as long as their segment exists. This fills it, so that a trim deletes it. */
async function endSegment(node: RealNode): Promise<void> {
  const appends = [{ stream: 'padding', values: ['.'.repeat(3_400_000)] }];
  for (let i = 0; i < 5; i++) await ok(postJson(node, '/v1/append', { appends }));
}

/** Waits until no disk has the first message that `fill` wrote after this id. */
async function untilOnlyArchived(nodes: readonly RealNode[], before: number): Promise<void> {
  for (const { id, dataDir } of nodes)
    await untilTrue(`${id} to delete a segment`, async () => {
      const names = readdirSync(dataDir, { recursive: true, encoding: 'utf8' }).filter((name) => /segment-/.test(name));
      const segments = await Promise.all(names.map((name) => readFile(join(dataDir, name)).catch(() => '')));
      return segments.length > 0 && !segments.some((bytes) => bytes.includes(textOf(before, 0, 0)));
    });
}

const untilArchived = ({ bucket, timeline }: World, id: number): Promise<true> =>
  until(`the archive to pass ${id}`, async () => (await bucket.lastId(timeline)) >= id || undefined, 60_000, 100);

async function chunkWith({ bucket, timeline }: World, text: string): Promise<{ name: string; bytes: Buffer }> {
  for (const name of (await bucket.chunks(timeline)).toReversed()) {
    const bytes = await bucket.read(name);
    if (bytes.includes(text)) return { name, bytes };
  }
  throw new Error(`no chunk has "${text.slice(0, 20)}"`);
}

/** Restarts the leader, which also empties its cache of the archive. */
async function restartLeader({ cluster, nodes: [, , leader] }: World, changed: NodeJS.ProcessEnv = {}): Promise<void> {
  await leader.kill('SIGTERM');
  mustHideSecrets(leader.process?.stderr ?? '');
  const env = { ...leader.env };
  Object.assign(leader.env, changed);
  leader.start();
  Object.assign(leader.env, env);
  await cluster.leads(leader.id);
}

// --------------------------------------------------------------------------------------------------------- reading

const listAfter = (id: number, limit = 1e6): string => `/messages?after=${id}&limit=${limit}&consistency=linearizable`;

/** Compares without a diff, which would take minutes for megabytes. */
const mustBeSame = (actual: unknown, expected: unknown, what: string): void =>
  assert.ok(JSON.stringify(actual) === JSON.stringify(expected), `${what} differs`);

async function mustBeUnavailable(node: RealNode, path: string, why = /./): Promise<void> {
  const { status, body, json } = await node.call(path);
  assert.equal([status, json.code], [503, 'ARCHIVE_UNAVAILABLE'], `${path}: ${String(body).slice(0, 500)}`);
  assert.match(mustHideSecrets(String(json.detail)), why);
}

// -------------------------------------------------------------------------------------------------------- commands

async function command(nodes: readonly RealNode[], words: readonly string[], more = {}): Promise<Ran> {
  const ran = await run(urlsOf(nodes), words, { env: { ...direct, ...more } });
  mustHideSecrets(ran.out + ran.err);
  return ran;
}

const page = readFileSync(new URL('../../docs/archive.md', import.meta.url), 'utf8');

/** Runs the documented command that starts with these words. Its nodes 8001 … are our 1 …, and its bucket is ours. */
async function documented({ nodes, url }: World, start: string): Promise<Ran> {
  const [, variables = '', line] = new RegExp(`^((?:\\w+=\\S+ )*)distributed-log (${start}.*)$`, 'm').exec(page) ?? [];
  assert.ok(line, `docs/archive.md has no command ${start}`);
  const wordsIn = (text: string): string[] =>
    text.split(' ').map((word) =>
      word
        .replace(/\b800(\d)\b/g, '$1')
        .replace(/^s3:.*/, url)
        .replace(/^data\/(\d)/, (_, id) => nodes[id - 1]?.dataDir ?? ''),
    );
  const own = Object.fromEntries(wordsIn(variables.trim()).map((pair) => pair.split('=')));
  const ran = await command(nodes, wordsIn(line), own);
  assert.is(ran.code, 0, `${line}: ${ran.out}${ran.err}`);
  return ran;
}

// ----------------------------------------------------------------------------------------------------------- tests

test('after a trim, every node gives the same messages, streams and deliveries', async (world) => {
  const { nodes } = world;
  const [one] = nodes;
  const first = await fill(one, 'same');
  await endSegment(one);
  const middle = await fill(one, 'same');
  const last = await fill(one, 'same');
  const readAll = async (node: RealNode): Promise<Record<string, unknown>> => ({
    messages: String(await node.messages()),
    range: await textAt(node, listAfter(middle - 7, 20)),
    message: await textAt(node, '/messages/2'),
    stream: await forwards(node, 'same/a'),
    scrollback: await backwards(node, 'same/b'),
    prefix: await forwards(node, 'same/*'),
  });
  const before = await readAll(one);
  assert.is((before.prefix as Envelope[]).filter(({ time }) => time).length, 2400);
  // A trim waits only a few seconds for the archive, and the store may need longer for the padding.
  await untilArchived(world, last);
  // The first third of the streams is then only in the bucket, and the last third still on the disks.
  await succeeds(nodes, ['trim', `${last}`, '--yes']);
  await untilOnlyArchived(nodes, first);

  for (const node of nodes) {
    const after = await readAll(node);
    for (const what of Object.keys(before)) mustBeSame(after[what], before[what], `${what} at ${node.id}`);
    await createGroup(node, `late-${node.id}`, { streams: 'same/*' });
    mustBeSame(await drain(node, `late-${node.id}`), before.prefix, `what a group got at ${node.id}`);
  }
});

heavy(test)('an outage gives 503 and holds back trims, while writes and recent reads go on', async (world) => {
  const { nodes } = world;
  const [one, two] = nodes;
  const old = await fill(one, 'outage');
  const [messages, streams] = [await textAt(one, listAfter(old, 400)), await forwards(one, 'outage/*')];
  await endSegment(one);
  const start = await trimAll(nodes);
  await untilOnlyArchived(nodes, old);
  await createGroup(one, 'patient', { streams: 'outage/*' });

  cable.impose({ cut: true });
  const newest = await fill(two, 'meanwhile');
  const trim = command(nodes, ['trim', `${newest}`, '--yes']);
  for (const node of nodes) {
    for (const path of [listAfter(old), `/messages/${old + 1}`, '/v1/stream/outage/a', '/v1/stream/outage/*'])
      await mustBeUnavailable(node, path);
    assert.is(JSON.parse(await textAt(node, listAfter(start))).length, 401);
    assert.is((await forwards(node, 'meanwhile/a')).length, 400);
  }
  assert.is((await postJson(two, '/v1/groups/patient/claim')).json.code, 'ARCHIVE_UNAVAILABLE');
  const refused = await trim;
  assert.equal([refused.code, /archive/.test(refused.err)], [1, true], refused.err);
  assert.is((await viewAt(one)).first_id, start);
  assert.ok(Number((await ok(nodes[2].call('/health'))).json.archive_lag_seconds) > 0);

  // A store that stops answering is worse than one that refuses: these reads wait, and must not hold up the recent one.
  cable.heal();
  cable.impose({ silent: ['down'] });
  let answered = 0;
  const waiting = Array.from({ length: 8 }, () => one.call(listAfter(old, 400)).finally(() => answered++));
  for (let i = 0; i < 3; i++) assert.is(JSON.parse(await textAt(one, listAfter(start))).length, 401);
  assert.is(answered, 0);
  cable.heal();
  for (const read of waiting) mustBeSame(String((await ok(read)).body), messages, 'a read that waited');

  await untilArchived(world, newest + 400);
  mustBeSame(await forwards(two, 'outage/*'), streams, 'the prefix');
  mustBeSame(await drain(two, 'patient'), streams, 'what the group got');
});

heavy(test)(
  'wrong credentials and a missing bucket are named, and nothing is lost once they are corrected',
  async (world) => {
    const { nodes } = world;
    const [, , leader] = nodes;
    const values = ['before'];
    const append = () =>
      ok(postJson(leader, '/v1/append', { appends: [{ stream: 'mistakes', values: values.slice(-1) }] }));
    await append();
    // In a log without an earlier message, the trim would remove nothing.
    await untilArchived(world, await write(leader, 'trimmed'));
    await trimAll(nodes);
    const mistakes = [
      [{ AWS_SECRET_ACCESS_KEY: wrongSecret }, /credentials|AWS_SECRET_ACCESS_KEY/],
      [{ ARCHIVE_URL: 's3://no-such-bucket/log' }, /the bucket does not exist/],
    ] as const;
    for (const [mistake, why] of mistakes) {
      await restartLeader(world, mistake);
      values.push(`with a wrong ${Object.keys(mistake)}`);
      await append();
      const id = await write(leader, 'not archived yet');
      await untilTrue(`the log to say ${why}`, () =>
        leader.logLines().some(({ event, msg }) => event === 'archive_failed' && why.test(msg)),
      );
      await mustBeUnavailable(leader, '/v1/stream/mistakes', why);
      const url = 'ARCHIVE_URL' in mistake ? mistake.ARCHIVE_URL : world.url;
      const verified = await command(nodes, ['archive', 'verify', url], mistake);
      assert.equal([verified.code, why.test(verified.err)], [1, true], verified.err);
      assert.ok((await world.bucket.lastId(world.timeline)) < id);
    }
    await restartLeader(world);
    await trimAll(nodes);
    assert.equal(await valuesOf(leader, 'mistakes'), values);
  },
);

heavy(test)('a corrupt object is named by reads and by verify, and a good copy repairs it', async (world) => {
  const { nodes, bucket } = world;
  const [one, two] = nodes;
  await trimAll(nodes); // This ends a chunk, so no node has the next one in its cache.
  const old = await fill(one, 'corrupt');
  const messages = await textAt(one, listAfter(old, 400));
  await endSegment(one);
  await trimAll(nodes);
  await untilOnlyArchived(nodes, old);
  const { name, bytes: good } = await chunkWith(world, textOf(old, 0, 0));
  const bad = Buffer.from(good);
  bad.write('X', good.indexOf(textOf(old, 0, 0)));
  await bucket.replace(name, bad);

  await mustBeUnavailable(two, listAfter(old), new RegExp(`${name} is corrupt`));
  const verified = await command(nodes, ['archive', 'verify', world.url]);
  assert.equal([verified.code, verified.err.includes(`${name} is corrupt`)], [1, true], verified.err);

  await bucket.replace(name, good);
  mustBeSame(await textAt(two, listAfter(old, 400)), messages, 'the list');
  await documented(world, 'archive verify');
});

heavy(test)(
  'all nodes are killed under load and lose their disks, and one command brings the log back',
  async (world) => {
    const { cluster, nodes } = world;
    const [one, two, three] = nodes;
    await createGroup(one, 'billing', { streams: 'orders/*', lease_ms: 1000, backoff_ms: 0, tries: 0 });
    await createGroup(one, 'audit', { streams: 'orders/0' });
    const shop = startShop(nodes);
    const { acknowledged } = shop;
    const progress = (more: number): Promise<void> => {
      const [messages, appends] = [acknowledged.messages.length + more, acknowledged.appends.length + more];
      return untilTrue('load', () => acknowledged.messages.length > messages && acknowledged.appends.length > appends);
    };
    const shopAt = async (node: RealNode) => [
      ...(await forwards(node, 'orders/*')),
      ...(await forwards(node, 'invoices/*')),
    ];
    const loseEverything = async () => {
      await progress(50);
      const start = await trimAll(nodes);
      await progress(50);
      const { messages: audited } = (await ok(postJson(one, '/v1/groups/audit/claim', { max: 3 })))
        .json as unknown as Lease;
      await ok(postJson(one, '/v1/groups/audit/ack', { receipt: audited.at(-1)?.receipt }));
      const promised = structuredClone(acknowledged);
      const times = new Map((await shopAt(one)).map(({ offset, time }) => [offset, time]));
      const mark = await write(two, 'the mark');
      const list = await ok(one.call(listAfter(0, mark)));
      await untilArchived(world, mark);
      await progress(10);
      await Promise.all(nodes.map((node) => node.kill('SIGKILL')));
      return { start, audited, promised, times, mark, list };
    };
    const { start, audited, promised, times, mark, list } = await loseEverything().finally(shop.stop);
    for (const { dataDir } of nodes) rmSync(dataDir, { recursive: true });

    await documented(world, 'archive restore');
    one.start();
    await cluster.ready(1);
    cluster.start(2, 3);
    await untilTrue('both to join', async () => (await viewAt(one)).nodes.filter(({ is_up }) => is_up).length === 3);
    await documented(world, 'voters');
    await cluster.ready();
    await cluster.leads(3);

    // Messages before `start` can only come from the old timeline.
    const { first_id: firstId, archive } = await viewAt(three);
    assert.equal([firstId, archive?.first_id, archive?.timeline === world.timeline], [start, 1, false]);
    for (const node of nodes) {
      const again = await ok(node.call(listAfter(0, mark)));
      assert.ok(again.body.equals(list.body), `the messages at ${node.id} differ`);
      assert.is(again.headers['log-id'], list.headers['log-id'] ?? 'a Log-Id');
      const byOffset = new Map((await shopAt(node)).map((envelope) => [envelope.offset, envelope]));
      for (const envelope of promised.appends)
        assert.equal(byOffset.get(envelope.offset), { ...envelope, time: times.get(envelope.offset) ?? 'a time' });
    }
    const repeats = promised.messages.filter((_, i, all) => i < 50 || i >= all.length - 50);
    for (const { key, answer } of repeats) assert.equal((await ok(two.post(key, { key }))).json, answer);

    // Both groups continue where they were: nothing is skipped, and nothing that was acknowledged is delivered again.
    assert.equal(await drain(two, 'audit'), (await forwards(two, 'orders/0')).slice(audited.length));
    while ((await ok(three.call('/v1/groups/billing'))).json.lag !== 0) await bill(three);
    for (const n of [0, 1, 2, 3])
      assert.equal(await valuesOf(one, `invoices/${n}`), await valuesOf(one, `orders/${n}`));

    // No id is used twice, even one whose message was lost, and the new timeline takes over.
    const next = await write(two, 'after the restore');
    assert.ok(acknowledged.messages.every(({ answer }) => Number(answer.id) < next));
    await ok(postJson(two, '/v1/append', { appends: [{ stream: 'orders/0', values: ['after the restore'] }] }));
    const orders = await forwards(two, 'orders/0');
    await trimAll(nodes);
    mustBeSame(await forwards(three, 'orders/0'), orders, 'a stream in both timelines');
  },
);

Archive.run();
