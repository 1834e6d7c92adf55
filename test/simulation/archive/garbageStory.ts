/** A log with an archive, which compaction keeps small, so that its start never moves. */
import * as assert from 'uvu/assert';
import { requestCodec, type StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';
import { append, create, remove } from '../../support/streamWorld.ts';
import { sizes } from '../compaction/rescueStory.ts';
import type { AuditedTimeline } from './audit.ts';
import { ArchiveStory } from './story.ts';

export const retentionSeconds = 20;

export class GarbageStory extends ArchiveStory {
  readonly notes: string[] = [];

  constructor(options: ClusterOptions = {}) {
    super({ voters: [1], streamSizes: sizes, archive: { sizes: { chunkBytes: 4096, blockBytes: 1024 } }, ...options });
  }
  get leader(): NodeId {
    return this.cluster.settleLeader() as NodeId;
  }
  get timeline(): AuditedTimeline {
    return this.audit.current as AuditedTimeline;
  }

  toStreams(step: Step<StreamRequest>): void {
    const request = { contents: requestCodec.encode([step]), timeoutMs: 5000, isStreams: true as const };
    const { leader } = this;
    this.answerTo((settle) => this.cluster.ask(leader, 'ingress', { type: 'write.requested', request, settle }));
  }
  /** Each round leaves a plain message, a note in a kept stream and in another, and 10 KB of garbage. */
  churn(rounds: number): this {
    for (let round = 0; round < rounds; round++) {
      this.written(this.leader);
      this.notes.push(`note ${this.notes.length}`);
      this.toStreams(append('notes', { ifMissing: { keep: false } }, this.notes.at(-1) as string));
      this.toStreams(append('diary', { ifMissing: { keep: true } }, this.notes.at(-1) as string));
      this.toStreams(create('garbage', {}, 'x'.repeat(10_000)));
      this.toStreams(remove('garbage'));
      this.run(100);
    }
    return this;
  }
  expire(): this {
    this.order(this.leader, { archive: { seconds: retentionSeconds } });
    return this;
  }
  assertHasAll(at: NodeId): void {
    assert.equal(this.stream(at), this.notes);
    for (let id = 1; id <= this.notes.length; id++) assert.is(this.message(at, id), `message ${id}`);
    assert.equal([...this.verdict(), ...this.lines('archive_conflict')], []);
  }
}
