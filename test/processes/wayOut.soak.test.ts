/** Real nodes on small file systems that their own logs have filled. test/simulation/space/ tries many more mixes. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log } from '../../client/node.ts';
import { lastRelease, libraryOf, refusedRelease } from '../../tools/harness/releases.ts';
import { largeBytes, saysFull } from '../support/fullDisk.ts';
import { allowed } from '../support/needs.ts';
import { succeeds, urlsOf } from '../support/operator.ts';
import {
  longTimeouts,
  type RealCluster,
  type RealNode,
  untilTrue,
  withRunningCluster,
} from '../support/realCluster.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { Application, checkKept, garbageKinds, keptKinds, type Receipts } from '../support/space/application.ts';
import { followHints, type Terminal } from '../support/space/operator.ts';
import { terminalAt } from '../support/space/realTerminal.ts';
import { reasonAgainstDisks, withDisks } from '../torture/root/disks.ts';

const WayOut = suite('the way out of a full disk');
const OnDisks = allowed(reasonAgainstDisks()) ? WayOut : WayOut.skip;
const mib = 2 ** 20;
const allKinds = [...keptKinds, ...garbageKinds];

async function withClient(nodes: readonly RealNode[], use: (log: Log) => Promise<void>): Promise<void> {
  const log = connect(urlsOf(nodes), { notice: () => {} });
  await use(log).finally(() => log.close({ timeoutMs: 100 }));
}

/** Writes up to `count` large messages, and returns whether all were accepted. */
async function writeGarbage(node: RealNode, count = Number.POSITIVE_INFINITY): Promise<boolean> {
  for (let i = 0; i < count; i++) if ((await node.post('.'.repeat(largeBytes))).status === 507) return false;
  return true;
}

/** Uses the last release's library, because today's refuses the old log format. Returns what must be kept. */
async function fillFolders(cluster: RealCluster, ledgerItems: number): Promise<Receipts> {
  const library = await libraryOf(lastRelease);
  const log = library.connect(urlsOf(cluster.nodes), { notice: () => {} });
  try {
    const application = new Application(log, 3, library.workflows);
    void application.work(['failing', 'orders']);
    for (let i = 0; i < 60; i++) await application.write('failing', 100_000);
    await untilTrue('the jobs to die', async () => (await log.describeGroup('failing')).dead === 60);
    await log.group('failing').discard();
    application.receipts.get('failing')?.clear();
    for (const kind of keptKinds) await application.write(kind, 1_000);
    for (let i = 0; i < ledgerItems; i++) await application.write('ledgers', 100_000);
    await writeGarbage(cluster.node(1));
    return application.receipts;
  } finally {
    await log.close({ timeoutMs: 100 });
  }
}

async function restart(cluster: RealCluster, id: number, release?: string): Promise<void> {
  await cluster.kill(id, 'SIGTERM');
  cluster.node(id).release = release;
  cluster.start(id);
  await cluster.ready(id);
}

for (const nodes of [1, 3])
  OnDisks(`the hints free a cluster of ${nodes} despite a power cut`, () =>
    withDisks({ nodes, diskMib: 192, env: longTimeouts }, async (cluster, disks) => {
      cluster.start();
      await cluster.ready();
      await withClient(cluster.nodes, async (log) => {
        const application = new Application(log);
        void application.work(allKinds);
        for (let round = 0; round < 10; round++) {
          await Promise.all(allKinds.map((kind) => application.write(kind, 100_000)));
          await writeGarbage(cluster.node(1), 10);
        }
        await writeGarbage(cluster.node(1));
        await untilTrue('the disk to be reported', () => saysFull(cluster, 1));
        const terminal = terminalAt(cluster);
        const runAndCutPower: Terminal['run'] = async (words) => {
          const ran = await terminal.run(words);
          await disks.cutPower(...cluster.ids);
          await disks.restorePower(new SeededRandom(1), ...cluster.ids);
          cluster.start();
          await cluster.ready();
          return ran;
        };
        await followHints({ ...terminal, run: runAndCutPower });
        assert.ok(await writeGarbage(cluster.node(1), 20), 'writes have not resumed');
        await checkKept(log, application.receipts);
        await application.checkWork();
      });
    }),
  );

for (const nodes of [1, 3])
  for (const ledgerItems of [0, 300])
    OnDisks(
      `${nodes} folders that ${refusedRelease} has filled, with ${ledgerItems} kept messages, need no more room than the hints say`,
      () =>
        withDisks({ nodes, diskMib: 512, release: refusedRelease, env: longTimeouts }, async (cluster, disks) => {
          for (const id of cluster.ids) await disks.fill(id, 250 * mib);
          cluster.start();
          await cluster.ready();
          const receipts = await fillFolders(cluster, ledgerItems);
          await cluster.stop();
          for (const node of cluster.nodes) node.release = undefined;
          cluster.start();
          await untilTrue('the disk to be reported', () => saysFull(cluster, 1));
          const addRoom = (bytes: number) => Promise.all(cluster.ids.map((id) => disks.free(id, bytes)));
          await followHints(terminalAt(cluster), { addRoom });
          assert.ok(await writeGarbage(cluster.node(1), 20), 'writes have not resumed');
          await withClient(cluster.nodes, async (log) => {
            const application = new Application(log);
            application.receipts = receipts;
            void application.work(['orders']);
            await checkKept(log, receipts);
            await application.checkWork();
          });
        }),
    );

WayOut('nodes of the last release read the streams that a new leader has copied in part, and trim them again', () =>
  withRunningCluster({ release: lastRelease, env: longTimeouts }, (cluster) =>
    withClient(cluster.nodes, async (log) => {
      const application = new Application(log);
      const ids: number[] = [];
      for (let round = 0; round < 40; round++) {
        for (let i = 0; i < 6; i++) await application.write('ledgers', 50_000);
        await writeGarbage(cluster.node(3), 5);
        ids.push((await log.append('a place to trim')).id);
      }
      const checkEachNode = async (): Promise<void> => {
        for (const node of cluster.nodes) await withClient([node], (one) => checkKept(one, application.receipts));
      };
      for (const [turn, release] of [undefined, undefined, lastRelease, undefined, lastRelease].entries()) {
        await restart(cluster, 3, release);
        await cluster.leads(3);
        await application.write('ledgers', 50_000);
        // The first trims pass only a part of each stream, and the last ones pass the earlier copies too.
        const id = turn < 3 ? ids[10 * (turn + 1)] : (await log.append('the end')).id;
        await succeeds(cluster.nodes, ['trim', `${id}`, '--yes']);
        await checkEachNode();
        await restart(cluster, 1, lastRelease);
        await checkEachNode();
      }
    }),
  ),
);

WayOut.run();
