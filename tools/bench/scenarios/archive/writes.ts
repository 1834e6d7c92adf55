/**
 * Loads a cluster with an archive and one without in turns, alone and while a client reads history from the leader at full speed.
 *
 * Uploads follow the writes by up to one period, so turns are longer here than in other scenarios. Each begins with a period that
 * is not counted, in which the previous turn's uploads end and its own begin.
 */
import { archiveSizes } from '../../../../protocol/archive/sizes.ts';
import type { RealNode } from '../../../harness/realNode.ts';
import { median } from '../../engine/book.ts';
import { LoadProcess } from '../../engine/load.ts';
import type { VerdictBuilder } from '../../engine/own.ts';
import { inTurns, pause, perSecond, type Stage, textBytes, words } from '../../engine/stage.ts';
import { cpuMs } from '../../engine/usage.ts';
import { type OwnRunning, ours, startOurs } from '../../systems/ours.ts';
import { archivedOf, batchedWrites, fill, type NamedLoad, readMessages, rowOf, singleWrites, trim } from './setup.ts';

const leastPart = 0.9;
const messagesPerRead = 20_000;

/** Reads the history round and round. It continues where it stopped, so the node's cache does not help. */
class Reader {
  readonly #node: RealNode;
  readonly #lastId: number;
  #after = 0;
  messages = 0;

  constructor(node: RealNode, lastId: number) {
    this.#node = node;
    this.#lastId = lastId;
  }

  async readUntil(end: Promise<unknown>): Promise<void> {
    let isOver = false;
    const stop = (): boolean => (isOver = true);
    end.then(stop, stop);
    while (!isOver) {
      const count = Math.min(messagesPerRead, this.#lastId - this.#after);
      await readMessages(this.#node, this.#after, count);
      this.#after = (this.#after + count) % this.#lastId;
      this.messages += count;
    }
  }
}

interface Side {
  readonly name: string;
  readonly running: OwnRunning;
  readonly reader?: Reader;
}
interface Sample {
  readonly rate: number;
  /** The CPU time of all nodes for each message, without that of the S3 server. */
  readonly cpuUs: number;
  readonly readRate: number;
}

async function sampleOf({ running, reader }: Side, load: LoadProcess, ms: number): Promise<Sample> {
  const cpu = (): number => running.processes().reduce((sum, { pid }) => sum + cpuMs(pid), 0);
  const measure = async (): Promise<Sample> => {
    await pause(ms);
    await load.mark();
    const [cpuBefore, readBefore] = [cpu(), reader?.messages ?? 0];
    await pause(ms);
    const seen = await load.look();
    const cpuUs = (1000 * (cpu() - cpuBefore)) / Math.max(1, seen.acknowledged);
    return { rate: perSecond(seen), cpuUs, readRate: (1000 * ((reader?.messages ?? 0) - readBefore)) / seen.ms };
  };
  process.kill(load.pid, 'SIGCONT');
  const turn = measure().finally(() => process.kill(load.pid, 'SIGSTOP'));
  return (await Promise.all([turn, reader?.readUntil(turn)]))[0];
}

async function samplesOf(stage: Stage, load: NamedLoad, sides: readonly Side[]): Promise<Sample[][]> {
  const { wanted, book, system, say } = stage;
  const turnMs = Math.min(archiveSizes.deltaEveryMs, 1000 * wanted.seconds);
  const writers = new Map<OwnRunning, LoadProcess>();
  try {
    for (const running of new Set(sides.map((side) => side.running))) {
      const job = { ...load, at: [(await running.endpoints()).leader], bytes: textBytes, patienceMs: 120_000 };
      writers.set(running, await LoadProcess.start(ours.name, load.way, job));
      await sampleOf({ name: 'warm-up', running }, writers.get(running)!, wanted.warmMs / 2);
    }
    const all = await inTurns(sides, wanted.runs + 1, (side) => sampleOf(side, writers.get(side.running)!, turnMs));
    for (const [i, { name, reader }] of sides.entries()) {
      const [title, turns = []] = [`${load.name}, ${name}`, all[i]];
      for (const { rate, cpuUs, readRate } of turns) {
        book.add(rowOf(title, 'messages/s', 'high'), system.name, rate);
        book.add(rowOf(`${title}: the nodes' CPU time per write`, 'µs', 'low'), system.name, cpuUs);
        if (reader) book.add(rowOf(`${title}: messages read`, 'messages/s', 'high'), system.name, readRate);
      }
      say(`    ${title}: ${words(median(turns.map(({ rate }) => rate)))}/s`);
    }
    return all;
  } finally {
    for (const writer of writers.values()) await writer.end();
  }
}

function compare(own: readonly Sample[] = [], others: readonly Sample[] = []): { part: number; text: string } {
  const ratioOf = (key: keyof Sample): number => median(own.map((turn, pair) => turn[key] / others[pair]![key]));
  const part = ratioOf('rate');
  return {
    part,
    text: `${part.toFixed(2)} of the writes and ${ratioOf('cpuUs').toFixed(2)} of the CPU time per write`,
  };
}

export async function measureWrites(stage: Stage, judge: VerdictBuilder): Promise<void> {
  const archived = archivedOf(stage);
  const plain = await startOurs(stage.folder);
  const look = (what: string, { part, text }: ReturnType<typeof compare>): void =>
    judge.aim(
      what,
      part,
      { least: leastPart },
      `${what}: ${text} without an archive, target ${leastPart} of the writes`,
    );
  try {
    const lastIds = [await fill(plain, stage, textBytes), await fill(archived, stage, textBytes)] as const;
    await trim(archived, lastIds[1]);
    const alone = [
      { name: 'no archive', running: plain },
      { name: 'uploads', running: archived },
    ];
    const [without, uploads, archiveReads, diskReads] = await samplesOf(stage, singleWrites, [
      ...alone,
      { name: 'archive reads', running: archived, reader: new Reader(await archived.cluster.leader(), lastIds[1]) },
      { name: 'disk reads', running: plain, reader: new Reader(await plain.cluster.leader(), lastIds[0]) },
    ]);
    look(`${singleWrites.name} during uploads`, compare(uploads, without));
    look(`${singleWrites.name} during archive reads`, compare(archiveReads, without));
    judge.tell(`that is ${compare(archiveReads, diskReads).text} while the same client reads from the disk`);
    const [batchesWithout, batches] = await samplesOf(stage, batchedWrites, alone);
    look(`${batchedWrites.name} during uploads`, compare(batches, batchesWithout));
  } finally {
    await plain.stop();
  }
}
