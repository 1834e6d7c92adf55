/** An application with a job queue (L20 to L32): starts its parts, aims the cancellations, and makes the final checks. */
import type { Operation } from '../../../../actors/protocol/streams/operations.ts';
import type { Step } from '../../../../actors/protocol/streams/steps.ts';
import type { Consumer, Queue } from '../../../../client/types.ts';
import { all } from '../../../client/outcomes.ts';
import type { SeededRandom } from '../../../support/seededRandom.ts';
import type { EndedLease, Lease, Leases } from '../leases.ts';
import { type AppProcess, ampleMs } from '../machine.ts';
import type { Plan } from '../plan.ts';
import { deadConnectionMs, type Journal, type PromiseId } from '../promises.ts';
import { Board } from './board.ts';
import { Callbacks } from './callbacks.ts';
import { Callers } from './callers.ts';
import { Handler } from './handler.ts';
import { IdleSlots } from './idleSlots.ts';
import { isOver, Ledger } from './ledger.ts';
import {
  Drafts,
  drawQueuePlan,
  type QueuePlan,
  queueName,
  type RunId,
  type Value,
  type WorkSettings,
} from './model.ts';
import { Producer } from './producer.ts';
import { checkRuns } from './runChecks.ts';
import { Runs } from './runs.ts';
import { Starvation } from './starvation.ts';
import { Tries } from './tries.ts';
import type { QueueWorld } from './world.ts';

const schedule = 'tick';
const maxSkewMs = 100_000;
/** A timer waits for the new leader's wall clock, a call for a dead connection, and a lease after that. */
const patienceMs = maxSkewMs + 3 * deadConnectionMs;
/** The operator's calls outlast every fault, so that their outcome is always known. */
const operatorTimeoutMs = 600_000;

export class Queues implements QueueWorld {
  readonly plan: QueuePlan;
  readonly journal: Journal;
  readonly drafts: Drafts;
  readonly ledger: Ledger;
  readonly settings: WorkSettings;
  readonly board: Board;
  readonly runs = new Runs();
  readonly #idleSlots: IdleSlots;
  readonly #starvation: Starvation;
  readonly #callbacks = new Callbacks(this);
  readonly #tries = new Tries(this);
  readonly #workers: AppProcess[] = [];
  readonly #producer = new Producer(this);
  readonly #handler = new Handler(this);
  readonly #callers = new Callers(this);
  readonly #queues = new Map<AppProcess, Queue<Value, RunId>>();
  readonly #lost: EndedLease[] = [];
  /** The process that cancels, for as long as it does. */
  #canceller: AppProcess | undefined;

  constructor({ faults, settings, queue }: Plan, journal: Journal, leases: Leases, random: SeededRandom) {
    this.plan = { ...drawQueuePlan(random), ...queue };
    const { concurrency, handlerMs, rate, groupLimit, tenantLimit } = this.plan;
    const { streams: _streams, max: _max, ...shared } = settings;
    const limits = { limit: { rate, concurrency: groupLimit }, tenantLimit: { concurrency: tenantLimit } };
    this.settings = { ...shared, ...limits, concurrency, handlerMs };
    this.journal = journal;
    this.drafts = new Drafts(this.plan, faults.includes('crashingJobs'));
    this.ledger = new Ledger(this.drafts, journal);
    this.board = new Board(journal, this.settings);
    this.#idleSlots = new IdleSlots(this, leases);
    this.#starvation = new Starvation(this, leases);
    this.ledger.died = (entry, stream) => this.#tries.died(entry, stream);
    this.board.held = (hold) => this.#starvation.held(hold);
    this.board.released = (lease) => this.#idleSlots.released(lease);
    this.#handler.began = ({ lease }) => this.#idleSlots.began(lease);
  }

  queueOf(process: AppProcess): Queue<Value, RunId> {
    const queue = this.#queues.get(process) ?? process.log.queue(queueName, { keepFinished: this.plan.keepFinished });
    this.#queues.set(process, queue);
    return queue;
  }

