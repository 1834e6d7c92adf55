/** A simulated cluster whose queue has mostly plain jobs. Every response of its nodes is compared with the log's expansion (I39). */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { HttpError } from '../../../api/errors.ts';
import type { StreamMessage } from '../../../database/reading/reading.ts';
import type { Position } from '../../../database/schema/groupRows.ts';
import type { StreamRow } from '../../../database/schema/rows.ts';
import { rangeBelow } from '../../../database/table/streams/streamMap.ts';
import { messageLinesOf } from '../../../http/streams/listedMessages.ts';
import { PrefixReader } from '../../../http/streams/prefixReader.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';
import { remove } from '../../support/streamWorld.ts';
import { batchOf, QueueWorld, step } from '../jobs/queueWorld.ts';
import { drawNearLimit, leapBy } from '../leaps.ts';
import { nodes } from '../namedStreamsWorld.ts';
import { Expansion } from './expansion.ts';

const prefix = 'jobs/q/';
type Messages = (readonly [offset: number, text: string])[];

export class SlotWorld extends QueueWorld {
  readonly expansion: Expansion;
  readonly #random: SeededRandom;
  readonly #leases: Position[] = [];
  #jobs = 0;

  static of(seed: number): SlotWorld {
    const random = new SeededRandom(`slots ${seed}`);
    const streamSizes = {
      slotsInBlock: random.pick([2, 5, 1_000]),
      readyStreams: random.pick([3, 1_000]),
      ...{ sweepRows: 5, partBytes: 2_000, checkpointGapBytes: 16_000, imageGapBytes: 4_000, recentBytes: 4_000 },
    };
    let world: SlotWorld | undefined;
    const expansion = new Expansion(() => (world as SlotWorld).cluster, streamSizes, 0.5);
    const options = { streamSizes, watch: { event: expansion.event }, ...(seed % 2 === 0 && { archive: {} }) };
    world = new SlotWorld(seed, options, expansion, random);
    return world;
  }

  private constructor(seed: number, options: ClusterOptions, expansion: Expansion, random: SeededRandom) {
    super(seed, options);
    this.expansion = expansion;
    this.#random = random;
  }

