/**
 * Fetches the peers' incident history for a requested period, and serves this node's history to them.
 *
 *   caller --past.wanted--> observer --RECALL, one part at a time--> peers
 *          <---- settle ----         <---------- RECALLED ----------
 *
 * - It must not slow down replication, so each part is requested separately and only one per peer is in flight.
 * - The caller (diagnosis/incidents/) defines the content. Here it is just a bounded number of bytes.
 */

import type { NodeId } from '../../protocol/epoch.ts';
import type { FrameOf } from '../../protocol/formats/frames.ts';
import { maxPartBytes, maxPastBytes } from '../../protocol/formats/watching.ts';
import type { PastOfPeer } from '../facade.ts';
import type { Clock, Past, WallClock } from '../ports.ts';
import { send } from '../runtime/post.ts';
import { type Scope, tell } from '../runtime/system.ts';
import { Wake } from '../runtime/wake.ts';
import type { StateReader } from './stateReader.ts';

export interface RecallInput {
  readonly clock: Clock;
  /** The clock of the history. Peers compare theirs with it, to convert its times. */
  readonly wallClock: WallClock;
  readonly past: Past | null;
}

/** The timeout for a query. A live peer answers much sooner. */
const answerTimeoutMs = 2000;

interface Answering {
  readonly parts: Buffer[];
  sentAt: number;
  /** The estimated clock offset, computed as in NTP. It comes from the fastest reply, which has the smallest error. */
  clocks: { readonly aheadMs: number; readonly withinMs: number } | null;
}
interface Asked {
  readonly question: string;
  readonly until: number;
  readonly settle: (pasts: readonly PastOfPeer[]) => void;
  readonly open: Map<NodeId, Answering>;
  readonly done: PastOfPeer[];
}

export class Recall {
  readonly #input: RecallInput;
  readonly #scope: Scope;
  readonly #look: StateReader;
  readonly #wake: Wake;
  readonly #asked = new Map<number, Asked>();
  #nonce = 0;
  /** The answer that is currently being sent to each peer. */
  readonly #outgoing = new Map<NodeId, { readonly nonce: number; readonly bytes: Buffer }>();

  constructor(input: RecallInput, scope: Scope, look: StateReader) {
    this.#input = input;
    this.#scope = scope;
    this.#look = look;
    this.#wake = new Wake(input.clock, () => tell(scope, 'observer', { type: 'past.due' }));
  }

  ask(question: string, settle: Asked['settle']): void {
    const until = this.#input.clock.now() + answerTimeoutMs;
    const asked: Asked = { question, until, settle, open: new Map(), done: [] };
    const nonce = ++this.#nonce;
    this.#asked.set(nonce, asked);
    for (const peer of this.#look.peers) {
      const isThere = this.#look.chart(`link:${peer}`)?.matches({ connected: 'up' }) ?? false;
      if (isThere) asked.open.set(peer, { parts: [], sentAt: 0, clocks: null });
      else asked.done.push({ peer, kind: 'unreachable' });
    }
    for (const peer of asked.open.keys()) this.#askPart(nonce, asked, peer);
    this.#wake.by(until);
    this.#settle(nonce, asked);
  }

  #askPart(nonce: number, { question, open }: Asked, peer: NodeId): void {
    const answering = open.get(peer);
    if (!answering) return;
    answering.sentAt = this.#input.wallClock.now();
    send(this.#scope, peer, { kind: 'recall', nonce, part: answering.parts.length, question });
  }

  received(peer: NodeId, { nonce, part, parts, heardAt, saidAt, bytes }: FrameOf<'recalled'>): void {
    const asked = this.#asked.get(nonce);
    const answering = asked?.open.get(peer);
    if (!asked || !answering || part !== answering.parts.length) return;
    const now = this.#input.wallClock.now();
    const aheadMs = (heardAt - answering.sentAt + (saidAt - now)) / 2;
    const withinMs = Math.max(0, (now - answering.sentAt - (saidAt - heardAt)) / 2);
    if (!answering.clocks || withinMs < answering.clocks.withinMs) answering.clocks = { aheadMs, withinMs };
    answering.parts.push(bytes);
    if (answering.parts.length < parts) return this.#askPart(nonce, asked, peer);
    asked.open.delete(peer);
    asked.done.push({ peer, kind: 'answered', bytes: Buffer.concat(answering.parts), ...answering.clocks });
    this.#settle(nonce, asked);
  }

  /** Ends the queries that have timed out. Peers that have not answered are reported as unreachable. */
  due(): void {
    const now = this.#input.clock.now();
    for (const [nonce, asked] of this.#asked) {
      if (asked.until > now) {
        this.#wake.by(asked.until);
        continue;
      }
      for (const peer of asked.open.keys()) asked.done.push({ peer, kind: 'unreachable' });
      asked.open.clear();
      this.#settle(nonce, asked);
    }
  }

  #settle(nonce: number, { open, done, settle }: Asked): void {
    if (open.size > 0) return;
    this.#asked.delete(nonce);
    settle(done);
  }

  // ------------------------------------------------------------------------------------------------- serving peers

  asked(peer: NodeId, { nonce, part, question }: FrameOf<'recall'>): void {
    const heardAt = this.#input.wallClock.now();
    const transfer = this.#outgoing.get(peer);
    if (part > 0) {
      if (transfer?.nonce === nonce) this.#tellPart(peer, nonce, part, heardAt);
      return;
    }
    const found = (bytes: Buffer): void =>
      tell(this.#scope, 'observer', { type: 'past.found', peer, nonce, heardAt, bytes });
    if (this.#input.past) this.#input.past.recall(question, found);
    else found(Buffer.alloc(0));
  }

  found(peer: NodeId, nonce: number, heardAt: number, bytes: Buffer): void {
    this.#outgoing.set(peer, { nonce, bytes: bytes.length > maxPastBytes ? Buffer.alloc(0) : bytes });
    this.#tellPart(peer, nonce, 0, heardAt);
  }

  #tellPart(peer: NodeId, nonce: number, part: number, heardAt: number): void {
    const { bytes = Buffer.alloc(0) } = this.#outgoing.get(peer) ?? {};
    const parts = Math.max(1, Math.ceil(bytes.length / maxPartBytes));
    if (part >= parts) return;
    const piece = bytes.subarray(part * maxPartBytes, (part + 1) * maxPartBytes);
    if (part === parts - 1) this.#outgoing.delete(peer);
    const saidAt = this.#input.wallClock.now();
    send(this.#scope, peer, { kind: 'recalled', nonce, part, parts, heardAt, saidAt, bytes: piece });
  }

  stop(): void {
    this.#wake.cancel();
    for (const { settle, done } of this.#asked.values()) settle(done);
    this.#asked.clear();
  }
}
