/**
 * Tells clients that this node is sick (R100), so that those which know other nodes can move. A follower commits only what its own disk
 * has, so its calls are as slow as that disk. A wrong clock is not reported, because it affects no call (R101).
 *
 * The node goes on serving, since a client may know no other. It only says so:
 *
 * - Every response has the header `Node-Sick`, with the reason in words.
 * - Each socket refuses one call, and the calls that wait for a hanging disk (socket/callSocket.ts). So a client that ignores the
 *   header leaves too, as docs/socket.md promises.
 */
import type { NodeFacade } from '../../actors/facade.ts';
import { sayFitness } from '../../protocol/election/fitnessWords.ts';

export interface Ailment {
  readonly words: string;
  /** What is wrong with the disk. It is set only while another node is well, so that moving would help. */
  readonly disk: 'slowDisk' | 'hungDisk' | undefined;
}

const freshMs = 250;

export class Sickness {
  readonly #node: Pick<NodeFacade, 'status'>;
  readonly #listeners = new Set<(ailment: Ailment | undefined) => void>();
  #ailment: Ailment | undefined;
  #hasPeers = false;
  #lookedAt = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;

  constructor(node: Pick<NodeFacade, 'status'>) {
    this.#node = node;
  }

  get ailment(): Ailment | undefined {
    if (performance.now() >= this.#lookedAt + freshMs) this.#look();
    return this.#ailment;
  }

  /** Calls the listener several times a second, unless the node is alone. Returns the function that ends this. */
  watch(listener: (ailment: Ailment | undefined) => void): () => void {
    this.#listeners.add(listener);
    this.#tellLater();
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size > 0) return;
      clearTimeout(this.#timer);
      this.#timer = undefined;
    };
  }

  #look(): void {
    const { nodeId, fitness, peers } = this.#node.status();
    this.#lookedAt = performance.now();
    this.#hasPeers = peers.length > 0;
    this.#tellLater();
    this.#ailment = undefined;
    if (fitness.state !== 'sick' || fitness.cause === 'clock') return;
    const hasWellPeer = peers.some((peer) => peer.up && peer.fitness.state !== 'sick');
    const disk = hasWellPeer && fitness.cause !== 'unsteady' ? fitness.cause : undefined;
    this.#ailment = { words: sayFitness(nodeId, fitness), disk };
  }

  #tellLater(): void {
    if (this.#timer || !this.#hasPeers || this.#listeners.size === 0) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.#look();
      for (const listener of this.#listeners) listener(this.#ailment);
    }, freshMs).unref();
  }
}
