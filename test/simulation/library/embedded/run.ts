/**
 * One run of the embedded world (R105). Several instances share a folder, and one of them runs its node, which has no peers. Another
 * worker connects from outside. Faults end and pause the instances, and a supervisor starts a new one for each that ends.
 *
 * Of the library's plan, it takes the faults and their timing.
 */

import type { LeaseHolders } from '../../../../actors/ports.ts';
import { connectIn } from '../../../../client/session/full.ts';
import type { Log } from '../../../../client/types.ts';
import type { SeededRandom } from '../../../support/seededRandom.ts';
import { SimulatedProcess } from '../../../support/simulatedProcess.ts';
import { healthyLink } from '../faults.ts';
import { type AppProcess, Machine } from '../machine.ts';
import { Nodes } from '../nodes.ts';
import { type EmbeddedFaultName, embeddedFaultsOf, type Plan } from '../plan.ts';
import { Journal } from '../promises.ts';
import { type LibraryOptions, type LibraryResult, resultOf } from '../result.ts';
import { Host } from '../scheduler.ts';
import { Application, unlessBug, workerNames } from './application.ts';
import { EmbeddedInstance, type Folder, idPrefix, nodeId, type Stage } from './embeddedInstance.ts';
import { LeaseRules, type Terms, tickMs } from './leaseRules.ts';

/** The work has begun by then. */
const startMs = 1_500;
/** This outlasts the timeout of the calls in flight. */
const longSleepMs = 40_000;
const loopbackMs = 0.1;
/** This is in the response to a write that has taken a lease. */
const takenText = '"taken":[{';

export class EmbeddedRun implements Folder {
  readonly nodes: Nodes;
  readonly journal: Journal;
  readonly rules: LeaseRules;
  readonly openings = new Map<string, EmbeddedInstance>();
  readonly stopNotes = new Set<string>();
  owner: EmbeddedInstance | undefined;
  readonly #options: LibraryOptions;
  readonly #plan: Plan;
  readonly #root: SeededRandom;
  readonly #random: SeededRandom;
  readonly #terms: Terms;
  readonly #application: Application;
  readonly #supervisor: Host;
  readonly #faults: Map<EmbeddedFaultName, number>;
  /** The open client of each instance. */
  readonly #clients = new Map<EmbeddedInstance, Log<string>>();
  /** Each of these machines runs one instance at a time, except while a closing one overlaps with the next. */
  readonly #places = new Map<Machine, EmbeddedInstance>();
  #outsider: AppProcess | undefined;
  /** The faults that wait for their moment. */
  #hitsTakeoverAt: Stage | undefined;
  #losesAnswerWith: string | undefined;
  #pausesEndAt = 0;

  constructor(options: LibraryOptions, plan: Plan, root: SeededRandom) {
    const random = root.fork('faults');
    this.#options = options;
    this.#plan = plan;
    this.#root = root;
    this.#random = random;
    this.#terms = { leaseMs: random.pick([1000, 1000, 3000]), handlerMs: random.pick([1500, 4000]) };
    this.#faults = new Map(embeddedFaultsOf(plan).map((name) => [name, 0]));
    this.nodes = new Nodes(
      {
        voters: [nodeId],
        seed: root.seed,
        segmentBytes: 8 * 1024 * 1024,
        leaseHolders: () => this.owner?.keeper as LeaseHolders,
      },
      {
        granted: (lease) => {
          this.journal.counts.leases++;
          this.rules.granted(lease);
        },
        leaseEnded: (lease) => this.rules.ended(lease),
        ended: (id, how) => {
          const { cluster } = this.nodes;
          if (how === 'failure') cluster.invariants.failed(id, cluster.failures.at(-1)?.reason ?? '', false);
          this.owner?.end();
        },
      },
    );
    this.journal = new Journal(this.nodes.cluster.clock, options.story ?? 0);
    this.rules = new LeaseRules(this.journal, this.#terms, this.openings);
    this.#application = new Application(this.journal, this.#terms, this.rules);
    this.#supervisor = new Host(new SimulatedProcess(this.nodes.cluster.clock));
  }

  run(): Promise<LibraryResult> {
    const faults = [...this.#faults.keys()];
    this.journal.tell(`the embedded world has ${JSON.stringify({ ...this.#terms, faults })}`);
    return resultOf(this.#options, this.#faults, this.#machine('observer'), (observer) => this.#play(observer));
  }

  #machine(name: string): Machine {
    const random = this.#root.fork(name);
    return new Machine(name, this, { ...healthyLink(random), latencyMs: loopbackMs }, random);
  }

  /** No fault hits the observer, who is also the operator. */
  async #play(observer: AppProcess): Promise<void> {
    const { journal } = this;
    const { host, machine } = observer;
    const application = this.#application;
    machine.link.listeners.add((bytes) => {
      if (bytes.includes(idPrefix)) journal.report('L51', `the observer is sent ${bytes}`);
    });
    this.#tick();
    for (let i = 0; i <= this.#plan.workers; i++) this.#open(this.#placeFor(`app${i + 1}`));
    this.#startOutsider(this.#machine('outside'));
    await host.sleep(startMs);
    const striking = this.#strike();
    while (application.isBusy) {
      await application.look(observer).catch(unlessBug);
      await host.sleep(300);
    }
    await striking;
    await host.sleep(Math.max(0, this.#pausesEndAt - journal.now));
    await application.check(observer);
  }

  #tick(): void {
    if (this.owner?.runsNode) this.rules.tick();
    this.#supervisor.setTimer(tickMs, () => this.#tick());
  }

  // ------------------------------------------------------------------------------------------------------ processes

  #placeFor(name: string): Machine {
    const machine = this.#machine(name);
    machine.link.cutsAt = (bytes) => this.#cutsAnswer(machine, bytes);
    return machine;
  }

  #open(machine: Machine): void {
    const name = this.#random.chance(0.8) ? workerNames[0] : workerNames[1];
    this.#places.set(machine, new EmbeddedInstance(this, machine, name, (opening) => this.#startClient(opening)));
  }

  #startClient(opening: EmbeddedInstance): void {
    const log = opening.connect();
    this.#clients.set(opening, log);
    this.#application.run(opening.app, log, () => this.#clients.get(opening) === log);
  }

