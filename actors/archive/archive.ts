/**
 * The archive: keeps the committed log in an object store, and serves reads from it. It runs only with `ARCHIVE_URL`.
 *
 *   every node   history.ts    decides whether a read goes to the disk or to the bucket
 *   the leader   uploader.ts   writes deltas and chunks
 *                inspector.ts  looks whether the chunks are still there, and allows trims
 *                cleaner.ts    deletes deltas and expired chunks
 *                rebaser.ts    replaces old chunks with compacted copies
 *
 * No write waits for this actor. Only trims (R64) and the horizon (R142) do.
 */

import type { ArchiveSizes } from '../../protocol/archive/sizes.ts';
import type { Timeline } from '../../protocol/archive/state.ts';
import type { Epoch, Index } from '../../protocol/epoch.ts';
import { errorKind, type RequestError } from '../facade.ts';
import type { Clock, LogLines, ObjectStore } from '../ports.ts';
import type { ArchiveEvent } from '../runtime/archiveEvents.ts';
import { type Scope, type ServiceLogic, service, tell } from '../runtime/system.ts';
import type { ArchiveProgress } from '../status.ts';
import { Bucket } from './bucket.ts';
import { Catalog } from './catalog.ts';
import { ChunkReader } from './chunkReader.ts';
import { Cleaner } from './cleaner.ts';
import { Cache, queued } from './downloads.ts';
import { History } from './history.ts';
import { Inspector } from './inspector.ts';
import { LocalLog } from './localLog.ts';
import { Rebaser } from './rebaser.ts';
import { StreamReader } from './streamReader.ts';
import { ArchiveError, attempt, type Task, Tasks } from './tasks.ts';
import { type ArchiveParts, Uploader } from './uploader.ts';

export interface ArchiveInput {
  readonly store: ObjectStore;
  readonly sizes: ArchiveSizes;
  readonly clock: Clock;
  readonly log: LogLines;
}

/** The work of one leader. */
interface Term {
  readonly epoch: Epoch;
  readonly tasks: Tasks;
  readonly since: number;
  /** Both are null until the log names this cluster's timeline. */
  uploader: Uploader | null;
  inspector: Inspector | null;
}

const timelinePollMs = 100;
/** The last error is part of this node's view, whose size is limited. */
const maxErrorLength = 500;
const stopping: RequestError = {
  kind: errorKind,
  code: 'STOPPING',
  outcome: 'not_done',
  detail: 'this node has stopped',
};
const unavailable = ({ message }: ArchiveError): RequestError => ({
  kind: errorKind,
  code: 'ARCHIVE_UNAVAILABLE',
  outcome: 'not_done',
  detail: message,
  retryAfterMs: 1000,
});

export class Archive {
  readonly #schedule: (step: () => void) => void;
  readonly #tasks: Tasks;
  readonly #parts: ArchiveParts;
  readonly #history: History;
  readonly #reads = new Set<{ readonly reply: (error: RequestError) => void }>();
  #term: Term | null = null;
  /** The uploader of a leader that is stopping. It writes one more delta, even after it has handed over. */
  #last: Uploader | null = null;

