/**
 * A simulated embedded instance on a shared folder (R105). It stands in for the threads, the lock and the presence of
 * server/embedded/, and wires the production code for leases as they do:
 *
 *   application --LeaseReports--> its thread, which has the HeldLeases --at most every 100 ms--> the LeaseKeeper of the node
 *
 * The application and the thread are simulated processes of their own, so a breakpoint stops only the first. The node is a third one.
 */
import { connectIn } from '../../../../client/session/full.ts';
import type { Log } from '../../../../client/types.ts';
import type { LeaseHost, StartWorkers } from '../../../../client/workers/plan.ts';
import { HeldLeases, type LeaseReport } from '../../../../server/embedded/heldLeases.ts';
import { type InstanceWatcher, LeaseKeeper } from '../../../../server/embedded/leaseKeeper.ts';
import { LeaseReports } from '../../../../server/embedded/leaseReports.ts';
import { untilWritable } from '../../../../server/writable.ts';
import { SimulatedProcess } from '../../../support/simulatedProcess.ts';
import type { AppProcess, Machine, World } from '../machine.ts';
import { Host } from '../scheduler.ts';
import type { Holder, LeaseRules } from './leaseRules.ts';

export const nodeId = 1;
/** Every id of an instance begins with this. */
export const idPrefix = 'opening~';

/** The time that a message takes between threads or processes. */
const hopMs = 0.2;
/** These two are as in server/embedded/. */
const retryMs = 25;
const reportEveryMs = 100;

/** An instance that takes over first wins the lock and starts the node, and later serves the others. */
export type Stage = 'starting' | 'serving';

/** What the instances share. */
export interface Folder extends World {
  readonly rules: LeaseRules;
  /** All that there have ever been, by their ids. */
  readonly openings: Map<string, EmbeddedInstance>;
  readonly stopNotes: Set<string>;
  /** The instance that has the lock. */
  owner: EmbeddedInstance | undefined;
  tookOver(owner: EmbeddedInstance, stage: Stage): void;
}

export class EmbeddedInstance implements Holder {
  readonly id: string;
  readonly app: AppProcess;
  /** Whether it has been asked to stop. */
  isStopping = false;
  /** While this is set, its application can make no call. */
  isCutOff = false;
  /** It exists once this instance starts the node. */
  keeper: LeaseKeeper | undefined;
  readonly #folder: Folder;
  readonly #workerName: string;
  readonly #thread: Host;
  readonly #holdings = new HeldLeases();
  readonly #reports: LeaseReports;
  /** The node that watches this instance. */
  #watchedBy: { readonly owner: EmbeddedInstance; readonly watcher: InstanceWatcher } | undefined;
  #reporting: 'idle' | 'resting' | 'due' = 'idle';
  /** This instance's own node, which `#serves` guests once its keeper has started. */
  #node: SimulatedProcess | undefined;
  #serves = false;
  #isLeaving = false;
  /** The owner as the thread knows it, and the last one that the application was notified of. */
  #visited: EmbeddedInstance | undefined;
  #reached: EmbeddedInstance | undefined;
  #main: (() => void) | undefined;
  /** How many faults keep each process paused. */
  readonly #pauses = new Map<SimulatedProcess, number>();