  /** Call it in the application. Resolves with false if the instance has no client that is open. */
  async #closeClient(opening: EmbeddedInstance): Promise<boolean> {
    const log = this.#clients.get(opening);
    this.#clients.delete(opening);
    await log?.close({ timeoutMs: this.#random.pick([0, 200, 2000]) });
    return log !== undefined;
  }

  /** Sometimes that takes so long that no instance is left meanwhile. */
  #replace(opening: EmbeddedInstance): void {
    const { machine } = opening.app;
    if (this.#places.get(machine) !== opening) return;
    this.#places.delete(machine);
    this.#supervisor.setTimer(this.#random.between(10, this.#random.pick([300, 3000])), () => this.#open(machine));
  }

  #kill(opening: EmbeddedInstance): void {
    opening.end();
    this.#replace(opening);
  }

  #startOutsider(machine: Machine): void {
    this.#outsider = machine.start((process) => {
      const log = connectIn(process.runtime, () => workerNames[0])(this.nodes.urls, { notice: process.notice });
      this.#application.run(process, log, () => true);
    });
  }

  // --------------------------------------------------------------------------------------------------------- faults

  async #strike(): Promise<void> {
    const { journal } = this;
    const random = this.#random;
    for (const until = journal.now + this.#plan.faultyMs; journal.now < until;) {
      await this.#supervisor.sleep(random.between(0, this.#plan.faultEveryMs));
      const name = random.pick([...this.#faults.keys()]);
      const living = [...this.openings.values()].filter(({ isAlive }) => isAlive);
      if (living.length === 0) continue;
      const victim = (random.chance(0.4) && this.owner) || random.pick(living);
      journal.tell(this.#strikes[name](victim));
      this.#faults.set(name, (this.#faults.get(name) ?? 0) + 1);
      // Otherwise the pauses would pile up, and leave no work to hit.
      if (random.chance(0.6)) await this.#supervisor.sleep(Math.max(0, this.#pausesEndAt - journal.now));
    }
    this.#hitsTakeoverAt = undefined;
    this.#losesAnswerWith = undefined;
    this.#application.isBusy = false;
    journal.tell('no more faults strike');
  }

  /** A pause is shorter than a lease, or ends during the grace, or outlasts both. */
  #drawPause(): number {
    const { leaseMs, handlerMs } = this.#terms;
    const [min, max] = this.#random.pick([
      [10, leaseMs],
      [leaseMs, leaseMs + handlerMs],
      [leaseMs + handlerMs, 2 * leaseMs + handlerMs],
    ] as const);
    const ms = Math.round(this.#random.between(min, max));
    this.#pausesEndAt = Math.max(this.#pausesEndAt, this.journal.now + ms);
    return ms;
  }

  /** Each returns what it did. */
  readonly #strikes: Readonly<Record<EmbeddedFaultName, (victim: EmbeddedInstance) => string>> = {
    openingKill: (victim) => {
      const outsider = this.#outsider as AppProcess;
      if (this.#random.chance(0.2)) {
        outsider.kill();
        this.#startOutsider(outsider.machine);
        return 'the outside worker is killed';
      }
      this.#kill(victim);
      return `${victim.id} is killed`;
    },
    lastWordsKill: (victim) => {
      this.#onNextTake(victim.app.machine, () => this.#kill(victim));
      return `${victim.id} will be killed during its next write that takes a lease`;
    },
    openingSignal: (victim) => {
      victim.app.host.soon(() => {
        victim.noteStop();
        this.#supervisor.setTimer(this.#random.between(0, 300), () => this.#kill(victim));
      });
      return `${victim.id} gets a signal, and ends without closing its client`;
    },
    openingClose: (victim) => {
      victim.app.host.soon(async () => {
        if (this.#clients.has(victim)) this.#replace(victim);
        if (await this.#closeClient(victim)) victim.leave();
      });
      return `${victim.id} closes its client`;
    },
    // A client that cannot reach the node gives its leases up, although its instance lives on.
    clientReload: (victim) => {
      const isCut = this.#random.chance(0.5);
      victim.app.host.soon(async () => {
        if (!this.#clients.has(victim)) return;
        victim.isCutOff = isCut;
        await this.#closeClient(victim);
        victim.isCutOff = false;
        this.#startClient(victim);
      });
      return `${victim.id} replaces its client${isCut ? ', which cannot reach the node' : ''}`;
    },
    breakpoint: (victim) => {
      const ms = this.#drawPause();
      victim.pause(ms);
      return `${victim.id} stands at a breakpoint for ${ms} ms`;
    },
    freeze: (victim) => {
      const ms = this.#drawPause();
      victim.freeze(ms);
      return `${victim.id} is frozen for ${ms} ms`;
    },
    sleep: () => {
      const ms = this.#random.chance(0.2) ? longSleepMs : this.#drawPause();
      this.#pausesEndAt = Math.max(this.#pausesEndAt, this.journal.now + ms);
      for (const opening of this.openings.values()) opening.freeze(ms);
      this.#outsider?.pause(ms);
      return `all sleep for ${ms} ms`;
    },
    takeoverFault: () => {
      this.#aimAtTakeover();
      if (this.owner) this.#kill(this.owner);
      return 'the owner is killed, and a fault will hit the takeover';
    },
    leaseAnswerLost: () => {
      this.#losesAnswerWith = this.#random.pick(['"lease_ms":', takenText]);
      return 'the node will die with the next answer that has a lease';
    },
  };

  #cutsAnswer(machine: Machine, bytes: Buffer): boolean {
    const { owner } = this;
    const text = this.#losesAnswerWith;
    if (!text || !owner || owner.app.machine === machine || !bytes.includes(text) || !bytes.includes('"receipt":'))
      return false;
    this.#losesAnswerWith = undefined;
    if (text === takenText && this.#random.chance(0.6)) this.#onNextTake(machine, () => this.#stallRepeat());
    else if (this.#faults.has('takeoverFault') && this.#random.chance(0.5)) this.#aimAtTakeover();
    this.#supervisor.soon(() => this.#kill(owner));
    return true;
  }

  /** Acts while the next write of this machine that asks for a lease is on its way. */
  #onNextTake({ link }: Machine, act: () => void): void {
    const listen = (bytes: Buffer): void => {
      if (!bytes.includes('"take":')) return;
      link.listeners.delete(listen);
      if (this.#application.isBusy) void this.#supervisor.sleep(loopbackMs / 2).then(act);
    };
    link.listeners.add(listen);
  }

  /** The new node then gets the repeat of a write together with what its instance has reported meanwhile. */
  #stallRepeat(): void {
    const ms = Math.round(this.#random.between(400, 900));
    this.journal.tell(`the node is frozen for ${ms} ms before it reads a repeated write`);
    this.owner?.freeze(ms);
  }

  #aimAtTakeover(): void {
    this.#hitsTakeoverAt = this.#random.pick(['starting', 'serving', 'serving']);
  }

  tookOver(owner: EmbeddedInstance, stage: Stage): void {
    const random = this.#random;
    if (stage === 'serving' && this.journal.now > startMs) this.journal.counts.takeovers++;
    if (stage !== this.#hitsTakeoverAt) return;
    this.#hitsTakeoverAt = undefined;
    this.#supervisor.setTimer(random.between(0, random.pick([40, 40, 600])), () => {
      const victim = random.chance(0.5) ? owner : random.pick([owner, ...this.#places.values()]);
      const name = random.pick([
        'openingKill',
        'openingSignal',
        'openingClose',
        'breakpoint',
        'freeze',
        'freeze',
      ] as const);
      this.journal.tell(`during the takeover, ${this.#strikes[name](victim)}`);
    });
  }
}
