/**
 * Simulated clients of named streams. They all use the same few names, so their conditions, closes, truncations and deletions race.
 *
 * - A writer repeats a write that has a key or a producer, sometimes without waiting for the first response.
 * - A reader continues where it stopped, at any node.
 * - Each node's streams are also read in full after it commits a trim, and at the end of the run.
 */

import { cutOf } from '../../../database/reading/reading.ts';
import type { Lamport, NodeId } from '../../../protocol/epoch.ts';
import type {
  AppendStep,
  LifetimeStep,
  ProducerPosition,
  StreamHistory,
  StreamStep,
  WriteOutcome,
} from '../../history/streamHistory.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { rowsOf } from '../../support/streamRows.ts';
import type { ClientPlan, NamedStreamsPlan } from '../plan.ts';
import { type Send, StreamCalls, type Surroundings } from './calls.ts';
import { ImageSpoiler } from './images.ts';
import type { StreamLedger } from './ledger.ts';

export const noStreamCounts = {
  streamWrites: 0,
  streamRefusals: 0,
  streamReads: 0,
  /** Reads that were notified of trimmed messages. */
  readsGone: 0,
  forks: 0,
  expiries: 0,
  truncations: 0,
  madeKept: 0,
  idleDeletions: 0,
  /** Complete checkpoints of the stream table, and complete copies of kept streams. */
  checkpoints: 0,
  copies: 0,
  /** The images of the table that nodes have written, and those that a start has used or dropped. */
  images: 0,
  imagesLoaded: 0,
  imagesDropped: 0,
};
export type StreamCounts = typeof noStreamCounts;

type Plan = NamedStreamsPlan & Pick<ClientPlan, 'thinkMs' | 'textBytes' | 'saysSince'>;
const spoilEveryMs = 100;
const maxOldRepeats = 20;
const timeoutsMs = [300, 1000, 3000] as const;

export class StreamClients {
  readonly #cluster: SimulatedCluster;
  readonly #calls: StreamCalls;
  readonly #random: SeededRandom;
  readonly #plan: Plan;
  /** The last tail of each stream that any client has seen, and the next position of each producer in it. */
  readonly #tails = new Map<string, Lamport>();
  readonly #producers = new Map<string, ProducerPosition>();
  /** The start of the log when each node's streams were last read in full. */
  readonly #starts = new Map<NodeId, Lamport>();
  /** The highest Lamport time in any response. */
  #heard: Lamport = 0;
  /** The writes with a key that have been decided. */
  readonly #decided: { readonly send: Send; readonly outcome: WriteOutcome & { readonly at: Lamport } }[] = [];
  #texts = 0;
  #isStopping = false;

  constructor(surroundings: Surroundings, random: SeededRandom, plan: Plan) {
    this.#cluster = surroundings.cluster;
    this.#calls = new StreamCalls(surroundings);
    this.#random = random;
    this.#plan = plan;
  }

  get calls(): StreamCalls {
    return this.#calls;
  }
  get ledger(): StreamLedger {
    return this.#calls.ledger;
  }
  get history(): StreamHistory {
    return this.#calls.recorder.history(this.ledger, this.#cluster.invariants.historyStart('lamport'));
  }
  get counts(): StreamCounts {
    const { writes, reads } = this.#calls.recorder;
    const { counts, expiries, lifetimes } = this.ledger.committed;
    const outcomes = writes.flatMap(({ attempts }) => attempts.map(({ outcome }) => outcome.kind));
    const checkpoints = this.#cluster.invariants.configurations.map(({ tableFrom }) => tableFrom);
    const logged = (event: string): number => this.#cluster.lines.filter((line) => line.event === event).length;
    return {
      ...counts,
      images: logged('image_written'),
      imagesLoaded: logged('image_loaded'),
      imagesDropped: logged('image_dropped'),
      ...lifetimes.counts,
      streamWrites: outcomes.filter((kind) => kind === 'done').length,
      streamRefusals: outcomes.filter((kind) => kind === 'refused').length,
      streamReads: reads.length,
      readsGone: reads.filter(({ outcome }) => outcome.kind === 'gone').length,
      expiries: expiries.length,
      checkpoints: new Set(checkpoints.filter((index) => index > 0)).size,
    };
  }

  /** The streams that still have a time to live. */
  get expiring(): string[] {
    const rows = rowsOf(this.ledger.committed.table);
    return rows.flatMap(({ name, isDeleted, settings }) => (isDeleted || settings.ttlSeconds === null ? [] : name));
  }

