/**
 * The notes that a restore adds to `dead/GROUP` for unacknowledged messages that were trimmed or truncated before the backup.
 *
 * The old group would have written them at its next claim (R57). The restored group cannot, because its streams never had those messages.
 * The notes are restored as if they were in the file, so they are written once and verified like any message.
 */
import { deadLettersOf } from '../../database/schema/groupRows.ts';
import type { StreamSettings } from '../shared/streamCalls.ts';
import type { StreamPiece } from './streamsFile.ts';

/** This is the number of notes that fit into one piece, however long their names are. */
const notesInPiece = 500;

export class LossNotes {
  /** The number of lost messages. */
  lost = 0;
  readonly #notes = new Map<string, string[]>();

  /** The streams that get notes. The backup need not have them. */
  get streams(): Iterable<string> {
    return this.#notes.keys();
  }

  learn({ settings: { stream }, positions }: StreamPiece): void {
    for (const { group, lost } of positions) {
      if (lost === 0) continue;
      this.#notes.getOrInsert(deadLettersOf(group), []).push(JSON.stringify({ stream, lost }));
      this.lost += lost;
    }
  }

  /** Passes on the pieces of the file, with the notes after the messages of their streams. */
  async *addTo(pieces: AsyncIterable<StreamPiece>): AsyncGenerator<StreamPiece> {
    const left = new Map(this.#notes);
    for await (const piece of pieces) {
      const { stream } = piece.settings;
      const notes = piece.isLast ? left.get(stream) : undefined;
      if (notes === undefined) {
        yield piece;
        continue;
      }
      left.delete(stream);
      yield { ...piece, isLast: false, timers: [], positions: [] };
      yield* piecesOf(notes, piece);
    }
    for (const [stream, notes] of left) {
      const settings: StreamSettings = { stream, content_type: 'application/json', keep: true, closed: false };
      yield* piecesOf(notes, { settings, timers: [], positions: [] });
    }
  }
}

function* piecesOf(
  notes: readonly string[],
  { settings, timers, positions }: Pick<StreamPiece, 'settings' | 'timers' | 'positions'>,
): Generator<StreamPiece> {
  for (let from = 0; from < notes.length; from += notesInPiece) {
    const values = notes.slice(from, from + notesInPiece).map((note) => Buffer.from(note));
    const isLast = from + notesInPiece >= notes.length;
    yield { settings, values, offsets: [], isLast, timers: isLast ? timers : [], positions: isLast ? positions : [] };
  }
}
