/**
 * Gives compaction work during a torture run. Each write has one small message that stays and one large stream that is soon deleted,
 * so every rewrite must separate the two.
 */
import { connect, type Log, LogError } from '../../../client/node.ts';
import type { Violation } from '../../history/history.ts';
import { call } from '../../support/httpCall.ts';
import { now, type Target } from '../../support/loadClient.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { pause, until } from '../../support/waiting.ts';
import type { SharedClientState } from '../clients.ts';
import { isTrouble, usualMs } from '../libraryUser.ts';
import { urlsOf } from './calls.ts';

const filler = 'x'.repeat(200_000);
const restMs = 60;
/**
 * The horizon moves only after two gaps between checkpoints, which is over 128 MiB. On a busy machine each write takes long, so it
 * gets a filler for each such period that the previous one took.
 */
const fillers = { everyMs: 100, max: 10 };
/** A stream is deleted after up to this many later writes, so that its deletion is often in another file. */
const maxOpenStreams = 30;
/** Only the first of them is kept, so that trims copy one and leave the other to the archive. */
const lastingStreams = ['churn/lasting/0', 'churn/lasting/1'] as const;

export interface ChurnHistory {
  /** The numbers of the acknowledged writes, and of the streams whose deletion was acknowledged. */
  readonly written: readonly number[];
  readonly deleted: readonly number[];
}
export interface ChurnFindings {
  /** The numbers in each lasting stream, in its order. */
  readonly lasting: readonly (readonly number[])[];
  /** The deleted streams that can be read. */
  readonly revived: readonly number[];
}

const passing = (number: number): string => `churn/passing/${number}`;

/** T21. A write without an answer may have happened at any later time, so only acknowledged ones have an order. */
export function judgeChurn(node: number, { written }: ChurnHistory, { lasting, revived }: ChurnFindings): Violation[] {
  const acknowledged = new Set(written);
  const faults = lasting.flatMap((numbers, i) => {
    const expected = written.filter((number) => number % lasting.length === i);
    const found = numbers.filter((number) => acknowledged.has(number));
    if (found.join() === expected.join()) return [];
    return `${lastingStreams[i]} has ${found.length} acknowledged messages, which are not the ${expected.length} that were written in order`;
  });
  if (revived.length > 0) faults.push(`deleted streams are back: ${revived.slice(0, 5).map(passing).join(', ')}`);
  return faults.map((fault) => ({ invariant: 'T21', words: `at node ${node}, ${fault}` }));
}

/** Returns undefined if the node cannot say. */
async function existsAt({ port }: Target, stream: string): Promise<boolean | undefined> {
  const { status } = await call(port, `/v1/stream/${stream}`, { method: 'HEAD' });
  return status === 200 || status === 404 ? status === 200 : undefined;
}

export class Churn {
  readonly history = { written: [] as number[], deleted: [] as number[] };
  readonly #crowd: SharedClientState;
  readonly #random: SeededRandom;

  constructor(crowd: SharedClientState, random: SeededRandom) {
    this.#crowd = crowd;
    this.#random = random;
  }

  async run(): Promise<void> {
    const log = connect(urlsOf(this.#random.shuffle(this.#crowd.targets)), { timeoutMs: usualMs });
    const open: number[] = [];
    let wroteAt = now();
    for (let number = 0; !this.#crowd.stopping; number++) {
      const count = Math.min(fillers.max, 1 + Math.floor((now() - wroteAt) / fillers.everyMs));
      wroteAt = now();
      if (await this.#write(log, number, count)) open.push(number);
      if (open.length > this.#random.int(maxOpenStreams)) {
        const [doomed] = open.splice(this.#random.int(open.length), 1) as [number];
        if (await this.#succeeds(log.stream(passing(doomed)).delete())) this.history.deleted.push(doomed);
      }
      await pause(restMs);
    }
    await log.close();
  }

  /** Checks what one node serves after the run. */
  async judgeAt(target: Target): Promise<Violation[]> {
    const log = connect(urlsOf([target]));
    const lasting: number[][] = [];
    const revived: number[] = [];
    try {
      for (const name of lastingStreams) {
        const numbers: number[] = [];
        for await (const { value } of log.stream<number>(name).read()) numbers.push(value);
        lasting.push(numbers);
      }
    } finally {
      await log.close();
    }
    for (const number of this.history.deleted) {
      const name = passing(number);
      if (await until(`node ${target.id} to look up ${name}`, () => existsAt(target, name))) revived.push(number);
    }
    return judgeChurn(target.id, this.history, { lasting, revived });
  }

  async #write(log: Log<string>, number: number, fillerCount: number): Promise<boolean> {
    const isKept = number % 2 === 0;
    const stays = { stream: lastingStreams[isKept ? 0 : 1], values: [number], ...(isKept && { keep: true }) };
    const passes = { stream: passing(number), values: Array<string>(fillerCount).fill(filler) };
    const isDone = await this.#succeeds(log.appendAll([stays, passes]));
    if (isDone) this.history.written.push(number);
    return isDone;
  }

  async #succeeds(attempt: Promise<unknown>): Promise<boolean> {
    try {
      await attempt;
      return true;
    } catch (error) {
      if (error instanceof LogError && isTrouble(error.code)) return false;
      throw error;
    }
  }
}
