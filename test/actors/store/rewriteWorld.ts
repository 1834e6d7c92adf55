/** A log of streams on a disk that can crash, with the real table to judge it. It remembers what every read must return. */
import * as assert from 'uvu/assert';
import type { Disk, FailpointName } from '../../../actors/ports.ts';
import { Scrubber } from '../../../actors/store/scrubber.ts';
import type { FullFile } from '../../../actors/store/segments/fullFiles.ts';
import type { RewriteOutcome, RewritePace } from '../../../actors/store/segments/rewriting.ts';
import { segmentsAmong } from '../../../actors/store/segments/segmentFiles.ts';
import {
  type LogItem,
  type Recovered,
  type RecoverOutcome,
  SegmentedLog,
  type WriteOutcome,
} from '../../../actors/store/segments/segments.ts';
import { Compaction } from '../../../database/compaction/compaction.ts';
import { operationCodec } from '../../../database/schema/operations.ts';
import { KeyPolicy } from '../../../protocol/dedup/keyPolicy.ts';
import { KeyTable } from '../../../protocol/dedup/keyTable.ts';
import { epochOf, type Index, type Position, start } from '../../../protocol/epoch.ts';
import { type Batch, encodeBatch } from '../../../protocol/formats/batch.ts';
import { encodeWrite, streamsMark } from '../../../protocol/formats/write.ts';
import { run } from '../../../protocol/task.ts';
import { aDiskWorld, call, readAll } from '../../support/logWorld.ts';
import { append, create, remove, StreamWorld } from '../../support/streamWorld.ts';

const sizes = { segmentBytes: 4096, cacheBytes: 1024, recentStreamBytes: 16 * 1024, stamp: 7 };

export interface RewriteOptions {
  readonly at?: Partial<Record<FailpointName, () => void>>;
  readonly mayExchange?: () => boolean;
}

export class RewriteWorld {
  readonly clock;
  readonly random;
  readonly platter;
  /** What a leader would have, which never compacts. */
  readonly items: LogItem[] = [];
  /** The errors that the scrubber has logged. */
  readonly errors: string[] = [];
  log!: SegmentedLog;
  recovered!: Recovered;
  /** The segments that the last start has read in full. */
  segmentsRead: number[] = [];
  wrap = (disk: Disk): Disk => disk;
  readonly #streams = new StreamWorld();
  /** The messages of each stream that stays, and the index of each one's batch. */
  readonly #kept = new Map<string, { readonly index: Index; readonly text: string }[]>();
  #round = 1;

  constructor(seed: number | string = 1) {
    ({ clock: this.clock, random: this.random, platter: this.platter } = aDiskWorld(seed));
    this.start();
  }

  get end(): Position {
    return this.items.at(-1)?.batch.end ?? start;
  }
  get segments(): number[] {
    return segmentsAmong(this.platter.names);
  }
  get files(): FullFile[] {
    return this.log.fullFilesBefore(Number.POSITIVE_INFINITY);
  }

  start(): Recovered['verdict']['kind'] {
    this.log = new SegmentedLog(this.wrap(this.platter.restart()), sizes);
    this.segmentsRead = [];
    const onSegment = (segment: number): void => void this.segmentsRead.push(segment);
    // The table comes from a checkpoint at the very end.
    const onTable = (): Index => Number.POSITIVE_INFINITY;
    const outcome = call<RecoverOutcome>(this.clock, (done) => this.log.recover({ onSegment, onTable }, done));
    if (outcome.kind === 'failed') throw new Error(outcome.error.message);
    this.recovered = outcome;
    return outcome.verdict.kind;
  }

  startScrubber(): Scrubber {
    const keys = new KeyTable({ volumes: 3, marks: 40, lastMs: 1 });
    return new Scrubber(this.log, keys, this.clock, { write: (_level, _event, text) => this.errors.push(text) });
  }
  scrub(): void {
    const scrubber = this.startScrubber();
    this.clock.advance(5000);
    scrubber.stop();
  }

  // ------------------------------------------------------------------------------------------------------ writing

