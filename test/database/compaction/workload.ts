/** Random writes of every kind that has messages, on so few names that those are used again. No two messages are equal. */
import { plainAdd, plainEnd } from '../../../database/schema/plainJobs.ts';
import { KeyPolicy } from '../../../protocol/dedup/keyPolicy.ts';
import { compactedAfter } from '../../../protocol/formats/batch.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { append, change, create, forkOf, putGroup, remove, toGroup } from '../../support/streamWorld.ts';
import type { TwoLogs } from './twoLogs.ts';

const names = ['s/a', 's/b', 's/c', 's/d', 't/a', 't/b'];
export const timerValue = '"the value of a timer"';

export class Workload {
  /** The time of each reply, with its text, its key and its batch. */
  readonly replies: { at: number; text: string; key: string; baseIndex: number }[] = [];
  readonly #logs: TwoLogs;
  readonly #random: SeededRandom;
  #count = 0;

  constructor(logs: TwoLogs, random: SeededRandom) {
    this.#logs = logs;
    this.#random = random;
    logs.write(putGroup('g', 's/*'));
  }

  /** Commits one batch. Now and then, it also compacts, splits, trims or forgets keys. */
  step(): void {
    const logs = this.#logs;
    const random = this.#random;
    for (let left = random.chance(0.03) ? 0 : 1 + random.int(3); left > 0; left--) {
      logs.now += random.int(3);
      if (random.chance(0.3)) this.#changeJobs();
      else this.#changeStream();
    }
    logs.commit({ beginsFile: random.chance(0.2), skippedTimes: random.int(4) });
    if (random.chance(0.03)) this.#trim();
    if (random.chance(0.03)) this.#forgetKeys();
    if (random.chance(0.1)) this.#split();
    if (!random.chance(0.15)) return;
    const from = random.int(logs.compacted.files.length);
    logs.compact(from, from + 1 + random.int(2), random.pick([150, 400, 5000]));
  }

