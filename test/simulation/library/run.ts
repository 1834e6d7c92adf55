/**
 * One run of the library's simulation. An application uses the real library against the real HTTP servers of three simulated nodes,
 * and the run reports which promises (promises.ts) were broken.
 *
 *   start    The nodes elect a leader, and the workers start.
 *   faults   A producer adds jobs, starts workflows and sends to replicas, while faults strike and an operator interferes.
 *   healing  No more faults strike, and all workers get the newest code. All work must finish.
 *   checks   An observer reads what was written. Then every process closes its client.
 *
 * The same seed and options give the same run, event for event. The hash in the result verifies that.
 *
 * Besides workers, replicas and workflows, a seed may choose one of these:
 *
 * - A job queue (queues/queues.ts). Every response must have been true in an independent model (queues/model/model.ts).
 * - Bursts of jobs (queues/bursts.ts). Each job of a batch must end as it would have alone.
 * - Generated workflows (generatedWorkflows.ts). Each recorded step is compared with XState's own actors.
 * - Limits and schedules (limits.ts). They must hold while the nodes' clocks step.
 * - Unawaited appends (appendOrder.ts), and handlers that read their own results (ledgers.ts).
 * - A shop (shortcuts/shop.ts). Its writes take the shortcuts `take` and `handled`.
 * - An embedded log (embedded/run.ts). Several processes share a folder, and are killed or frozen.
 * - Long absences (absences.ts). A client is idle for hours, or its machine sleeps.
 * - The outbox (outbox/run.ts). Bursts, long lists and floods of jobs must have true outcomes.
 * - Jobs with steps (steps/run.ts). Generated handlers must get what is stored, also after a deploy or a restore.
 *
 * Half of the runs compact every few kilobytes, while a reader compares each kind of read with the twin (../compaction/).
 *
 * In further stories (sickNode.ts), the clients must leave a node whose disk is slow or hangs.
 */

import type { DeadLetter } from '../../../client/types.ts';
import type { LoggedWrite } from '../../../database/table/committed.ts';
import { all } from '../../client/outcomes.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { SimulatedProcess } from '../../support/simulatedProcess.ts';
import { GarbageWriter } from '../compaction/garbage.ts';
import { drawCompactionSizes } from '../compaction/sizes.ts';
import { TwinReader } from '../compaction/twinReader.ts';
import { drawNearLimit } from '../leaps.ts';
import { AbsenceRun } from './absences.ts';
import { AimedFaults, type AimedTarget } from './aimedFaults.ts';
import { AppendOrder } from './appendOrder.ts';
import { batchKindOf } from './batches.ts';
import { EmbeddedRun } from './embedded/run.ts';
import { fastBytesPerSecond, healthyLink, maxFaultMs, strikes, type Target, workerLink } from './faults.ts';
import { GeneratedWorkflows } from './generatedWorkflows.ts';
import { JobChecks } from './jobChecks.ts';
import { group, Jobs, type JobValue, type Result, resultsStream } from './jobs.ts';
import { JointWrites } from './jointWrites.ts';
import { checkLostLease, checkRevokedLease } from './leaseChecks.ts';
import type { EndedLease } from './leases.ts';
import { Ledgers, ledgerGroup } from './ledgers.ts';
import { Limits, limitedGroup } from './limits.ts';
import { type AppProcess, Machine } from './machine.ts';
import { Nodes } from './nodes.ts';
import { type Library, loadOldLibrary } from './oldLibrary.ts';
import { Operator } from './operator.ts';
import { OutboxRun } from './outbox/run.ts';
import {
  absenceFaultsOf,
  drawPlan,
  embeddedFaultsOf,
  hasSteps,
  type LibraryFaultName,
  outboxFaultsOf,
  type Plan,
  type StrikeName,
  strikeNames,
  withRoomForQueue,
} from './plan.ts';
import { deadConnectionMs, Journal } from './promises.ts';
import { narrowToken } from './queues/bursts.ts';
import { Queues } from './queues/queues.ts';
import { Replicas } from './replicas.ts';
import { type LibraryOptions, type LibraryResult, resultOf } from './result.ts';
import { Host } from './scheduler.ts';
import { ShortcutRules } from './shortcuts/rules.ts';
import { narrowTokens, Shop, shopGroups } from './shortcuts/shop.ts';
import { States } from './shortcuts/states.ts';
import { runStepsWorld } from './steps/run.ts';
import { type Application, catalogue, WorkerMachine } from './workers.ts';
import { Workflows } from './workflows.ts';

