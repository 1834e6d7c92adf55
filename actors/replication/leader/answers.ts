/**
 * Sends the leader's replies to the node that received a write (R10): as an event to the local ingress, or as a frame to a
 * peer.
 *
 * A node's send numbers restart with each boot, so a reply to an earlier boot must never reach a later one.
 */

import type { KeyedWrite } from '../../../protocol/dedup/keyedWrites.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { ForwardResult, Refusal } from '../../../protocol/formats/frames.ts';
import { tell } from '../../runtime/system.ts';
import type { Core } from '../core.ts';
import { originsOf, type Submission } from './submissions.ts';

export class Answers {
  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Whether the origin is still in the boot that sent the write. */
  isListening(origin: NodeId, boot: number): boolean {
    return origin === this.#core.self || this.#core.hellos.get(origin)?.boot === boot;
  }

  done(origin: NodeId, results: readonly ForwardResult[]): void {
    const answer = { kind: 'forwardOk', results } as const;
    if (origin === this.#core.self) tell(this.#core.scope, 'ingress', { type: 'write.done', answer });
    else this.#core.send(origin, answer);
  }

  /**
   * Answers a duplicate with the result of the committed original. If the original was not found, the key's digest collided
   * with that of another key, and the outcome is unknown.
   */
  repeated(submission: Submission, earlier: KeyedWrite | undefined): void {
    const { origin, write } = submission;
    if (!this.isListening(origin, write.tag.boot)) return;
    if (!earlier) return this.refuse(origin, [submission], 'keyExpired', false);
    // A stream write may be logged with a different number of contents than its request has (R95).
    const isSameSize = write.isStreams || earlier.count === write.count;
    const isSame = isSameSize && write.key?.bodyHash.toString('latin1').startsWith(earlier.bodyHash);
    if (!isSame) return this.refuse(origin, [submission], 'keyReused');
    const { firstId, firstLamport, origin: first, seen, physicalSeconds } = earlier;
    this.done(origin, [{ n: write.tag.n, firstId, firstLamport, earlier: { origin: first, seen, physicalSeconds } }]);
  }

  refuse(origin: NodeId, writes: readonly Pick<Submission, 'write'>[], reason: Refusal, certain = true): void {
    if (writes.length === 0) return;
    const answer = { kind: 'forwardNo', ns: writes.map(({ write }) => write.tag.n), certain, reason } as const;
    if (origin === this.#core.self) tell(this.#core.scope, 'ingress', { type: 'write.refused', answer });
    else this.#core.send(origin, answer);
  }
  refuseAll(submissions: readonly Submission[], reason: Refusal): void {
    const awaited = submissions.filter(({ origin, write }) => this.isListening(origin, write.tag.boot));
    for (const origin of originsOf(awaited)) {
      const those = awaited.filter((one) => one.origin === origin);
      this.refuse(origin, those, reason);
    }
  }
}
