/**
 * The end of a run, after all faults have ended: the cluster must make progress, and its logs must fit the responses
 * that clients received.
 */
import type { NodeId } from '../../protocol/epoch.ts';
import { judge } from '../history/checkers.ts';
import { judgeGroups } from '../history/groupCheckers.ts';
import type { ShownMessage } from '../history/history.ts';
import { withoutGap } from '../history/rescued.ts';
import { judgeStreams } from '../history/streamCheckers.ts';
import { type Broken, epochWords } from '../support/invariants.ts';
import type { SimulatedCluster } from '../support/simulatedCluster.ts';
import type { ArchiveRun } from './archive/archiveRun.ts';
import type { FaultContext } from './faults.ts';
import type { Workers } from './groups/workers.ts';
import type { Operators } from './people.ts';
import type { Plan } from './plan.ts';
import type { SimulatedClients } from './simulatedClients.ts';
import type { StreamClients } from './streams/clients.ts';

interface HealedRun extends FaultContext {
  readonly plan: Plan;
  /** Whether the voters may change in this run. */
  readonly isChanging: boolean;
  /** The nodes that are running again. */
  core: readonly NodeId[];
  /** How often a node has exited because it read rot. */
  readonly rotFound: number;
}

interface Users {
  readonly clients: SimulatedClients;
  readonly streams: StreamClients | null;
  readonly workers: Workers | null;
  readonly archive: ArchiveRun | null;
  readonly people: Operators;
}

const leadMsMax = 120_000;
export const convergeMsMax = 60_000;
/** Groups may have thousands of messages left, and the last back-off may be as long as the safety phase. */
const catchUpMsMax = 300_000;
const answerMsMax = 15_000;
/** A node answers an admin request within 15 s by its own clock. */
const orderMsMax = 20_000;
/** The slowest disk takes 3 s per write, and a graceful shutdown takes up to 6 s. */
const lateMs = 6000;
/** Recent faults have after-effects: it takes 5 s to detect a dead connection. */
const settleMs = 6000;
const quietMs = 10_000;
const pollEveryMs = 50;
/** A node looks for full segments to summarize once a second. */
export const summaryMs = 1500;

/** Polls the condition, which is cheaper than checking it after every step. */
export function waitFor(cluster: SimulatedCluster, holds: () => boolean, ms: number): boolean {
  const end = cluster.clock.now() + ms;
  while (!holds()) {
    if (cluster.clock.now() >= end) return false;
    cluster.run(pollEveryMs);
  }
  return true;
}

export class HealedCluster {
  readonly #run: HealedRun;
  readonly #users: Users;

  constructor(run: HealedRun, users: Users) {
    this.#run = run;
    this.#users = users;
  }

