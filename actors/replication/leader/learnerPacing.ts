/**
 * Learner pacing: limits how fast a learner catches up on entries that the leader must read from disk.
 *
 *   a chunk --fully acknowledged--> a pause four times as long --> the next chunk
 *
 * - While clients are writing, each learner copies for a fifth of the time. That costs clients at most a fifth of their
 *   throughput, on any hardware.
 * - There is no pause if clients are idle. A pause also ends once they have written half a chunk, so the learner always gains.
 *
 * Voters are never paced, because the cluster tolerates fewer failures until they have caught up.
 */
import type { NodeId } from '../../../protocol/epoch.ts';
import type { Progress } from '../../../protocol/progress.ts';

const restFactor = 4;
/** Caps the pause. A slower chunk was not using this machine's time, but waiting for a slow link or a stalled node. */
const restMsMax = 500;
/** Clients count as idle after this long without a write. */
const calmMs = 100;

interface Transfer {
  readonly beganAt: number;
  readonly written: number;
  /** Null until the chunk is acknowledged. */
  restsUntil: number | null;
}

export class LearnerPacing {
  readonly #pieceBytes: number;
  readonly #transfers = new Map<NodeId, Transfer>();
  /** The total bytes that clients have written. */
  #written = 0;
  #writtenAt = Number.NEGATIVE_INFINITY;

  constructor(pieceBytes: number) {
    this.#pieceBytes = pieceBytes;
  }

  appended(bytes: number, now: number): void {
    this.#written += bytes;
    this.#writtenAt = now;
  }
  disconnected(peer: NodeId): void {
    this.#transfers.delete(peer);
  }

  /** Returns whether the next chunk may be read for this learner and, if so, records that it has started. */
  begins(peer: NodeId, { idle, quickestMs }: Pick<Progress, 'idle' | 'quickestMs'>, now: number): boolean {
    const transfer = this.#transfers.get(peer);
    if (transfer && now - this.#writtenAt < calmMs && !this.#isOver(transfer, idle, quickestMs, now)) return false;
    this.#transfers.set(peer, { beganAt: now, written: this.#written, restsUntil: null });
    return true;
  }

  #isOver(transfer: Transfer, idle: boolean, quickestMs: number, now: number): boolean {
    if (!idle) return false;
    // Subtract the round trip, because time in transit costs the leader nothing.
    const tookMs = Math.max(0, now - transfer.beganAt - quickestMs);
    transfer.restsUntil ??= now + Math.min(restMsMax, restFactor * tookMs);
    return now >= transfer.restsUntil || this.#written - transfer.written > this.#pieceBytes / 2;
  }
}