  /** Readers of prefixes give the real event loop a turn. */
  async #read<T>(reading: Promise<T>): Promise<T> {
    let isDone = false;
    const watched = reading.finally(() => {
      isDone = true;
    });
    for (; !isDone; await nextTurn()) await this.run(1);
    return watched;
  }

  // ---------------------------------------------------------------------------------------------------- the jobs

  get #rows(): StreamRow[] {
    return Array.from(this.expansion.table.streams.within(rangeBelow(prefix)), ({ row }) => row);
  }
  #some<T>(all: readonly T[], chance: number): T[] {
    return all.filter(() => this.#random.chance(chance));
  }

  #newJobs() {
    const count = 1 + this.#random.int(this.#random.chance(0.05) ? 200 : 12);
    return batchOf(...Array.from({ length: count }, () => `${this.#random.int(10)}-${++this.#jobs}`));
  }
  async #claim(): Promise<void> {
    const terms = { worker: 'w', max: 1, isShared: true, isSupervised: true, leases: 1 + this.#random.int(30) };
    const outcome = await this.until(
      this.write(this.at, [step({ kind: 'claim', group: this.group.row.id, ...terms })]),
    );
    for (const { head } of (outcome.kind === 'done' && outcome.steps) || [])
      if (head.kind === 'position') this.#leases.push(head.position);
  }
  /** The leases that are left out run out. */
  #completions() {
    const receipts = this.#some(this.#leases.splice(0), 0.97).map(({ stream, lease }) => ({
      ...{ stream, lease: lease?.number ?? 0 },
      ...{ offset: stream + 1, count: 1 },
    }));
    return step({ kind: 'completeJobs', queue: 'q', receipts }, ...receipts.map(() => ({ state: 'done' })));
  }

  /** The leader dies while a batch is on its way. */
  async #failOver(): Promise<void> {
    const leader = this.cluster.leader ?? 3;
    void this.write(this.at, [this.#random.chance(0.5) ? this.#newJobs() : this.#completions()]);
    await this.run(this.#random.int(6));
    this.cluster.crash(leader);
    await this.run(4_000);
    await this.ask(this.#newJobs());
    this.cluster.start(leader);
    this.settle();
  }
  async #leap(): Promise<void> {
    leapBy(this.cluster, drawNearLimit(this.#random));
    await this.run(100);
  }
  /** A follower misses a trim, so it starts again from a checkpoint. */
  async #trimWithout(id: NodeId): Promise<void> {
    this.cluster.kill(id);
    await this.until(this.write(3, [this.#newJobs()]));
    this.fill(40);
    this.trimAll(3);
    this.cluster.start(id);
    this.settle();
  }

  // -------------------------------------------------------------------------------------------------- the checks

  #expect(what: string, found: unknown, expected: unknown): void {
    const words = (): string => `${what} has ${JSON.stringify(found)} instead of ${JSON.stringify(expected)}`;
    this.cluster.invariants.check(isDeepStrictEqual(found, expected), 'I39', words);
  }
  #messagesOf(rows: readonly StreamRow[], after: number): Messages {
    const all = rows.flatMap(({ id, cut }) => this.expansion.messages.get(id)?.filter(([at]) => at > cut.offset) ?? []);
    return all.filter(([offset]) => offset > after).sort(([a], [b]) => a - b);
  }

  /** Reads some jobs, and then all of them by their prefix. Cleanup goes on meanwhile, so it compares only the jobs that are left. */
  async #readJobs(id: NodeId): Promise<void> {
    await this.run(300);
    for (const row of this.#some(this.#rows, 0.1)) {
      const expected = this.#messagesOf([row], 0);
      if (this.view(id).table.get(row.id)?.tail !== row.tail) continue;
      const found = await this.read(id, row.name, row.cut.offset);
      if (this.expansion.table.get(row.id)?.tail === row.tail)
        this.#expect(`${row.name} at node ${id}`, found, expected);
    }
    const view = this.view(id);
    const reader = new PrefixReader(this.cluster.node(id).facade.streams, view, prefix, view.start, view.commit);
    const found: StreamMessage[] = [];
    while (!reader.isUpToDate) {
      const next = await this.#read(reader.next());
      if (next instanceof HttpError) return this.#expect(`the prefix at node ${id}`, next.code, 'its messages');
      found.push(...next);
    }
    this.#expect(
      `the prefix at node ${id}`,
      found.filter(({ row }) => this.expansion.table.get(row.id)).map(({ offset, value }) => [offset, `${value}`]),
      this.#messagesOf(this.#rows, view.start).filter(([offset]) => offset <= view.commit),
    );
  }

  /** A backup reads the messages of a snapshot, while jobs end and are erased. */
  async #backUp(id: NodeId): Promise<void> {
    await this.run(300);
    const view = this.view(id);
    if (view.table.appliedTo !== this.expansion.table.appliedTo) return;
    const snapshot = view.table.snapshot();
    const expected = this.#messagesOf(this.#rows, view.localStart - 1);
    for (let i = 0; i < 6; i++) await this.#random.pick(this.#plainMoves)();
    const reading = async (): Promise<Messages> => {
      let text = '';
      for await (const lines of messageLinesOf(this.cluster.node(id).facade.streams, view, snapshot, prefix, 0))
        text += lines;
      const envelopes = text
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line));
      return envelopes.map(({ offset, base64 }) => [Number.parseInt(offset, 10), `${Buffer.from(base64, 'base64')}`]);
    };
    this.#expect(`a backup from node ${id}`, await this.#read(reading()), expected);
    snapshot.release();
  }

  // --------------------------------------------------------------------------------------------------- the moves

  get #plainMoves(): (() => unknown)[] {
    const erase = (): void => {
      for (const { name } of this.#some(this.#rows, 0.03)) void this.write(this.at, [remove(name)]);
    };
    return [
      () => this.ask(this.#newJobs()),
      () => this.#claim(),
      () => this.#claim(),
      () => this.#leases.length > 0 && this.ask(this.#completions()),
      () => this.#leases.length > 0 && this.ask(this.#completions()),
      () => this.act('cancel', { jobs: this.#some(this.#rows, 0.05).map(({ id }) => id) }),
      erase,
    ];
  }

  /** Returns the violations. */
  async play(moves: number): Promise<readonly string[]> {
    const random = this.#random;
    const setLimits = (): Promise<string> => {
      const keep = { keepSeconds: random.pick([10, 3_600]), keepStreams: random.pick([5, 40]) };
      return this.ask(step({ kind: 'putQueue', name: 'q', keep, isRestoring: null }));
    };
    if (random.chance(0.7)) await this.#leap();
    await setLimits();
    const rare = [
      () => setLimits().then(() => this.run(6_000)),
      () => this.#leases[0] && this.fail(this.#leases.shift() as Position, random.chance(0.5)),
      () => this.#readJobs(random.pick(nodes)),
      () => this.#backUp(random.pick(nodes)),
      () => this.#failOver(),
      () => this.#leap(),
      () => this.restartAll(),
      () => this.#trimWithout(random.pick([1, 2])),
    ];
    for (let move = 1; move <= moves && this.cluster.violations.length === 0; move++)
      await (move % 8 === 0 ? (rare[(move / 8) % rare.length] as () => unknown) : random.pick(this.#plainMoves))();
    for (const id of nodes) {
      await this.#readJobs(id);
      this.cluster.runUntil(() => this.expansion.compare(id));
    }
    return this.cluster.violations;
  }
}