  start(): void {
    for (let i = 0; i < this.#plan.writers; i++) this.#repeat((next) => this.#write(next));
    for (let i = 0; i < this.#plan.readers; i++) {
      const offsets = new Map<string, Lamport>();
      this.#repeat((next) => this.#read(offsets, next));
    }
    this.#spoilImages(new ImageSpoiler(this.#cluster, this.#random.fork('images')));
  }
  #spoilImages(spoiler: ImageSpoiler): void {
    if (this.#isStopping) return;
    spoiler.step();
    this.#cluster.clock.setTimeout(() => this.#spoilImages(spoiler), spoilEveryMs);
  }
  /** Starts no further calls. Calls in progress finish normally. */
  stop(): void {
    this.#isStopping = true;
  }

  /** Checks the node's table after a commit (I26), and its streams if that commit was a trim (I27). */
  committedAt(node: NodeId): void {
    const view = this.#calls.view(node);
    if (view) this.#calls.checkDraft(node, view);
    if (!view || view.start <= (this.#starts.get(node) ?? 0)) return;
    this.#starts.set(node, view.start);
    this.#cluster.clock.setTimeout(() => this.readAll(node), this.#random.between(0, 300));
  }

  /** Reads every stream at this node. Returns a function that gives the names that failed, or null while reads are open. */
  readAll(node: NodeId): () => readonly string[] | null {
    const failed: string[] = [];
    let open = 0;
    const read = (stream: string, after: Lamport): void => {
      open++;
      this.#calls.read(node, { stream, after, linearizable: false, followMs: 0 }, (outcome) => {
        open--;
        const first = outcome?.kind === 'gone' ? this.#firstAt(node, stream) : 0;
        if (first > after) read(stream, first);
        else if (!outcome || ('isUpToDate' in outcome && !outcome.isUpToDate)) failed.push(stream);
      });
    };
    for (const stream of this.#plan.names) read(stream, 0);
    return () => (open > 0 ? null : failed);
  }
  /** The offset that `offset=first` stands for. */
  #firstAt(node: NodeId, stream: string): Lamport {
    const view = this.#calls.view(node);
    const row = view?.table.named(stream);
    return view && row ? Math.max(cutOf(view.table, row), row.settings.keep ? 0 : view.start - 1) : 0;
  }

  #repeat(act: (next: () => void) => void): void {
    const [from, to] = this.#plan.thinkMs;
    const turn = (): void => {
      if (!this.#isStopping) act(() => this.#repeat(act));
    };
    this.#cluster.clock.setTimeout(turn, this.#random.between(from, 2 * to));
  }
  #anyNode(): NodeId {
    const { nodes } = this.#cluster;
    const serving = nodes.filter((id) => this.#cluster.serves(id));
    return this.#random.pick(serving.length > 0 ? serving : nodes);
  }

  // ----------------------------------------------------------------------------------------------------- reading

  #read(offsets: Map<string, Lamport>, next: () => void): void {
    const random = this.#random;
    const node = this.#anyNode();
    const stream = random.pick(this.#plan.names);
    const after = random.chance(0.1) ? 0 : (offsets.get(stream) ?? 0);
    const wish = { stream, after, linearizable: random.chance(0.7), followMs: random.pick([0, 0, 100, 600]) };
    this.#calls.read(node, wish, (outcome) => {
      if (outcome?.kind === 'gone') offsets.set(stream, this.#firstAt(node, stream));
      if (outcome?.kind === 'messages') offsets.set(stream, outcome.next);
      next();
    });
  }

  // ----------------------------------------------------------------------------------------------------- writing

