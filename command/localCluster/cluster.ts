/**
 * Supervises a local cluster, with one process per node, from start to shutdown.
 *
 *   start > ready > (a node exits, the leader changes) > stop
 *
 * - Nodes are asked to stop once. Only a second Ctrl-C or the stop deadline kills them. npm forwards the terminal's SIGINT a
 *   second time, so signals within `sameSignalMs` count as one.
 * - The script does not restart a node that exited, but prints the command to do so. With --chaos, the dashboard can restart a
 *   node, and a node that it killed comes back when the fault expires.
 * - Paused nodes are resumed before shutdown, because a paused process cannot react. If this script is killed first, a paused
 *   node still resumes on time (waking.ts), notices that its parent is gone, and exits.
 */
import { constants } from 'node:os';
import { Faults } from '../../server/chaos/faults.ts';
import type { NodeReport } from '../../server/chaos/messages.ts';
import { isReport, isToCluster, type ToCluster } from '../../server/chaos/messages.ts';
import { LeaderNews, lastLeaderOf, leaderOf, seconds, waitingFor } from './leader.ts';
import { NodeProcess, type ProcessEnd } from './nodeProcess.ts';
import {
  type ClusterOptions,
  environmentOf,
  type Plan,
  type PlannedNode,
  restartCommand,
  startCommand,
  urlOf,
} from './plan.ts';
import { healthOf } from './ports.ts';
import type { Say } from './say.ts';
import { curl } from './shell.ts';
import { pause } from './waiting.ts';
import { wakeAfter } from './waking.ts';

const readyPollMs = 25;
const awayPollMs = 500;
const sameSignalMs = 500;
/** How long a node that was started alone may wait for the others before we print a hint. */
const aloneMs = 3_000;
/** Slightly longer than a node's own shutdown deadline (serve.ts). */
const stopDeadlineMs = 12_000;

interface NodeEnd extends ProcessEnd {
  /** The last lines that the node wrote to stderr. */
  readonly lastWords: string;
}

export class Cluster {
  readonly #plan: Plan;
  readonly #options: ClusterOptions;
  readonly #say: Say;
  readonly #processes = new Map<number, NodeProcess>();
  readonly #reports = new Map<number, NodeReport>();
  /** The nodes that exited. The value is true if the node was restarted elsewhere and responds again. */
  readonly #away = new Map<number, boolean>();
  readonly #faults: Faults;
  /** For each paused node, a function that cancels its backup wake-up. */
  readonly #wakers = new Map<number, () => void>();
  #startedAt = performance.now();
  /** Null until the cluster is ready. */
  #news: LeaderNews | null = null;
  /** Whether we have already printed what a lone node is waiting for. */
  #hasReportedWait = false;
  #stoppingSince: number | null = null;
  #killed = false;
  #exitCode = 0;

  constructor(plan: Plan, options: ClusterOptions) {
    this.#plan = plan;
    this.#options = options;
    this.#say = plan.launcher.say;
    this.#faults = this.#makeFaults();
  }

