/** The events of the archive actor, and those that it sends to the pipeline. */

import type { StreamRange } from '../../database/reading/reading.ts';
import type { StreamChunk } from '../../database/schema/chunks.ts';
import type { ArchivedTo, Start, Timeline, TrimTarget } from '../../protocol/archive/state.ts';
import type { Epoch, Index, NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { Configuration } from '../../protocol/membership/configuration.ts';
import type { RequestError } from '../facade.ts';

type Reply<T> = (result: readonly T[] | RequestError) => void;

/** A client's read, which may reach back into the archive. */
export type HistoryRead =
  | {
      readonly type: 'messages.read';
      readonly afterId: number;
      readonly maxBytes: number;
      readonly reply: Reply<Batch>;
    }
  | { readonly type: 'log.read'; readonly after: Index; readonly maxBytes: number; readonly reply: Reply<Batch> }
  | { readonly type: 'stream.read'; readonly range: StreamRange; readonly reply: Reply<StreamChunk> };

/** What must wait for the archive's chunks: a trim (R64), or the horizon (R142). */
export type ChunkPurpose = 'trim' | 'horizon';

export type ArchiveEvent =
  | HistoryRead
  /** Something that a task was waiting for has happened (archive/tasks.ts). */
  | { readonly type: 'task.resumed'; readonly step: () => void }
  | { readonly type: 'node.bound' }
  | {
      readonly type: 'leader.changed';
      readonly leader: NodeId | null;
      readonly epoch: Epoch;
      readonly established: boolean;
    }
  /** The leader is waiting until the chunks reach this place. */
  | { readonly type: 'chunk.wanted'; readonly purpose: ChunkPurpose; readonly target: TrimTarget }
  | { readonly type: 'node.stopping' }
  | { readonly type: 'archive.finish'; readonly finished: () => void };

/** The committed state of this node's log. */
export interface LogFacts {
  readonly commit: Index;
  readonly configuration: Configuration;
  /** For how many seconds the cluster has had a leader (R37). */
  readonly time: number;
  /** The entries up to this index are known to be older than the archive's retention. */
  readonly expiredTo: Index;
  /** The size of this node's log, or null until it has been measured. */
  readonly logBytes: number | null;
  /** Where this node's files begin. That is at or before the agreed start, except while the node copies a log (R34). */
  readonly files: Omit<Start, 'lamport'>;
  /** The epoch of the entry before the agreed start. */
  readonly epochBeforeStart: Epoch;
  /** The archive's newest timeline, if it bears this cluster's id. */
  readonly ownTimeline: Timeline | null;
}

export type ArchiveReport =
  | { readonly type: 'archive.advanced'; readonly purpose: ChunkPurpose; readonly to: ArchivedTo }
  /** The archive may start here, unless an operator has changed the settings since `revision` (R68). */
  | { readonly type: 'archive.expired'; readonly timeline: string; readonly start: Start; readonly revision: Index };

export type FromArchive = ArchiveReport | { readonly type: 'facts.asked'; readonly reply: (facts: LogFacts) => void };
