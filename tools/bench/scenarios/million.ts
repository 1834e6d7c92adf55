/** Measures what a large log costs. Systems are measured one after another, each on a fresh cluster. */
import { rowMaker } from '../engine/book.ts';
import type { LoadStats } from '../engine/engine.ts';
import { LoadProcess } from '../engine/load.ts';
import { pause, type Scenario, textBytes, times, words } from '../engine/stage.ts';
import { bytesIn, residentMiB } from '../engine/usage.ts';
import { peakLoads, type Running, type System } from '../systems/systems.ts';

const short = (count: number): string =>
  count % 1_000_000 === 0 ? `${count / 1_000_000} M` : count % 1_000 === 0 ? `${count / 1_000},000` : `${count}`;

/** Writes `count` messages, in batches if the system has them. */
export async function writeMillion(system: System, running: Running, count: number): Promise<LoadStats> {
  const { leader } = await running.endpoints();
  const tries = peakLoads(system, textBytes);
  const { way, load } = tries.find((each) => each.load.batch > 1) ?? tries[0]!;
  const writer = await LoadProcess.start(system.name, way, {
    ...load,
    at: [leader],
    bytes: textBytes,
    messages: count,
  });
  return writer.finished().finally(() => writer.end());
}

export const million: Scenario = {
  name: 'million',
  words: 'a million messages of 100 B: memory, disk, reading the whole log, restarting',
  run: async ({ system, running, book, wanted, say }) => {
    const count = wanted.messages ?? wanted.million;
    const row = rowMaker('million');
    const { leader } = await running.endpoints();
    const before = await Promise.all(running.folders.map(bytesIn));
    const written = await writeMillion(system, running, count);
    say(`    ${short(count)} messages in ${(written.ms / 1000).toFixed(1)} s`);
    await pause(2_000);
    for (const { pid } of running.processes())
      book.add(
        row('memory', `resident memory of a node after ${short(count)} messages`, 'MiB'),
        system.name,
        residentMiB(pid),
      );
    const after = await Promise.all(running.folders.map(bytesIn));
    for (const [i, bytes] of after.entries())
      book.add(
        row('disk', 'disk use per 100 B message on one node', 'bytes'),
        system.name,
        (bytes - before[i]!) / count,
      );
    say(
      `    memory ${running
        .processes()
        .map(({ pid }) => residentMiB(pid).toFixed(0))
        .join(', ')} MiB`,
    );
    if (system.readAll) {
      const warmer = new LoadProcess();
      await warmer.read(system.name, leader).finally(() => warmer.end());
      for (const _ of times(wanted.runs)) {
        const reader = new LoadProcess();
        const { messages, ms } = await reader.read(system.name, leader).finally(() => reader.end());
        if (messages < count) throw new Error(`reading the whole log returned ${messages} of ${count} messages`);
        book.add(
          row('read', 'catch-up read of the whole log', 'messages/s', 'high'),
          system.name,
          (messages * 1000) / ms,
        );
        say(`    read ${words((messages * 1000) / ms)}/s`);
      }
    }
    if (running.reopen) {
      for (const _ of times(wanted.runs)) {
        const ms = await running.reopen();
        book.add(
          row('restart', `restart of all nodes with ${short(count)} messages: time to the first write`, 'ms'),
          system.name,
          ms,
        );
        say(`    restarted in ${words(ms)} ms`);
      }
    }
  },
};