  work(process: AppProcess, crash: () => void): Consumer {
    this.#workers.push(process);
    const options = { ...this.settings, ...(this.plan.hasCallbacks && this.#callbacks.options) };
    return this.queueOf(process).work((job) => this.#handler.handle(process, job, crash), options);
  }

  /** Looks for empty slots, for as long as the process lives. */
  async watch({ host }: AppProcess): Promise<void> {
    for (;;) {
      await host.sleep(100);
      this.#idleSlots.check(this.#workers);
    }
  }

  async pauseNowAndThen(process: AppProcess, goesOn: () => boolean): Promise<void> {
    const { host, random, log } = process;
    while (this.plan.hasPauses && goesOn()) {
      await host.sleep(random.between(2000, 6000));
      this.journal.counts.queuePauses++;
      this.journal.tell('the operator pauses the queue');
      await process.call('pause()', operatorTimeoutMs, (options) => log.group(queueName).pause(options));
      await host.sleep(random.between(200, 3000));
      this.journal.tell('the operator resumes the queue');
      await process.call('resume()', operatorTimeoutMs, (options) => log.group(queueName).resume(options));
    }
  }

  async produce(process: AppProcess, goesOn: () => boolean): Promise<void> {
    await Promise.all([this.#producer.produce(process, goesOn), this.#producer.produce(process, goesOn)]);
  }

  /** Asks about the newest jobs, cancels some, and replays dead letters. */
  async operate(process: AppProcess, goesOn: () => boolean): Promise<void> {
    const { host, random } = process;
    const queue = this.queueOf(process);
    this.#canceller = process;
    this.journal.tell(`the queue's plan is ${JSON.stringify(this.plan)}`);
    await process.call('schedule()', operatorTimeoutMs, (options) =>
      queue.schedule(schedule, {}, { everyMs: 700, ...options }),
    );
    while (goesOn()) {
      await host.sleep(random.between(0, 200));
      const ids = [...this.ledger.entries.values()].slice(-random.pick([2, 10, 100])).map(({ id }) => id);
      const call = random.pick(['result', 'result', 'status', 'status', 'cancel'] as const);
      if (ids.length > 0) this.#callers.later(process, 0, call, random.pick(ids));
      if (random.chance(0.05)) await this.#replay(process);
    }
    this.#canceller = undefined;
  }

  get isOperating(): boolean {
    return this.#canceller !== undefined;
  }

  #replay(process: AppProcess): Promise<void> {
    this.journal.tell("the operator replays the queue's dead letters");
    return this.ledger.during(async () => {
      const count = await process.call('replay()', operatorTimeoutMs, (options) =>
        process.log.group(queueName).replay(options),
      );
      if (typeof count === 'number') this.journal.counts.queueReplays += count;
    });
  }

  /** Call it for each committed write. A job that becomes ready, or gets a lease, is about to start. */
  wrote(steps: readonly Step<Operation>[]): void {
    this.ledger.wrote(steps);
    this.board.wrote(steps);
    const process = this.#canceller;
    for (const { head } of process ? steps : []) {
      const isLease = head.kind === 'position' && head.position.lease;
      const name = this.ledger.streams.get(isLease ? head.position.stream : head.kind === 'append' ? head.id : 0) ?? '';
      const sequence = this.ledger.sequences.get(name.replace('sequences/', ''));
      const entry = this.ledger.entryOf(name) ?? sequence?.find((each) => !isOver(each));
      // A job that keeps holding gets many leases, and must not be cancelled long before it could starve others.
      if (!process || !entry || isOver(entry) || !process.random.chance(entry.draft.kind === 'holding' ? 0.005 : 0.08))
        continue;
      this.#callers.later(process, process.random.pick([0, 0, entry.draft.ms]), 'cancel', entry.id);
    }
  }

  granted(lease: Lease): void {
    if (lease.group === queueName) this.board.granted(lease);
  }

  leaseEnded(lease: EndedLease): void {
    if (lease.group !== queueName) return;
    const { how, position } = lease.end;
    const row = this.board.rowOf(lease);
    const run = this.runs.under(lease);
    this.board.leaseEnded(lease);
    if (how !== 'settled') this.#lost.push(lease);
    const wasServed = run ? run.ending !== 'held' : how !== 'settled' || position?.count !== lease.position.count;
    if (row && wasServed) this.#starvation.served(row);
    this.#tries.leaseEnded(lease);
  }

  async check(process: AppProcess): Promise<void> {
    const { ledger, journal } = this;
    const runs = this.runs.all;
    this.#handler.keepsHolding = false;
    const healedAt = journal.now;
    const hasRun = () => runs.some(({ entry, at }, number) => !entry && at > healedAt && ledger.effects.has(number));
    if (!(await this.#until(process, 'L27', () => !hasRun() && 'the schedule has stopped'))) return;
    await process.call('unschedule()', ampleMs, (options) => this.queueOf(process).unschedule(schedule, options));
    if (!(await this.#finishes(process))) return;
    await this.#replay(process);
    if (!(await this.#finishes(process))) return;
    if (!(await this.#until(process, 'L21', () => !this.#callers.isIdle && 'a result() has not ended'))) return;
    for (const id of new Set([...ledger.entries.values()].map(({ id }) => id))) {
      this.#callers.later(process, 0, 'status', id);
      if (process.random.chance(0.2)) this.#callers.later(process, 0, 'result', id);
    }
    if (!(await this.#until(process, 'L21', () => !this.#callers.isIdle && 'a result() has not ended'))) return;
    await this.#checkLetters(process);
    this.#producer.check();
    checkRuns(this, this.#lost);
    if (this.plan.hasCallbacks) this.#callbacks.check();
    this.#count();
    await this.#until(process, 'L26', () => this.#leftOver());
  }

  /** Waits until no job lacks an outcome, and neither of the queue's groups has work. */
  #finishes(process: AppProcess): Promise<boolean> {
    return this.#until(process, 'L20', async () => {
      const open = [...this.ledger.entries.values()].find(({ outcomes }) => outcomes.length === 0);
      if (open) return `job ${open.draft.n} (${open.id}) has no outcome`;
      const groups = await process.log.listGroups();
      const busy = groups.find(({ group, lag }) => [queueName, `${queueName}.dead`].includes(group) && lag > 0);
      return !!busy && `the group ${busy.group} still has work`;
    });
  }

  /** A dead job can be replayed, and no other can. */
  async #checkLetters({ log }: AppProcess): Promise<void> {
    const letters = await all(log.group(queueName).deadLetters<{ value?: Value }>());
    for (const { draft, outcomes, effect } of this.ledger.entries.values()) {
      const state = effect ? 'done' : outcomes.at(-1)?.state;
      const count = letters.filter(({ value }) => value?.value?.n === draft.n).length;
      if (count !== Number(state === 'dead'))
        this.journal.report('L20', `job ${draft.n} is ${state}, and has ${count} dead letters`);
    }
  }

  /** Says which streams should have been cleaned up. A schedule's stream stays for a day. */
  #leftOver(): string | false {
    const { seconds, count = Infinity } = this.plan.keepFinished;
    const kept = seconds === undefined ? count : 0;
    const names = [...this.ledger.streams.values()];
    const sequences = names.filter((name) => name.startsWith('sequences/'));
    const records = names.filter((name) => !name.includes('/'));
    const progress = names.filter((name) => name.startsWith('progress/'));
    if (records.length < Math.min(kept, new Set([...this.ledger.entries.values()].map(({ id }) => id)).size))
      return `only ${records.length} finished jobs were kept`;
    const usual = records.filter((name) => !this.ledger.lingering.has(name));
    const left = [...sequences, ...usual.slice(kept), ...progress.slice(kept)];
    return left.length > 0 && `${left.join(', ')} should have been cleaned up`;
  }

  #count(): void {
    const { counts } = this.journal;
    for (const entry of this.ledger.entries.values()) {
      const { cancelledAt = Number.NaN } = entry;
      const isHit = this.runs.all.some(
        (run) => run.entry === entry && run.at < cancelledAt && cancelledAt < (run.endedAt ?? 0),
      );
      counts.queueJobs++;
      counts.queueLetters += entry.letters;
      counts.queueCancels += Number(entry.cancelledAt !== undefined);
      counts.queueCancelsWhileRunning += Number(isHit);
    }
  }

  /** Waits until `complaint` has none, and otherwise reports it. */
  async #until(
    { host }: AppProcess,
    promise: PromiseId,
    complaint: () => string | false | Promise<string | false>,
  ): Promise<boolean> {
    for (const end = this.journal.now + patienceMs; ; await host.sleep(500)) {
      const words = await complaint();
      if (!words) return true;
      if (this.journal.now < end) continue;
      this.journal.report(promise, words);
      return false;
    }
  }
}
