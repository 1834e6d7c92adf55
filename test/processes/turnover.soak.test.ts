/** An application writes twenty times the size of its disks under a size limit, while backups are taken. TURNOVER_NODES sets the cluster's size. */
import { mkdtemp, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { runProcess } from '../command/running.ts';
import { allowed } from '../support/needs.ts';
import { urlsOf } from '../support/operator.ts';
import {
  longTimeouts,
  pause,
  printNote,
  type RealCluster,
  untilTrue,
  withRunningCluster,
} from '../support/realCluster.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { Application, checkKept, garbageKinds, keptKinds, type Receipts } from '../support/space/application.ts';
import { setLimit } from '../support/space/operator.ts';
import { terminalAt } from '../support/space/realTerminal.ts';
import { type Disks, reasonAgainstDisks, withDisks } from '../torture/root/disks.ts';

const Turnover = suite('an application on small disks');
const OnDisks = allowed(reasonAgainstDisks()) ? Turnover : Turnover.skip;
const nodeCount = Number(process.env.TURNOVER_NODES ?? 3);
const mib = 2 ** 20;
const diskMib = 160;
const limitMib = 48;
const totalBytes = 20 * diskMib * mib;
/** A backup must be able to read faster than this. */
const bytesPerSecond = 10 * mib;
const writers = 4;
const backupGapMs = 30_000;

interface Sample {
  readonly diskMib: number;
  readonly memoryMib: number;
}

async function sampleOf(cluster: RealCluster, disks: Disks): Promise<Sample> {
  const spaces = await Promise.all(cluster.ids.map((id) => statfs(disks.folder(id))));
  return {
    diskMib: Math.round(Math.max(...spaces.map(({ blocks, bfree, bsize }) => (blocks - bfree) * bsize)) / mib),
    memoryMib: Math.round(Math.max(...cluster.nodes.map((node) => node.rssMib()))),
  };
}

/** The command gets a process of its own, so that it does not hold up the application. */
async function succeeds({ nodes }: RealCluster, ...words: readonly string[]): Promise<void> {
  const { code, out, err } = await runProcess(urlsOf(nodes), words);
  assert.is(code, 0, `${words.join(' ')}: ${out}${err}`);
}

/** Takes a backup, and checks that a cluster restored from it has these items and the schedule. */
async function checkBackup(cluster: RealCluster, receipts: Receipts): Promise<void> {
  const folder = await mkdtemp(join(cluster.folder, 'backup-'));
  const file = join(folder, 'messages.ndjson');
  await succeeds(cluster, 'backup', file);
  await withRunningCluster({ nodes: 1, env: longTimeouts }, async (restored) => {
    await succeeds(restored, 'restore', file);
    const log = connect(urlsOf(restored.nodes));
    try {
      await checkKept(log, receipts);
      assert.ok(await log.queue('reports').unschedule('often'), 'the schedule is lost');
    } finally {
      await log.close();
    }
  });
  await rm(folder, { recursive: true });
}

OnDisks('levels off in disk and memory, and every backup restores', () =>
  withDisks({ nodes: nodeCount, diskMib, env: longTimeouts }, async (cluster, disks) => {
    cluster.start();
    await cluster.ready();
    await cluster.leads(nodeCount);
    const log = connect(urlsOf(cluster.nodes), { timeoutMs: 60_000 });
    const application = new Application(log);
    const random = new SeededRandom('turnover');
    const samples: Sample[] = [];
    let written = 0;
    let reports = 0;
    let backups = 0;
    let hasEnded = false;
    const repeat = async (step: () => Promise<unknown>): Promise<void> => {
      while (!hasEnded && written < totalBytes) await step();
    };
    const write = async (): Promise<void> => {
      const kind = random.chance(0.4) ? 'messages' : random.pick(random.chance(0.03) ? keptKinds : garbageKinds);
      const maxBytes = kind === 'messages' ? 1_000_000 : 20_000;
      const beganAt = performance.now();
      const bytes = await application.write(kind, Math.round(random.between(maxBytes / 2, maxBytes)));
      written += bytes;
      await pause(beganAt + (1000 * writers * bytes) / bytesPerSecond - performance.now());
    };
    const backUp = async (): Promise<void> => {
      await pause(backupGapMs);
      await checkBackup(cluster, structuredClone(application.receipts));
      printNote(
        `backup ${++backups} restores; ${Math.round(written / mib)} MiB written, ${JSON.stringify(samples.at(-1))}`,
      );
    };
    const measure = async (): Promise<void> => {
      samples.push(await sampleOf(cluster, disks));
      await pause(500);
    };
    try {
      for (const kind of keptKinds) await application.write(kind, 100);
      await setLimit(terminalAt(cluster), limitMib * mib);
      const queue = log.queue('reports', { keepFinished: { count: 10 } });
      await queue.schedule('often', null, { everyMs: 1_000 });
      await Promise.race([
        queue.work(() => ++reports).done,
        application.work([...keptKinds, ...garbageKinds]),
        Promise.all([...Array.from({ length: writers }, () => write), backUp, measure].map(repeat)),
      ]);
      const reportsBefore = reports;
      await checkKept(log, application.receipts);
      await application.checkWork();
      await untilTrue('the schedule to run again', () => reports > reportsBefore);
    } finally {
      hasEnded = true;
      await log.close();
    }

    const wasFull = cluster.nodes.some((node) => node.logLines().some(({ event }) => event === 'disk_full'));
    assert.not(wasFull, 'a disk was full');
    for (const name of ['diskMib', 'memoryMib'] as const) {
      const peakOf = (from: number, to: number): number =>
        Math.max(...samples.slice(from * samples.length, to * samples.length).map((sample) => sample[name]));
      printNote(`the peak of ${name} in each quarter: ${[0, 0.25, 0.5, 0.75].map((at) => peakOf(at, at + 0.25))}`);
      assert.ok(peakOf(0.75, 1) < 1.15 * peakOf(0.25, 0.75), `${name} keeps growing`);
    }
  }),
);

Turnover.run();
