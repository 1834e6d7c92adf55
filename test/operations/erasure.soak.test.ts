/** Deleted data leaves real data folders and a real folder archive in time (R78). Only the cluster's clock is virtual. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Disk } from '../../actors/ports.ts';
import { openStore } from '../../storage/archive/open.ts';
import { fileDisk } from '../../storage/fileDisk.ts';
import type { TestCluster } from '../../testing/cluster.ts';
import { run } from '../command/running.ts';
import { append, get, hasMetrics, post, put } from '../http/jobCalls.ts';
import { callAt } from '../support/nodeCalls.ts';
import { heavy } from '../support/seeds.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { untilTrue } from '../support/waiting.ts';

const Erasure = suite('erasure with a deadline');

/** The age limits, and what stands for the extra day. */
const [keepSeconds, archiveSeconds, extraSeconds] = [640, 60, 160];
const secrets = ['ada-lovelace', 'the deleted order', 'the truncated order', 'the discarded order'];
const timing = { heartbeatMs: 2_000, suspectMs: 10_000, staggerMs: 1_000, handoverMs: 5_000, stableMs: 0 };

/** Tracks the calls to real ports, so that the virtual clock never runs away from them. */
class Calls {
  readonly #pending = new Set<Promise<void>>();

  tracked<T extends object>(port: T): T {
    const track =
      (method: (...args: unknown[]) => void) =>
      (...args: unknown[]) => {
        const done = args.pop();
        if (typeof done !== 'function') return method.call(port);
        const call = new Promise<void>((resolve) =>
          method.call(port, ...args, (outcome: { value?: object }) => {
            const isFile = outcome.value && 'close' in outcome.value;
            done(isFile ? { ...outcome, value: this.tracked(outcome.value as object) } : outcome);
            resolve();
          }),
        ).then(() => void this.#pending.delete(call));
        this.#pending.add(call);
      };
    return new Proxy(port, {
      get: (_, key) => {
        const value = Reflect.get(port, key);
        return typeof value === 'function' ? track(value as () => void) : value;
      },
    });
  }
  async idle(): Promise<void> {
    while (this.#pending.size > 0) await Promise.all(this.#pending);
  }
}

/** The secrets that are in any file below the folder, hidden ones included. */
function foundIn(folder: string, except = /^$/): string[] {
  for (;;) {
    try {
      const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter(
        (entry) => entry.isFile() && !except.test(entry.name),
      );
      const contents = files.map(({ parentPath, name }) => readFileSync(join(parentPath, name)));
      return secrets.filter((secret) => contents.some((content) => content.includes(secret)));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error; // A file was renamed or deleted meanwhile.
    }
  }
}

interface Story {
  /** Whether all streams are kept. */
  readonly keep: boolean;
  /** What clients write every ten seconds, from the erasure on. */
  readonly load: (seconds: number) => object[];
  readonly restarts?: boolean;
}

async function erases(cluster: TestCluster, root: string, { keep, load, restarts }: Story): Promise<void> {
  const calls = new Calls();
  const [bucket, folders] = [join(root, 'bucket'), cluster.nodes.map(({ id }) => join(root, `${id}`))];
  for (const folder of [bucket, ...folders]) mkdirSync(folder);
  const archive = calls.tracked(openStore({ scheme: 'file', folder: bucket, url: `file://${bucket}` }, {}));
  const disks = folders.map((folder) => calls.tracked(fileDisk(folder, undefined, { spareMs: 100 })));
  const pass = async (seconds: number): Promise<void> => {
    for (let step = 0; step < seconds * 2; step++) await cluster.advance(500).then(() => calls.idle());
  };
  const restart = async (): Promise<void> => {
    for (const node of cluster.nodes) await node.kill();
    await calls.idle();
    for (const [i, node] of cluster.nodes.entries()) await node.start({ ports: { disk: disks[i] as Disk, archive } });
    await untilTrue('node 3 to lead and archive', async () => {
      await pass(1);
      return cluster.nodes.every(({ parts: { facade } }) => facade.status().leaderId === 3 && facade.cluster().archive);
    });
  };
  await restart();
  const node = cluster.node(3);
  const ok = async (call: ReturnType<typeof post>) => {
    const answer = await call;
    assert.ok(answer.status < 300, `${answer.body}`);
    return answer;
  };
  for (const change of [{ keep: { bytes: 0, seconds: keepSeconds } }, { archive: { seconds: archiveSeconds } }])
    await ok(callAt(node, '/cluster', { method: 'PATCH', body: JSON.stringify(change) }));

  await ok(put(node, 'groups/mail', { streams: 'mails' }));
  await ok(
    append(
      node,
      { stream: 'customers/ada-lovelace', keep, values: ['the deleted order'] },
      { stream: 'ledger', keep: true, values: ['the truncated order'] },
      { stream: 'mails', keep, values: ['the discarded order', 'an open letter'] },
    ),
  );
  for (let i = 0; i < 2; i++) {
    const { receipt } = (await ok(post(node, 'groups/mail/claim', { max: 1 }))).json;
    await ok(post(node, 'groups/mail/fail', { receipt, permanent: true, error: 'no such address' }));
  }
  await ok(post(node, 'groups/mail/claim')); // It turns the last failure into a dead letter.
  await pass(5);
  for (const folder of [bucket, ...folders]) assert.equal(foundIn(folder), secrets, folder);
  await hasMetrics(node, 'erasure_age_seconds 0');

  // The first erasures close a segment at once, so the others must wait for the next turn.
  for (const stream of ['ledger', 'mails']) await ok(post(node, 'truncate', { stream, before: 'now' }));
  await ok(append(node, { stream: 'ledger', values: ['the balance'] }));
  await pass(12);
  const [first] = await get(node, 'groups/mail/dead');
  await ok(post(node, 'groups/mail/discard', { letter: first?.letter }));
  await ok(callAt(node, '/v1/stream/customers/ada-lovelace', { method: 'DELETE' }));
  if (restarts) await restart();
  const status = async (): Promise<string> => (await run(cluster.urls, ['status'])).out;
  let seconds = 0;
  const passUntil = async (deadline: number): Promise<void> => {
    for (; seconds < deadline; seconds += 10) {
      const appends = load(seconds);
      if (appends.length > 0) await ok(append(node, ...appends));
      await pass(10);
    }
  };
  await passUntil(300);
  assert.match(await status(), 'the oldest deleted data still on disk was deleted 5 min ago');

  await passUntil(keepSeconds + extraSeconds);
  assert.not.match(await status(), 'deleted data');
  for (const folder of folders) assert.equal(foundIn(folder, /^\.new-spare-/), [], folder);
  assert.equal(await get(node, 'stream/ledger?offset=first'), ['the balance']);
  await passUntil(keepSeconds + archiveSeconds + extraSeconds);
  assert.equal(foundIn(bucket), []);
  assert.equal(
    (await get(node, 'groups/mail/dead')).map(({ value }) => value),
    ['an open letter'],
  );
  // Spares are freed in real time. The nodes are stopped first, so that retention gets no more time.
  for (const each of cluster.nodes) await each.kill();
  await calls.idle();
  await untilTrue('the spares to be freed', () => folders.every((folder) => foundIn(folder).length === 0));
}

const stories: Record<string, Story> = {
  'a busy log': { keep: false, load: () => [{ stream: 'busy', values: ['x'.repeat(50_000)] }] },
  'a quiet log that restarts': { keep: false, load: () => [], restarts: true },
  // The new streams lie between the erasure and the end of its segment, and the log is too small to be worth copying them.
  'a log of only kept streams': {
    keep: true,
    load: (seconds) =>
      seconds <= 40 ? [{ stream: `kept/${seconds}`, keep: true, values: ['x'.repeat(100_000)] }] : [],
  },
};
for (const [name, story] of Object.entries(stories))
  (story.restarts ? Erasure : heavy(Erasure))(`no file holds the data any more: ${name}`, async () => {
    const root = mkdtempSync(join(tmpdir(), 'erasure-'));
    const node = { timing };
    await withTestCluster({ node }, (cluster) => erases(cluster, root, story)).finally(() =>
      rmSync(root, { recursive: true }),
    );
  });

Erasure.run();
