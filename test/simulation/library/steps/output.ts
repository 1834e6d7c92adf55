/** Lets tries emit numbered values, follows the output of their jobs through the committed log, and compares followers with that. */
import { isDeepStrictEqual } from 'node:util';
import { LogError } from '../../../../client/common/errors.ts';
import { offsetText } from '../../../../database/schema/envelopes.ts';
import type { LoggedWrite } from '../../../../database/table/committed.ts';
import type { AppProcess } from '../machine.ts';
import type { Journal } from '../promises.ts';
import type { Job } from './ledger.ts';

/** A try numbers its values from 0. */
interface Value {
  readonly serial: number;
  readonly number: number;
  /** The try had timed out when it emitted this. */
  readonly isLate: boolean;
}

interface Entry {
  readonly offset: string;
  readonly path: readonly string[];
  readonly output?: Value;
}

interface StepMessage {
  readonly step?: string;
  readonly result?: Value;
  readonly error?: { readonly message: string };
}

/** One stream of output. */
interface Feed {
  readonly entries: Entry[];
  /** The values that no reset has voided. */
  standing: Entry[];
  isDeleted: boolean;
}

const valuesAt = ({ standing }: Feed, path: readonly string[]): Value[] =>
  standing.filter((entry) => isDeepStrictEqual(entry.path, path)).map(({ output }) => output as Value);

export class Outputs {
  readonly #journal: Journal;
  /** By the names of their jobs' records, and by their own ids. */
  readonly #feeds = new Map<string | number, Feed>();
  /** How many values each try has emitted. */
  readonly #counts = new Map<unknown, number>();

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  /** Returns a function that emits up to three values of this try. So some tries emit none. */
  emitterOf({ random }: AppProcess, serial: number, emit: (value: unknown) => void): (isLate?: boolean) => void {
    this.#counts.set(serial, 0);
    return (isLate = false) => {
      for (let left = random.pick([0, 0, 1, 3]); left > 0; left--) {
        const number = this.#counts.get(serial) as number;
        this.#counts.set(serial, number + 1);
        emit({ serial, number, isLate } satisfies Value);
      }
    };
  }

  /** Call it for each committed write. */
  wrote({ steps, firstAt }: LoggedWrite): void {
    let at = firstAt;
    for (const { head, messages } of steps) {
      const feed = head.kind === 'delete' && this.#feeds.get(head.id);
      if (feed) feed.isDeleted = true;
      if (head.kind === 'append' && /^jobs\/\w+\/((output|steps)\/)?[^/]+$/.test(head.name))
        for (const [i, message] of messages.entries())
          this.#appended(head.name, head.id, offsetText(at + 1 + i), JSON.parse(`${message}`));
      at += 1 + messages.length;
    }
  }

  #feedOf(record: string): Feed {
    const known = this.#feeds.get(record);
    const feed = known && !known.isDeleted ? known : { entries: [], standing: [], isDeleted: false };
    this.#feeds.set(record, feed);
    return feed;
  }

  #appended(name: string, id: number, offset: string, message: Entry & StepMessage): void {
    const record = name.replace(/\/(output|steps)\//, '/');
    if (message.step && message.error) return this.#checkFailure(record, message.step, message.error.message);
    if (!name.includes('/output/')) return this.#checkOutcome(record, message.step, message.result?.serial);
    const journal = this.#journal;
    const feed = this.#feedOf(record);
    const entry = { ...message, offset };
    const { path, output } = entry;
    this.#feeds.set(id, feed);
    feed.entries.push(entry);
    journal.tell(`${name} has ${JSON.stringify(message)}`);
    if (!output) {
      feed.standing = feed.standing.filter((each) => !path.every((step, i) => each.path[i] === step));
      journal.counts.outputResets++;
      return;
    }
    const earlier = valuesAt(feed, path);
    if (output.isLate || output.number !== earlier.length || earlier.some(({ serial }) => serial !== output.serial))
      journal.report('L70', `${name} has ${JSON.stringify(message)} after ${JSON.stringify(earlier)}`);
    feed.standing.push(entry);
    journal.counts[path.length > 1 ? 'outputRelayed' : 'outputValues']++;
  }

  /** When a failure is stored, no value of its step may stand. As for a result, this leaves out the tries of an old library. */
  #checkFailure(record: string, step: string, error: string): void {
    if (!this.#counts.has(Number(/^failure (\d+)$/.exec(error)?.[1]))) return;
    const values = valuesAt(this.#feedOf(record), [step]);
    if (values.length > 0)
      this.#journal.report('L70', `${record} goes on without ${step}, but ${JSON.stringify(values)} stand`);
  }

  /** When a result is stored, all values of its try must stand, and no others. */
  #checkOutcome(record: string, step: string | undefined, serial: number | undefined): void {
    const count = this.#counts.get(serial);
    if (count === undefined) return;
    const values = valuesAt(this.#feedOf(record), step === undefined ? [] : [step]);
    if (values.length !== count || values.some((value) => value.serial !== serial))
      this.#journal.report(
        'L70',
        `try ${serial} of ${record} has ${count} values, but ${JSON.stringify(values)} stand`,
      );
  }

  /** Follows a job for a while. It often stops, and goes on after the last offset that it has. */
  async follow({ log, host, random }: AppProcess, job: Job): Promise<void> {
    const journal = this.#journal;
    const feed = this.#feedOf(job.record);
    let count = 0;
    for (let rounds = 0; rounds < 10 && !job.isDeleted; rounds++) {
      const stop = new AbortController();
      const cancelTimer = host.setTimer(random.between(0, 1000), () => stop.abort());
      const countAtStart = feed.entries.length;
      const options = { after: feed.entries[count - 1]?.offset, signal: stop.signal };
      try {
        for await (const event of log.queue(job.queue).job(job.id).follow(options)) {
          if (feed.isDeleted || job.isDeleted) return;
          if (event.type === 'end') {
            if (count < countAtStart) journal.report('L71', `a follower of ${job.record} has ended too early`);
            journal.counts.outputEnds++;
            return;
          }
          const { offset, path: [step, ...substeps] = [], output: value } = feed.entries[count++] ?? {};
          const expected = { offset, type: value ? 'output' : 'reset', step, value };
          const json = JSON.stringify({ ...expected, ...(substeps.length > 0 && { substeps }) });
          if (!isDeepStrictEqual(event, JSON.parse(json)))
            return journal.report('L71', `a follower of ${job.record} got ${JSON.stringify(event)}, not ${json}`);
          journal.counts.outputFollowed++;
          if (random.chance(0.2)) break;
        }
      } catch (error) {
        if (!(error instanceof LogError)) throw error;
        if (error.code === 'JOB_NOT_FOUND') return;
        if (error.code !== 'ABORTED') journal.report('L71', `a follower of ${job.record} fails: ${error.message}`);
      } finally {
        cancelTimer();
      }
    }
  }
}
