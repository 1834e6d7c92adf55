/** The worker's callbacks. Compares their calls with what the log says about each run (L32) and each death (L46). */
import type { DeadJob, QueueWorkerOptions } from '../../../../client/types.ts';
import type { LoggedWrite } from '../../../../database/table/committed.ts';
import { type EndedLease, type Lease, triesUsedBy } from '../leases.ts';
import type { AppProcess } from '../machine.ts';
import { queueName, type RunId, type Value } from './drafts.ts';
import { viewsSince } from './model/job.ts';
import type { Run } from './runs.ts';
import type { QueueWorld } from './world.ts';

type Call = 'onDone' | 'onFailed' | 'onFailed with isLast';
/** Without a fault, a worker is notified of a commit within this time. */
const answerMs = 500;
const deathsGroup = `${queueName}.died`;

/** During its outage, `onDead` fails for these jobs every time. */
const isHitByOutage = (n: number): boolean => n % 5 === 0;

export class Callbacks {
  readonly #world: QueueWorld;
  readonly #calls = new Map<Run, Call>();
  /** How often `onDead` has returned for each job, by its number. */
  readonly #deathsTold = new Map<number, number>();
  /** How often each job had died when the workers' group for `onDead` was created. */
  #earlierDeaths: ReadonlyMap<number, number> | undefined;
  /** When each worker last got a lease on deaths. It cannot know of what happens after that. */
  readonly #grantedAt = new Map<string, number>();
  hasOutage = true;

  constructor(world: QueueWorld) {
    this.#world = world;
  }

  /** Some callbacks throw, which must change nothing. */
  optionsFor(process: AppProcess): Pick<QueueWorkerOptions<Value, RunId>, 'onDone' | 'onFailed' | 'onDead'> {
    const { runs } = this.#world;
    return {
      onDone: (_job, result) => this.#called(runs.all[result.run], 'onDone'),
      onFailed: (job, error, { isLast }) => {
        process.notice(error.message); // It may be a broken invariant.
        return this.#called(runs.given(job), isLast ? 'onFailed with isLast' : 'onFailed');
      },
      onDead: (job) => this.#toldOfDeath(process, job),
    };
  }

  wrote({ steps }: LoggedWrite): void {
    if (!steps.some(({ head }) => head.kind === 'group' && head.row.name === deathsGroup)) return;
    this.#earlierDeaths ??= new Map(Array.from(this.#world.ledger.entries, ([n, { letters }]) => [n, letters]));
  }
  granted({ group, worker, grantedAt }: Lease): void {
    if (group === deathsGroup) this.#grantedAt.set(worker, grantedAt);
  }

  /** The library of the last release knows nothing of replays, and gives up after ten calls. */
  #toldOfDeath({ isAlive, isOld, name, random }: AppProcess, { id, value: { n } }: DeadJob<Value>): void {
    const { journal, ledger, model } = this.#world;
    if (!isAlive || n === undefined) return;
    const entry = ledger.entries.get(n);
    const job = model.jobs.get(n);
    journal.tell(`${name} calls onDead for job ${n}`);
    if (!entry?.letters || !job) return journal.report('L46', `onDead was called for job ${n}, which has not died`);
    if (id !== entry.id) journal.report('L46', `onDead has got job ${n} with the id ${id}`);
    const states = viewsSince(job, this.#grantedAt.get(name) ?? 0).map(({ status }) => status.state);
    if (!isOld && !states.includes('dead') && !states.includes('cancelled'))
      journal.report('L46', `onDead was called for job ${n}, which has been replayed and is ${states.at(-1)}`);
    if (this.hasOutage && ((!isOld && isHitByOutage(n)) || random.chance(0.15))) throw new Error('onDead has a bug');
    this.#deathsTold.set(n, (this.#deathsTold.get(n) ?? 0) + 1);
  }

  /** Names a death that `onDead` still has to handle. The calls that fail in its outage must not hold up the others. */
  untoldDeath(): string | false {
    const { ledger, model } = this.#world;
    for (const [n, { letters }] of ledger.entries) {
      const { outcome, letter } = model.jobs.get(n) ?? {};
      if (outcome?.state === 'done' || (this.hasOutage && isHitByOutage(n))) continue;
      const owed = Math.max(letters - (this.#earlierDeaths?.get(n) ?? 0), Number(letter?.fate === 'open'));
      if ((this.#deathsTold.get(n) ?? 0) < owed)
        return `job ${n} has died ${letters} times, and onDead has missed a death`;
    }
    return false;
  }

  /** A try has no run if it has timed out before the handler was called. */
  #called(run: Run | undefined, call: Call): void {
    if (!run?.process.isAlive) return;
    const { journal } = this.#world;
    const earlier = this.#calls.get(run);
    journal.counts.queueCallbacks++;
    journal.tell(`${run.worker} calls ${call} for ${run.id}`);
    this.#calls.set(run, call);
    if (earlier) journal.report('L32', `one try of ${run.id} has called ${earlier}, and then ${call}`);
    // A failure is reported even if it could not be stored.
    if (call !== 'onFailed' && call !== this.#dueFor(run))
      journal.report('L32', `${run.id} has called ${call}, but the log does not say so`);
    if (run.process.random.chance(0.05)) throw new Error(`${call} has a bug`);
  }

  /** Checks that no call is missing. */
  check(): void {
    const { runs, journal } = this.#world;
    for (const run of runs.all) {
      const due = this.#dueFor(run);
      const call = this.#calls.get(run);
      if (due && call !== due && !this.#mayNotKnow(run))
        journal.report('L32', `${run.id} has called ${call ?? 'nothing'} in ${run.worker}, instead of ${due}`);
    }
  }

  #dueFor(run: Run): Call | undefined {
    const { ledger, runs, settings } = this.#world;
    const { end } = run.lease;
    if (ledger.effects.has(runs.all.indexOf(run))) return 'onDone';
    if (end?.how !== 'settled' || !end.position || triesUsedBy(run.lease as EndedLease) === 0) return undefined;
    return end.position.isDead || end.position.failures >= settings.tries ? 'onFailed with isLast' : 'onFailed';
  }

  /** Whether the worker may have ended before it could learn what had been committed. */
  #mayNotKnow({ worker, lease }: Run): boolean {
    const { journal } = this.#world;
    const { machine, killedAt = Infinity, closedAt = Infinity } = journal.lifeOf(worker);
    const committedAt = lease.end?.at ?? journal.now;
    const goneAt = Math.min(killedAt, closedAt, journal.now);
    if (goneAt !== closedAt && goneAt < committedAt + answerMs) return true;
    return journal.aftermaths(machine, goneAt - answerMs, goneAt).length > 0;
  }
}
