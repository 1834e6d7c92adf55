/** Tests the incident history of three simulated nodes. It must be accurate to a heartbeat, and never wrong during an outage. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { LogLines } from '../../actors/ports.ts';
import type { NodeId } from '../../actors/protocol/epoch.ts';
import { type HistoryFile, IncidentHistory } from '../../http/incidents/incidentHistory.ts';
import { judge } from '../../http/incidents/judge.ts';
import type { Incident, Judgement, NodePast } from '../../http/incidents/view.ts';
import { Scenario } from '../support/scenario.ts';
import type { LogLine } from '../support/simulatedCluster.ts';

const Incidents = suite('incidents of a simulated cluster');

/** How long it takes until a silent leader can be detected. */
const noticedMs = 350;
const heartbeatMs = 50;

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

class RecordedCluster {
  readonly scenario: Scenario;
  readonly #histories = new Map<NodeId, IncidentHistory>();
  readonly #papers = new Map<NodeId, MemoryHistoryFile>();
  readonly #lines = new Map<NodeId, LogLines>();
  /** The intermediate reports, made while the scenario was running. */
  readonly #said: Judgement[] = [];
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

  judge(...heard: readonly NodeId[]): Judgement {
    const from = this.begunAt;
    const nodes = [...this.#histories].map(([id, history]): NodePast => {
      if (!heard.includes(id))
        return { id, heard: 'unreachable', clock: null, since: null, events: [], slices: [], absences: [] };
      return { id, heard: 'answered', clock: { ahead_ms: 0, within_ms: 0 }, ...history.past(from, this.now) };
    });
    return judge(nodes, from, Math.max(from, this.now - noticedMs));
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

const isNear = (a: number, b: number): boolean => Math.abs(a - b) <= heartbeatMs;
function vacancyIn({ incidents }: Judgement): Extract<Incident, { kind: 'no_leader' }> {
  const [vacancy] = incidents.filter((one) => one.kind === 'no_leader');
  if (!vacancy) throw new Error(`nobody says that nobody led: ${JSON.stringify(incidents)}`);
  return vacancy;
}

Incidents('a paused leader loses leadership, and reports the cause afterwards', () => {
  const town = new RecordedCluster();
  const at = town.now;
  town.freeze(3, 2000, 1, 2);
  const before = vacancyIn(town.judge(1, 2));
  assert.equal(before.cause, { kind: 'not_heard', node: 3, by: [1, 2] });
  assert.ok(isNear(before.from, at), `${before.from} ${at}`);
  town.run(5000, 1, 2, 3);
  const vacancy = vacancyIn(town.judge(1, 2, 3));
  assert.equal(vacancy.cause, { kind: 'paused', node: 3, ms: 2000 });
  assert.is(vacancy.from, Math.round(at));
  const [next] = town.scenario.leaderships(at);
  assert.ok(isNear(vacancy.to, next?.at ?? 0));
  assert.equal([vacancy.lost, vacancy.next], [3, 2]);
  assert.equal(town.contradictions(), []);
});

Incidents('a leader that died reports that after its restart', () => {
  const town = new RecordedCluster();
  const at = town.now;
  town.scenario.cluster.kill(3);
  town.run(3000, 1, 2);
  assert.equal(vacancyIn(town.judge(1, 2)).cause, { kind: 'not_heard', node: 3, by: [1, 2] });
  town.restart(3);
  town.run(5000, 1, 2, 3);
  const judgement = town.judge(1, 2, 3);
  const vacancy = vacancyIn(judgement);
  assert.equal(vacancy.cause, { kind: 'died', node: 3 });
  assert.ok(isNear(vacancy.from, at));
  const away = judgement.incidents.find(({ kind }) => kind === 'node_away');
  assert.ok(away && isNear(away.from, at) && away.to - at > 3000);
  assert.equal(town.contradictions(), []);
});

Incidents('a leader survives losing one follower, but not both', () => {
  const town = new RecordedCluster();
  const { cluster } = town.scenario;
  cluster.network.cut(3, 1);
  town.run(2000, 1, 2);
  town.run(1000, 2, 3);
  const { leaders, incidents } = town.judge(1, 2, 3);
  assert.equal(
    leaders.map(({ leader }) => leader),
    [3],
  );
  assert.equal(
    incidents.map(({ kind }) => kind),
    ['link_lost'],
  );
  const at = town.now;
  cluster.network.cut(3, 2);
  town.run(1000, 1, 2);
  town.run(1000, 3);
  assert.not.ok(
    town.judge(3).leaders.some(({ leader, to }) => leader === null || to > at + 300),
    'it cannot know',
  );
  assert.equal(new Set(town.judge(3).incidents.map(({ kind }) => kind)), new Set(['link_lost']));
  cluster.network.heal();
  town.run(8000, 1, 2, 3);
  const vacancy = vacancyIn(town.judge(1, 2, 3));
  assert.equal(vacancy.cause, { kind: 'cut_off', node: 3, peers: [1, 2] });
  assert.ok(isNear(vacancy.from, at), `${vacancy.from} ${at}`);
  assert.equal(town.contradictions(), []);
});

Incidents('a shutdown transfers leadership, and shows as a short gap', () => {
  const town = new RecordedCluster();
  const { cluster } = town.scenario;
  town.run(2000, 1, 2, 3);
  cluster.stop(3);
  town.run(2000, 1, 2);
  const vacancy = vacancyIn(town.judge(1, 2));
  assert.ok(vacancy.to - vacancy.from < 100);
  assert.equal(town.contradictions(), []);
});

Incidents.run();
