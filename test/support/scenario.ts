/**
 * Scenario: a simulated cluster with clients that write continuously, plus the queries that directed tests need.
 *
 * Every response to a client is recorded. `verdict` checks the responses against the logs, whatever faults happened in between.
 */
import type {
  Appended,
  AppendRequest,
  OrderOutcome,
  ReadPoint,
  ReadRequest,
  RequestError,
} from '../../actors/facade.ts';
import type { Node } from '../../actors/node.ts';
import type { Epoch, NodeId } from '../../protocol/epoch.ts';
import type { Change } from '../../protocol/membership/changes.ts';
import { type ClusterOptions, SimulatedCluster } from './simulatedCluster.ts';

export interface RecordedWrite {
  readonly texts: readonly string[];
  readonly at: NodeId;
  /** The process that received the write. After a restart, the new process will not answer it. */
  readonly node: Node;
  readonly askedAt: number;
  answer: Appended | RequestError | null;
  answeredAt: number;
}

export class Scenario {
  readonly cluster: SimulatedCluster;
  readonly told: RecordedWrite[] = [];
  #count = 0;
  #isWriting = false;

  constructor(options: ClusterOptions = {}) {
    this.cluster = new SimulatedCluster({ segmentBytes: 128 * 1024, ...options });
  }
  /** Starts a cluster and waits until the node with the highest id leads. */
  static up(options: ClusterOptions = {}): Scenario {
    const scenario = new Scenario(options);
    scenario.cluster.start();
    const best = Math.max(...scenario.cluster.voters);
    if (scenario.cluster.settleLeader(best) !== best)
      throw new Error(scenario.withLogLines(`node ${best} does not lead`));
    return scenario;
  }

  // ------------------------------------------------------------------------------------------------------- clients

  write(at: NodeId, more: Partial<AppendRequest> = {}, count = 1): RecordedWrite {
    const texts = Array.from({ length: count }, () => `message ${++this.#count}`);
    return this.writeText(at, texts, more);
  }
  writeText(at: NodeId, texts: readonly string[], more: Partial<AppendRequest> = {}): RecordedWrite {
    const told: RecordedWrite = {
      texts,
      at,
      node: this.cluster.node(at),
      askedAt: this.now,
      answer: null,
      answeredAt: 0,
    };
    this.told.push(told);
    const settle = (answer: Appended | RequestError): void => {
      if (told.answer) this.cluster.violations.push(`answers: ${texts[0]} was answered twice`);
      Object.assign(told, { answer, answeredAt: this.now });
    };
    // Answer as the facade does while the node is not serving yet.
    if (!told.node.facade.status().serving)
      settle({ kind: 'trouble', code: 'STARTING', outcome: 'not_done', detail: 'this node is reading its log' });
    else this.cluster.append(at, texts, settle, more);
    return told;
  }
  /** Writes, and waits for the response. */
  written(at: NodeId, more: Partial<AppendRequest> = {}, count = 1): Appended | RequestError {
    return this.answerOf(this.write(at, more, count));
  }
  /** Waits for the response to a write. */
  answerOf(told: RecordedWrite, ms = 30_000): Appended | RequestError {
    this.cluster.runUntil(() => told.answer !== null, ms);
    if (!told.answer) throw new Error(this.withLogLines(`node ${told.at} does not answer`));
    return told.answer;
  }
  /** Sends an admin request to this node and waits for the outcome. */
  ordered(at: NodeId, change: Change): OrderOutcome {
    let outcome: OrderOutcome | null = null;
    const settle = (told: OrderOutcome): void => {
      outcome = told;
    };
    this.cluster.ask(at, 'council', { type: 'order.given', order: { revision: null, change }, settle });
    this.cluster.runUntil(() => outcome !== null, 20_000);
    if (!outcome) throw new Error(this.withLogLines(`node ${at} does not answer an admin request`));
    return outcome;
  }
  read(at: NodeId, request: Partial<ReadRequest> = {}): ReadPoint | RequestError {
    let answer: ReadPoint | RequestError | null = null;
    this.cluster.readPoint(at, request, (given) => {
      answer = given;
    });
    this.cluster.runUntil(() => answer !== null, 30_000);
    if (!answer) throw new Error(this.withLogLines(`node ${at} does not answer a read`));
    return answer;
  }

