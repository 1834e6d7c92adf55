/** An entry that the leader appends by itself, rather than for a client. Its content is computed once its place is known. */
import type { CheckpointEntry } from '../../../protocol/dedup/keyedWrites.ts';
import type { Index, Lamport } from '../../../protocol/epoch.ts';
import type { EncodedWrite } from '../../../protocol/formats/write.ts';
import type { Configuration } from '../../../protocol/membership/configuration.ts';

export type InternalEntry =
  /** The entry's Lamport time will be above `floor`. */
  | { readonly type: 'config'; readonly content: (index: Index) => Configuration | null; readonly floor?: Lamport }
  | { readonly type: 'keys'; readonly content: (index: Index) => CheckpointEntry }
  | { readonly type: 'streams'; readonly count: number; readonly writes: (first: Lamport) => readonly EncodedWrite[] };