  #text(): string {
    return `"m${this.#count++}"`;
  }
  #texts(): string[] {
    return Array.from({ length: this.#random.int(4) }, () => this.#text());
  }
  #key(): string {
    return this.#random.pick(['~1~abcd:', 'session:', 'é', '']) + this.#count++;
  }

  #changeStream(): void {
    const logs = this.#logs;
    const random = this.#random;
    const name = random.pick(names);
    const key = random.chance(0.5) ? this.#key() : undefined;
    const ifMissing = { keep: random.chance(0.6) };
    const source = logs.table.named(random.pick(names));
    const choice = random.int(20);
    if (choice < 2) logs.decide([remove(name)], key);
    else if (choice < 4 && source) logs.decide([create(name, forkOf(source.name), ...this.#texts())], key);
    else if (choice < 7) this.#truncate(random.pick(logs.rows.map((row) => row.name).concat(names)));
    else if (choice < 8) logs.decide([change(name, ifMissing.keep)]);
    else if (choice < 9) logs.decide([toGroup({ kind: 'claim', group: 1, worker: 'w', max: 1 })]);
    else if (choice < 11) this.#reply();
    else {
      const timers = random.chance(0.2) ? [{ name: 't', value: timerValue, ms: 5, isDelay: true }] : [];
      const both = random.shuffle(names).slice(0, 1 + random.int(2));
      logs.decide(
        both.map((each) => append(each, { ifMissing, timers }, this.#text(), ...this.#texts())),
        key,
      );
    }
  }

  /** Cuts after the first message that is left, which may be in the middle of a write, or after the last. */
  #truncate(name: string): void {
    const logs = this.#logs;
    const { id = 0, tail = 0, count = 0, cut: old } = logs.table.named(name) ?? {};
    const [next] = old ? logs.original.read({ id, after: old.offset, tail, maxBytes: 1 }) : [];
    const cut =
      next && this.#random.chance(0.8) ? { offset: next.at + 1, count: next.earlier + 1 } : { offset: tail, count };
    logs.decide([{ head: { kind: 'truncate', name, id, cut }, messages: [] }]);
  }

  #reply(): void {
    const logs = this.#logs;
    const reply = { at: logs.at, text: this.#text(), key: this.#key(), baseIndex: logs.commitIndex + 1 };
    this.replies.push(reply);
    logs.log([{ head: { kind: 'reply' }, messages: [Buffer.from(reply.text)] }], reply.key);
  }

  /** Adds, ends or deletes several plain jobs, which the log holds as one bulk operation. */
  #changeJobs(): void {
    const logs = this.#logs;
    const random = this.#random;
    const prefix = random.pick(['jobs/q/', 'jobs/r/']);
    const some = logs.rows.filter(({ name }) => name.startsWith(prefix) && random.chance(0.4));
    const waiting = some.filter(({ count, cut }) => count === 1 && cut.count === 0);
    const message = (): Buffer[] => [Buffer.from(this.#text())];
    const keep = { keepSeconds: 60, keepStreams: null };
    const time = logs.now;
    if (waiting.length > 0 && random.chance(0.5))
      logs.log(waiting.map(({ name, id }) => ({ head: plainEnd(name, id, time, 'done', keep), messages: message() })));
    else if (some.length > 1)
      logs.log(some.map(({ id }) => ({ head: { kind: 'delete', id, removed: [id], time }, messages: [] })));
    else {
      const free = [...'abcdefghij'].map((key) => prefix + key).filter((name) => !logs.table.named(name));
      const steps = free.map((name, i) => ({ head: plainAdd(name, logs.at + 2 * i, time), messages: message() }));
      if (steps.length > 0) logs.log(steps, this.#key());
    }
  }

  /** A trim may be given up after its copies. Otherwise the start may lie inside a compacted batch, which a new node gets split. */
  #trim(): void {
    const logs = this.#logs;
    const random = this.#random;
    const batches = logs.original.batches.filter(({ baseIndex }) => baseIndex > logs.start.index);
    const first = batches[random.int(batches.length / 3)];
    if (!first) return;
    logs.copyFor(first.baseLamport);
    if (random.chance(0.3)) return;
    logs.start = { index: first.baseIndex, lamport: first.baseLamport };
    for (const log of [logs.original, logs.compacted]) {
      log.files = log.files.filter((file) => file.batches.at(-1)!.endIndex >= first.baseIndex);
      if (random.chance(0.5)) continue;
      const [oldest, ...rest] = log.files[0]!.batches.filter(({ endIndex }) => endIndex >= first.baseIndex);
      log.replace(0, 1, [compactedAfter(oldest!, first.baseIndex - 1), ...rest]);
    }
  }

  /** A follower keeps the originals that it has, and stores the rest of a compacted batch (R136). */
  #split(): void {
    const { original, compacted } = this.#logs;
    const at = this.#random.int(compacted.files.length);
    const batches = compacted.files[at]!.batches.flatMap((batch) => {
      const own = original.batches.filter(({ baseIndex }) => baseIndex >= batch.baseIndex);
      const first = own.filter(({ endIndex }) => endIndex < batch.endIndex).slice(0, 1 + this.#random.int(3));
      const canSplit = first[0]?.baseIndex === batch.baseIndex;
      return canSplit ? [...first, compactedAfter(batch, first.at(-1)!.endIndex)] : [batch];
    });
    compacted.replace(at, at + 1, batches);
  }

  #forgetKeys(): void {
    const logs = this.#logs;
    const { all, shortLived } = logs.keys.floors;
    const raised = ({ index }: typeof all, share: number): typeof all => ({
      index: index + this.#random.int(share * (logs.commitIndex - index)),
      lamport: 1,
    });
    logs.keys = new KeyPolicy({ all: raised(all, 0.3), shortLived: raised(shortLived, 1) });
  }
}
