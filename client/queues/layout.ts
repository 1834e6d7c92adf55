/**
 * The streams of a queue, and their messages. The group NAME reads all of them. Pure.
 *
 *   jobs/NAME/ID             the job's *record*: the job, and in the end its outcome
 *   jobs/NAME/sequences/KEY  copies of the jobs of one sequence, in order
 *   jobs/NAME/schedules/KEY  the runs of one schedule, each followed by its outcome
 *   jobs/NAME/progress/ID    what the job's handler has reported
 *   jobs/NAME/attempts/ID    its failed tries, which the nodes write
 *
 * Most jobs are delivered from their record. If one is delayed or has a sequence, its record is *finished* from the start, so that the
 * group passes it (R86), and a copy is delivered instead. Every outcome finishes its stream too. That ends a lease on it, and lets the
 * nodes clean it up.
 */
import type { Append } from '../types.ts';

export interface JobMessage {
  readonly value: unknown;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Only a job with a sequence has these two. */
  readonly id?: string | undefined;
  readonly sequence?: string | undefined;
  readonly unique?: string | undefined;
  /** A delayed job has one of these, as in its timer. */
  readonly at?: Date | string | undefined;
  readonly after_ms?: number | undefined;
}

/** The timer of a job that is too large for one appends this instead. A worker then copies the job from its record. */
export interface WakeMessage {
  readonly wake: true;
  readonly priority?: number | undefined;
}

/** `letter` is the offset of the dead letter. A replay of that can give the job a second outcome. Only schedules skip. */
export type Outcome =
  | { readonly state: 'done'; readonly result?: unknown }
  | { readonly state: 'dead'; readonly error: string; readonly failures: number; readonly letter: string }
  | { readonly state: 'cancelled' | 'skipped' };

export const isOutcome = (message: unknown): message is Outcome => 'state' in Object(message) && !isJob(message);
export const isJob = (message: unknown): message is JobMessage => 'value' in Object(message);
export const isWake = (message: unknown): message is WakeMessage => Object(message).wake === true && !isJob(message);

/** A schedule's timer keeps its stream from expiring, so this counts only once it has been removed. */
export const scheduleTtlSeconds = 86_400;
/** The name of the timer in a record or in a schedule's stream. In a sequence, each has the escaped id of its job. */
export const ownTimer = 'run';

type Folder = 'sequences' | 'schedules' | 'progress' | 'attempts';
export type Place = { readonly folder: Folder | undefined; readonly key: string };

/** Each id is one part of a stream's name, so the characters that a part cannot have are escaped as in a URL. */
const escaped = (key: string): string =>
  key.replace(/[%/*\p{Cc}]|^\.(?=\.?$)/gu, (char) =>
    char === '*' ? '%2A' : char === '.' ? '%2E' : encodeURIComponent(char),
  );

function unescaped(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part; // Another program has chosen this name.
  }
}

export class Layout {
  readonly name: string;
  readonly prefix: string;
  /** The limits for finished jobs. */
  readonly finish: Append['finish'];

  constructor(name: string, keepSeconds: number, keepStreams: number) {
    this.name = name;
    this.prefix = `jobs/${name}/`;
    this.finish = { keepSeconds, keepStreams };
  }

  streamOf(key: string, folder?: Folder): string {
    return `${this.prefix}${folder ? `${folder}/` : ''}${escaped(key)}`;
  }
}

/** The inverse of `streamOf`. A name in no known folder is that of a record. */
export function placeOf({ prefix }: Layout, stream: string): Place {
  const rest = stream.slice(prefix.length);
  const [, folder, part = rest] = /^(sequences|schedules|progress|attempts)\/(.*)/s.exec(rest) ?? [];
  return { folder: folder as Folder | undefined, key: unescaped(part) };
}

/** Appends a message that may be the stream's last, and lets the nodes clean the stream up. */
export function lastAppend({ finish }: Layout, stream: string, message: unknown, expected?: string): Append {
  return { stream, values: [message], expected, finish };
}