  /** Starts writing once every `everyMs` milliseconds, to each running node in turn. */
  writeAlways(everyMs = 50, more: Partial<AppendRequest> = {}): void {
    const { cluster } = this;
    this.#isWriting = true;
    let turn = 0;
    const next = (): void => {
      if (!this.#isWriting) return;
      const at = cluster.voters[turn++ % cluster.voters.length] as NodeId;
      if (cluster.isUp(at) && cluster.node(at).facade.status().serving) this.write(at, more);
      cluster.clock.setTimeout(next, everyMs);
    };
    next();
  }
  stopWriting(): void {
    this.#isWriting = false;
  }

  // ------------------------------------------------------------------------------------------------------- queries

  get now(): number {
    return this.cluster.clock.now();
  }
  run(ms: number): void {
    this.cluster.run(ms);
  }
  /** Runs until `holds` is true. If that takes longer than `ms`, fails with `failure` and the nodes' log lines. */
  waitFor(holds: () => boolean, ms: number, failure: string): void {
    if (!this.cluster.runUntil(holds, ms)) throw new Error(this.withLogLines(failure));
  }
  done(since = 0): readonly RecordedWrite[] {
    return this.told.filter(({ answer, answeredAt }) => answer?.kind === 'done' && answeredAt >= since);
  }
  /** The leader terms that began after `since`, in order. */
  leaderships(since = 0): readonly { readonly at: number; readonly id: NodeId; readonly epoch: Epoch }[] {
    const seen = new Set<Epoch>();
    const first = this.cluster.leaderships.filter(({ epoch }) => !seen.has(epoch) && seen.add(epoch));
    return first.filter(({ at }) => at > since);
  }
  /** The leader of each term that began after `since`. */
  leaders(since = 0): readonly NodeId[] {
    return this.leaderships(since).map(({ id }) => id);
  }
  /** The longest interval without a successful write between `since` and now. */
  longestPauseMs(since: number): number {
    const times = [since, ...this.done(since).map(({ answeredAt }) => answeredAt), this.now].sort((a, b) => a - b);
    return times.reduce((longest, at, i) => Math.max(longest, at - (times[i - 1] ?? at)), 0);
  }
  lines(event: string, since = 0): readonly { readonly at: number; readonly node: NodeId; readonly message: string }[] {
    return this.cluster.lines.filter((line) => line.event === event && line.at >= since);
  }

  /**
   * Runs for `ms` and checks the last two seconds: one of `leaders` leads, leadership does not change, and writes succeed.
   * Returns the leader.
   */
  settled(ms: number, leaders: readonly NodeId[] = this.cluster.voters, minDone = 15): NodeId {
    this.run(ms - 2000);
    const since = this.now;
    this.run(2000);
    const { leader } = this.cluster;
    if (leader === null || !leaders.includes(leader))
      throw new Error(this.withLogLines(`${leader} leads, not ${leaders}`));
    const changes = this.leaderships(since).length;
    if (changes > 0) throw new Error(this.withLogLines(`${changes} leader changes in the last two seconds`));
    const done = this.done(since).length;
    if (done < minDone) throw new Error(this.withLogLines(`only ${done} writes were done in the last two seconds`));
    return leader;
  }

  /** Clears all faults and restarts the nodes that are down. */
  healAll(): void {
    const { cluster } = this;
    cluster.network.heal();
    cluster.clearFailpoints();
    for (const id of cluster.voters) {
      cluster.resume(id);
      Object.assign(cluster.disk(id).faults, { slowFsyncMs: 0, slowReadMs: 0, failingFsync: false });
      if (!cluster.isUp(id)) cluster.start(id);
    }
  }

  /**
   * Waits until these nodes have the same fully committed log, and returns all violations. Every acknowledged write must appear
   * exactly once, with the id and time from its response. No write that was answered as "not done" may appear.
   */
  verdict(nodes: readonly NodeId[] = this.cluster.voters, ms = 20_000): readonly string[] {
    this.stopWriting();
    const { cluster } = this;
    const wrong: string[] = [];
    const isLevel = (): boolean => {
      const all = nodes.map((id) => (cluster.isUp(id) ? cluster.node(id).facade.status() : null));
      return all.every(
        (one) => one?.serving && one.commitIndex === all[0]?.commitIndex && one.lastIndex === one.commitIndex,
      );
    };
    const isQuiet = (): boolean =>
      this.told.every(({ answer, at, node }) => answer !== null || !cluster.isUp(at) || cluster.node(at) !== node);
    if (!cluster.runUntil(isQuiet, ms)) wrong.push('answers: a write was not answered');
    if (!cluster.runUntil(isLevel, ms)) wrong.push(`§10: nodes ${nodes} do not become equal`);
    wrong.push(...cluster.violations, ...cluster.failures.map(({ node, reason }) => `node ${node} failed: ${reason}`));
    const logs = nodes.filter((id) => cluster.isUp(id)).map((id) => cluster.messages(id));
    const log = logs[0] ?? [];
    const places = new Map<string, number[]>();
    const { facade } = cluster.node(nodes.find((id) => cluster.isUp(id)) ?? 0);
    // Earlier messages have been trimmed, but the simulator remembers them.
    const begins = facade.idsAfter(0).first;
    for (const [i, { id, text }] of log.entries()) {
      const before = log[i - 1]?.id ?? 0;
      const gap = cluster.invariants.gaps.find(({ firstId }) => firstId === before + 1);
      const first = id < begins ? (gap?.nextId ?? before + 1) : facade.idsAfter(before).first;
      if (id !== first) wrong.push(`§8: id ${id} appears in place of ${first}`);
      const found = places.get(text);
      if (found) found.push(i);
      else places.set(text, [i]);
    }
    for (const other of logs)
      if (
        other.length !== log.length ||
        other.some(({ text, lamport }, i) => text !== log[i]?.text || lamport !== log[i]?.lamport)
      )
        wrong.push('L4: two nodes show different logs');
    for (const { texts, answer } of this.told) {
      for (const [i, text] of texts.entries()) {
        const found = places.get(text) ?? [];
        if (found.length > 1) wrong.push(`R10a: "${text}" appears ${found.length} times in the log`);
        if (answer?.kind === 'trouble' && answer.outcome === 'not_done' && found.length > 0)
          wrong.push(`R10: "${text}" was reported as not done (${answer.code}), but is in the log`);
        if (answer?.kind !== 'done') continue;
        const at = log[found[0] ?? -1];
        if (!at) wrong.push(`R9: "${text}" was acknowledged, but is lost`);
        else if (at.id !== answer.firstId + i || at.lamport !== answer.firstLamport + i)
          wrong.push(`§8: "${text}" was acknowledged as ${answer.firstId + i}, but has id ${at.id}`);
      }
    }
    return wrong;
  }

  withLogLines(what: string): string {
    return `${what}\n${this.cluster.story()}`;
  }
}
