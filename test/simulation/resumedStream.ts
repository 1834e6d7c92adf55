/**
 * A simulated stream with a session. Its frames are sent several times, to random nodes, and are split into different runs each
 * time (R10e). An attempt starts at or before the first unanswered frame, sometimes while another attempt is still in flight.
 *
 * Each frame becomes one history record that covers all its attempts. Order is guaranteed up to the first frame that failed in
 * any attempt.
 */
import type { Appended, RequestError, RunOutcomes } from '../../actors/facade.ts';
import { bodyHashOf, keyIn } from '../../protocol/dedup/keys.ts';
import type { Lamport, NodeId } from '../../protocol/epoch.ts';
import type { Append } from '../history/history.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import type { SimulatedCluster } from '../support/simulatedCluster.ts';
import type { ClientRequests } from './questions.ts';

export interface StreamWorld {
  readonly cluster: SimulatedCluster;
  readonly questions: ClientRequests;
  readonly random: SeededRandom;
}

interface Frame {
  readonly text: string;
  node: NodeId;
  tries: number;
  readonly answers: (Appended | RequestError | null)[];
}
const isDone = (answer: Appended | RequestError | null): answer is Appended => answer?.kind === 'done';

export class ResumedStream {
  readonly #world: StreamWorld;
  readonly #keys: { readonly session: string; readonly first: number };
  readonly #keySince: Lamport;
  readonly #frames: readonly Frame[];
  readonly #beganAt: number;
  readonly #ended: () => void;
  #triesLeft: number;
  /** The number of pending timers and requests. */
  #open = 0;

  constructor(world: StreamWorld, session: string, keySince: Lamport, ended: () => void) {
    const { random, cluster } = world;
    this.#world = world;
    this.#keys = { session, first: random.pick([1, 1, 92, 995]) };
    this.#keySince = keySince;
    this.#frames = Array.from({ length: 2 + random.int(18) }, (_, i) => ({
      text: `${session}-${i}`,
      node: 0,
      tries: 0,
      answers: [],
    }));
    this.#beganAt = cluster.clock.now();
    this.#ended = ended;
    this.#triesLeft = 1 + random.int(3);
    this.#later(0, () => this.#try());
    if (random.chance(0.5)) this.#later(random.pick([0, 5, 100]), () => this.#try());
  }

  /** One history record per frame sent. Only the frames before the first failure are checked for order. */
  get records(): readonly Omit<Append, 'client'>[] {
    const sent = this.#frames.filter(({ tries }) => tries > 0);
    const failed = sent.findIndex(({ answers, tries }) => answers.filter(isDone).length < tries);
    return sent.map(({ text, node, tries, answers }, place) => {
      const [outcome, ...repeats] = answers
        .filter(isDone)
        .map(({ kind, firstId, firstLamport }) => ({ kind, firstId, firstLamport }));
      const refusals = answers.filter((answer) => answer?.kind === 'trouble' && answer.outcome === 'not_done');
      const code = answers.find((answer) => answer?.kind === 'trouble')?.code ?? 'NO_ANSWER';
      return {
        kind: 'append',
        node,
        beganAt: this.#beganAt,
        endedAt: this.#world.cluster.clock.now(),
        texts: [text],
        key: keyIn(this.#keys, place),
        outcome: outcome ?? { kind: refusals.length === tries ? 'not_done' : 'unknown', code },
        ...(outcome && { tokenAfter: outcome.firstLamport, repeats }),
        ...((failed < 0 || place < failed) && { lane: { name: this.#keys.session, place } }),
      };
    });
  }

  #try(): void {
    const { random, cluster } = this.#world;
    const { length } = this.#frames;
    const unanswered = this.#frames.findIndex(({ answers }) => !answers.some(isDone));
    const node = random.pick(cluster.nodes);
    const lane = {};
    const sendFrom = (from: number): void => {
      const to = Math.min(length, from + 1 + random.int(8));
      this.#send(node, lane, from, to);
      if (to < length && random.chance(0.8)) this.#later(random.pick([0, 0, 10]), () => sendFrom(to));
    };
    sendFrom(Math.max(0, (unanswered < 0 ? length - 1 : unanswered) - random.int(5)));
  }

  #send(node: NodeId, lane: object, from: number, to: number): void {
    const { random, questions } = this.#world;
    const frames = this.#frames.slice(from, to);
    const texts = frames.map(({ text }) => text);
    const contents = texts.map((text) => Buffer.from(text));
    const request = { contents, lane, keySince: this.#keySince, timeoutMs: random.pick([300, 1000, 3000]) };
    for (const frame of frames) {
      frame.node = node;
      frame.tries++;
    }
    const answered = (outcomes: RunOutcomes | null): void => {
      for (const [i, { answers }] of frames.entries()) answers.push(outcomes?.[i] ?? null);
      this.#closeOne();
    };
    this.#open++;
    if (frames.length === 1 && random.chance(0.5)) {
      const key = { key: keyIn(this.#keys, from), bodyHash: bodyHashOf(contents) };
      questions.write(node, texts, { ...request, key }, (answer) => answered(answer && [answer]));
    } else questions.run(node, { ...request, session: this.#keys.session, first: this.#keys.first + from }, answered);
  }

  #later(withinMs: number, work: () => void): void {
    const { cluster, random } = this.#world;
    this.#open++;
    cluster.clock.setTimeout(
      () => {
        work();
        this.#closeOne();
      },
      random.between(0, withinMs),
    );
  }
  #closeOne(): void {
    if (--this.#open > 0) return;
    if (this.#triesLeft-- > 0) this.#later(100, () => this.#try());
    else this.#ended();
  }
}
