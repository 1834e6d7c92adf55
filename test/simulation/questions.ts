/**
 * What clients in virtual time ask nodes, and what becomes of it when a node ends.
 *
 * They speak to nodes by events with callbacks, as the façade does, and know of a node's death what a socket would tell
 * them: a reset soon, silence for a while.
 *
 * Q1. An answer counts when the life that was asked still runs. Whoever asked hears once: the answer, or null.
 */
import type {
  Appended,
  AppendRequest,
  ReadPoint,
  ReadRequest,
  RunOutcomes,
  RunRequest,
  Trouble,
} from '../../actors/facade.ts';
import type { Node } from '../../actors/node.ts';
import type { Batch } from '../../actors/protocol/batch.ts';
import type { NodeId } from '../../actors/protocol/epoch.ts';
import type { ShownMessage } from '../history/history.ts';
import type { SeededDice } from '../support/dice.ts';
import { messagesIn, type SimulatedCluster } from '../support/simulatedCluster.ts';

/** One question to one life of a node. */
interface Ask {
  readonly what: string;
  readonly node: NodeId;
  readonly lost: () => void;
  answers: number;
}

/** A client waits a little longer than it asked the node to: the answer has a way to go. */
const patienceMs = 2000;
const pageBytes = 16 * 1024;

export class Questions {
  readonly #cluster: SimulatedCluster;
  readonly #dice: SeededDice;
  /** Asked of a life that still runs, and not answered. */
  readonly #asks = new Set<Ask>();
  /** Open tails: what the end of a node breaks, and nobody answers. */
  readonly #tails = new Set<Ask>();

  constructor(cluster: SimulatedCluster, dice: SeededDice) {
    this.#cluster = cluster;
    this.#dice = dice;
  }

  /** What living nodes were asked and have not answered. */
  get unanswered(): readonly string[] {
    return [...this.#asks].map(({ what, node }) => `${what} at node ${node}`);
  }

  /** A node's process is gone; silent: nobody sends a reset for it. */
  nodeEnded(id: NodeId, silent: boolean): void {
    for (const ask of [...this.#asks, ...this.#tails]) {
      if (ask.node !== id) continue;
      this.#asks.delete(ask);
      this.#tails.delete(ask);
      this.#cluster.clock.setTimeout(ask.lost, silent ? this.#dice.between(200, 1500) : this.#dice.between(0, 20));
    }
  }

  /** `lost` hears when this life of the node ends; returns what makes it forget that. */
  tail(node: NodeId, lost: () => void): () => void {
    const tail: Ask = { what: 'a tail', node, lost, answers: 0 };
    this.#tails.add(tail);
    return () => this.#tails.delete(tail);
  }

  write(
    node: NodeId,
    texts: readonly string[],
    request: Partial<AppendRequest>,
    then: (answer: Appended | Trouble | null) => void,
  ): void {
    this.#ask<Appended | Trouble>(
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

  /** `then` hears an outcome for each message. */
  run(node: NodeId, request: RunRequest, then: (outcomes: RunOutcomes | null) => void): void {
    const texts = request.contents.map(String);
    const ofMessage = (outcomes: RunOutcomes, i: number): Appended | Trouble => {
      const [said, behind] = outcomes.length === 1 ? [outcomes[0]!, i] : [outcomes[i]!, 0];
      if (said.kind === 'trouble') return said;
      this.#cluster.invariants.toldDone(texts[i]!, said.firstId + behind);
      return { ...said, count: 1, firstId: said.firstId + behind, firstLamport: said.firstLamport + behind };
    };
    this.#ask<RunOutcomes>(
      node,
      `the run from "${texts[0]}"`,
      request.timeoutMs,
      (settle) => this.#cluster.ask(node, 'ingress', { type: 'run.requested', request, settle }),
      (outcomes) => then(outcomes && texts.map((_, i) => ofMessage(outcomes, i))),
    );
  }

  point(node: NodeId, request: Partial<ReadRequest>, then: (point: ReadPoint | null) => void): void {
    this.#ask<ReadPoint | Trouble>(
      node,
      'a read',
      request.timeoutMs ?? 0,
      (settle) => this.#cluster.readPoint(node, request, settle),
      (point) => then(point?.kind === 'ready' ? point : null),
    );
  }

  /** Page after page of the messages behind `afterId`; null when the node does not give them. */
  page(
    node: NodeId,
    afterId: number,
    upTo: number,
    shown: ShownMessage[],
    then: (shown: readonly ShownMessage[] | null) => void,
  ): void {
    if (afterId >= upTo) return then(shown);
    this.#ask<readonly Batch[]>(
      node,
      'a page',
      10_000,
      (reply) => this.#cluster.ask(node, 'pipeline', { type: 'messages.read', afterId, maxBytes: pageBytes, reply }),
      (batches) => {
        // As HTTP does it: nobody is led over messages that were trimmed meanwhile.
        const isGone = this.#cluster.serves(node) && this.firstBehind(node, afterId) > afterId + 1;
        if (!batches || batches.length === 0 || isGone) return then(null);
        const more = batches.flatMap(messagesIn).filter(({ id }) => id > afterId && id <= upTo);
        const last = more.at(-1);
        if (!last) return then(null);
        shown.push(...more);
        this.page(node, last.id, upTo, shown, then);
      },
    );
  }

  /** Of the messages behind this one, the first that is there or will be: clients hear of it by 410. */
  firstBehind(node: NodeId, id: number): number {
    return this.#cluster.node(node).facade.idsAfter(id).first;
  }

  /** Asks; `then` hears the answer once, or null when none came. */
  #ask<T>(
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
    const asked: Ask = { what, node, lost: () => end(null), answers: 0 };
    const timer = clock.setTimeout(() => end(null), ms + patienceMs);
    this.#asks.add(asked);
    ask((answer) => {
      if (!this.lives(node, life)) return; // Q1
      invariants.answered(what, ++asked.answers);
      this.#asks.delete(asked);
      end(answer);
    });
  }

  lives(node: NodeId, life: Node): boolean {
    return this.#cluster.isUp(node) && this.#cluster.node(node) === life;
  }
}
