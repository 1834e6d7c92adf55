import { defaultKeep } from './jobNames.ts';

/** The limit for a stream's name, its content type, a producer's id and a `Stream-Seq`. */
export const maxTextBytes = 255;
/** Cuts a text to that limit, without splitting a character, and marks the cut. */
export const shortened = (text: string): string =>
  Buffer.byteLength(text) <= maxTextBytes
    ? text
    : `${text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(maxTextBytes - 3)).read)}…`;
export const maxStreamsInWrite = 100;

export const timerLimits = { valueBytes: 4096, inWrite: 1_000, delayMs: 10 * 365 * 86_400_000 } as const;

/** The bounds that the leader enforces. An operator can change the first and the last, and tests lower any. */
export interface StreamLimits {
  readonly streams: number;
  /** The longest chain of forks. Reading a fork reads every stream in its chain. */
  readonly forkDepth: number;
  /** The size of a kept stream, which is copied as a whole before retention passes it (R51). */
  readonly keptBytes: number;
  readonly producersInStream: number;
  readonly producers: number;
  /** The count for finished jobs that a caller's own id outlasts (R103). */
  readonly defaultCount: number;
  readonly timers: number;
}
export const streamLimits: StreamLimits = {
  streams: 5_000_000,
  forkDepth: 16,
  keptBytes: 2 ** 30,
  producersInStream: 1_000,
  producers: 100_000,
  defaultCount: defaultKeep.keepStreams,
  timers: 1_000_000,
};

/** Sizes that only affect speed. The simulator lowers these, so that short runs reach them. */
export interface StreamSizes {
  /** The approximate size of one entry of a checkpoint (R49) or of a copy (R51), and of one block of an image (R79). */
  readonly partBytes: number;
  /** The target size of one entry of a key checkpoint (R33). Like every entry, it must fit into a segment. */
  readonly keyEntryBytes: number;
  /** The log grows by at least this much between two checkpoints, unless a trim needs one. */
  readonly checkpointGapBytes: number;
  /** A busy node applies at least this many bytes of stream writes between two images of its table (R79). */
  readonly imageGapBytes: number;
  /** A quiet log gets checkpoints once it holds this much garbage, so that compaction can reach it. */
  readonly quietGarbageBytes: number;
  /** The period over which the leader judges whether the log is quiet (R151). */
  readonly quietMs: number;
  /** How long the horizon waits for a follower that is down or stuck (R131). */
  readonly followerPatienceMs: number;
  /** The target size of one compacted batch. */
  readonly compactedBatchBytes: number;
  /** What a segment costs besides its contents, with its summary and its index. No rewrite is made to gain less. */
  readonly fileOverheadBytes: number;
  /** How much of the newest stream writes a node keeps in memory for its readers. */
  readonly recentBytes: number;
  /** The number of streams in one step of any work that goes through the table (R76). */
  readonly sweepRows: number;
  /** How many of a group's ready streams it tracks, besides one in each tenant queue. */
  readonly readyStreams: number;
  /** How many rows the committed table keeps decoded. It must be several times `sweepRows`, because a step reads each row repeatedly. */
  readonly cachedRows: number;
  /** The most packed jobs that share a block (R96). With 0, the table packs no jobs. */
  readonly slotsInBlock: number;
  /** The seed for hashing the ids of jobs. A real node draws its own, so that nobody can choose ids that collide. */
  readonly hashSeed: number;
}
export const streamSizes: StreamSizes = {
  partBytes: 512 * 1024,
  keyEntryBytes: 512 * 1024,
  checkpointGapBytes: 64 * 1024 * 1024,
  imageGapBytes: 32 * 1024 * 1024,
  quietGarbageBytes: 4 * 1024 * 1024,
  quietMs: 5_000,
  followerPatienceMs: 10 * 60_000,
  compactedBatchBytes: 256 * 1024,
  fileOverheadBytes: 16 * 1024,
  recentBytes: 32 * 1024 * 1024,
  sweepRows: 1_000,
  readyStreams: 20_000,
  cachedRows: 4_000,
  slotsInBlock: 1_024,
  hashSeed: 0,
};

/** Returns why a stream cannot have this name, or null if it can. */
export function nameError(name: string): string | null {
  const bytes = Buffer.byteLength(name);
  if (bytes > maxTextBytes) return `a stream name has at most ${maxTextBytes} bytes, but this one has ${bytes}`;
  if (/[*\p{Cc}\p{Cs}]/u.test(name)) return 'a stream name must be Unicode text without "*" or control characters';
  if (/(?:^|\/)\.{0,2}(?:\/|$)/.test(name)) return 'no part of a stream name may be empty, "." or ".."';
  return /^__ds(?:\/|$)/.test(name) ? 'the protocol reserves the names below "__ds"' : null;
}
