/** Simulated nodes with small disks, an application that fills them, and the crashes that strike them. */

import { liveBytesOf } from '../../../database/table/space.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { SimulatedProcess } from '../../support/simulatedProcess.ts';
import { Application, type Kind } from '../../support/space/application.ts';
import { healthyLink } from '../library/faults.ts';
import { type AppProcess, Machine } from '../library/machine.ts';
import { Nodes } from '../library/nodes.ts';
import { Journal } from '../library/promises.ts';
import { Host } from '../library/scheduler.ts';
import { maxEntryBytes, type Plan, segmentBytes } from './plan.ts';

/** These keep their real proportions to a segment. */
const streamSizes = {
  partBytes: maxEntryBytes / 2,
  keyEntryBytes: maxEntryBytes / 2,
  checkpointGapBytes: 2 * segmentBytes,
  quietGarbageBytes: segmentBytes / 8,
  compactedBatchBytes: segmentBytes / 128,
  fileOverheadBytes: 512,
  imageGapBytes: segmentBytes,
  sweepRows: 20,
};
/** With this pause after each item, less than half a segment is written between two heartbeats. */
const itemGapMs = 8;

export class World {
  readonly plan: Plan;
  readonly nodes: Nodes;
  readonly cluster: SimulatedCluster;
  readonly journal: Journal;
  readonly story: string[] = [];
  /** Runs the application, the operator and the checks. */
  readonly process: AppProcess;
  readonly application: Application;
  readonly #random: SeededRandom;
  /** Starts and ends the nodes, in steps of its own. */
  readonly #supervisor: Host;

  constructor(plan: Plan, random: SeededRandom) {
    const diskSizes = new Map(plan.disks.map((bytes, i) => [i + 1, bytes]));
    this.plan = plan;
    this.#random = random;
    this.nodes = new Nodes(
      {
        seed: random.seed,
        voters: [...diskSizes.keys()],
        diskSizes,
        segmentBytes,
        streamSizes: { ...streamSizes, ...plan.streamSizes },
      },
      {
        granted: () => {},
        leaseEnded: () => {},
        ended: (id, how) => {
          this.tell(`node ${id} ends: ${how}`);
          if (how === 'failure') this.cluster.invariants.failed(id, this.cluster.failures.at(-1)?.reason ?? '', false);
          this.#supervisor.setTimer(random.between(50, 2_000), () => this.cluster.start(id));
        },
      },
    );
    this.cluster = this.nodes.cluster;
    this.journal = new Journal(this.cluster.clock, 0);
    this.nodes.narrowSkew();
    this.#supervisor = new Host(new SimulatedProcess(this.cluster.clock));
    this.#supervisor.soon(() => this.cluster.start());
    this.process = new Machine('application', this, { ...healthyLink(random), latencyMs: 0.2 }, random).start(() => {});
    this.application = new Application(this.process.log, plan.streams);
  }

  get smallestDisk(): number {
    return Math.min(...this.plan.disks);
  }

  /** The size of the largest log. */
  get logBytes(): number {
    return Math.max(0, ...this.#facades.map((facade) => facade.status().logBytes ?? 0));
  }

  /** The size of a log without any garbage. */
  get liveBytes(): number {
    return Math.max(0, ...this.#tables.map(liveBytesOf));
  }

  get checkpointBytes(): number {
    return Math.max(0, ...this.#tables.map((table) => table.checkpointBytes));
  }

  get fullDisks(): number {
    return this.#facades.filter((facade) => facade.status().diskFull).length;
  }

  /** The names of the segments on all disks. They change whenever a log moves on. */
  get segments(): string {
    const names = this.cluster.nodes.flatMap((id) => this.cluster.disk(id).names);
    return names.filter((name) => name.startsWith('segment')).join();
  }

  get #tables() {
    const views = this.#facades.map(({ streams }) => streams.view());
    return views.flatMap((view) => (view.kind === 'view' ? [view.table] : []));
  }

  get #facades() {
    return this.cluster.nodes.filter((id) => this.cluster.serves(id)).map((id) => this.cluster.node(id).facade);
  }

  sleep(ms: number): Promise<void> {
    return this.process.host.sleep(ms);
  }

  tell(text: string): void {
    this.story.push(`${this.cluster.clock.now().toFixed(1).padStart(9)} ${text}`);
  }

  tellSizes(text: string): void {
    const spaces = this.#facades[0]?.cluster().nodes.map(({ space }) => space);
    this.tell(`${text}; ${this.liveBytes} bytes are live, and the disks have ${JSON.stringify(spaces)}`);
  }

  /** Writes an item of one of these kinds, and returns whether it was accepted. */
  async write(kinds: readonly Kind[]): Promise<boolean> {
    const bytes = Math.round(this.#random.between(0.4, 1) * this.plan.maxItemBytes);
    await this.sleep(itemGapMs);
    return this.application.tryWrite(this.#random.pick(kinds), bytes);
  }

  /** Crashes nodes for as long as `goesOn`. A trim is over in a moment, so each crash waits until a leader writes something. */
  async crashNodes(goesOn: () => boolean): Promise<void> {
    const { cluster } = this;
    const random = this.#random.fork('crashes');
    const lastIndex = (): number => Math.max(...this.#facades.map((facade) => facade.status().lastIndex));
    for (let count = 0; count < this.plan.crashes; count++) {
      await this.#allServe();
      for (const before = lastIndex(); goesOn() && lastIndex() === before;) await this.sleep(4);
      await this.sleep(random.between(0, random.pick([5, 50, 500])));
      if (!goesOn()) break;
      const one = random.pick(cluster.nodes);
      await this.#end(random.pick([[one], [cluster.leader ?? one], cluster.nodes]), random.chance(0.6));
    }
    await this.#allServe();
  }

  /** Cuts the power of all nodes, and waits until they are back. */
  async restart(): Promise<void> {
    await this.#end(this.cluster.nodes, true);
    await this.#allServe();
  }

  /** The application's connections are reset, so that it does not spend the run waiting on dead ones. */
  async #end(ids: readonly NodeId[], cutsPower: boolean): Promise<void> {
    this.#supervisor.soon(() => {
      for (const id of ids)
        if (cutsPower) this.cluster.crash(id);
        else this.cluster.kill(id);
      for (const connection of this.process.machine.link.connections)
        if (!connection.server?.process.alive) connection.resetBy('server');
    });
    await this.sleep(1);
  }

  async #allServe(): Promise<void> {
    while (this.#facades.length < this.plan.disks.length) await this.sleep(20);
  }
}