  /** Returns a minimal subset of these nodes that is a quorum in every configuration that may be in effect. */
  fewest(nodes: readonly NodeId[]): readonly NodeId[] {
    return nodes.reduce((left, id) => {
      const others = left.filter((other) => other !== id);
      return this.#areEnough(others) ? others : left;
    }, nodes);
  }
  #areEnough(nodes: readonly NodeId[]): boolean {
    const { deciding, diskOf } = this.#run.cluster.invariants;
    return deciding.every((one) => one.decides(({ id, disk }) => nodes.includes(id) && diskOf(id) === disk));
  }

  /** After healing, clients avoid nodes with a rotten log. Those exit when they find the rot, and leave outcomes unknown. */
  get whole(): readonly NodeId[] {
    return this.#run.core.filter((id) => !this.#run.rotten.has(id));
  }

  check(): void {
    const { cluster, random } = this.#run;
    const { invariants } = cluster;
    // A clock that drifts away from the others is a fault (R100).
    cluster.endWallDrift();
    // Writes to a slow or failing disk, and graceful shutdowns, may still be in progress.
    cluster.run(lateMs);
    waitFor(cluster, () => cluster.nodes.every((id) => !cluster.isStopping(id)), lateMs);
    if (this.#run.isChanging) this.#settleChanges();
    invariants.check(
      waitFor(cluster, () => this.#isLedByBest(), leadMsMax),
      'I17',
      () => `node ${this.#best()} does not lead ${leadMsMax} ms after healing; the leader is ${cluster.leader}`,
    );
    const written = this.#users.clients.writeOnce(random.pick(this.whole));
    invariants.check(
      waitFor(cluster, () => written() === 'done', convergeMsMax),
      'I18',
      () => `the outcome of a write is ${written()}`,
    );
    invariants.check(
      waitFor(cluster, () => this.#areLevel(), convergeMsMax),
      'I19',
      () => this.#run.core.map((id) => this.#whereIs(id)).join('; '),
    );
    this.#staysQuiet();
    // H26 reports a group that does not catch up.
    const haveCaughtUp = (): boolean => invariants.broken.length > 0 || (this.#users.workers?.hasCaughtUp ?? true);
    const isInTime = waitFor(cluster, haveCaughtUp, catchUpMsMax);
    const expiring = (): readonly string[] => this.#users.streams?.expiring ?? [];
    const haveExpired = waitFor(cluster, () => invariants.broken.length > 0 || expiring().length === 0, convergeMsMax);
    invariants.check(haveExpired, 'I38', () => `these streams outlive their time to live: ${expiring()}`);
    const overdue = (): readonly string[] => this.#users.workers?.overdue ?? [];
    const areCleanedUp = waitFor(cluster, () => invariants.broken.length > 0 || overdue().length === 0, convergeMsMax);
    invariants.check(areCleanedUp, 'I38', () => `these finished streams outlive their limits: ${overdue()}`);
    if (isInTime) waitFor(cluster, haveCaughtUp, catchUpMsMax); // A timer may just have added a message.
    this.#users.workers?.stop();
    invariants.check(
      waitFor(cluster, () => this.#users.clients.questions.unanswered.length === 0, answerMsMax),
      'I20',
      () => `not answered: ${this.#users.clients.questions.unanswered.slice(0, 5).join(', ')}`,
    );
    this.#users.archive?.finish();
    if (this.#run.isChanging) return this.#askWhoVotes();
    for (const id of this.#run.wiped)
      if (cluster.isUp(id)) {
        const trouble = cluster.node(id).facade.status().identityTrouble;
        invariants.check(trouble === 'IDENTITY_LOST', 'I14', () => `node ${id} was wiped, but reports ${trouble}`);
      }
  }

  /**
   * A node may come across old rot only now. That is a fault, so the quiet period then starts again once it has recovered. It also does
   * when a node has cooled down, and may lead again (R100).
   */
  #staysQuiet(): void {
    const { cluster, rotFound } = this.#run;
    const lines = cluster.lines.length;
    cluster.run(settleMs);
    const before = cluster.leaderships.length;
    cluster.run(quietMs);
    const hasRested = cluster.lines
      .slice(lines)
      .some(({ event }) => event === 'node_fit' || event === 'node_recovering');
    const isExcused = this.#run.rotFound > rotFound || hasRested;
    const hasRecovered = (): boolean => this.#isLedByBest() && this.#areLevel();
    if (isExcused && waitFor(cluster, hasRecovered, leadMsMax)) return this.#staysQuiet();
    const changes = cluster.leaderships.slice(before).map(({ id, epoch }) => `${id} in ${epochWords(epoch)}`);
    cluster.invariants.check(
      changes.length === 0,
      'I21',
      () => `the leader changed within ${quietMs} ms without faults: ${changes}`,
    );
  }

  /** Waits until all admin requests are answered and all membership changes are complete. */
  #settleChanges(): void {
    const { cluster } = this.#run;
    const { invariants } = cluster;
    const hasAnswers = waitFor(cluster, () => this.#users.people.unanswered.length === 0, orderMsMax);
    invariants.check(hasAnswers, 'I20', () => `not answered: ${this.#users.people.unanswered.join(', ')}`);
    // A change that was in progress when the other nodes were stopped may need them.
    if (!this.#areEnough(this.#run.core)) {
      this.#run.core = cluster.nodes;
      for (const id of this.#run.core) this.#run.start(id);
    }
    const isSettled = (): boolean =>
      cluster.leader !== null &&
      this.#run.core.every((id) => cluster.isUp(id) && !cluster.node(id).facade.cluster().isChanging);
    invariants.check(waitFor(cluster, isSettled, leadMsMax), 'I22', () => `led by ${cluster.leader}`);
  }
  /** Checks that each node knows whether it is a voter. */
  #askWhoVotes(): void {
    const { cluster } = this.#run;
    const { invariants } = cluster;
    const [configuration] = invariants.deciding;
    for (const id of this.#run.core) {
      const votes = this.#votes(id);
      const expected = votes ? null : configuration?.ids.includes(id) ? 'IDENTITY_LOST' : 'NOT_A_VOTER';
      const { identityTrouble } = cluster.node(id).facade.status();
      invariants.check(
        identityTrouble === expected,
        'I14',
        () => `node ${id} reports ${identityTrouble}, not ${expected}`,
      );
    }
  }
  #votes(id: NodeId): boolean {
    const { deciding, diskOf } = this.#run.cluster.invariants;
    return deciding[0]?.hasVoter(id, diskOf(id)) ?? false;
  }

  /** The highest fit voter. If none is fit, any of the fittest may lead (R100). */
  #best(): NodeId[] {
    const { cluster, plan } = this.#run;
    const rank = (id: NodeId): number => (plan.priorities.get(id) ?? 0) * 100_000 + id;
    const voters = this.#run.isChanging ? this.#run.core.filter((id) => this.#votes(id)) : this.#run.core;
    const stateOf = (id: NodeId): string => (cluster.isUp(id) ? cluster.node(id).facade.status().fitness.state : 'fit');
    const fit = voters.filter((id) => stateOf(id) === 'fit');
    if (fit.length > 0) return [fit.reduce((best, id) => (rank(id) > rank(best) ? id : best))];
    const recovering = voters.filter((id) => stateOf(id) === 'recovering');
    return recovering.length > 0 ? recovering : [...voters];
  }
  #isLedByBest(): boolean {
    const { leader } = this.#run.cluster;
    return leader !== null && this.#best().includes(leader);
  }

  #areLevel(): boolean {
    const { cluster } = this.#run;
    if (!this.#run.core.every((id) => cluster.isUp(id))) return false;
    const all = this.#run.core.map((id) => cluster.node(id).facade.status());
    return all.every(({ commitIndex, lastIndex }) => commitIndex === lastIndex && lastIndex === all[0]?.lastIndex);
  }
  #whereIs(id: NodeId): string {
    if (!this.#run.cluster.isUp(id)) return `node ${id} is down`;
    const { commitIndex, lastIndex } = this.#run.cluster.node(id).facade.status();
    return `node ${id} has entries up to ${lastIndex}, committed up to ${commitIndex}`;
  }

  judge(): readonly Broken[] {
    const { cluster } = this.#run;
    for (const id of this.#run.core) if (cluster.serves(id)) this.#readAllStreams(id);
    const logs = new Map<NodeId, readonly ShownMessage[]>();
    for (const id of this.#run.core) if (cluster.serves(id)) logs.set(id, this.#finalLog(id));
    const told = cluster.invariants.gaps.reduceRight(withoutGap, { events: this.#users.clients.events, logs });
    const wrong = judge({ events: told.events, faults: [] }, told.logs);
    return [
      ...cluster.invariants.broken,
      ...wrong,
      ...(this.#users.streams ? judgeStreams(this.#users.streams.history) : []),
      ...(this.#users.workers ? judgeGroups(this.#users.workers.history) : []),
    ];
  }

  /** Reads a node's log. If the read finds rot, the node exits, so it is restarted to repair itself. */
  #finalLog(id: NodeId): readonly ShownMessage[] {
    const { cluster } = this.#run;
    const read = cluster.messages(id);
    if (cluster.isUp(id)) return read;
    return this.#repair(id) ? cluster.messages(id) : [];
  }
  #repair(id: NodeId): boolean {
    this.#run.start(id);
    const isLevel = waitFor(this.#run.cluster, () => this.#areLevel(), convergeMsMax);
    this.#run.cluster.invariants.check(isLevel, 'I19', () => `after its log was corrupted, ${this.#whereIs(id)}`);
    return this.#run.cluster.serves(id);
  }

  /** A healthy node must be able to read every stream. An attempt may still be overtaken by retention, or find rot. */
  #readAllStreams(id: NodeId): void {
    const { cluster } = this.#run;
    for (let attempts = 1; this.#users.streams; attempts++) {
      const failures = this.#users.streams.readAll(id);
      waitFor(cluster, () => failures() !== null, convergeMsMax);
      if (failures()?.length === 0) return;
      if (attempts === 3) return cluster.invariants.report('I19', `node ${id} cannot read its streams: ${failures()}`);
      if (cluster.isUp(id)) cluster.run(summaryMs);
      else if (!this.#repair(id)) return;
    }
  }
}
