/**
 * Carries the snapshots of replicas over to the restored log, where a replica depends on one because its first events are gone.
 *
 * A snapshot names its log, its stream and the offset of its last event (client/state/snapshots.ts), and a restore changes all three. So
 * it is written after the events, with their new ids. That needs its last event in the backup, which proves that no later one is missing.
 */
import { objectIn } from '../../client/raw.ts';
import type { StreamCalls } from '../shared/streamCalls.ts';
import { NameSet } from './nameSet.ts';
import type { StreamPiece } from './streamsFile.ts';

const prefix = 'snapshots/';

interface Position {
  readonly logId: string | null;
  readonly streamId: string;
  readonly offset: string;
}
interface Snapshot {
  readonly oldOffset: string;
  /** How many of the stream's events in the backup it includes. */
  events: number;
  hasLastEvent: boolean;
  position?: Position | undefined;
}

export class ReplicaSnapshots {
  readonly #oldLogId: string | null;
  readonly #calls: StreamCalls;
  readonly #truncated = new NameSet();
  /** The key is the name of the events' stream. */
  readonly #snapshots = new Map<string, Snapshot>();

  constructor(oldLogId: string | null, calls: StreamCalls) {
    this.#oldLogId = oldLogId;
    this.#calls = calls;
  }

  /** Call it for each piece in the first pass over the file. */
  learn({ settings: { stream, truncated }, values, isLast }: StreamPiece): void {
    if (truncated) this.#truncated.add(stream);
    if (!isLast || !stream.startsWith(prefix)) return;
    const { logId, offset }: Partial<Position> = objectIn(`${values.at(-1)}`);
    if (logId === this.#oldLogId && typeof offset === 'string')
      this.#snapshots.set(stream.slice(prefix.length), { oldOffset: offset, events: 0, hasLastEvent: false });
  }

  /** Call it for each piece in the second pass. */
  countEvents({ settings: { stream }, offsets }: StreamPiece): void {
    const snapshot = this.#snapshots.get(stream);
    if (!snapshot) return;
    snapshot.events += offsets.filter((offset) => offset <= snapshot.oldOffset).length;
    snapshot.hasLastEvent ||= offsets.includes(snapshot.oldOffset);
  }

  /** Whether this is a stream of snapshots that must wait until the events have been written. */
  mustWait(stream: string): boolean {
    const events = stream.slice(prefix.length);
    return stream.startsWith(prefix) && this.#snapshots.has(events) && this.#truncated.has(events);
  }

  async carryOver(piece: StreamPiece): Promise<StreamPiece> {
    const { settings, values, isLast } = piece;
    if (!isLast || !this.mustWait(settings.stream)) return piece;
    const events = settings.stream.slice(prefix.length);
    const snapshot = this.#snapshots.get(events);
    if (!snapshot?.hasLastEvent) return piece;
    snapshot.position ??= await this.#positionAfter(events, snapshot.events);
    const value = JSON.stringify({ ...objectIn(`${values.at(-1)}`), ...snapshot.position });
    return { ...piece, values: values.with(-1, Buffer.from(value)) };
  }

  /** Resolves with undefined if the stream has expired. */
  async #positionAfter(stream: string, count: number): Promise<Position | undefined> {
    const [row] = await this.#calls.listPage({ prefix: stream, limit: 1 });
    if (row?.stream !== stream) return undefined;
    let passed = 0;
    for await (const messages of this.#calls.pages(row)) {
      const last = messages[count - 1 - passed];
      if (last) return { logId: this.#calls.logId, streamId: `${row.id}`, offset: last.offset };
      passed += messages.length;
    }
    return undefined;
  }
}
