/**
 * The twin: a second log that is never compacted or trimmed. It holds every committed batch as its leader encoded it.
 *
 * It only collects batches until it is asked something, so a run without compaction hardly pays for it.
 */
import type { Operation } from '../../../database/schema/operations.ts';
import type { Step } from '../../../database/schema/steps.ts';
import { streamWritesOf } from '../../../database/table/committed.ts';
import type { Index, Lamport } from '../../../protocol/epoch.ts';
import { Batch } from '../../../protocol/formats/batch.ts';
import type { Invariants } from '../invariants.ts';
import { placeOf } from './originals.ts';
import { StreamLives, type TwinMessage } from './streamLives.ts';

/** A part of a copy, or a logged reply with the key of its write. */
export interface Attachment extends Step<Operation> {
  readonly at: Lamport;
  readonly key: string | undefined;
}

export interface Original {
  readonly baseIndex: Index;
  readonly batch: Batch;
  readonly messages: readonly TwinMessage[];
  readonly attachments: readonly Attachment[];
}

export class TwinLog {
  readonly #invariants: Invariants;
  /** The bytes of every batch that any node has appended, by first index and checksum. */
  readonly #appended = new Map<string, Buffer>();
  #originals: Original[] = [];
  #streams = new StreamLives();
  #replayed = 0;
  #rescues = 0;

  constructor(invariants: Invariants) {
    this.#invariants = invariants;
  }

  appended({ baseIndex, crc, bytes }: Batch): void {
    const name = `${baseIndex} ${crc}`;
    if (!this.#appended.has(name)) this.#appended.set(name, bytes);
  }

  get commit(): Index {
    return this.#invariants.committedLog.at(-1)?.endIndex ?? 0;
  }
  get streams(): StreamLives {
    this.#catchUp();
    return this.#streams;
  }
  /** The committed batches, except the entries of rescues. */
  get originals(): readonly Original[] {
    this.#catchUp();
    return this.#originals;
  }
  originalsIn({ baseIndex, endIndex }: Pick<Batch, 'baseIndex' | 'endIndex'>): readonly Original[] {
    const { originals } = this;
    return originals.slice(placeOf(originals, baseIndex), placeOf(originals, endIndex + 1));
  }

  /** A rescue may have shortened the committed log, so it is then replayed from its beginning. */
  #catchUp(): void {
    const { committedLog, gaps } = this.#invariants;
    if (gaps.length > this.#rescues) {
      this.#rescues = gaps.length;
      this.#originals = [];
      this.#streams = new StreamLives();
      this.#replayed = 0;
    }
    for (const { baseIndex, crc } of committedLog.slice(this.#replayed)) {
      const bytes = this.#appended.get(`${baseIndex} ${crc}`);
      if (bytes) this.#originals.push(this.#replay(new Batch(bytes)));
    }
    this.#replayed = committedLog.length;
  }

  #replay(batch: Batch): Original {
    const messages: TwinMessage[] = [];
    const attachments: Attachment[] = [];
    const keys =
      batch.type === 'streams' && batch.hasKeys ? Array.from(batch.writes(), ({ write }) => write.key?.key) : [];
    for (const [i, { steps, firstAt }] of streamWritesOf(batch).entries()) {
      let at = firstAt;
      for (const step of steps) {
        for (const message of this.#streams.note(step, at, batch.endIndex)) messages.push(message);
        if (step.head.kind === 'copy' || step.head.kind === 'reply') attachments.push({ ...step, at, key: keys[i] });
        at += 1 + step.messages.length;
      }
    }
    return { baseIndex: batch.baseIndex, batch, messages, attachments };
  }
}
