/**
 * The queue's streams and dead letters, as the committed operations leave them. It knows nothing of the job metadata in
 * the nodes' rows.
 */

import type { PositionOperation } from '../../../../../database/schema/groupOperations.ts';
import type { Position } from '../../../../../database/schema/groupRows.ts';
import type { LettersRow } from '../../../../../database/schema/letters.ts';
import type { AppendOperation } from '../../../../../database/schema/operations.ts';
import { prefix, type RunId, type Value } from '../drafts.ts';

export interface Outcome {
  readonly state: 'done' | 'dead' | 'cancelled' | 'skipped';
  readonly result?: RunId;
  readonly error?: string;
  readonly failures?: number;
}

/** A job, its copy, a wake or an outcome. */
export interface Content extends Partial<Outcome> {
  readonly value?: Value;
  readonly wake?: true;
  readonly id?: string;
  readonly replay_of?: string;
}

/** A job's number or, for a run of a schedule, its id. */
export type JobKey = number | string;

export interface Stream {
  readonly id: number;
  /** The name without the queue's prefix. */
  readonly name: string;
  /** For each message, the job that a worker gets with it. */
  readonly deliveries: (JobKey | undefined)[];
  /** When each timer is due. */
  readonly timers: Map<string, number>;
  /** The letters that have been replayed here, in that order. */
  readonly replays: Letter[];
  /** How many messages the group has passed. */
  passed: number;
  position: Position | undefined;
}

export interface Letter {
  readonly job: JobKey | undefined;
  /** The name that its job had when it died. */
  readonly name: string | undefined;
  readonly error: string;
  readonly failures: number;
  /** During its replay, this is the stream in which it waits. */
  fate: 'open' | 'discarded' | 'replayed' | Stream;
}

export class Streams {
  readonly byId = new Map<number, Stream>();
  readonly byName = new Map<string, Stream>();
  readonly letters: Letter[] = [];

  /** The stream of an append. */
  open(head: AppendOperation): Stream {
    return this.byId.get(head.id) ?? this.#create(head);
  }

  /** Call it once the append's messages are among the stream's `deliveries`. */
  appended(stream: Stream, head: AppendOperation): void {
    for (const { name, value, dueAt } of head.timers) {
      if (value === null) stream.timers.delete(name);
      else stream.timers.set(name, dueAt);
    }
    if (head.finish) {
      stream.passed = stream.deliveries.length;
      stream.position = undefined;
    }
  }

  #create({ id, name: fullName }: AppendOperation): Stream {
    const name = fullName.replace(prefix, '');
    const stream: Stream = { id, name, deliveries: [], replays: [], timers: new Map(), passed: 0, position: undefined };
    this.byId.set(id, stream);
    this.byName.set(name, stream);
    return stream;
  }

  moved(stream: Stream, { position, finished }: PositionOperation): void {
    stream.position = position;
    stream.passed = position.count;
    const letter = finished && this.letters[finished.count - 1];
    if (letter) letter.fate = 'replayed';
  }

  taken({ taken }: LettersRow): void {
    for (const { count, waitsIn } of taken) {
      const letter = this.letters[count - 1] as Letter;
      const stream = this.byId.get(waitsIn);
      letter.fate = stream ?? 'discarded';
      stream?.replays.push(letter);
    }
  }

  /** The letters that wait in a deleted stream are open again (R74). */
  deleted(stream: Stream): void {
    this.byId.delete(stream.id);
    this.byName.delete(stream.name);
    for (const letter of this.letters) if (letter.fate === stream) letter.fate = 'open';
  }

  /** The job whose turn it is. A replay goes before the next message, unless that is running or has failed (R74). */
  nextIn(stream: Stream): JobKey | undefined {
    const { position, deliveries, passed, replays } = stream;
    const isBound =
      position && (position.lease || position.failures + position.unchargedCrashes > 0 || position.hasCrashed);
    const letter = isBound
      ? position.letter && this.letters[position.letter.count - 1]
      : replays.find(({ fate }) => fate === stream);
    return letter ? letter.job : deliveries[passed];
  }
}
