/** A cluster whose log has been compacted, and an operator who rescues a copy of one node's disk (R155). */
import * as assert from 'uvu/assert';
import type { Appended, RequestError, StreamsView } from '../../../actors/facade.ts';
import { segmentName, segmentsAmong } from '../../../actors/store/segments/segmentFiles.ts';
import { type Failure, openSurvivor, type Survivor } from '../../../actors/store/survivor.ts';
import { HttpError } from '../../../api/errors.ts';
import { cutOf } from '../../../database/reading/reading.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import { streamSizes } from '../../../database/schema/limits.ts';
import { requestCodec, type StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import { rangeBelow } from '../../../database/table/streams/streamMap.ts';
import { StreamReader } from '../../../http/streams/reader.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { decodeFrameBatch, findFrames } from '../../../protocol/formats/record.ts';
import type { Change } from '../../../protocol/membership/changes.ts';
import { run } from '../../../protocol/task.ts';
import { CrashDisk } from '../../support/crashDisk.ts';
import { Scenario } from '../../support/scenario.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';
import { diskSeenBy, SimulatedProcess } from '../../support/simulatedProcess.ts';
import { append, create, forkOf, remove } from '../../support/streamWorld.ts';
import { jobSteps, step } from '../jobs/queueWorld.ts';

const segmentBytes = 16 * 1024;
export const sizes = {
  partBytes: 1024,
  checkpointGapBytes: 24 * 1024,
  quietGarbageBytes: 16 * 1024,
  quietMs: 300,
  compactedBatchBytes: 600,
  fileOverheadBytes: 256,
  followerPatienceMs: 100,
};

export interface StoredBatch {
  readonly name: string;
  /** Where its frame begins. */
  readonly offset: number;
  readonly batch: Batch;
}

export function batchesOn(disk: CrashDisk): StoredBatch[] {
  return segmentsAmong(disk.names).flatMap((segment) => {
    const name = segmentName(segment);
    const bytes = disk.content(name);
    return [...findFrames(bytes, { segment, offset: 0 })].flatMap((frame) => {
      const batch = decodeFrameBatch(bytes, frame.offset, frame);
      return batch && typeof batch === 'object' ? [{ name, offset: frame.offset, batch }] : [];
    });
  });
}
export const corrupt = (disk: CrashDisk, { name, offset }: StoredBatch): void => disk.flip(name, offset + 80);
export const logFilesOn = (disk: CrashDisk): Map<string, Buffer> =>
  new Map(
    disk.names.filter((name) => /segment-\d{10}$/.test(name)).map((name) => [name, Buffer.from(disk.content(name))]),
  );

export class RescueStory extends Scenario {
  /** Every message that each stream has had, including inherited ones. */
  readonly history = new Map<string, string[]>();
  #rounds = 0;

  constructor(options: ClusterOptions = {}) {
    super({ voters: [1], segmentBytes, tailBytes: 4096, streamSizes: sizes, ...options });
  }

  get leader(): NodeId {
    return this.cluster.leader ?? 0;
  }
  begin(): this {
    this.cluster.start();
    this.waitFor(() => this.leader === Math.max(...this.cluster.voters), 20_000, 'nobody leads');
    this.run(200);
    return this;
  }
  answerTo<T>(ask: (settle: (answer: T) => void) => void): T {
    const answers: T[] = [];
    ask((answer) => answers.push(answer));
    this.waitFor(() => answers.length > 0, 60_000, 'a call is not answered');
    return answers[0] as T;
  }

  // ------------------------------------------------------------------------------------------------------- writing

  toStreams(...steps: Step<StreamRequest>[]): void {
    const request = { contents: requestCodec.encode(steps), timeoutMs: 5000, isStreams: true as const };
    const answer = this.answerTo<Appended | RequestError>((settle) =>
      this.cluster.ask(this.leader, 'ingress', { type: 'write.requested', request, settle }),
    );
    assert.ok(answer.kind === 'done' && answer.steps?.[0]?.head.kind !== 'refused', JSON.stringify(answer));
  }
  add(name: string, keep = false): void {
    const texts = this.history.get(name) ?? [];
    const text = `${name} ${texts.length}`;
    this.toStreams(append(name, { ifMissing: { keep } }, text));
    this.history.set(name, [...texts, text]);
  }
  /** Begins with a kept stream, its fork, and a queue. */
  open(): this {
    this.begin();
    this.add('diary', true);
    this.toStreams(create('fork', forkOf('diary')));
    this.history.set('fork', ['diary 0']);
    const keep = { keepSeconds: 3600, keepStreams: null };
    this.toStreams(step({ kind: 'putQueue', name: 'q', keep, isRestoring: null }));
    return this;
  }
  /** Each round writes to a long stream, a short one and the queue, and leaves garbage. */
  work(rounds: number, hasPlainMessages = true): this {
    for (const end = this.#rounds + rounds; this.#rounds < end; this.#rounds++) {
      const round = this.#rounds;
      this.add('diary');
      this.add(`note/${round >> 2}`);
      this.toStreams(...jobSteps(`${round}`, round));
      this.history.set(`jobs/q/${round}`, [`{"value":${round}}`, '{"state":"cancelled"}']);
      this.toStreams(create('garbage', {}, 'x'.repeat(3000)));
      this.toStreams(remove('garbage'));
      if (hasPlainMessages && round % 4 === 3) assert.is(this.written(this.leader).kind, 'done');
      this.run(50);
    }
    return this;
  }
  /** Waits until this node has compacted entries from this index on. */
  compact(at: NodeId, from = 1): this {
    const isCompacted = ({ batch }: StoredBatch): boolean =>
      batch.baseIndex >= from && batch.asOf > 0 && batch.bytes.length > 120;
    for (let waited = 0; !batchesOn(this.cluster.disk(at)).some(isCompacted); waited++) {
      assert.ok(waited < 30, this.withLogLines(`node ${at} does not compact`));
      this.run(1000);
    }
    this.run(3000);
    return this;
  }

  // ------------------------------------------------------------------------------------------------------- reading

  view(at: NodeId): StreamsView {
    const view = this.cluster.node(at).facade.streams.view();
    if (view.kind !== 'view') throw new Error(this.withLogLines(`node ${at}: ${view.detail}`));
    return view;
  }
  /** What a client can read of each stream. */
  streams(at: NodeId): Map<string, string[]> {
    const view = this.view(at);
    const all = new Map<string, string[]>();
    for (const { row } of [...view.table.streams.within(rangeBelow(''))]) {
      const reader = new StreamReader(this.cluster.node(at).facade.streams, view, row, cutOf(view.table, row));
      const texts: string[] = [];
      while (!reader.isUpToDate) {
        const reading = reader.reading();
        let next = reading.next();
        while (!next.done) {
          const range = next.value;
          const ask = (reply: (chunks: readonly StreamChunk[] | RequestError) => void): void =>
            this.cluster.readHistory(at, { type: 'stream.read', range, reply });
          const chunks = this.answerTo(ask);
          if ('kind' in chunks) throw new Error(`${row.name}: ${chunks.detail}`);
          next = reading.next(chunks);
        }
        if (next.value instanceof HttpError) throw new Error(`${row.name}: ${next.value.code}`);
        texts.push(...next.value.map(({ value }) => String(value)));
      }
      all.set(row.name, texts);
    }
    all.delete('garbage');
    return all;
  }

  /** What has gone wrong in a successor. It has not seen its log being committed, so the invariants that compare with that do not apply. */
  get troubles(): readonly unknown[] {
    const { violations, failures } = this.cluster;
    return [...violations.filter((words) => !/^I(2|9|23|4[0-3]):/.test(words)), ...failures];
  }
  order(change: Change): void {
    const outcome = this.ordered(this.leader, change);
    assert.is(outcome.kind, 'done', JSON.stringify(outcome));
  }

  // ------------------------------------------------------------------------------------------------------ rescuing

  /** A copy of a node's disk, which no invariant watches. */
  copyOf(from: CrashDisk): CrashDisk {
    const { clock, random } = this.cluster;
    const disk = new CrashDisk({ clock, random: () => random.next() });
    disk.copyFrom(from);
    return disk;
  }
  /** Runs the command. If `ms` pass after the operator has confirmed, the power fails, and the result is undefined. */
  rescue(disk: CrashDisk, ms = 60_000): Survivor | Failure | undefined {
    const { clock, random } = this.cluster;
    const process = new SimulatedProcess(clock);
    const input = {
      disk: diskSeenBy(process, disk.restart()),
      random,
      segmentBytes,
      streamSizes: { ...streamSizes, ...sizes },
    };
    const survivor = this.answerTo<Survivor | Failure>((done) => run(openSurvivor(input), done));
    if ('reason' in survivor) return survivor;
    let outcome: Survivor | Failure | undefined;
    run(survivor.rescue({ nextId: survivor.nextId, wallTime: 1.7e9, random }), (failure) => {
      outcome = failure ?? survivor;
    });
    this.cluster.runUntil(() => outcome !== undefined, ms);
    process.kill();
    disk.crash('power');
    return outcome;
  }
  /** A new cluster that has only node 1, with these files. */
  successorOn(disk: CrashDisk, options: ClusterOptions = {}): RescueStory {
    const next = new RescueStory(options);
    for (const [name, texts] of this.history) next.history.set(name, texts);
    next.#rounds = this.#rounds;
    for (const name of disk.names) next.cluster.disk(1).replaceCache(name, name, disk.content(name));
    return next;
  }
}
