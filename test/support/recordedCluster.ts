/** Three simulated nodes, each with an incident history and a writer. */
import type { LogLines } from '../../actors/ports.ts';
import type { Judgement, NodePast } from '../../api/incidentShapes.ts';
import { type HistoryFile, IncidentHistory } from '../../diagnosis/incidents/incidentHistory.ts';
import { judge } from '../../diagnosis/incidents/judge.ts';
import type { Span } from '../../diagnosis/incidents/leaderTerms.ts';
import { tickMs } from '../../diagnosis/incidents/waits.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Change } from '../../protocol/membership/changes.ts';
import { Scenario } from './scenario.ts';
import type { ClusterOptions, Ending, LogLine } from './simulatedCluster.ts';

/** How long it takes until a silent leader can be detected. */
const noticedMs = 350;
export const heartbeatMs = 50;
/** How long a writer waits between a response and its next write. */
const thinkMs = 250;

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
  begunAt: number;
  readonly #histories = new Map<NodeId, IncidentHistory>();
  readonly #files = new Map<NodeId, MemoryHistoryFile>();
  readonly #lines = new Map<NodeId, LogLines>();
  readonly #pausedAt = new Map<NodeId, number>();
  /** The intermediate reports, made while the scenario was running. */
  readonly #said: Judgement[] = [];
  #agedMs = 0;
  #steppedMs = 0;
  /** What each node's writer sends next, or null for nothing. */
  content: string | null = null;

  constructor(options: ClusterOptions = {}) {
    const line = ({ node, level, event, message, fields }: LogLine): void =>
      this.#lines.get(node)?.write(level as 'info', event, message, fields);
    const ended = (id: NodeId, how: Ending): unknown => how === 'stop' && this.#histories.get(id)?.stop();
    this.scenario = new Scenario({ ...options, watch: { line, ended } });
    this.start(1, 2, 3);
    this.scenario.cluster.settleLeader(3);
    this.scenario.run(1000);
    this.begunAt = this.now;
    this.content = 'tea'; // A new cluster adopts the newest log format only while its log is empty.
    this.run(500, 1, 2, 3);
  }
  get now(): number {
    return this.#monotonicNow + this.#steppedMs;
  }
  get #monotonicNow(): number {
    return Math.round(this.scenario.now) + this.#agedMs;
  }
  /** Steps the agreed time, as the histories see it. */
  stepTime(ms: number): void {
    this.#steppedMs += ms;
    this.begunAt += ms;
  }

  /** Starts each node with its history, and with a client that writes one message at a time. */
  start(...ids: readonly NodeId[]): void {
    const { cluster } = this.scenario;
    for (const id of ids) {
      const file = this.#files.get(id) ?? new MemoryHistoryFile();
      const now = (): number => this.now;
      const history = new IncidentHistory({
        nodeId: id,
        release: '0.6.0',
        file,
        now,
        monotonicNow: () => this.#monotonicNow,
      });
      this.#files.set(id, file);
      this.#histories.set(id, history);
      this.#lines.set(id, history.listening({ write: () => {} }));
      cluster.start(id);
      const node = cluster.node(id);
      const later = (task: () => void, ms: number): unknown =>
        cluster.clock.setTimeout(() => cluster.isUp(id) && cluster.node(id) === node && task(), ms);
      const tick = (): void => {
        if (!cluster.isPaused(id)) history.tick();
        later(tick, tickMs);
      };
      const write = (): unknown => {
        if (this.content === null || !cluster.serves(id)) return later(write, thinkMs);
        const askedAt = this.#monotonicNow;
        history.waits.writes.begin(askedAt);
        return cluster.append(id, this.content, ({ kind }) => {
          history.waits.writes.end(askedAt, this.#monotonicNow, kind === 'done');
          later(write, thinkMs);
        });
      };
      later(tick, tickMs);
      later(write, thinkMs);
    }
  }
  kill(...ids: readonly NodeId[]): void {
    for (const id of ids) this.scenario.cluster.kill(id);
  }
  stop(id: NodeId): void {
    this.#histories.get(id)?.stopping();
    this.scenario.cluster.stop(id);
  }
  pause(...ids: readonly NodeId[]): void {
    for (const id of ids) {
      this.#pausedAt.set(id, this.now);
      this.scenario.cluster.pause(id);
    }
  }
  resume(...ids: readonly NodeId[]): void {
    for (const id of ids) {
      this.#histories.get(id)?.paused(this.now - (this.#pausedAt.get(id) ?? this.now));
      this.scenario.cluster.resume(id);
    }
  }

  /** Runs the cluster. If `heard` lists nodes, it makes a report from their histories at every heartbeat. */
  run(ms: number, ...heard: readonly NodeId[]): void {
    for (let left = ms; left > 0; left -= heartbeatMs) {
      this.scenario.run(Math.min(left, heartbeatMs));
      if (heard.length > 0) this.#said.push(this.judge(...heard));
    }
  }
  /** Lets time pass for the histories alone, so that they age. The cluster cannot be run afterwards. */
  age(ms: number): void {
    this.#agedMs += ms;
    for (const history of this.#histories.values()) history.tick();
  }
  /** Asks the leader for a change, and writes the line that the audit log would get. */
  order(change: Change): void {
    const id = this.scenario.cluster.leader ?? 0;
    const fields = { ...this.scenario.ordered(id, change), what: JSON.stringify(change), outcome: 'done' };
    this.#lines.get(id)?.write('info', 'deed', '', fields);
  }

  pasts({ from, to }: Span, heard: readonly NodeId[] = [...this.#histories.keys()]): readonly NodePast[] {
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