  start(): void {
    const { started, nodes } = this.#plan;
    this.#say(
      started.length === nodes.length
        ? `distributed-log: ${nodes.length === 1 ? 'one node' : `${nodes.length} nodes`} on this machine`
        : `distributed-log: node ${started[0]?.id}, joining the other nodes of its cluster`,
    );
    this.#startedAt = performance.now();
    const kept = this.#options.memory ? 'log in memory, identity in' : 'data in';
    for (const node of started) {
      const { pid } = this.#spawn(node).child;
      const url = urlOf(node.port, process.env);
      this.#say(
        `  ${node.id}${node.place ? `  ${node.place}` : ''}  ${url}  peers on ${node.peerPort}  pid ${pid ?? '?'}  ${kept} ${node.dataDir}`,
        'node_started',
        { node: node.id, url, pid, data: node.dataDir },
      );
    }
    for (const line of this.#plan.about) this.#say(line);
    if (this.#options.chaos)
      this.#say(
        'chaos is on: anyone on this machine can kill, pause and disconnect these nodes (dashboard, POST /chaos/…)',
      );
    setInterval(() => this.#watch(), awayPollMs);
    void this.#untilReady();
  }

  /** Asks the nodes to stop. A second call kills them, unless it is only a duplicate of the same signal. */
  stop(): void {
    if (this.#stoppingSince !== null) {
      if (performance.now() - this.#stoppingSince < sameSignalMs || this.#killed) return;
      this.#say('killing the nodes', 'killing');
      this.#killAll();
      return;
    }
    this.#stoppingSince = performance.now();
    this.#say('stopping …', 'stopping');
    this.#faults.resumeAll(); // A paused process cannot shut down.
    for (const node of this.#processes.values()) node.stop();
    setTimeout(() => {
      this.#say(`${this.#running().join(', ')} did not stop within ${stopDeadlineMs / 1000} s: killed`, 'killing');
      this.#killAll();
    }, stopDeadlineMs);
    this.#exitWhenDone();
  }

  #killAll(): void {
    this.#killed = true;
    this.#exitCode = 1;
    for (const node of this.#processes.values()) void node.kill('SIGKILL');
  }

  /** The ids of the nodes that are running here. */
  #running(): number[] {
    return [...this.#processes].filter(([, { running }]) => running).map(([id]) => id);
  }

  #spawn(node: PlannedNode): NodeProcess {
    const started = new NodeProcess(environmentOf(this.#plan, node, this.#options, process.env), { detached: true });
    this.#processes.set(node.id, started);
    started.child.on('message', (message) => {
      if (isReport(message)) this.#reported(node, message);
      else if (isToCluster(message)) this.#ordered(node.id, message);
    });
    void started.ended.then((end) => this.#ended(node, { ...end, lastWords: started.output.slice(-4096).trim() }));
    if (this.#options.chaos) {
      // The node may start while faults are active. These messages wait in the channel until it listens.
      started.send({ type: 'chaos.active', active: this.#faults.active });
      for (const cut of this.#faults.cutsOf(node.id)) this.#cutAt(node.id, cut);
    }
    return started;
  }

  #reported({ id, port }: PlannedNode, report: NodeReport): void {
    const { trouble } = report;
    if (trouble !== null && trouble !== this.#reports.get(id)?.trouble) {
      const line = `${id} cannot vote: ${trouble}. What to do:  ${curl} ${urlOf(port, process.env)}/health`;
      this.#say(line, 'node_cannot_vote', { node: id, trouble });
    }
    this.#reports.set(id, report);
    this.#showLeader();
  }

  // ------------------------------------------------------------------------------------------------------ faults

  #ordered(from: number, { ask, order }: ToCluster): void {
    const why = this.#options.chaos && this.#stoppingSince === null ? this.#faults.order(order) : 'not now';
    this.#processes.get(from)?.send({ type: 'chaos.answer', ask, why: why ?? null });
  }

  #makeFaults(): Faults {
    const running = (id: number): NodeProcess | undefined =>
      this.#running().includes(id) ? this.#processes.get(id) : undefined;
    const signal = (id: number, name: NodeJS.Signals): string | undefined => {
      const found = running(id);
      void found?.kill(name);
      return found ? undefined : `${id} is not running here`;
    };
    return new Faults({
      revives: true,
      kill: (id) => signal(id, 'SIGKILL'),
      pause: (id, ms) => {
        if (!('SIGSTOP' in constants.signals)) return 'this system cannot pause a process';
        this.#callOffWaking(id);
        const pid = running(id)?.child.pid;
        if (pid !== undefined) this.#wakers.set(id, wakeAfter(pid, ms));
        return signal(id, 'SIGSTOP');
      },
      resume: (id) => {
        this.#callOffWaking(id);
        signal(id, 'SIGCONT');
      },
      revive: (id) => this.#revive(id),
      cut: (id, peer, oneWay) => {
        const ends = oneWay ? [id] : [id, peer];
        if (!ends.some((end) => running(end))) return `${ends.join(' and ')} are not running here`;
        for (const end of ends) this.#cutAt(end, { node: id, peer, oneWay });
        return undefined;
      },
      mend: (id, peer) => {
        running(id)?.send({ type: 'chaos.mend', peer });
        running(peer)?.send({ type: 'chaos.mend', peer: id });
      },
      changed: (active) => {
        for (const node of this.#processes.values()) node.send({ type: 'chaos.active', active });
      },
      say: (line) => this.#say(line, 'chaos', { text: line }),
    });
  }

  #callOffWaking(id: number): void {
    this.#wakers.get(id)?.();
    this.#wakers.delete(id);
  }

  /** Notifies one end of a cut link of the traffic to drop. */
  #cutAt(end: number, { node, peer, oneWay }: { node: number; peer: number; oneWay: boolean }): void {
    const process = this.#processes.get(end);
    if (!oneWay) process?.send({ type: 'chaos.cut', peer: end === node ? peer : node, cut: 'both ways' });
    else if (end === node) process?.send({ type: 'chaos.cut', peer, cut: 'outgoing' });
  }

  #revive(id: number): string | undefined {
    const node = this.#plan.started.find((one) => one.id === id);
    if (!node) return `${id} was not started here`;
    if (this.#processes.get(id)?.running || this.#away.get(id)) return `${id} is already running`;
    this.#away.delete(id);
    this.#spawn(node);
    return undefined;
  }

  async #untilReady(): Promise<void> {
    for (const { id, port } of this.#plan.started) {
      // IPC shows that the node knows a leader, and HTTP that it serves clients. An earlier request would only be refused. A
      // node that cannot vote will never know a leader. It has already been reported, and the others are ready without it.
      const serves = async (): Promise<boolean> =>
        this.#cannotVote(id) ||
        (typeof this.#reports.get(id)?.leaderId === 'number' && (await healthOf(port))?.healthy === true);
      while (!(await serves())) {
        if (this.#stoppingSince !== null || this.#processes.get(id)?.running !== true) return;
        await pause(readyPollMs);
      }
    }
    // The leader may still be waiting for its first majority.
    for (let tries = 0; this.#leaderNow() === null && tries < 20; tries++) await pause(readyPollMs);
    if (this.#stoppingSince !== null) return;
    const url = urlOf(this.#plan.started[0]?.port ?? 0, process.env);
    const leader = this.#leaderNow();
    this.#news = new LeaderNews(leader);
    const readyMs = performance.now() - this.#startedAt;
    this.#say(`ready in ${seconds(readyMs)}${leader === null ? '' : `: ${leader} leads`}`, 'ready', {
      leader,
      ms: Math.round(readyMs),
    });
    this.#say(`  try   ${curl} --data message=hello ${url}/  and  ${curl} ${url}/messages`);
    this.#say(`  see   ${url}/dashboard`);
    this.#say(
      `  logs  ${this.#plan.logDir}/node_<id>.log    Ctrl-C stops ${this.#plan.started.length === 1 ? 'it' : 'all'}`,
    );
    this.#showLeader();
  }

  #cannotVote(id: number): boolean {
    const trouble = this.#reports.get(id)?.trouble ?? null;
    return trouble !== null && trouble !== 'DAMAGED'; // A damaged node repairs itself.
  }

  #leaderNow(): number | null {
    const running = this.#running();
    const reports = [...this.#reports.values()].filter(({ nodeId }) => running.includes(nodeId));
    const startedHere = this.#plan.started.map(({ id }) => id).filter((id) => !this.#away.get(id));
    return leaderOf(reports, new Set(startedHere));
  }

  #showLeader(): void {
    if (this.#stoppingSince !== null) return;
    const leader = this.#leaderNow();
    const line = this.#news?.note(leader, performance.now());
    if (line) this.#say(line, 'leader_changed', { leader });
  }

  /** Runs periodically, to check whether an exited node is back and whether there is a leader. */
  #watch(): void {
    if (this.#stoppingSince !== null) return;
    const line = this.#news?.leaderless(this.#plan.nodes.length, performance.now());
    if (line) this.#say(line, 'leader_changed', { leader: null });
    if (this.#news === null && performance.now() - this.#startedAt > aloneMs) void this.#tellWaiting();
    for (const [id, back] of this.#away) {
      const port = this.#plan.nodes.find((node) => node.id === id)?.port ?? 0;
      void healthOf(port).then((health) => {
        const responds = health?.id === id;
        if (responds === back || this.#stoppingSince !== null) return;
        this.#away.set(id, responds);
        if (responds) this.#faults.started(id);
        this.#say(
          responds ? `${id} is back (started in another terminal)` : `${id} is gone again`,
          responds ? 'node_back' : 'node_gone',
          { node: id },
        );
      });
    }
  }

  /** Prints once why a node that was started alone is not ready, and what to do about it. */
  async #tellWaiting(): Promise<void> {
    const { nodes, started, launcher } = this.#plan;
    const others = nodes.filter((node) => !started.includes(node));
    const responses = await Promise.all(others.map(({ port }) => healthOf(port)));
    const absent = others.map(({ id }) => id).filter((_, i) => responses[i] === undefined);
    const [own] = this.#reports.values();
    if (absent.length === 0 || !own || this.#hasReportedWait || this.#news !== null || this.#stoppingSince !== null)
      return;
    if (own.leaderId !== null || own.trouble !== null) return;
    this.#hasReportedWait = true;
    const ids = nodes.map(({ id }) => id);
    this.#say(waitingFor(own, absent, ids), 'waiting', { node: own.nodeId, absent });
    const commands = absent.map((id) => this.#restart(id));
    this.#say(`  start ${own.formed ? 'one' : 'them'}, in another terminal:  ${commands.join('    ')}`);
    this.#say(`  or stop this one and start all:  ${startCommand({ ...this.#options, only: null }, launcher)}`);
  }

  #ended(node: PlannedNode, end: NodeEnd): void {
    const led = this.#news !== null && lastLeaderOf([...this.#reports.values()]) === node.id;
    this.#reports.delete(node.id);
    this.#callOffWaking(node.id);
    if (this.#stoppingSince !== null) {
      if (end.code !== 0 && !this.#killed) {
        this.#say(`${node.id} did not stop cleanly: ${reasonOf(end)}`, 'node_ended', factsOf(node, end));
        this.#exitCode = 1;
      }
      this.#exitWhenDone();
      return;
    }
    const lead = led ? ', it was the leader' : '';
    this.#say(`${node.id} ended${lead}: ${reasonOf(end)}`, 'node_ended', factsOf(node, end));
    for (const line of end.lastWords.split('\n').slice(-6)) if (line !== '') this.#say(`    ${line}`);
    const logFile = `${this.#plan.logDir}/node_${node.id}.log`;
    this.#faults.ended(node.id);
    if (this.#news && (this.#running().length > 0 || this.#faults.willRevive)) {
      this.#say(`  bring it back, in another terminal:  ${this.#restart(node.id)}    (its log: ${logFile})`);
      this.#away.set(node.id, false);
      this.#showLeader();
      return;
    }
    this.#exitCode = 1;
    if (this.#running().length > 0) {
      this.#say('  the cluster was not ready yet');
      this.stop();
      return;
    }
    if (this.#plan.started.length > 1)
      this.#say(`no nodes are left here; restart the cluster: ${startCommand(this.#options, this.#plan.launcher)}`);
    else if (this.#news) this.#say(`  bring it back:  ${this.#restart(node.id)}    (its log: ${logFile})`);
    process.exit(this.#exitCode);
  }

  #restart(id: number): string {
    return restartCommand(this.#options, id, this.#plan.launcher);
  }

  #exitWhenDone(): void {
    if (this.#running().length > 0 || this.#stoppingSince === null) return;
    const elsewhere = [...this.#away].filter(([, back]) => back).map(([id]) => id);
    this.#say(`stopped in ${seconds(performance.now() - this.#stoppingSince)}`, 'stopped');
    if (elsewhere.length > 0) this.#say(`${elsewhere.join(', ')}: started in another terminal, not stopped`);
    process.exit(this.#exitCode);
  }
}

const reasonOf = ({ code, signal }: NodeEnd): string =>
  signal !== null ? `killed by ${signal}` : code === null ? 'it could not be started' : `exit code ${code}`;

const factsOf = ({ id }: PlannedNode, { code, signal, lastWords }: NodeEnd) => ({
  node: id,
  code,
  signal,
  last_words: lastWords,
});