const startMs = 3_000;
/** After healing, the group's lag must fall within this time. A call may still wait on a dead connection, and a lease after that. */
const stallMs = 3 * deadConnectionMs;
const newestVersion = 2;
/** With these, a short run has backlogs, checkpoints and images. */
const smallStreamSizes = {
  readyStreams: 5,
  sweepRows: 20,
  partBytes: 20_000,
  checkpointGapBytes: 64 * 1024,
  imageGapBytes: 48 * 1024,
};

/** Only full segments are compacted. */
const hasSmallSegments = ({ faults, arrivals }: Plan): boolean =>
  faults.includes('compaction') && !arrivals.includes('bulky');
/** A part of a checkpoint must fit into a small segment too. */
const partsForSmallSegments = { partBytes: 64 * 1024 };

/** A segment must hold the largest batch. */
function fileSizesFor(plan: Plan): { readonly segmentBytes: number; readonly tailBytes: number } {
  if (!hasSmallSegments(plan)) return { segmentBytes: 8 * 1024 * 1024, tailBytes: 2 * 1024 * 1024 };
  // One transition of a generated machine can start so many tasks that its write has 200 KB.
  return { segmentBytes: (plan.hasGeneratedWorkflows ? 512 : 128) * 1024, tailBytes: 16 * 1024 };
}

export function runLibrary(options: LibraryOptions): Promise<LibraryResult> {
  const root = new SeededRandom(`library ${options.seed}`);
  const drawn = drawPlan(root.fork('plan'), options.faults);
  const plan = options.adjust?.(drawn) ?? drawn;
  if (absenceFaultsOf(plan).length > 0) return new AbsenceRun(options, plan, root).run();
  if (outboxFaultsOf(plan).length > 0) return new OutboxRun(options, plan, root).run();
  if (hasSteps(plan)) return runStepsWorld(options, plan, root);
  return new (embeddedFaultsOf(plan).length > 0 ? EmbeddedRun : Run)(options, plan, root).run();
}

class Run implements Application, Target, AimedTarget {
  readonly plan: Plan;
  readonly random: SeededRandom;
  readonly nodes: Nodes;
  readonly journal: Journal;
  readonly jobs: Jobs;
  readonly replicas: Replicas;
  readonly workflows: Workflows;
  readonly limits: Limits;
  readonly ledgers: Ledgers;
  readonly queues: Queues;
  readonly shop: Shop;
  readonly generated: GeneratedWorkflows;
  readonly workers: WorkerMachine[] = [];
  readonly machines: Machine[] = [];
  version = 1;
  isBusy = true;
  readonly #options: LibraryOptions;
  readonly #root: SeededRandom;
  readonly #checks: JobChecks;
  readonly #shortcutRules: ShortcutRules;
  readonly #states: States;
  readonly #jointWrites: JointWrites;
  readonly #appendOrder: AppendOrder;
  readonly #aimedFaults: AimedFaults;
  /** Starts nodes and injects faults. */
  readonly #supervisor: Host;
  readonly #faults = new Map<LibraryFaultName, number>();
  #oldLibrary: Library | undefined;

