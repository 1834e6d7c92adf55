/** An archive that a simulated cluster wrote, and an operator who verifies and restores copies of it. */
import * as assert from 'uvu/assert';
import { Bucket } from '../../../actors/archive/bucket.ts';
import { ArchiveError, type Task, Tasks } from '../../../actors/archive/tasks.ts';
import { type Before, PointRefused } from '../../../actors/restore/points.ts';
import { type Restored, restore } from '../../../actors/restore/restore.ts';
import { type Source, timelinesIn } from '../../../actors/restore/timelines.ts';
import { type Verified, verify } from '../../../actors/restore/verify.ts';
import type { StreamRequest } from '../../../database/schema/requests.ts';
import { requestCodec } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import { ArchiveStory } from '../../simulation/archive/story.ts';
import { diskSeenBy, SimulatedProcess } from '../../support/simulatedProcess.ts';
import { append, putGroup } from '../../support/streamWorld.ts';

export type Objects = Map<string, Buffer>;
export const segmentBytes = 32 * 1024;
let seed = 0;

/** A cluster of node 1 alone. Until that node starts, its disk is the folder to restore into. */
export class Site extends ArchiveStory {
  readonly objects: Objects;

  constructor(from: Objects = new Map()) {
    const objects = new Map(from);
    super({ voters: [1], seed: ++seed, archive: { objects, sizes: { chunkBytes: 8 * 1024, deltasPerChunk: 100 } } });
    this.objects = objects;
  }

  /** Starts a task in a process of its own. */
  launch<T>(task: (source: Source, process: SimulatedProcess) => Task<T>, done?: (outcome: T | ArchiveError) => void) {
    const process = new SimulatedProcess(this.cluster.clock);
    const tasks = new Tasks((step) => process.clock.setTimeout(step, 0));
    tasks.run(task({ tasks, bucket: new Bucket(this.cluster.bucket.seenBy(process)) }, process), done);
    return process;
  }
  finish<T>(task: (source: Source, process: SimulatedProcess) => Task<T>): T | ArchiveError {
    return this.answerTo<T | ArchiveError>((done) => this.launch(task, done));
  }

  timelines(): string[] {
    return succeeded(this.finish(timelinesIn));
  }
  verify(timeline = this.timelines()[0]!): Verified | ArchiveError {
    return this.finish((source) => verify(source, timeline));
  }
  restoring(before: Before | null, timeline: string) {
    const { cluster } = this;
    const input = { timeline, before, nodeId: 1, segmentBytes, random: cluster.random, wallTime: 1 };
    return (source: Source, process: SimulatedProcess): Task<Restored> =>
      restore(source, { ...input, disk: diskSeenBy(process, cluster.disk(1).restart()) });
  }
  restore(before: Before | null = null, timeline = this.timelines()[0]!): Restored | ArchiveError {
    return this.finish(this.restoring(before, timeline));
  }

  toStreams(...steps: Step<StreamRequest>[]): void {
    const request = { contents: requestCodec.encode(steps), timeoutMs: 2000, isStreams: true as const };
    this.answerTo((settle) => this.cluster.ask(1, 'ingress', { type: 'write.requested', request, settle }));
  }
  firstIdOf(text: string, key?: string): number {
    const told = this.writeText(1, [text], key === undefined ? {} : { key: { key, bodyHash: Buffer.alloc(16) } });
    this.until('the write is answered', () => told.answer !== null);
    return told.answer?.kind === 'done' ? told.answer.firstId : 0;
  }
  get facade() {
    return this.cluster.node(1).facade;
  }
  flip(name: string, offset: number): void {
    const bytes = Buffer.from(this.objects.get(name)!);
    bytes[(offset + bytes.length) % bytes.length]! ^= 1;
    this.objects.set(name, bytes);
  }
}

export function succeeded<T>(outcome: T | ArchiveError): T {
  if (outcome instanceof ArchiveError) throw outcome;
  return outcome;
}
export function failed(outcome: unknown, words: string | RegExp): ArchiveError {
  assert.instance(outcome, ArchiveError);
  assert.match((outcome as ArchiveError).message, words);
  return outcome as ArchiveError;
}
export function adviceOf(error: ArchiveError): Before {
  assert.instance(error, PointRefused, error.message);
  return (error as PointRefused).instead[0]!;
}

/**
 * The ids 1 to 1,200 come in batches of ten, and the log is trimmed at 600. Message 1,201 has a key. The last deltas hold one
 * message each, up to 1,205.
 */
export function anArchive(): { readonly site: Site; readonly notes: readonly string[] } {
  const site = new Site().begin();
  site.toStreams(append('notes', { ifMissing: { keep: false } }, 'first'), putGroup('audit', 'notes'));
  const early = site.fill(1, 60);
  site.trim(1);
  const notes = ['first', ...early, ...site.fill(1, 60)];
  site.firstIdOf('keyed', 'key');
  for (let i = 0; i < 4; i++) {
    site.run(300);
    site.written(1);
  }
  site.run(1000);
  return { site, notes };
}
