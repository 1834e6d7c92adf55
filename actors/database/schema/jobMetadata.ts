/** What the rows of the stream table say about jobs and queues, and how that is encoded (R89). Marks are immutable. */

import type { Lamport } from '../../protocol/epoch.ts';
import type { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';
import { type FinishLimits, readFinishLimits, writeFinishLimits } from './finish.ts';
import { jobStates, type OutcomeState } from './jobNames.ts';
import { maxTextBytes } from './limits.ts';

export { defaultKeep, type JobState, jobStates } from './jobNames.ts';

/** A `dying` job has had its last failure, and its dead letter is about to be written. The order is part of the log format. */
export const storedStates = [...jobStates, 'dying'] as const;
export type StoredState = (typeof storedStates)[number];

/** A message's offset, and its number in its stream. */
interface MessagePlace {
  readonly offset: Lamport;
  readonly count: number;
}

/** The row of a job's record has a mark. */
export interface JobMetadata {
  readonly state: StoredState;
  /** When an open job got its state, unless it was added with it. */
  readonly since?: Lamport | undefined;
  /** The id of the line from which an open job is delivered, or `unknownLine` until it has joined that. */
  readonly line?: Lamport | undefined;
  /** The job's copy in that line. */
  readonly copy?: MessagePlace | undefined;
  /** The letter of a dead job. If the job is open, this letter is being replayed. */
  readonly letter?: MessagePlace | undefined;
  /** The key that the job holds until its first lease. */
  readonly unique?: string | undefined;
  /** For a run of a schedule, the checksum of the schedule's message. */
  readonly digest?: number | undefined;
  /** The attempts up to this one are the next to be removed. */
  readonly oldAttempts?: MessagePlace | undefined;
  readonly hasProgress?: true | undefined;
  readonly hasAttempts?: true | undefined;
  /** From log format 9, the run of a schedule has this, also once it has ended (R103). */
  readonly isRun?: true | undefined;
}
export const unknownLine = 0;

/** A job is *open* until its record has an outcome, and again while it is being replayed. */
export const isOpen = (mark: JobMetadata | null | undefined): boolean =>
  !!mark && mark.state !== 'done' && mark.state !== 'dead' && mark.state !== 'cancelled';

/** Most marks are only a state, so their rows share these. */
const plainMarks: readonly JobMetadata[] = storedStates.map((state) => ({ state }));
const plainMarkByState = Object.fromEntries(plainMarks.map((mark) => [mark.state, mark]));
export const plainMark = (state: StoredState): JobMetadata => plainMarkByState[state] as JobMetadata;

/** The mark of an open job that has this state from now on. Its first lease frees its unique key for good. */
export function withState(mark: JobMetadata, state: StoredState, at: Lamport): JobMetadata {
  if (mark.state === state) return mark;
  if (fieldsOf(mark) <= field.since) return { state, since: at };
  return { ...mark, state, since: at, unique: state === 'delayed' || state === 'waiting' ? mark.unique : undefined };
}

/** The mark of a job that has ended. */
export function withOutcome(
  mark: JobMetadata | null | undefined,
  state: OutcomeState,
  letter?: MessagePlace,
): JobMetadata {
  if (!letter && !mark?.hasProgress && !mark?.hasAttempts && !mark?.isRun) return plainMark(state);
  const oldAttempts = state === 'dead' ? mark?.oldAttempts : undefined;
  const { hasProgress, hasAttempts, isRun } = mark ?? {};
  return { state, letter, oldAttempts, hasProgress, hasAttempts, isRun };
}

/**
 * All records of an `active` queue have true marks. In one that is `sweeping` or has been `restored`, the leader is still reading the
 * older ones (R93). In a `linked` one, it only has to bring the lines up to date. It leaves the streams of a `suspended` one
 * alone. The order is part of the log format.
 */
const queuePhases = ['active', 'sweeping', 'restored', 'suspended', 'linked'] as const;
export type QueuePhase = (typeof queuePhases)[number];

/** The row of a queue's group has these. */
export interface QueueSettings {
  readonly phase: QueuePhase;
  /** When the phase began. */
  readonly since: Lamport;
  /** The limits for finished jobs. */
  readonly keep: FinishLimits;
  /** The times at which they were raised, oldest first, from log format 9 (R103). It is never empty. */
  readonly raises?: readonly Raise[];
}

/** The jobs that have finished before `at` are kept by at least these limits. */
export interface Raise {
  readonly at: Lamport;
  readonly keep: FinishLimits;
}
/** A raise replaces all that are no higher, so a queue rarely has more than one. */
export const maxRaises = 8;

// ------------------------------------------------------------------------------------------------------- encoding

const field = {
  since: 1,
  line: 2,
  copy: 4,
  letter: 8,
  hasAttempts: 16,
  hasProgress: 32,
  unique: 64,
  digest: 128,
  oldAttempts: 256,
  isRun: 512,
};

const fieldsOf = (mark: JobMetadata): number =>
  (mark.since === undefined ? 0 : field.since) |
  (mark.line === undefined ? 0 : field.line) |
  (mark.copy ? field.copy : 0) |
  (mark.letter ? field.letter : 0) |
  (mark.hasAttempts ? field.hasAttempts : 0) |
  (mark.hasProgress ? field.hasProgress : 0) |
  (mark.unique === undefined ? 0 : field.unique) |
  (mark.digest === undefined ? 0 : field.digest) |
  (mark.oldAttempts ? field.oldAttempts : 0) |
  (mark.isRun ? field.isRun : 0);

/** The lowest four bits of a mark's code are its state, counted from 1. The others name the fields that follow. */
const stateCodes = 16;
export const codeOf = (mark: JobMetadata): number => 1 + storedStates.indexOf(mark.state) + stateCodes * fieldsOf(mark);
export const stateOfCode = (code: number): StoredState | undefined => storedStates[(code % stateCodes) - 1];

const writePlace = (out: ByteWriter, { offset, count }: MessagePlace): void => void out.varint(offset).varint(count);
const readPlace = (from: ByteReader): MessagePlace => ({ offset: from.varint(), count: from.varint() });

export function writeMarkFields(out: ByteWriter, mark: JobMetadata): void {
  if (mark.since !== undefined) out.varint(mark.since);
  if (mark.line !== undefined) out.varint(mark.line);
  if (mark.copy) writePlace(out, mark.copy);
  if (mark.letter) writePlace(out, mark.letter);
  if (mark.unique !== undefined) out.text(mark.unique);
  if (mark.digest !== undefined) out.varint(mark.digest);
  if (mark.oldAttempts) writePlace(out, mark.oldAttempts);
}
export function readMarkFields(from: ByteReader, code: number): JobMetadata {
  const state = stateOfCode(code);
  const fields = Math.floor(code / stateCodes);
  if (!state || fields >= 2 * field.isRun) from.fail();
  if (!state || fields === 0) return plainMark(state ?? 'waiting');
  const mark: { -readonly [Name in keyof JobMetadata]: JobMetadata[Name] } = { state };
  if (fields & field.since) mark.since = from.varint();
  if (fields & field.line) mark.line = from.varint();
  if (fields & field.copy) mark.copy = readPlace(from);
  if (fields & field.letter) mark.letter = readPlace(from);
  if (fields & field.unique) mark.unique = from.text(maxTextBytes);
  if (fields & field.digest) mark.digest = from.varint();
  if (fields & field.oldAttempts) mark.oldAttempts = readPlace(from);
  if (fields & field.hasAttempts) mark.hasAttempts = true;
  if (fields & field.hasProgress) mark.hasProgress = true;
  if (fields & field.isRun) mark.isRun = true;
  return mark;
}

export const writeMark = (out: ByteWriter, mark: JobMetadata): void => writeMarkFields(out.varint(codeOf(mark)), mark);
export const readMark = (from: ByteReader): JobMetadata => readMarkFields(from, from.varint());

/** The lowest four bits of the first byte are the phase. The others are the number of raises. */
const phaseCodes = 16;

export function writeQueueSettings(out: ByteWriter, { phase, since, keep, raises = [] }: QueueSettings): void {
  writeFinishLimits(out.u8(queuePhases.indexOf(phase) + phaseCodes * raises.length).varint(since), keep);
  for (const raise of raises) writeFinishLimits(out.varint(raise.at), raise.keep);
}
export function readQueueSettings(from: ByteReader): QueueSettings {
  const code = from.u8();
  const phase = queuePhases[code % phaseCodes];
  if (!phase) from.fail();
  const settings = { phase: phase ?? 'active', since: from.varint(), keep: readFinishLimits(from) };
  const length = Math.floor(code / phaseCodes);
  const raises = Array.from({ length }, () => ({ at: from.varint(), keep: readFinishLimits(from) }));
  return length > 0 ? { ...settings, raises } : settings;
}