  constructor({ store, sizes, clock, log }: ArchiveInput, scope: Scope) {
    this.#schedule = (step) => tell(scope, 'archive', { type: 'task.resumed', step });
    this.#tasks = new Tasks(this.#schedule);
    const [local, bucket] = [new LocalLog(scope, clock, log), new Bucket(store)];
    const catalog = new Catalog(bucket, this.#tasks);
    this.#parts = { local, bucket, catalog, sizes, probed: new Set() };
    const chunks = new ChunkReader(new Bucket(queued(store)), catalog, new Cache(this.#tasks, sizes.cacheBytes));
    this.#history = new History(local, chunks, new StreamReader(chunks, this.#tasks));
  }

  receive(event: ArchiveEvent): void {
    switch (event.type) {
      case 'task.resumed':
        return event.step();
      case 'messages.read':
        return this.#read(() => this.#history.messagesAfter(event.afterId, event.maxBytes), event.reply);
      case 'log.read':
        return this.#read(() => this.#history.batchesAfter(event.after, event.maxBytes), event.reply);
      case 'stream.read':
        return this.#read(() => this.#history.stream(event.range), event.reply);
      case 'node.bound':
        return this.#tasks.run(this.#listChunks());
      case 'leader.changed':
        return this.#lead(event.established ? event.epoch : 0);
      case 'chunk.wanted':
        this.#term?.uploader?.wanted.set(event.purpose, event.target);
        this.#term?.inspector?.wanted.set(event.purpose, event.target);
        return;
      case 'node.stopping':
        this.#last = this.#term?.uploader ?? null;
        return;
      case 'archive.finish': {
        const uploader = this.#term?.uploader ?? this.#last;
        this.#lead(0);
        return uploader ? this.#tasks.run(uploader.finish(), event.finished) : event.finished();
      }
    }
  }

  stop(): void {
    this.#lead(0);
    this.#tasks.stop();
    this.#parts.local.stop();
    for (const { reply } of this.#reads) reply(stopping);
  }

  /** How far the archive is behind the given commit index. Only the leader knows. */
  progress(commit: Index): ArchiveProgress {
    if (!this.#term) return { lagSeconds: null, error: null };
    const { uploader, inspector, since } = this.#term;
    const isComplete = (uploader?.uploaded?.index ?? 0) >= commit;
    const lagSeconds = isComplete ? 0 : (this.#parts.local.clock.now() - (uploader?.completeAt ?? since)) / 1000;
    const failure = inspector?.loss ?? uploader?.error;
    const error = failure && { kind: failure.kind, message: failure.message.slice(0, maxErrorLength) };
    return { lagSeconds, error: error ?? null };
  }

  #read<T>(task: () => Task<T>, reply: (result: T | RequestError) => void): void {
    const read = { reply };
    this.#reads.add(read);
    this.#tasks.run(this.#parts.catalog.consistently(task), (result) => {
      this.#reads.delete(read);
      reply(result instanceof ArchiveError ? unavailable(result) : result);
    });
  }

  /** A long history takes hundreds of requests to list, which the first reader should not wait for. */
  *#listChunks(): Task {
    const { local, catalog } = this.#parts;
    const { archive } = (yield* local.facts()).configuration;
    for (const { name } of archive?.timelines ?? []) yield* attempt(catalog.refresh(name));
  }

  /** `epoch` is 0 if this node does not lead. */
  #lead(epoch: Epoch): void {
    if (epoch === (this.#term?.epoch ?? 0)) return;
    this.#term?.tasks.stop();
    this.#term = null;
    if (epoch === 0) return;
    const since = this.#parts.local.clock.now();
    const tasks = new Tasks(this.#schedule);
    this.#term = { epoch, tasks, since, uploader: null, inspector: null };
    this.#term.tasks.run(this.#archive(this.#term));
  }

  *#archive(term: Term): Task {
    const timeline = yield* this.#ownTimeline();
    this.#parts.local.log.write('info', 'archive_started', `archiving the log to the timeline ${timeline.name}`, {
      timeline: timeline.name,
    });
    term.uploader = new Uploader(this.#parts, timeline);
    term.inspector = new Inspector(this.#parts, term.uploader);
    term.tasks.run(term.inspector.run());
    term.tasks.run(new Cleaner(this.#parts, term.uploader).run());
    term.tasks.run(new Rebaser(this.#parts, term.uploader).run());
    yield* term.uploader.run();
  }

  /** Waits for the entry with which the leader opens its timeline (R60). */
  *#ownTimeline(): Task<Timeline> {
    const { local } = this.#parts;
    for (;;) {
      const { ownTimeline } = yield* local.facts();
      if (ownTimeline) return ownTimeline;
      yield* local.sleep(timelinePollMs);
    }
  }
}

export const archive: ServiceLogic<ArchiveEvent, ArchiveInput> = service(
  (input: ArchiveInput, scope) => new Archive(input, scope),
);
