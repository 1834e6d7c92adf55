/** A simulated cluster whose named streams a test writes and reads. */

import * as assert from 'uvu/assert';
import type { Appended, RequestError, StreamsView } from '../../actors/facade.ts';
import { HttpError } from '../../api/errors.ts';
import type { StreamRequest } from '../../database/schema/requests.ts';
import type { Step } from '../../database/schema/steps.ts';
import type { StreamTable } from '../../database/table/table.ts';
import { StreamReader } from '../../http/streams/reader.ts';
import { messagesBefore } from '../../http/streams/scrollback.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import type { ClusterOptions } from '../support/simulatedCluster.ts';
import { contentsOf } from '../support/streamWorld.ts';

export const nodes = [1, 2, 3];
export const ifMissing = { keep: false };
const padding = ' '.repeat(2000);
export type Outcome = Appended | RequestError;

export class World {
  readonly scenario: Scenario;
  readonly cluster;

  constructor(seed: number, options: ClusterOptions = {}) {
    this.scenario = Scenario.up({ seed, ...options, tailBytes: 16 * 1024 });
    this.cluster = this.scenario.cluster;
    this.cluster.run(200);
  }

  async run(ms: number): Promise<void> {
    this.cluster.run(ms);
    for (let i = 0; i < 8; i++) await null;
  }
  async until<T>(promise: Promise<T>): Promise<T> {
    let isDone = false;
    const watched = promise.finally(() => {
      isDone = true;
    });
    for (let ms = 0; !isDone; ms++) {
      assert.ok(ms < 30_000, this.scenario.withLogLines('a call is not answered'));
      await this.run(1);
    }
    return watched;
  }
  write(at: NodeId, steps: Step<StreamRequest>[], key?: string): Promise<Outcome> {
    return this.cluster.node(at).facade.streams.write(steps, { timeoutMs: 2000, key });
  }
  async written(at: NodeId, ...steps: Step<StreamRequest>[]): Promise<string> {
    return resultOf(await this.until(this.write(at, steps)));
  }
  view(at: NodeId): StreamsView {
    const view = this.cluster.node(at).facade.streams.view();
    if (view.kind !== 'view') throw new Error(`node ${at}: ${view.detail}`);
    return view;
  }
  /** Returns the messages as [offset, text], or the error's code. */
  async read(at: NodeId, name: string, after = 0): Promise<[number, string][] | string> {
    const view = this.view(at);
    const reader = new StreamReader(this.cluster.node(at).facade.streams, view, view.table.named(name)!, after);
    const all: [number, string][] = [];
    while (!reader.isUpToDate) {
      const next = await this.until(reader.next());
      if (next instanceof HttpError) return next.code;
      for (const { offset, value } of next) all.push([offset, value.toString().trim()]);
    }
    return all;
  }
  async texts(at: NodeId, name: string, after = 0): Promise<string> {
    const read = await this.read(at, name, after);
    return typeof read === 'string' ? read : read.map(([, text]) => text).join();
  }
  /** Reads a stream backwards, a few messages at a time. */
  async scrolled(at: NodeId, name: string, count: number): Promise<[number, string][]> {
    const all: [number, string][] = [];
    for (const view = this.view(at); ;) {
      const before = all[0]?.[0] ?? Number.POSITIVE_INFINITY;
      const { streams } = this.cluster.node(at).facade;
      const page = await this.until(messagesBefore(streams, view, view.table.named(name)!, before, count));
      if (page instanceof HttpError) throw new Error(page.code);
      if (page.length === 0) return all;
      all.unshift(...page.map(({ offset, value }): [number, string] => [offset, value.toString().trim()]));
    }
  }
  /** Fills several segments with plain messages. */
  fill(count = 150): void {
    for (let i = 0; i < count; i++) {
      this.scenario.writeText(3, [`${this.cluster.clock.now()} ${i}${padding}`]);
      this.cluster.run(2);
    }
  }
  trimAll(at: NodeId): void {
    const last = this.scenario.written(at) as Appended;
    assert.is(this.scenario.ordered(at, { first_id: last.firstId }).kind, 'done');
    this.cluster.run(500);
  }
  restartAll(): void {
    for (const id of nodes) this.cluster.crash(id);
    this.cluster.start();
    this.settle();
  }
  settle(): void {
    this.scenario.healAll();
    this.cluster.settleLeader(3, 60_000);
    this.cluster.run(500);
    assert.equal(this.scenario.verdict(), []);
    const tables = nodes.map((id) => contentsOf(this.view(id).table as StreamTable));
    for (const table of tables) assert.equal(table, tables[0], 'I26: nodes with the same commit have the same table');
  }
}

export function resultOf(outcome: Outcome): string {
  if (outcome.kind === 'trouble') return outcome.outcome;
  const head = outcome.steps?.[0]?.head;
  return head?.kind === 'refused' ? head.reason : 'done';
}
