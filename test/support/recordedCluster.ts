/** Three simulated nodes, each with an incident history. */
import type { LogLines } from '../../actors/ports.ts';
import type { NodeId } from '../../actors/protocol/epoch.ts';
import type { Change } from '../../actors/protocol/membership/changes.ts';
import { type HistoryFile, IncidentHistory } from '../../http/incidents/incidentHistory.ts';
import { judge } from '../../http/incidents/judge.ts';
import type { Span } from '../../http/incidents/leaderTerms.ts';
import type { Judgement, NodePast } from '../../http/incidents/view.ts';
import { type RecordedWrite, Scenario } from './scenario.ts';
import type { LogLine } from './simulatedCluster.ts';

/** How long it takes until a silent leader can be detected. */
const noticedMs = 350;
export const heartbeatMs = 50;

class MemoryHistoryFile implements HistoryFile {
  readonly hasLost = false;
  text: string | null = null;
  read(): string | null {
    return this.text;
  }
  append(text: string): void {
    this.text += text;
  }
  replace(text: string): void {
    this.text = text;
  }
}

export class RecordedCluster {
  readonly scenario: Scenario;
  readonly #histories = new Map<NodeId, IncidentHistory>();
  readonly #papers = new Map<NodeId, MemoryHistoryFile>();
  readonly #lines = new Map<NodeId, LogLines>();
  /** The intermediate reports, made while the scenario was running. */
  readonly #said: Judgement[] = [];
  #writes: RecordedWrite[] = [];
  #at = 1;
  readonly begunAt: number;

  constructor() {
    for (const id of [1, 2, 3]) this.#open(id);
    const line = ({ at, node, level, event, message, fields }: LogLine): void => {
      this.#at = at;
      this.#lines.get(node)?.write(level as 'info', event, message, fields);
    };
    this.scenario = Scenario.up({ watch: { line } });
    this.run(1000);
    this.begunAt = this.#at;
    this.run(500, 1, 2, 3);
  }
  get now(): number {
    return this.#at;
  }
  #open(id: NodeId): void {
    const paper = this.#papers.get(id) ?? new MemoryHistoryFile();
    this.#papers.set(id, paper);
    const history = new IncidentHistory({ nodeId: id, release: '0.6.0', file: paper, now: () => this.#at });
    this.#histories.set(id, history);
    this.#lines.set(id, history.listening({ write: () => {} }));
  }

  /** Runs the cluster and makes a report at every heartbeat. `heard` lists the nodes whose history is reachable. */
  run(ms: number, ...heard: readonly NodeId[]): void {
    for (let left = ms; left > 0; left -= heartbeatMs) {
      this.scenario.run(Math.min(left, heartbeatMs));
      this.#at = this.scenario.now;
      for (const id of heard) if (this.scenario.cluster.isUp(id)) this.#histories.get(id)?.tick();
      if (heard.length > 0) this.#said.push(this.judge(...heard));
    }
  }
  freeze(id: NodeId, ms: number, ...heard: readonly NodeId[]): void {
    const { cluster } = this.scenario;
    const since = this.now;
    cluster.pause(id);
    this.run(ms, ...heard);
    this.#histories.get(id)?.paused(this.now - since);
    cluster.resume(id);
  }
  restart(id: NodeId): void {
    this.#open(id);
    this.scenario.cluster.start(id);
  }

  /** Runs the cluster with a writer, and records the latencies once a second like a real node. */
  work(ms: number): void {
    const { scenario } = this;
    const isRunning = (id: NodeId): boolean => scenario.cluster.isUp(id) && !scenario.cluster.isPaused(id);
    for (let left = ms; left > 0; left -= 250) {
      for (const id of this.#histories.keys()) if (isRunning(id)) this.#writes.push(scenario.write(id));
      scenario.run(250);
      this.#at = scenario.now;
      for (const { at, askedAt, answer, answeredAt } of this.#writes.filter((write) => write.answer)) {
        const waits = this.#histories.get(at)?.waits.writes;
        waits?.begin(askedAt);
        waits?.end(askedAt, answeredAt, answer?.kind === 'done');
      }
      this.#writes = this.#writes.filter((write) => !write.answer);
      if (left % 1000 === 250) for (const [id, history] of this.#histories) if (isRunning(id)) history.tick();
    }
  }
  pause(ids: readonly NodeId[], ms: number): void {
    for (const id of ids) this.scenario.cluster.pause(id);
    this.work(ms);
    for (const id of ids) {
      this.#histories.get(id)?.paused(ms);
      this.scenario.cluster.resume(id);
    }
  }
  kill(ids: readonly NodeId[], ms: number): void {
    for (const id of ids) this.scenario.cluster.kill(id);
    this.work(ms);
    for (const id of ids) this.restart(id);
  }
  /** Lets time pass for the histories alone, so that they age. The cluster cannot be run afterwards. */
  age(ms: number): void {
    this.#at += ms;
    for (const history of this.#histories.values()) history.tick();
  }
  /** Asks the leader for a change, and writes the line that the audit log would get. */
  order(change: Change): void {
    const id = this.scenario.cluster.leader ?? 0;
    const fields = { ...this.scenario.ordered(id, change), what: JSON.stringify(change), outcome: 'done' };
    this.#lines.get(id)?.write('info', 'deed', '', fields);
  }

  pasts({ from, to }: Span, heard: readonly NodeId[] = [1, 2, 3]): readonly NodePast[] {
    return [...this.#histories].map(([id, history]): NodePast => {
      if (!heard.includes(id))
        return { id, heard: 'unreachable', clock: null, since: null, events: [], slices: [], absences: [] };
      return { id, heard: 'answered', clock: { ahead_ms: 0, within_ms: 0 }, ...history.past(from, to) };
    });
  }
  judge(...heard: readonly NodeId[]): Judgement {
    const from = this.begunAt;
    return judge(this.pasts({ from, to: this.now }, heard), from, Math.max(from, this.now - noticedMs));
  }

  /** Lists the moments for which an intermediate report contradicts the final one, with a tolerance of one heartbeat. */
  contradictions(): readonly string[] {
    const truth = this.judge(1, 2, 3);
    const leaderAt = ({ leaders }: Judgement, at: number): NodeId | null | undefined =>
      leaders.find(({ from, to }) => from <= at && at < to)?.leader;
    const near = (at: number): Set<NodeId | null | undefined> =>
      new Set([-heartbeatMs, 0, heartbeatMs].map((ms) => leaderAt(truth, at + ms)));
    return this.#said.flatMap((said) =>
      Array.from({ length: Math.floor((said.known_until - this.begunAt) / 20) }, (_, i) => this.begunAt + i * 20)
        .filter((at) => leaderAt(said, at) !== undefined && !near(at).has(leaderAt(said, at)))
        .map((at) => `of ${at} at ${said.known_until}: ${leaderAt(said, at)}, not ${leaderAt(truth, at)}`),
    );
  }
}
