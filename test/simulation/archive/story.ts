/** A simulated cluster with an archive, and the steps that directed scenarios take in it. */
import { isDeepStrictEqual } from 'node:util';
import type { RequestError } from '../../../actors/facade.ts';
import type { ArchiveProgress } from '../../../actors/status.ts';
import { HttpError } from '../../../api/errors.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import { requestCodec } from '../../../database/schema/requests.ts';
import { StreamReader } from '../../../http/streams/reader.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Change } from '../../../protocol/membership/changes.ts';
import { CrashDisk } from '../../support/crashDisk.ts';
import { Scenario } from '../../support/scenario.ts';
import { type ClusterOptions, messagesIn } from '../../support/simulatedCluster.ts';
import { append } from '../../support/streamWorld.ts';
import { ArchiveAudit, type AuditedTimeline } from './audit.ts';
import { Restores } from './restores.ts';

const segmentBytes = 32 * 1024;

/** Plays a script in a new cluster, and returns the violations. */
export function tell(options: ClusterOptions, script: (story: ArchiveStory) => void): readonly string[] {
  const story = new ArchiveStory(options);
  return story.play(() => script(story));
}

export class ArchiveStory extends Scenario {
  readonly audit: ArchiveAudit;

  constructor(options: ClusterOptions = {}) {
    const event = (_: NodeId, target: string, { type }: { readonly type: string }): void => {
      if (target === 'ingress' && type === 'commit.advanced') this.audit.committed();
    };
    super({ segmentBytes, tailBytes: 4096, archive: {}, ...options, watch: { event } });
    this.audit = new ArchiveAudit(this.cluster);
  }

  /** Begins, plays the script, and returns the violations. After a violation, the script may be unable to go on. */
  play(script: () => void): readonly string[] {
    try {
      this.begin();
      script();
      return this.verdict();
    } catch (error) {
      return [...this.cluster.violations, `the story breaks off: ${(error as Error).stack}`];
    }
  }
  expect(rule: string, what: string, found: unknown, due: unknown): void {
    const show = (value: unknown): string => `${JSON.stringify(value)}`.replace(/\.{4,}/g, '').slice(0, 150);
    if (!isDeepStrictEqual(found, due))
      this.cluster.violations.push(`${rule}: ${what} is ${show(found)}, not ${show(due)}`);
  }
  error(at: NodeId): ArchiveProgress['error'] {
    return this.cluster.node(at).facade.status().archive?.error ?? null;
  }

  /** Restores onto a spare disk, which is checked (I35). */
  restoredDisk(nodeId: NodeId, timeline: AuditedTimeline, beforeId: number | null): CrashDisk {
    const restores = new Restores(this.cluster, this.audit, this.cluster.random.fork('restores'));
    const disk = this.answerTo<unknown>((done) => restores.run({ timeline, beforeId, nodeId, segmentBytes }, done));
    if (disk instanceof CrashDisk) return disk;
    throw new Error(`the restore fails: ${disk}`);
  }
  /** Replaces the cluster, which must consist of this node, with a restored one. */
  replaceWithRestored(nodeId: NodeId, timeline: AuditedTimeline, beforeId: number | null): void {
    const { cluster } = this;
    cluster.kill(nodeId);
    const disk = this.restoredDisk(nodeId, timeline, beforeId);
    cluster.wipe(nodeId);
    cluster.disk(nodeId).copyFrom(disk);
    this.told.length = 0; // The restore may have undone any of these writes.
    this.begin();
    cluster.remember(nodeId);
  }

  /** Starts the voters, and waits until the one with the highest id leads. */
  begin(): this {
    const best = Math.max(...this.cluster.voters);
    this.cluster.start();
    this.until(`node ${best} leads`, () => this.cluster.leader === best);
    this.run(200);
    return this;
  }
  until(what: string, holds: () => boolean, ms = 60_000): void {
    if (!this.cluster.runUntil(holds, ms)) throw new Error(this.withLogLines(`waited in vain until ${what}`));
  }
  answerTo<T>(ask: (settle: (answer: T) => void) => void): T {
    const answers: T[] = [];
    ask((answer) => answers.push(answer));
    this.until('a call is answered', () => answers.length > 0);
    return answers[0] as T;
  }

  /** Makes an admin request that must succeed, and gives the followers time to learn of it. */
  order(at: NodeId, change: Change): void {
    const outcome = this.ordered(at, change);
    if (outcome.kind !== 'done') throw new Error(this.withLogLines(JSON.stringify(outcome)));
    this.run(300);
  }
  /** Trims all messages but the last. */
  trim(at: NodeId): void {
    this.run(300);
    this.order(at, { first_id: this.cluster.node(at).facade.status().lastId });
  }

  /** Writes ten messages and then one to the stream, `count` times. Returns what the stream got. */
  fill(at: NodeId, count: number, stream = 'notes', label = 'note'): string[] {
    return Array.from({ length: count }, (_, i) => {
      this.written(at, {}, 10);
      const text = `${label} ${i}`.padEnd(300, '.');
      const contents = requestCodec.encode([append(stream, { ifMissing: { keep: false } }, text)]);
      const request = { contents, timeoutMs: 2000, isStreams: true as const };
      this.answerTo((settle) => this.cluster.ask(at, 'ingress', { type: 'write.requested', request, settle }));
      return text;
    });
  }

  /** Returns the text of this message, or the code of the error. */
  message(at: NodeId, id: number): string {
    if (this.cluster.node(at).facade.idsAfter(id - 1).first > id) return 'MESSAGE_GONE';
    const read = this.answerTo<readonly Batch[] | RequestError>((reply) =>
      this.cluster.readHistory(at, { type: 'messages.read', afterId: id - 1, maxBytes: 1, reply }),
    );
    if ('kind' in read) return read.code;
    return read.flatMap(messagesIn).find((message) => message.id === id)?.text ?? 'MESSAGE_GONE';
  }
  /** Returns the whole stream, or the code of the error. */
  stream(at: NodeId, name = 'notes'): string[] | string {
    const { streams } = this.cluster.node(at).facade;
    const view = streams.view();
    if (view.kind !== 'view') return view.code;
    const reader = new StreamReader(streams, view, view.table.named(name)!, 0);
    const texts: string[] = [];
    while (!reader.isUpToDate) {
      const reading = reader.reading();
      let step = reading.next();
      while (!step.done) {
        const range = step.value;
        const chunks = this.answerTo<readonly StreamChunk[] | RequestError>((reply) =>
          this.cluster.readHistory(at, { type: 'stream.read', range, reply }),
        );
        if ('kind' in chunks) return chunks.code;
        step = reading.next(chunks);
      }
      if (step.value instanceof HttpError) return step.value.code;
      texts.push(...step.value.map(({ value }) => String(value)));
    }
    return texts;
  }
}
