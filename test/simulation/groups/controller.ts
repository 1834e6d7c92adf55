/**
 * A simulated operator who pauses and resumes groups and streams, ends back-offs, and replays, discards and truncates dead letters, and
 * a user who sets and cancels timers. The operator may also restore positions. After healing, the operator resumes whatever is still paused.
 */

import type { StreamsView } from '../../../actors/facade.ts';
import { HttpError } from '../../../api/errors.ts';
import { controlActions } from '../../../database/schema/groupRequests.ts';
import { covers, deadLettersOf } from '../../../database/schema/groupRows.ts';
import type { StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { Group } from '../../../database/table/groups/group.ts';
import { OpenLetters, requestsFor } from '../../../http/deadLetters/letters.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { rowsOf } from '../../support/streamRows.ts';
import { append, json, remove, toGroup } from '../../support/streamWorld.ts';
import type { StreamCalls } from '../streams/calls.ts';
import type { GroupCalls } from './calls.ts';
import { dueTimeAt } from './dueTime.ts';

const timedStreams = ['timed/a', 'timed/b'];
/** A timer that is due by the leader's clock has fired after this long. */
const fireWithinMs = 5_000;

export class Controller {
  readonly #cluster: SimulatedCluster;
  readonly #streams: StreamCalls;
  readonly #calls: GroupCalls;
  readonly #random: SeededRandom;
  #values = 0;
  isHealed = false;

  constructor(cluster: SimulatedCluster, streams: StreamCalls, calls: GroupCalls, random: SeededRandom) {
    this.#cluster = cluster;
    this.#streams = streams;
    this.#calls = calls;
    this.#random = random;
  }

  /** Does one thing at this node. */
  act(node: NodeId): void {
    const random = this.#random;
    const view = this.#calls.view(node);
    if (!view) return;
    if (this.isHealed) return this.#resumeAll(node, view);
    const groups = view.table.groups.all;
    if (groups.length === 0 || random.chance(0.5))
      return this.#send(node, random.chance(0.05) ? remove(random.pick(timedStreams)) : this.timerStep());
    const group = random.pick(groups);
    const dead = view.table.named(deadLettersOf(group.row.name));
    if (dead && random.chance(0.1)) {
      const cut = { offset: dead.tail, count: dead.count };
      return this.#send(node, { head: { kind: 'truncate', name: dead.name, id: dead.id, cut }, messages: [] });
    }
    const stream = random.chance(0.7) ? random.pick([...rowsOf(view.table), undefined])?.name : undefined;
    if (random.chance(0.6)) return this.#takeLetters(node, view, group, random.chance(0.3) ? (stream ?? null) : null);
    const action = random.pick([...controlActions, 'resume', 'resume'] as const);
    if (stream || action !== 'retry')
      this.#send(node, toGroup({ kind: 'control', group: group.row.id, action, stream: stream ?? null }));
  }

  /** Pauses groups, or moves them to the tails that this node sees and resumes them. They may be running or further ahead by then. */
  restore(node: NodeId): void {
    const random = this.#random;
    const view = this.#calls.view(node);
    if (!view || this.isHealed) return;
    const steps: Step<StreamRequest>[] = [];
    for (const { row: group } of view.table.groups.all) {
      const control = (action: 'pause' | 'resume'): Step<StreamRequest> =>
        toGroup({ kind: 'control', group: group.id, action, stream: null });
      if (!group.isPaused && random.chance(0.8)) {
        this.#send(node, control('pause'));
        continue;
      }
      for (const { id, name, tail, count } of rowsOf(view.table)) {
        if (!covers(group.streams, name) || random.chance(0.5)) continue;
        const position = { group: group.id, stream: id, offset: tail, count, isPaused: random.chance(0.1) };
        this.#streams.ledger.committed.groups.expectRestored(position);
        steps.push(toGroup({ kind: 'place', ...position, failures: 0, error: null, isDead: false, retryAt: 0 }));
      }
      steps.push(control('resume'));
    }
    if (steps.length > 0) this.#calls.write(steps)(node, () => undefined);
  }

  /** Sets, replaces or cancels some timers. Every value is unique. */
  timerStep(): Step<StreamRequest> {
    const random = this.#random;
    const names = random.shuffle(['x', 'y', 'z', `own ${this.#values}`]).slice(0, 1 + random.int(3));
    const timers = names.map((name) => ({
      name,
      value: random.chance(0.25) ? null : `"timer ${++this.#values}"`,
      ms: random.pick([0, 20, 300, 3000]),
      isDelay: true,
    }));
    return append(random.pick(timedStreams), { contentType: json, ifMissing: { keep: random.chance(0.5) }, timers });
  }

  /** I36. Call this when the cluster has been quiet for a while. */
  checkFired(): void {
    const { leader, invariants } = this.#cluster;
    if (leader === null) return;
    const now = dueTimeAt(this.#cluster, leader);
    for (const { dueAt, value } of this.#streams.ledger.committed.timers.pending.values())
      invariants.check(dueAt > now - fireWithinMs, 'I36', () => `${value} is ${Math.round(now - dueAt)} ms overdue`);
  }

  /** A repeat without a key would set the same value twice, so each write is sent once. */
  #send(node: NodeId, step: Step<StreamRequest>): void {
    this.#calls.write([step])(node, () => undefined);
  }

  #resumeAll(node: NodeId, { table }: StreamsView): void {
    for (const { row, held } of table.groups.all) {
      const paused = [...held.values()].flatMap(({ isPaused, stream }) => (isPaused && table.get(stream)?.name) || []);
      for (const stream of row.isPaused ? [null, ...paused] : paused)
        this.#send(node, toGroup({ kind: 'control', group: row.id, action: 'resume', stream }));
    }
  }

  #takeLetters(node: NodeId, view: StreamsView, group: Group, stream: string | null): void {
    const random = this.#random;
    const reading = new OpenLetters(this.#cluster.node(node).facade.streams, view, group, {
      stream,
      letters: null,
    }).next();
    const advance = (step: ReturnType<typeof reading.next>): void => {
      if (!step.done)
        return this.#streams.fetch(node, step.value, (chunks) => {
          if (chunks && !('kind' in chunks)) this.#cluster.clock.setTimeout(() => advance(reading.next(chunks)), 0);
        });
      if (step.value instanceof HttpError) return;
      const letters = step.value.filter(() => random.chance(0.7));
      // Two operators may ask for the same letters at once.
      for (let times = random.pick([1, 2]); times > 0 && this.#cluster.serves(node); times--)
        for (const request of requestsFor(group, letters, random.chance(0.8))) this.#send(node, toGroup(request));
    };
    advance(reading.next());
  }
}