  /** `main` runs in the application once the node can be reached. */
  constructor(folder: Folder, machine: Machine, workerName: string, main: (opening: EmbeddedInstance) => void) {
    this.id = `${idPrefix}${folder.openings.size + 1}~`;
    this.app = machine.start(() => {});
    this.#folder = folder;
    this.#workerName = workerName;
    this.#main = () => main(this);
    this.#thread = new Host(new SimulatedProcess(folder.nodes.cluster.clock));
    this.#reports = new LeaseReports(this.id, this.app.runtime, (report) =>
      this.#post(this.#thread.process, () => this.#report(report)),
    );
    folder.openings.set(this.id, this);
    this.#thread.soon(() => this.#seek());
  }

  get isAlive(): boolean {
    return this.#thread.process.alive;
  }
  get isFrozen(): boolean {
    return this.#thread.process.paused;
  }
  get isPaused(): boolean {
    return this.app.host.process.paused;
  }
  /** Whether it has a node that is at work. */
  get runsNode(): boolean {
    return this.#serves && this.isAlive && !this.isFrozen && !this.#isLeaving;
  }

  /** A paused process gets the message after its overdue timers, as from a socket. */
  #post(to: SimulatedProcess | undefined, receive: () => void): void {
    this.#folder.nodes.cluster.clock.setTimeout(() => to?.deliver(receive), hopMs);
  }

  // ------------------------------------------------------------------------------------------------ the application

  /** Returns a new client, as `openLog` does. */
  connect(): Log<string> {
    const { nodes, journal, rules } = this.#folder;
    const [url] = nodes.urls as [string];
    const locate = (_: string, mustAnswer?: true): string => {
      // Each node has a port of its own, so a client cannot reach one that it does not know about.
      if (mustAnswer && (this.isCutOff || !this.#reached?.isAlive))
        throw Object.assign(new Error('no node'), { code: 'ECONNREFUSED' });
      return url;
    };
    const host: LeaseHost = rules.watchHost(this, this.#reports);
    const hosting =
      (start: StartWorkers): StartWorkers =>
      (source, plan) =>
        start(source, { ...plan, host });
    const notice = (text: string): void => {
      if (text.includes(idPrefix)) journal.report('L51', `${this.id} notices: ${text}`);
      else this.app.notice(text);
    };
    return connectIn(this.app.runtime, () => this.#workerName, hosting, { locate, isEmbedded: true })(url, { notice });
  }

  #hearOf(owner: EmbeddedInstance): void {
    if (this.#reached) this.#reports.noteMove(owner.id);
    this.#reached = owner;
    this.#main?.();
    this.#main = undefined;
  }

  noteStop(): void {
    this.isStopping = true;
    this.#folder.stopNotes.add(this.id);
  }

  /** Call it in the application when its last client has closed. */
  leave(): void {
    const stop = (): void => {
      if (!this.#node) this.end();
      else if (!this.#serves) this.#thread.setTimer(retryMs, stop);
      else {
        this.#isLeaving = true;
        this.#folder.nodes.stop(nodeId);
      }
    };
    this.noteStop();
    this.#post(this.#thread.process, stop);
  }

  // ----------------------------------------------------------------------------------------------------- the thread

  #seek(): void {
    const { owner } = this.#folder;
    if (!owner) return this.#runNode();
    if (!owner.runsNode) return void this.#thread.setTimer(retryMs, () => this.#seek());
    this.#visited = owner;
    this.#post(owner.#node, () => {
      void owner.keeper?.follow(this.id);
      this.#post(this.#thread.process, () => this.#visited === owner && this.#announce(owner));
    });
  }

  #announce(owner: EmbeddedInstance): void {
    this.#post(this.app.host.process, () => this.#hearOf(owner));
  }

  #report(report: LeaseReport): void {
    this.#holdings.apply(report);
    if (this.#reporting === 'idle') this.#sendHoldings();
    else this.#reporting = 'due';
  }

  /** The instance's own node shares its thread, and is notified of each change at once. */
  #sendHoldings(): void {
    if (this.#watchedBy?.owner === this)
      return this.#node?.deliver(() => this.#watchedBy?.watcher.hear(this.#holdings));
    this.#tellNode();
    this.#reporting = 'resting';
    this.#thread.setTimer(reportEveryMs, () => {
      const isDue = this.#reporting === 'due';
      this.#reporting = 'idle';
      if (isDue) this.#sendHoldings();
    });
  }

  #tellNode(): void {
    if (!this.#watchedBy) return;
    const { owner, watcher } = this.#watchedBy;
    const { text } = this.#holdings;
    this.#post(owner.#node, () => watcher.hear(HeldLeases.parse(text)));
  }

  #beWatched(owner: EmbeddedInstance, watcher: InstanceWatcher): void {
    if (!this.isAlive) return this.#post(owner.#node, watcher.gone);
    this.#watchedBy = { owner, watcher };
    if (owner === this) watcher.hear(this.#holdings);
    else this.#post(this.#thread.process, () => this.#tellNode());
  }

  // ------------------------------------------------------------------------------------------------------- the node

  #runNode(): void {
    const folder = this.#folder;
    const { cluster } = folder.nodes;
    const node = (): SimulatedProcess => this.#node as SimulatedProcess;
    const keeper = new LeaseKeeper({
      self: this.id,
      clock: {
        now: () => node().clock.now(),
        setTimeout: (callback, ms) => node().clock.setTimeout(callback, ms),
        clearTimeout: (timer) => node().clock.clearTimeout(timer),
      },
      watch: (id, watcher) => (folder.openings.get(id) as EmbeddedInstance).#beWatched(this, watcher),
      wasStopping: (id) => folder.stopNotes.has(id),
      livesOn: () => false,
      forget: (id) => folder.stopNotes.delete(id),
    });
    folder.journal.tell(`${this.id} starts the node`);
    folder.owner = this;
    this.keeper = keeper;
    cluster.start(nodeId);
    this.#node = cluster.processOf(nodeId);
    this.#post(this.#node, async () => {
      const { facade } = cluster.node(nodeId);
      const outcome = await untilWritable(facade, () => false);
      if (outcome !== 'writable') throw new Error(`the node of ${this.id} has not become writable: ${outcome}`);
      await keeper.start(folder.rules.watchKeeper(facade.streams));
      this.#serves = true;
      this.#announce(this);
      folder.tookOver(this, 'serving');
    });
    folder.tookOver(this, 'starting');
  }

  // --------------------------------------------------------------------------------------------------------- faults

  /** Ends the process, with its node if it has one. The kernel tells those who watch it. */
  end(): void {
    const folder = this.#folder;
    if (!this.isAlive) return;
    folder.journal.tell(`${this.id} is gone`);
    this.#thread.process.kill();
    this.app.kill();
    if (this.#watchedBy) this.#post(this.#watchedBy.owner.#node, this.#watchedBy.watcher.gone);
    if (folder.owner !== this) return;
    folder.owner = undefined;
    folder.nodes.cluster.kill(nodeId);
    for (const guest of folder.openings.values()) {
      if (guest.#visited !== this) continue;
      guest.#visited = undefined;
      // Which of them wins the lock is up to the scheduler of the machine.
      guest.#thread.setTimer(guest.app.random.between(1, 20), () => guest.#seek());
    }
  }

  /** Stops only the application, as a breakpoint does. */
  pause(ms: number): void {
    this.#hold(this.app.host.process, ms);
  }
  freeze(ms: number): void {
    for (const process of [this.app.host.process, this.#thread.process, this.#node])
      if (process) this.#hold(process, ms);
  }
  #hold(process: SimulatedProcess, ms: number): void {
    const count = (change: number): number => {
      const pauses = (this.#pauses.get(process) ?? 0) + change;
      this.#pauses.set(process, pauses);
      return pauses;
    };
    count(1);
    process.pause();
    this.#folder.nodes.cluster.clock.setTimeout(() => count(-1) === 0 && process.resume(), ms);
  }
}
