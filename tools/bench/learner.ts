/**
 * A fourth node joins as a learner with an empty disk, and copies a large log while clients write. This measures how much
 * throughput the clients lose and how fast the learner copies. Then the learner is killed, and must resume where it stopped.
 *
 * - Under continuous load, the learner is paused (SIGSTOP) and resumed in the order paused, copying, copying, paused, so that
 *   other work on the machine affects both states equally. The loss is the median over all such groups of four.
 * - The learner copies 1 KiB messages that were written before the load started.
 */
import { rmSync } from 'node:fs';
import { type RealNode, until } from '../../test/support/realCluster.ts';
import { median, rowMaker } from './book.ts';
import { LoadProcess } from './load.ts';
import { ours } from './ours.ts';
import { clusterOf, VerdictBuilder } from './own.ts';
import { pause, perSecond, type Scenario, type Stage, textBytes, words } from './stage.ts';
import type { Load } from './systems.ts';

const storedTextBytes = 1024;
const filling: Load = { clients: 4, window: 4, batch: 256 };
const loads: readonly { readonly id: string; readonly name: string; readonly load: Load }[] = [
  { id: 'single', name: '16 clients, one message each', load: { clients: 16, window: 1, batch: 1 } },
  { id: 'batches', name: '4 clients, requests of 64', load: { clients: 4, window: 1, batch: 64 } },
];
const fours = 12;
const windowMs = 1_000;
/** How long to wait after pausing or resuming the learner. This is longer than any pause that pacing puts into its copying. */
const settleMs = 700;
const mostLoss = 0.2;
/** The commit index on disk lags a little behind the one that the node last reported, so allow for this many messages. */
const untoldMessages = 5_000;

const copiedBy = async (node: RealNode): Promise<number> => {
  const { body } = await node.call('/metrics', { headers: { Accept: 'text/plain' } });
  return Number(/^dlog_last_message_id (\d+)$/m.exec(body.toString())?.[1] ?? 0);
};
/** Waits until the node has at least one message, even if it has only just started, and returns its last id. */
const copies = (node: RealNode): Promise<number> =>
  until('the learner to start copying', async () => (await copiedBy(node).catch(() => 0)) || undefined, 60_000);

interface Copy {
  /** For each group of four, the clients' throughput during copying as a fraction of that while the learner is paused. */
  readonly parts: readonly number[];
  readonly mibPerSecond: readonly number[];
}

/** Measures until the learner has copied the first `count` messages, for at most `fours` groups of four. */
async function copyBeside(load: LoadProcess, newcomer: RealNode, count: number): Promise<Copy> {
  const rateAfter = async (ms: number): Promise<number> => {
    await pause(ms);
    await load.mark();
    await pause(windowMs);
    return perSecond(await load.look());
  };
  const held = (): Promise<number> => {
    newcomer.signal('SIGSTOP');
    return rateAfter(settleMs);
  };
  const parts: number[] = [];
  const mibPerSecond: number[] = [];
  while (parts.length < fours) {
    const first = await held();
    newcomer.signal('SIGCONT');
    await pause(settleMs);
    const [before, beganAt] = [await copiedBy(newcomer), performance.now()];
    const copying = (await rateAfter(0)) + (await rateAfter(0));
    const [after, seconds] = [await copiedBy(newcomer), (performance.now() - beganAt) / 1000];
    const last = await held();
    newcomer.signal('SIGCONT');
    if (after >= count) break;
    parts.push(copying / (first + last));
    mibPerSecond.push(((after - before) * storedTextBytes) / 2 ** 20 / seconds);
  }
  return { parts, mibPerSecond };
}

/** Kills the learner with kill -9 and restarts it. Returns how much it had copied before and after. */
async function killedAndBack(newcomer: RealNode): Promise<{ readonly before: number; readonly after: number }> {
  const before = await copiedBy(newcomer);
  await newcomer.kill('SIGKILL');
  newcomer.start();
  return { before, after: await copies(newcomer) };
}

async function measure(stage: Stage): Promise<void> {
  const { system, running, wanted, book, say } = stage;
  const cluster = clusterOf(stage);
  const count = wanted.messages ?? wanted.million;
  const { leader } = await running.endpoints();
  const at = [leader];
  const writer = await LoadProcess.start(system.name, 'socket', {
    ...filling,
    at,
    bytes: storedTextBytes,
    messages: count,
  });
  await writer.finished().finally(() => writer.end());
  say(`    ${words(count)} messages of 1 KiB written`);

  const judge = new VerdictBuilder();
  const newcomer = await cluster.join(4);
  for (const { id, name, load } of loads) {
    const row = rowMaker('learner', `learner-${id}`, name);
    const clients = await LoadProcess.start(system.name, 'http', { ...load, at, bytes: textBytes });
    try {
      await pause(wanted.warmMs);
      newcomer.start();
      await copies(newcomer);
      const { parts, mibPerSecond } = await copyBeside(clients, newcomer, count);
      const { before, after } = await killedAndBack(newcomer);
      for (const part of parts)
        book.add(row('', ': throughput lost while a learner catches up', '%', 'low'), system.name, (1 - part) * 100);
      for (const rate of mibPerSecond) book.add(row('-copy', ': copied', 'MiB/s', 'high'), system.name, rate);
      const [loss, rate] = [1 - median(parts), median(mibPerSecond)];
      say(
        `    ${name}: ${(loss * 100).toFixed(0)} % of throughput lost while the learner copied ${rate.toFixed(1)} MiB/s`,
      );
      judge.look(
        loss < mostLoss,
        `${name} lost ${(loss * 100).toFixed(0)} % of throughput while the learner copied ${rate.toFixed(1)} MiB/s`,
      );
      judge.look(
        after >= before - untoldMessages,
        `the learner was killed at ${words(before)} messages and resumed at ${words(after)}`,
      );
    } finally {
      await clients.end();
    }
    await newcomer.kill('SIGKILL');
    rmSync(newcomer.dataDir, { recursive: true });
  }
  book.verdicts.push(judge.verdict('learner', system.name));
}

export const learner: Scenario = {
  name: 'learner',
  words: 'a learner copies a large log while clients write: how fast it copies, and how much throughput they lose',
  isLong: true,
  systems: [ours],
  run: measure,
};