  #write(next: () => void): void {
    const random = this.#random;
    const steps = this.#drawSteps();
    const first = steps[0] as StreamStep;
    const hasKey = first.kind === 'append' && first.texts.length > 0 && random.chance(0.4);
    const send = this.#calls.write(
      steps,
      hasKey ? { since: this.#plan.saysSince ? this.#heard : undefined } : undefined,
    );
    const mayRepeat = hasKey || 'producer' in first;
    let open = 0;
    const attempt = (delayMs: number, left: number): void => {
      open++;
      const answered = (outcome: WriteOutcome): void => {
        this.#learn(steps, outcome);
        if (hasKey && outcome.kind === 'done') this.#decided.push({ send, outcome });
        // Now and then a response is lost on its way, so the client repeats a write that was decided long ago.
        if (left > 0 && (!('at' in outcome) || random.chance(0.1))) attempt(random.between(5, 300), left - 1);
        if (--open === 0) next();
      };
      this.#cluster.clock.setTimeout(() => send(this.#anyNode(), random.pick(timeoutsMs), answered), delayMs);
    };
    attempt(0, mayRepeat ? 3 : 0);
    if (mayRepeat && random.chance(0.2)) attempt(random.pick([0, 2, 50]), 0);
  }

  /** I43. Repeats writes whose batches may have been compacted since. Each gets its first answer, unless its key has expired. */
  repeatOldWrites(nodes: readonly NodeId[]): void {
    const { invariants } = this.#cluster;
    const { lost } = this.ledger.committed;
    const surviving = this.#decided.filter(
      ({ outcome: { at } }) => !lost.some(({ after, before }) => after < at && at < before),
    );
    // A trim on full disks may forget keys, and only a client that says when it first tried is told so (R10d).
    const floor = this.#plan.saysSince ? 0 : this.#cluster.compaction.keyFloors.all.lamport;
    const repeatable = surviving.filter(({ outcome }) => outcome.at > floor);
    let open = 0;
    for (const { send, outcome: first } of this.#random.shuffle(repeatable).slice(0, maxOldRepeats)) {
      open++;
      send(this.#random.pick(nodes), 3000, (outcome) => {
        open--;
        const words = (): string =>
          `the repeat of the write at ${first.at} is answered with ${JSON.stringify(outcome)}`;
        invariants.check(!('at' in outcome) || (outcome.kind === 'done' && outcome.at === first.at), 'I43', words);
      });
    }
    this.#cluster.runUntil(() => open === 0);
  }

  #drawSteps(): readonly StreamStep[] {
    const random = this.#random;
    const { names, kept, expiring, churn, lifetime } = this.#plan;
    const [stream = '', ...others] = random.shuffle(names);
    const texts = (count: number): string[] =>
      Array.from({ length: count }, () => `s${++this.#texts}`.padEnd(Math.min(200, this.#plan.textBytes), '.'));
    if (random.chance(lifetime)) return [this.#drawLifetime(stream)];
    const append = (name: string): AppendStep => ({
      kind: 'append',
      stream: name,
      texts: texts(random.pick([1, 1, 3])),
      // This also makes an existing stream a kept one, so it must be rare there.
      ...(random.chance(0.5) && { ifMissing: { keep: random.chance(this.#tails.has(name) ? kept / 20 : kept) } }),
      ...(lifetime > 0 && random.chance(expiring / 4) && { ttlSeconds: random.pick([1, 2]) }),
      ...(random.chance(0.4) && { expected: this.#tails.get(name) ?? -1 }),
    });
    if (!random.chance(churn)) {
      if (random.chance(0.3)) return [stream, ...others.slice(0, 1 + random.int(2))].map(append);
      return [{ ...append(stream), ...(random.chance(0.3) && { producer: this.#producerIn(stream) }) }];
    }
    const kind = random.pick(['create', 'create', 'fork', 'fork', 'close', 'delete', 'delete', 'delete'] as const);
    if (kind === 'delete') return [{ kind, stream, texts: [] }];
    if (kind === 'close') return [{ kind: 'append', stream, texts: texts(random.int(2)), close: true }];
    const source = others.find((name) => this.#tails.has(name)) ?? (others[0] as string);
    const offset = random.chance(0.5) ? this.#tails.get(source) : undefined;
    return [
      {
        kind: 'create',
        stream,
        texts: texts(random.int(3)),
        keep: random.chance(kept),
        ...(random.chance(expiring) && { ttlSeconds: random.pick([1, 2]) }),
        ...(kind === 'fork' && { fork: { source, ...(offset !== undefined && { offset }) } }),
      },
    ];
  }

  /** The HTTP layer finds a cut by reading the stream. This client looks it up in the ledger. */
  #drawLifetime(stream: string): LifetimeStep {
    const random = this.#random;
    const { table, messages } = this.ledger.committed;
    const { id = 0, time = 0 } = table.named(stream) ?? {};
    const own = messages.get(id)?.filter(({ offset }) => offset > id) ?? [];
    const kind = random.pick(['truncate', 'truncate', 'change', 'change', 'change', 'delete'] as const);
    if (kind === 'delete') return { kind, stream, texts: [], idleSince: Math.max(1, time + random.pick([-1, 0, 100])) };
    if (kind === 'truncate' && own.length > 0) {
      const count = random.chance(0.3) ? own.length : 1 + random.int(own.length);
      return { kind, stream, texts: [], id, cut: { offset: own[count - 1]?.offset ?? 0, count } };
    }
    const ttlSeconds = random.chance(this.#plan.expiring) ? random.pick([1, 2, 5]) : undefined;
    return { kind: 'change', stream, texts: [], keep: random.chance(0.5), ttlSeconds };
  }

  /** All writers share one producer for each stream. Sometimes one of them takes over with a new epoch. */
  #producerIn(stream: string): ProducerPosition {
    const position = this.#producers.get(stream) ?? { id: 'producer', epoch: 0, sequence: 0 };
    return this.#random.chance(0.1) ? { ...position, epoch: position.epoch + 1, sequence: 0 } : position;
  }

  #learn(steps: readonly StreamStep[], outcome: WriteOutcome): void {
    if (!('at' in outcome)) return;
    this.#heard = Math.max(this.#heard, outcome.at);
    const first = steps[0] as StreamStep;
    const reason = outcome.kind === 'refused' ? outcome.reason : null;
    if (first.kind === 'append' && first.producer) {
      const { epoch, sequence } = first.producer;
      if (!reason || reason === 'alreadyAppended')
        this.#producers.set(first.stream, { ...first.producer, sequence: sequence + 1 });
      else if (/epoch|sequence/i.test(reason))
        this.#producers.set(first.stream, { ...first.producer, epoch: epoch + 1, sequence: 0 });
    }
    if (outcome.kind === 'refused') {
      if (steps.length === 1 && outcome.tail !== undefined) this.#tails.set(first.stream, outcome.tail);
      return;
    }
    if (first.kind === 'delete' && first.idleSince)
      this.ledger.committed.lifetimes.checkIdle(outcome.at, first.idleSince);
    let at = outcome.at - 1;
    for (const { kind, stream, texts } of steps) {
      at += 1 + texts.length;
      if (kind === 'delete') this.#tails.delete(stream);
      else if (texts.length > 0) this.#tails.set(stream, at);
    }
  }
}