  constructor(options: LibraryOptions, plan: Plan, root: SeededRandom) {
    this.#options = options;
    this.#root = root;
    this.plan = withRoomForQueue(plan);
    this.random = this.#root.fork('faults');
    const compacts = this.plan.faults.includes('compaction');
    this.nodes = new Nodes(
      {
        ...fileSizesFor(this.plan),
        streamSizes: {
          ...(hasSmallSegments(this.plan) && partsForSmallSegments),
          ...(this.plan.hasLimits && smallStreamSizes),
          ...(this.plan.hasSmallSteps && { sweepRows: 3 }),
          ...(compacts && drawCompactionSizes(root.fork('compaction'))),
        },
        seed: this.#root.seed,
        format: this.plan.format,
        latencyMs: this.plan.peerLatencyMs,
        ...(this.plan.hasBursts && { tokens: [narrowToken] }),
        ...(this.plan.hasShop && { tokens: narrowTokens }),
      },
      {
        granted: (lease) => {
          this.journal.counts.leases++;
          this.queues.granted(lease);
        },
        logged: (head, epoch) => this.limits.logged(head, epoch),
        wrote: (write) => this.#wrote(write),
        committed: () => this.plan.hasQueue && this.queues.committed(),
        leaseEnded: (lease) => this.#leaseEnded(lease),
        ended: (id, how) => {
          const { cluster } = this.nodes;
          const downMs = this.random.between(100, 3000);
          if (how === 'failure') cluster.invariants.failed(id, cluster.failures.at(-1)?.reason ?? '', false);
          this.journal.disturb('outage', null, downMs + startMs);
          if (how === 'power') this.journal.disturb('deadConnections', null);
          this.#supervisor.setTimer(downMs, () => cluster.start(id));
        },
      },
    );
    this.journal = new Journal(this.nodes.cluster.clock, options.story ?? 0);
    this.#supervisor = new Host(new SimulatedProcess(this.nodes.cluster.clock));
    this.jobs = new Jobs(this.plan, this.journal);
    this.replicas = new Replicas(this.journal);
    this.workflows = new Workflows(this.journal);
    this.generated = new GeneratedWorkflows(this.journal, this.#root.fork('machine'));
    this.limits = new Limits(this.journal, this.plan.settings.leaseMs, this.#root.fork('limits'));
    this.queues = new Queues(this.plan, this.journal, this.nodes.leases, this.#root.fork('queue'));
    if (this.plan.hasQueue && !this.queues.plan.hasWideSkew) this.nodes.narrowSkew();
    this.shop = new Shop(this.plan, this.journal, this.#root.fork('shop'));
    this.#shortcutRules = new ShortcutRules(this.journal, this.shop);
    this.#states = new States(this.journal);
    this.#jointWrites = new JointWrites(this.journal);
    this.#appendOrder = new AppendOrder(this.journal);
    this.ledgers = new Ledgers(this.journal);
    this.#aimedFaults = new AimedFaults(this, this.#root.fork('batch faults'));
    this.#checks = new JobChecks(this.plan, this.jobs, this.journal);
  }

  release(): void {
    this.version = newestVersion;
  }

  drawLibrary({ name }: Machine): Library | undefined {
    if (this.plan.hasShop) return name === 'worker2' ? this.#oldLibrary : undefined;
    return this.#oldLibrary && this.random.chance(this.plan.oldWorkerShare) ? this.#oldLibrary : undefined;
  }

  async run(): Promise<LibraryResult> {
    const { cluster } = this.nodes;
    this.journal.tell(`the plan is ${JSON.stringify(this.plan)}`);
    if (this.plan.hasOldLibrary) this.#oldLibrary = await loadOldLibrary();
    this.#supervisor.soon(() => cluster.start());
    return resultOf(this.#options, this.#faults, this.#machine('observer'), (observer) => this.#play(observer));
  }

  #wrote(write: LoggedWrite): void {
    if (this.plan.hasShop) {
      this.#shortcutRules.wrote(write);
      this.#states.wrote(write);
    }
    if (!this.plan.hasQueue) return;
    const { counts } = this.journal;
    const kind = batchKindOf(write.steps);
    const jobs = write.steps.length - 1;
    if (kind === 'adds') {
      counts.addBatches++;
      counts.batchedAdds += jobs;
    } else if (kind === 'completions') {
      counts.completionBatches++;
      counts.batchedCompletions += jobs;
    }
    this.queues.wrote(write);
  }

  #leaseEnded(lease: EndedLease): void {
    const { how } = lease.end;
    if (how === 'revoked') checkRevokedLease(this.journal, lease);
    if (how === 'ranOut') {
      checkLostLease(this.journal, lease, this.plan.settings.leaseMs);
      this.#shortcutRules.ranOut(lease);
      this.limits.ranOut(lease);
      this.#checks.ranOut(lease);
    }
    this.queues.leaseEnded(lease);
  }

  #machine(name: string, shapeOf = healthyLink): Machine {
    const random = this.#root.fork(name);
    return new Machine(name, this, shapeOf(random), random);
  }

  /** The observer is also the operator. No fault hits its link. */
  async #play(observer: AppProcess): Promise<void> {
    const { plan, jobs, journal } = this;
    await observer.host.sleep(startMs);
    if (plan.faults.includes('highLamport'))
      await this.nodes.order({ first_offset: drawNearLimit(this.#root.fork('first Lamport time')) }, observer.host);
    await observer.log.appendAll([catalogue]);
    if (plan.hasJointWrites) await this.#jointWrites.prepare(observer);
    const operator = new Operator(observer, jobs, journal);
    jobs.began = (run) => {
      operator.check(run);
      this.#checks.checkStart(run);
    };
    for (let i = 1; i <= plan.workers; i++) {
      const machine = this.#machine(`worker${i}`, (random) => workerLink(random, plan));
      this.machines.push(machine);
      if (plan.hasBursts || plan.hasShop) this.#aimedFaults.aimAt(machine);
      this.workers.push(new WorkerMachine(machine, this));
    }
    const producerMachine = this.#machine('producer');
    this.machines.push(producerMachine);

    let isProducing = true;
    const goesOn = (): boolean => this.isBusy;
    const producer = producerMachine.start(async (process) => {
      await Promise.all([
        ...plan.arrivals.map((arrival) => jobs.produce(process, arrival, goesOn)),
        plan.hasWorkflows && this.workflows.place(process, () => this.version, goesOn),
        plan.hasGeneratedWorkflows && this.generated.use(process, () => this.version, goesOn),
        plan.hasLimits && this.limits.produce(process, goesOn),
        plan.hasQueue && this.queues.produce(process, goesOn),
        plan.hasReplicas && this.replicas.use(process, goesOn),
        plan.hasJointWrites && this.#jointWrites.produce(process, goesOn),
        plan.faults.includes('unawaitedAppends') && this.#appendOrder.produce(process, goesOn),
        plan.faults.includes('readingHandlers') && this.ledgers.produce(process, goesOn),
      ]);
      isProducing = false;
    });
    const operating = plan.faults.includes('operator') && operator.work(goesOn);
    const paused = plan.hasQueue ? this.queues : plan.hasShop ? this.shop : undefined;
    const pausing = paused?.pauseNowAndThen(observer, goesOn);
    if (plan.hasQueue) void this.queues.watch(observer);
    if (plan.hasGeneratedWorkflows) void this.generated.watch(observer);
    const restoring = plan.hasGeneratedWorkflows && this.generated.restoreSome(observer, goesOn);
    const clerks = plan.hasQueue ? this.#startClerks(goesOn) : [];
    const visitors = plan.hasShop ? this.shop.visit(producerMachine, goesOn) : [];
    if (plan.hasBursts) this.#startWebServer(goesOn);
    const reader = plan.faults.includes('compaction')
      ? new TwinReader(this.nodes.cluster, this.#root.fork('twin'))
      : null;
    const reading = reader?.readWhile(goesOn, 200);
    if (reader)
      new GarbageWriter(this.nodes.cluster, this.#root.fork('garbage')).writeWhile(goesOn, reader.host.setTimer);
    await this.#strike(observer);

    this.isBusy = false;
    journal.tell('no more faults strike');
    // The gateways stay. But on a slow link, a large message may take longer to arrive than its lease lasts.
    for (const { link } of this.machines) link.shape = { ...link.shape, bytesPerSecond: fastBytesPerSecond };
    await operating;
    await pausing;
    await restoring;
    while (
      isProducing ||
      this.queues.isOperating ||
      this.shop.isOperating ||
      journal.disturbances('any', journal.now).some(({ kind }) => kind === 'outage')
    )
      await observer.host.sleep(200);
    for (const worker of this.workers) if (worker.version < this.version) worker.replace(maxFaultMs);
    if (await this.#finishes(observer)) await this.#check(observer, operator);
    if (reader) {
      await reading;
      await reader.readEveryKind(this.nodes.cluster.nodes);
      await observer.host.sleep(0);
    }

    const processes = [producer, ...clerks, ...visitors, ...this.workers.map(({ process }) => process)];
    for (const process of processes) process.host.soon(() => void process.close(5000));
    while (processes.some(({ isAlive }) => isAlive)) await observer.host.sleep(200);
    await observer.close(5000);
  }

  /** A clerk cancels the queue's jobs, and asks about them. One with the old library adds jobs too. Faults hit their link. */
  #startClerks(goesOn: () => boolean): AppProcess[] {
    const machine = this.#machine('clerk');
    this.machines.push(machine);
    const libraries = this.#oldLibrary ? [undefined, this.#oldLibrary] : [undefined];
    return libraries.map((library) => machine.start((process) => this.queues.operate(process, goesOn), { library }));
  }

  #startWebServer(goesOn: () => boolean): void {
    const machine = this.#machine('web');
    this.machines.push(machine);
    this.#aimedFaults.aimAt(machine);
    this.queues.bursts.start(machine, goesOn);
  }

  async #strike({ host }: AppProcess): Promise<void> {
    const { plan, random, journal } = this;
    const names = strikeNames.filter((name) => plan.faults.includes(name));
    for (const name of plan.faults) this.#faults.set(name, names.some((each) => each === name) ? 0 : 1);
    for (const until = journal.now + plan.faultyMs; journal.now < until;) {
      await host.sleep(random.between(0, 2 * plan.faultEveryMs));
      if (names.length > 0) this.strikeIn(0, random.pick(names));
    }
  }

  /** A fault may run a node's code, so it takes a step of its own. */
  strikeIn(ms: number, name: StrikeName): void {
    void this.#supervisor.sleep(ms).then(() => {
      const what = strikes[name](this);
      if (what === null) return;
      this.journal.tell(what);
      this.#faults.set(name, (this.#faults.get(name) ?? 0) + 1);
    });
  }

  /** L10. Waits until the group has no lag. */
  async #finishes({ log, host }: AppProcess, name = group): Promise<boolean> {
    const { journal } = this;
    let least = { lag: Number.POSITIVE_INFINITY, at: journal.now };
    while (journal.now < least.at + stallMs) {
      const { lag = Number.POSITIVE_INFINITY } = (await log.listGroups()).find((each) => each.group === name) ?? {};
      if (lag === 0) return true;
      if (lag < least.lag) least = { lag, at: journal.now };
      await host.sleep(500);
    }
    journal.report('L10', `the lag of ${name} has not fallen below ${least.lag} for ${stallMs} ms`);
    return false;
  }

  async #check(observer: AppProcess, operator: Operator): Promise<void> {
    const { log } = observer;
    const valuesOf = async <V>(stream: string): Promise<V[]> => {
      const messages = await all(log.stream<V>(stream).read()).catch((error) => {
        if (error.code !== 'STREAM_NOT_FOUND') throw error;
        return [];
      });
      return messages.map(({ value }) => value);
    };
    if (this.plan.faults.includes('operator')) {
      await operator.replay();
      if (!(await this.#finishes(observer))) return;
    }
    this.#checks.checkOutcomes(
      await valuesOf<Result>(resultsStream),
      await valuesOf<DeadLetter<JobValue>>(`dead/${group}`),
      await all(log.group(group).deadLetters<JobValue>()),
      operator,
    );
    this.#checks.checkOrder(operator);
    if (this.plan.hasJointWrites) await this.#jointWrites.check(observer);
    if (this.plan.faults.includes('unawaitedAppends')) await this.#appendOrder.check(observer);
    if (this.plan.faults.includes('readingHandlers') && (await this.#finishes(observer, ledgerGroup)))
      await this.ledgers.check(observer);
    if (this.plan.hasLimits && (await this.#finishes(observer, limitedGroup))) await this.limits.check(observer);
    if (this.plan.hasQueue) await this.queues.check(observer);
    if (this.plan.hasReplicas) await this.replicas.check(observer);
    if (this.plan.hasWorkflows) await this.workflows.check(observer, this.#checks, stallMs);
    if (this.plan.hasGeneratedWorkflows) await this.generated.check(observer, stallMs);
    if (this.plan.hasShop) await this.#checkShop(observer);
  }

  async #checkShop(observer: AppProcess): Promise<void> {
    await this.shop.checkResults(observer, stallMs);
    // An instance whose start was given up may still be running. It has work in one of the groups until it has ended.
    for (const name of shopGroups.toReversed()) if (!(await this.#finishes(observer, name))) return;
    this.#states.check();
    await this.shop.checkEndings(observer);
  }
}
