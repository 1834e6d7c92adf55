/** The archive's view of its own node: the committed log, and time. */

import type { StreamRange } from '../../database/reading/reading.ts';
import type { StreamChunk } from '../../database/schema/chunks.ts';
import type { Index } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { ReadPoint, RequestError } from '../facade.ts';
import type { Clock, LogLines } from '../ports.ts';
import type { ArchiveReport, LogFacts } from '../runtime/archiveEvents.ts';
import { type Scope, tell } from '../runtime/system.ts';
import { type Task, wait } from './tasks.ts';

const readIndexTimeoutMs = 5000;

export class LocalLog {
  readonly #scope: Scope;
  readonly clock: Clock;
  readonly log: LogLines;
  readonly #timers = new Set<unknown>();

  constructor(scope: Scope, clock: Clock, log: LogLines) {
    this.#scope = scope;
    this.clock = clock;
    this.log = log;
  }

  facts(): Task<LogFacts> {
    return wait((reply) => tell(this.#scope, 'pipeline', { type: 'facts.asked', reply }));
  }
  report(report: ArchiveReport): void {
    tell(this.#scope, 'pipeline', report);
  }

  batchesAfter(after: Index, maxBytes: number): Task<readonly Batch[]> {
    return wait((reply) => tell(this.#scope, 'pipeline', { type: 'log.read', after, maxBytes, reply }));
  }
  messagesAfter(afterId: number, maxBytes: number): Task<readonly Batch[]> {
    return wait((reply) => tell(this.#scope, 'pipeline', { type: 'messages.read', afterId, maxBytes, reply }));
  }
  stream(range: StreamRange, commit: Index): Task<readonly StreamChunk[]> {
    return wait((reply) => tell(this.#scope, 'writer', { type: 'stream.read', range, commit, reply }));
  }

  /** Completes a linearizable read. A node that has been deposed learns so meanwhile, which ends the leader's tasks. */
  *confirm(): Task {
    const request = { linearizable: true, timeoutMs: readIndexTimeoutMs };
    const read = (settle: (outcome: ReadPoint | RequestError) => void): void =>
      tell(this.#scope, 'sessions', { type: 'read.requested', request, settle });
    while ((yield* wait(read)).kind !== 'ready') yield* this.sleep(100);
  }

  /** Even with 0, this lets the node serve its peers and clients first. */
  sleep(ms: number): Task {
    return wait((done) => {
      const timer = this.clock.setTimeout(() => {
        this.#timers.delete(timer);
        done();
      }, ms);
      this.#timers.add(timer);
    });
  }
  stop(): void {
    for (const timer of this.#timers) this.clock.clearTimeout(timer);
  }
}
