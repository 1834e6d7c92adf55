/**
 * The requests that simulated clients send to nodes, and what happens to them when a node stops.
 *
 * Clients talk to nodes through events with callbacks, as the façade does. They learn of a node's death as they would from a
 * socket: by a prompt reset, or after a period of silence.
 *
 * A response counts only if the incarnation that received the request is still running. The caller is called back exactly once,
 * with the response or with null.
 */
import type {
  Appended,
  AppendRequest,
  ReadPoint,
  ReadRequest,
  RequestError,
  RunOutcomes,
  RunRequest,
} from '../../actors/facade.ts';
import type { Node } from '../../actors/node.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { ShownMessage } from '../history/history.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import { messagesIn, type SimulatedCluster } from '../support/simulatedCluster.ts';

/** One request to one incarnation of a node. */
interface OpenRequest {
  readonly what: string;
  readonly node: NodeId;
  readonly lost: () => void;
  answers: number;
}

/** A client waits this much longer than the timeout it gave the node, because the response takes time to arrive. */
const patienceMs = 2000;
const pageBytes = 16 * 1024;

export class ClientRequests {
  readonly #cluster: SimulatedCluster;
  readonly #random: SeededRandom;
  /** The unanswered requests to incarnations that are still running. */
  readonly #asks = new Set<OpenRequest>();
  /** The open live tails. They expect no response, but break when their node stops. */
  readonly #tails = new Set<OpenRequest>();

  constructor(cluster: SimulatedCluster, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
  }

  /** Describes the requests that running nodes have not answered. */
  get unanswered(): readonly string[] {
    return [...this.#asks].map(({ what, node }) => `${what} at node ${node}`);
  }

  /** Fails the requests to a node whose process is gone. `silent` means that no TCP reset is sent. */
  nodeEnded(id: NodeId, silent: boolean): void {
    for (const ask of [...this.#asks, ...this.#tails]) {
      if (ask.node !== id) continue;
      this.#asks.delete(ask);
      this.#tails.delete(ask);
      this.#cluster.clock.setTimeout(ask.lost, silent ? this.#random.between(200, 1500) : this.#random.between(0, 20));
    }
  }

  /** Calls `lost` when this incarnation of the node stops. Returns a function that unsubscribes. */
  tail(node: NodeId, lost: () => void): () => void {
    const tail: OpenRequest = { what: 'a tail', node, lost, answers: 0 };
    this.#tails.add(tail);
    return () => this.#tails.delete(tail);
  }

  write(
    node: NodeId,
    texts: readonly string[],
    request: Partial<AppendRequest>,
    then: (answer: Appended | RequestError | null) => void,
  ): void {
    this.ask<Appended | RequestError>(
      node,
      `the write of "${texts[0]}"`,
      request.timeoutMs ?? 0,
      (settle) => this.#cluster.append(node, texts, settle, request),
      (answer) => {
        if (answer?.kind === 'done')
          this.#cluster.invariants.toldDone(texts[0] ?? '', answer.firstId + texts.length - 1);
        then(answer);
      },
    );
  }

  /** Sends a run of writes. `then` receives one outcome per message. */
  run(node: NodeId, request: RunRequest, then: (outcomes: RunOutcomes | null) => void): void {
    const texts = request.contents.map(String);
    const ofMessage = (outcomes: RunOutcomes, i: number): Appended | RequestError => {
      const [said, behind] = outcomes.length === 1 ? [outcomes[0]!, i] : [outcomes[i]!, 0];
      if (said.kind === 'trouble') return said;
      this.#cluster.invariants.toldDone(texts[i]!, said.firstId + behind);
      return { ...said, count: 1, firstId: said.firstId + behind, firstLamport: said.firstLamport + behind };
    };
    this.ask<RunOutcomes>(
      node,
      `the run from "${texts[0]}"`,
      request.timeoutMs,
      (settle) => this.#cluster.ask(node, 'ingress', { type: 'run.requested', request, settle }),
      (outcomes) => then(outcomes && texts.map((_, i) => ofMessage(outcomes, i))),
    );
  }

  point(node: NodeId, request: Partial<ReadRequest>, then: (point: ReadPoint | null) => void): void {
    this.ask<ReadPoint | RequestError>(
      node,
      'a read',
      request.timeoutMs ?? 0,
      (settle) => this.#cluster.readPoint(node, request, settle),
      (point) => then(point?.kind === 'ready' ? point : null),
    );
  }

  /** Reads the messages after `afterId`, page by page. `then` receives null if the node does not return them. */
  page(
    node: NodeId,
    afterId: number,
    upTo: number,
    shown: ShownMessage[],
    then: (shown: readonly ShownMessage[] | null) => void,
  ): void {
    if (afterId >= upTo) return then(shown);
    this.ask<readonly Batch[] | RequestError>(
      node,
      'a page',
      10_000,
      (reply) => this.#cluster.readHistory(node, { type: 'messages.read', afterId, maxBytes: pageBytes, reply }),
      (batches) => {
        // Like the HTTP layer, never skip silently over messages that were trimmed in the meantime.
        const isGone = this.#cluster.serves(node) && this.firstIdAfter(node, afterId) > afterId + 1;
        if (!batches || 'kind' in batches || batches.length === 0 || isGone) return then(null);
        const more = batches.flatMap(messagesIn).filter(({ id }) => id > afterId && id <= upTo);
        const last = more.at(-1);
        if (!last) return then(null);
        shown.push(...more);
        this.page(node, last.id, upTo, shown, then);
      },
    );
  }

  /** Returns the first id after `id` that exists or will exist. Real clients learn it from a 410 response. */
  firstIdAfter(node: NodeId, id: number): number {
    return this.#cluster.node(node).facade.idsAfter(id).first;
  }

  /** Sends a request. `then` is called once, with the response or with null if none arrived. */
  ask<T>(
    node: NodeId,
    what: string,
    ms: number,
    ask: (settle: (answer: T) => void) => void,
    then: (answer: T | null) => void,
  ): void {
    const { clock, invariants } = this.#cluster;
    if (!this.#cluster.serves(node)) {
      clock.setTimeout(() => then(null), 1);
      return;
    }
    const life = this.#cluster.node(node);
    let hasEnded = false;
    const end = (answer: T | null): void => {
      if (hasEnded) return;
      hasEnded = true;
      clock.clearTimeout(timer);
      then(answer);
    };
    const asked: OpenRequest = { what, node, lost: () => end(null), answers: 0 };
    const timer = clock.setTimeout(() => end(null), ms + patienceMs);
    this.#asks.add(asked);
    ask((answer) => {
      if (!this.lives(node, life)) return;
      invariants.answered(what, ++asked.answers);
      this.#asks.delete(asked);
      end(answer);
    });
  }

  lives(node: NodeId, life: Node): boolean {
    return this.#cluster.isUp(node) && this.#cluster.node(node) === life;
  }
}