  /** Decides one message that stays, and a stream that comes and goes. */
  decide(): LogItem[] {
    const from = this.items.length;
    const name = `kept-${from === 0 ? 0 : this.random.int(4)}`;
    const text = `message ${from}`;
    const messages = this.#kept.get(name) ?? [];
    this.#add(messages.length > 0 ? append(name, {}, text) : create(name, {}, text));
    this.#kept.set(name, [...messages, { index: this.end.index, text }]);
    this.#add(create('job', {}, 'x'.repeat(400)));
    this.#add(remove('job'));
    return this.items.slice(from);
  }
  #add(request: Parameters<StreamWorld['write']>[0]): void {
    assert.is(this.#streams.write(request), 'done');
    const { at, steps } = this.#streams.log.at(-1)!;
    const contents = operationCodec.encode(steps);
    const count = contents.length;
    const tag = { origin: 1, boot: 1, n: at };
    const bytes = encodeWrite({ tag, stream: streamsMark, seen: 0, physicalSeconds: 1, contents });
    const header = { ...this.#headerAt(at), type: 'streams', count } as const;
    this.items.push({ previous: this.end, batch: encodeBatch(header, [{ bytes, tag, count }], null, 10) });
  }
  #headerAt(index: Index) {
    return { epoch: epochOf(this.#round, 1), baseIndex: index, baseLamport: index, firstId: 1 };
  }

  #expectWritten(begin: (done: (outcome: WriteOutcome) => void) => void): void {
    assert.is(call(this.clock, begin).kind, 'written');
  }
  write(items = this.decide()): void {
    this.#expectWritten((done) => this.log.write(items, items.at(-1)!.batch.endIndex, done));
  }
  writeUntil(segment: number): void {
    while (this.log.segments < segment) this.write();
  }
  /** Writes entries that the next leader replaces. With `beginsAnew`, they have replaced the whole log first (R34). */
  writeDoomed(count: number, beginsAnew = false): void {
    if (beginsAnew) this.decide();
    let previous = this.end;
    for (let i = 0; i < count; i++) {
      const batch = encodeBatch({ ...this.#headerAt(previous.index + 1), type: 'barrier', count: 1 }, []);
      const item = { previous, batch, ...(beginsAnew && i === 0 && { begins: true as const }) };
      this.#expectWritten((done) => this.log.write([item], this.end.index, done));
      previous = batch.end;
    }
    this.#round++;
  }
  /** Replaces the log with one that begins after entries that this node has never had (R34). */
  beginAnew(): void {
    this.decide();
    const [first, ...rest] = this.decide();
    this.write([{ ...first!, begins: true }, ...rest]);
  }
  trim(first: Index): void {
    this.#expectWritten((done) => this.log.drop(first, this.log.recordedCommit, done));
  }
  /** Sets the damage aside, and fetches the rest again. */
  repair(): void {
    this.#expectWritten((done) => this.log.quarantine(done));
    this.catchUp();
  }
  catchUp(): void {
    for (const item of this.items) if (item.batch.baseIndex > this.log.last.index) this.write([item]);
  }

  // ---------------------------------------------------------------------------------------------------- rewriting

  runOf(first: number, last: number): FullFile[] {
    return this.files.filter(({ segment }) => segment >= first && segment <= last);
  }
  #compact(files: readonly FullFile[]): Batch[] {
    const judge = { table: this.#streams.table, asOf: this.end.index, namedParts: null, keys: new KeyPolicy() };
    const compaction = new Compaction(200);
    const old = readAll(this.clock, this.log, files[0]!.after, 20_000);
    const wanted = old.filter(({ endIndex }) => endIndex <= files.at(-1)!.endIndex);
    return [...wanted.flatMap((batch) => compaction.add(batch, judge)), ...compaction.finish()];
  }
  /** The list gets the outcome. */
  beginRewrite(files: readonly FullFile[], { at = {}, mayExchange = () => true }: RewriteOptions = {}) {
    const outcomes: RewriteOutcome[] = [];
    const { log } = this;
    const pace: RewritePace = {
      rest: (goOn) => this.clock.setTimeout(() => log === this.log && goOn(), 0.5),
      isStopped: false,
      failpoints: { reach: (name) => at[name]?.() },
      mayExchange,
    };
    run(log.rewrite(files, this.#compact(files), pace), (outcome) => outcomes.push(outcome));
    return outcomes;
  }
  outcomeOf(outcomes: readonly RewriteOutcome[]): RewriteOutcome['kind'] {
    this.runUntil(() => outcomes.length > 0);
    return outcomes[0]!.kind;
  }
  rewrite(first: number, last: number): void {
    assert.is(this.outcomeOf(this.beginRewrite(this.runOf(first, last))), 'exchanged');
  }
  runUntil(isDone: () => boolean): void {
    const deadline = this.clock.now() + 60_000;
    while (!isDone()) assert.ok(this.clock.runNext() && this.clock.now() < deadline, 'it does not end');
  }

  // ------------------------------------------------------------------------------------------------------ reading

  /** Reads one page of a stream that stays, from its nth message on, and checks it. */
  checkPage(name: string, n: number, done: () => void): void {
    const written = this.#kept.get(name)?.filter(({ index }) => index <= this.log.recordedCommit) ?? [];
    const tail = written.at(-1)?.index;
    if (tail === undefined) return void this.clock.setTimeout(done, 0.1);
    const from = n % written.length;
    const range = { id: this.#streams.row(name).id, after: written[from - 1]?.index ?? 0, tail, maxBytes: 2 ** 20 };
    this.log.streams.read(range, (outcome) => {
      if (outcome.kind !== 'chunks') throw new Error(JSON.stringify(outcome));
      const texts = outcome.chunks.flatMap(({ messages }) => messages.map(String));
      const wanted = written.slice(from);
      const stored = wanted.findIndex(({ index }) => index > this.log.beginning.index);
      // The page may have been read before a trim.
      const first = wanted.findIndex(({ text }) => text === texts[0]);
      assert.ok(stored < 0 || (first >= 0 && first <= stored), `${name} lacks ${wanted[stored]?.text}`);
      assert.equal(
        texts,
        wanted
          .slice(Math.max(first, 0), first + texts.length)
          .map(({ text }) => text)
          .slice(0, texts.length),
      );
      this.clock.setTimeout(done, 0.1);
    });
  }
  /** Reads a few batches after this index, and checks that they continue the log there. */
  checkBatches(after: Index, done: () => void): void {
    const { recordedCommit } = this.log;
    this.log.read(after, 6000, (outcome) => {
      if (outcome.kind === 'batches') this.#checkContinuity(after, outcome.batches, after < recordedCommit);
      else assert.ok(outcome.kind === 'gone' && after < this.log.beginning.index, JSON.stringify(outcome));
      this.clock.setTimeout(done, 0.1);
    });
  }
  #checkContinuity(after: Index, batches: readonly Batch[], hasMore: boolean): void {
    assert.ok(batches.length > 0 || !hasMore || after < this.log.beginning.index, `nothing follows ${after}`);
    for (const [i, batch] of batches.entries()) {
      if (i === 0) assert.ok(batch.baseIndex <= after + 1 && batch.endIndex > after);
      else assert.is(batch.baseIndex, batches[i - 1]!.endIndex + 1);
      if (batch.endIndex > this.log.recordedCommit) return;
      const original = this.items.find((item) => item.batch.endIndex === batch.endIndex)?.batch;
      assert.is(batch.epoch, original?.epoch);
      if (batch.type !== 'compacted') assert.is(batch.crc, original?.crc);
    }
  }
  /** Checks the whole log, and every message that stays. */
  check(): void {
    assert.equal(this.log.last, this.end);
    const after = this.log.beginning.index;
    const batches = readAll(this.clock, this.log, after);
    this.#checkContinuity(after, batches, true);
    assert.is(batches.at(-1)?.endIndex, this.end.index);
    for (const [name, messages] of this.#kept)
      for (const n of messages.keys()) call<void>(this.clock, (done) => this.checkPage(name, n, done));
    assert.equal(this.errors, []);
  }
  checkAfterRestart(): void {
    this.check();
    assert.is(this.start(), 'clean');
    this.check();
  }

  /** Keeps several readers busy until the process ends, or the returned function is called. */
  startReaders(): () => void {
    const { log, random } = this;
    let isOn = true;
    const readOn = (): void => {
      if (!isOn || log !== this.log) return;
      if (random.chance(0.5)) this.checkPage(`kept-${random.int(4)}`, random.int(1000), readOn);
      else this.checkBatches(random.pick(this.items).previous.index, readOn);
    };
    for (let i = 0; i < 6; i++) readOn();
    return () => {
      isOn = false;
    };
  }
}

/** A log whose first six segments are full. */
export function aFullLog(seed: number | string = 1): RewriteWorld {
  const world = new RewriteWorld(seed);
  world.writeUntil(7);
  return world;
}
