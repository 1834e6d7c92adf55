/**
 * Follows the jobs and their steps through the committed log, and reports what the log alone can break. It knows the names of the streams
 * and the shapes of their messages. Of the nodes' own state, it reads only whether a job is parked or backs off, and that it is being replayed.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Position } from '../../../../database/schema/groupRows.ts';
import type { AppendOperation, Operation } from '../../../../database/schema/operations.ts';
import type { LoggedWrite } from '../../../../database/table/committed.ts';
import { VirtualClock } from '../../../../testing/virtualClock.ts';
import { Journal } from '../promises.ts';
import { checkSequence, guardiansOf, heritageOf, isSameHeritage, siblingsOf, wardsOf } from './families.ts';
import { childrenIn, type Entry, isRepeat } from './model.ts';
import type { Heritage, JobValue, QueueName } from './programs.ts';

export const effectsStream = 'effects';
/** The wall clocks of the nodes differ by up to this much. */
const skewMs = 400;

/** What the function of a step returns. It attaches the same as its effect. */
export interface StepResult {
  readonly path: string;
  readonly step: string;
  /** Each call of a function has its own. */
  readonly serial: number;
  readonly attaches?: 'effect' | 'job' | undefined;
  readonly note?: unknown;
}

export const attachedPathOf = ({ path, step }: Pick<StepResult, 'path' | 'step'>): string => `${path}+${step}`;

/** A job that restarts is followed by another of these, with a new path. */
export interface Job {
  readonly path: string;
  readonly queue: QueueName;
  readonly id: string;
  readonly record: string;
  readonly sequence: string | undefined;
  /** The stream from which it is delivered. */
  readonly line: string;
  /** The tenant, priority and headers that it must have. */
  heritage: Heritage;
  /** It differs from that of a job with the same path that a restore has lost. */
  readonly birth: string;
  parent: Job | undefined;
  /** The name of its call, if that fails fast. */
  readonly failFast: string | undefined;
  successor?: Job;
  /** While it restarts, the messages of its new steps. */
  carried?: Entry[];
  /** Whether it has ever died or been cancelled. */
  hasFailed?: true;
  readonly isDetached: boolean;
  readonly children: Job[];
  readonly entries: Entry[];
  /** When a worker has stored a message of each step, by the simulation's clock. */
  readonly storedAt: Map<string, number>;
  /** By the leader's clock, when the timer of each wait is due. */
  readonly dueAt: Map<string, number>;
  state: 'open' | 'done' | 'dead' | 'cancelled' | 'restarted';
  result?: unknown;
  error?: string | undefined;
  isParked: boolean;
  /** The length of the back-off in which it rests, or 0. */
  restMs: number;
  /** Whether its last try has failed, and no other has begun. */
  isRetrying?: boolean;
  isDeleted: boolean;
  /** Whether the operator has asked to discard it. */
  mayBeDiscarded?: true;
  /** Whether the operator has asked to end its back-offs. */
  mayBeRetried?: true;
  /** It has ended before the newest log format, so no cancellation passes through it, and discarding it cancels nothing. */
  hasEndedEarly?: boolean;
  /** When an ancestor was cancelled or discarded, or a sibling failed, if it must be cancelled too. */
  orphanedAt?: number;
}

interface Message extends Heritage {
  readonly schedule?: string;
  readonly fail_fast?: string;
  readonly restarted?: boolean;
  readonly value?: JobValue;
  readonly sequence?: string;
  readonly parent?: string;
  readonly detached?: boolean;
  readonly state?: Job['state'];
  readonly result?: unknown;
  readonly error?: string;
}

/** What one write holds. Each of the steps must have its attachments there, and each of the calls its children. */
interface Contents {
  /** The process under whose lease the write was made. */
  readonly worker: string | undefined;
  readonly added: Job[];
  readonly effects: StepResult[];
  readonly results: StepResult[];
  readonly called: string[];
}

const streamPattern = /^jobs\/(?<queue>flows|parts)\/(?<folder>steps\/)?(?<id>[^/]+)$/;

export class Ledger {
  /** By their path. */
  readonly jobs = new Map<string, Job>();
  /** The paths of the jobs that the operator has asked to cancel, or that a changed schedule may replace. */
  readonly doomed = new Set<string>();
  /** Called after each batch, for each job that it has changed. */
  changed: (job: Job) => void = () => {};
  /** Called when a job dies. */
  died: (job: Job) => void = () => {};
  /** Called when a job is cancelled. */
  cancelled: (job: Job) => void = () => {};
  /** Called when a dead job is replayed. */
  replayed: (job: Job) => void = () => {};
  /** Called when a job restarts, with the messages of its new steps. */
  restarted: (job: Job, carried: readonly Entry[]) => void = () => {};
  hasNewestFormat: () => boolean = () => false;
  #journal: Journal;
  /** The epoch of the leader that has made the last write. */
  #epoch = 0;
  readonly #writes: LoggedWrite[] = [];
  readonly #byRecord = new Map<string, Job>();
  /** The names of the streams by their ids, and their messages by those names. */
  readonly #names = new Map<number, string>();
  /** The names of the sequences and schedules by their ids. */
  readonly #lines = new Map<number, string>();
  /** The tenants of the sequences by their names. */
  readonly #tenants = new Map<string, string>();
  /** By a job's record and an event's id, the epoch in which that event was last stored. */
  readonly #eventEpochs = new Map<string, number>();
  readonly #messages = new Map<string, unknown[]>();
  /** While a restore runs, the messages of each stream that it has yet to write. */
  #unrestored: Map<string, unknown[]> | undefined;
  readonly #changed = new Set<Job>();

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  get openJobs(): Job[] {
    return [...this.jobs.values()].filter(({ state }) => state === 'open');
  }

  /** Call it for each committed write. */
  wrote(write: LoggedWrite, epoch = 0): void {
    this.#epoch = epoch;
    const first = write.steps[0]?.head;
    const worker = first?.kind === 'position' ? first.position.lease?.worker : undefined;
    const contents: Contents = { worker, added: [], effects: [], results: [], called: [] };
    this.#writes.push(write);
    for (const { head, messages } of write.steps) {
      if (head.kind === 'append') this.#appended(head, messages, contents);
      if (head.kind === 'append' || head.kind === 'mark') this.#marked(head);
      if (head.kind === 'position') this.#moved(head.position);
      if (head.kind === 'delete') this.#deleted(head.id);
    }
    this.#checkWhole(contents);
  }

  /** Call it after each batch. A queue that is being restored may tell parents later. */
  committed(): void {
    if (this.#unrestored) return;
    for (const job of this.#changed) {
      if (job.state === 'restarted') continue;
      if (job.carried) this.#journal.report('L67', `the steps of ${job.path} were deleted while it was open`);
      this.#checkReport(job);
      this.changed(job);
    }
    this.#changed.clear();
  }

  /** The ledger of a new cluster, into which a backup up to this offset is about to be restored. */
  restoredInto(journal: Journal, offset: number): Ledger {
    const ledger = new Ledger(new Journal(new VirtualClock(), 0));
    for (const write of this.#writes) if (write.firstAt <= offset) ledger.wrote(write);
    ledger.#journal = journal;
    ledger.#names.clear();
    ledger.#lines.clear();
    ledger.#eventEpochs.clear();
    for (const job of ledger.jobs.values()) {
      // Only the operator tells a ledger of a discard, so the writes do not bring it back.
      const mayBeDiscarded = this.jobs.get(job.path)?.mayBeDiscarded;
      Object.assign(job, { isParked: false, restMs: 0 }, mayBeDiscarded && { mayBeDiscarded });
    }
    ledger.#unrestored = new Map([...ledger.#messages].map(([name, messages]) => [name, [...messages]]));
    return ledger;
  }

  /** Call it when the restore has succeeded. */
  restored(): void {
    for (const [name, { length }] of this.#unrestored ?? [])
      if (length > 0) this.#journal.report('L67', `the restore has left out ${length} messages of ${name}`);
    this.#unrestored = undefined;
    for (const job of this.openJobs) if (job.orphanedAt !== undefined) job.orphanedAt = this.#journal.now;
    this.#journal.counts.stepJobsRestored += this.openJobs.filter(({ storedAt }) => storedAt.size > 0).length;
    this.committed();
  }

  /** A job that names no tenant has that of its sequence. */
  tenantOf({ heritage, line }: Job): string | undefined {
    return heritage.tenant ?? this.#tenants.get(line);
  }

  /** Call it when the operator knows that this dead job is discarded. */
  discarded(job: Job): void {
    this.#journal.tell(`${job.path} is discarded`);
    if (!job.hasEndedEarly) this.#orphan(wardsOf(job));
  }

  #appended(head: AppendOperation, buffers: readonly Buffer[], contents: Contents): void {
    const { id, name, time } = head;
    const place = streamPattern.exec(name)?.groups;
    if (/\/(sequences|schedules)\//.test(name)) this.#lines.set(id, name);
    const tenant = (head.settings ?? head.routing)?.tenant;
    if (tenant && this.#lines.has(id)) this.#tenants.set(name, tenant);
    if (!place && name !== effectsStream) return;
    this.#names.set(id, name);
    const messages = this.#messages.get(name) ?? [];
    this.#messages.set(name, messages);
    for (const message of buffers.map((buffer) => JSON.parse(`${buffer}`))) {
      // A restore writes a placeholder for each message that a restart has replaced.
      if (message === 0 && this.#unrestored) continue;
      const saved = this.#unrestored?.get(name)?.shift();
      if (saved) {
        // A restore adds the time to the first message of a record.
        if (place?.folder && !isDeepStrictEqual(message, saved))
          this.#journal.report('L67', `the restore has changed ${JSON.stringify(saved)} in ${name}`);
        continue;
      }
      if (message.restarted) messages.length = 0;
      messages.push(message);
      if (!place) contents.effects.push(message);
      else if (place.folder) this.#stored(name.replace('/steps/', '/'), message, time, contents);
      else if (message.state) this.#ended(name, message);
      else if (message.restarted) this.#restarted(head, message);
      else if (message.value && messages.length === 1) this.#added(head, message, contents);
    }
  }

  #added({ name: record, time, settings }: AppendOperation, message: Message, contents: Contents): void {
    const journal = this.#journal;
    const { sequence, schedule, value } = message;
    const [, queue, id = ''] = record.split('/');
    const path = value?.path || id;
    const line = sequence ? `sequences/${sequence}` : schedule ? `schedules/${schedule}` : id;
    const known = this.jobs.get(path);
    if (known?.state === 'dead' && known.isDeleted) {
      // The replay of a dead job that has been cleaned up writes its record again.
      known.isDeleted = false;
      return;
    }
    if (known) return journal.report('L63', `${path} was added twice`);
    const job: Job = {
      path,
      queue: queue as QueueName,
      id,
      record,
      sequence,
      line: `jobs/${queue}/${line}`,
      heritage: {
        tenant: message.tenant ?? settings?.tenant,
        priority: message.priority ?? (settings?.priority as Heritage['priority']),
        headers: message.headers,
      },
      birth: `${path} at ${time}`,
      parent: this.#byRecord.get(message.parent ?? ''),
      failFast: message.fail_fast,
      isDetached: message.detached === true,
      children: [],
      entries: [],
      storedAt: new Map(),
      dueAt: new Map(),
      state: 'open',
      isParked: false,
      restMs: 0,
      isDeleted: false,
    };
    if (schedule) this.#allowReplacing(job);
    this.jobs.set(path, job);
    this.#byRecord.set(record, job);
    if (job.parent) this.#adopted(job, job.parent, value?.own, contents.worker);
    if (schedule) journal.counts.stepScheduledJobs++;
    contents.added.push(job);
    journal.counts[job.parent ? 'stepChildren' : 'stepJobs']++;
    journal.tell(`${path} is added as ${record}`);
  }

  /** The run of a changed schedule replaces one that waits for its next try. Only the headers change here. */
  #allowReplacing({ line, heritage }: Job): void {
    for (const earlier of this.openJobs)
      if (earlier.line === line && earlier.isRetrying && !isDeepStrictEqual(earlier.heritage.headers, heritage.headers))
        this.doomed.add(earlier.path);
  }

  #restarted({ name: record, time }: AppendOperation, { value }: Message): void {
    const journal = this.#journal;
    const job = this.#byRecord.get(record) as Job;
    const { path } = value as JobValue;
    // The replay of a dead job that has been cleaned up writes its record again.
    if (job.path === path && job.state === 'dead' && job.isDeleted)
      return void Object.assign(job, { isDeleted: false });
    if (job.state !== 'open' || path !== `${job.path}~`)
      return journal.report('L20', `${job.path} is ${job.state}, and restarts as ${path}`);
    const { carried = [], ...kept } = job;
    const birth = `${path} at ${time}`;
    const successor: Job = {
      ...kept,
      path,
      birth,
      children: [],
      entries: carried,
      storedAt: new Map(),
      dueAt: new Map(),
    };
    Object.assign(job, { state: 'restarted', successor });
    this.jobs.set(path, successor);
    this.#byRecord.set(record, successor);
    job.parent?.children.splice(job.parent.children.indexOf(job), 1, successor);
    if (this.doomed.has(job.path)) this.doomed.add(path);
    // Its children are detached, so a cancellation that has yet to reach them no longer does.
    for (const ward of [...job.children, ...wardsOf(job)]) delete ward.orphanedAt;
    for (const child of job.children) child.parent = undefined;
    journal.counts.stepRestarts++;
    journal.tell(`${job.path} restarts with ${JSON.stringify(carried)}`);
    this.restarted(job, carried);
  }

  #adopted(child: Job, parent: Job, own: Heritage | undefined, worker: string | undefined): void {
    const journal = this.#journal;
    parent.children.push(child);
    if (parent.orphanedAt !== undefined && !child.isDetached) this.#orphan([child]);
    if (siblingsOf(child).some(({ state }) => state === 'dead' || state === 'cancelled')) this.#orphan([child]);
    checkSequence(child, journal);
    // The library of the last release passes nothing on. A ledger that repeats the log for a restore knows no processes.
    if (journal.lives.get(worker ?? '')?.isOld !== false) return;
    const heritage = heritageOf(child, own, this.tenantOf(parent));
    if (!isSameHeritage(child.heritage, heritage))
      journal.report('L63', `${child.path} has ${JSON.stringify(child.heritage)}, not ${JSON.stringify(heritage)}`);
  }

  #stored(record: string, entry: Entry, time: number, contents: Contents): void {
    const journal = this.#journal;
    const job = this.#byRecord.get(record);
    if (!job || job.isDeleted) return journal.report('L67', `${record} has steps, but does not exist`);
    if (job.carried) return void job.carried.push(entry);
    const { path, state, entries, storedAt, dueAt } = job;
    journal.tell(`${path} has message ${entries.length + 1}: ${JSON.stringify(entry).slice(0, 200)}`);
    entries.push(entry);
    this.#changed.add(job);
    // A new leader does not know the ids that are stored.
    if (isRepeat(entries, entries.length - 1) && this.#eventEpochs.get(`${record} ${entry.id}`) === this.#epoch)
      journal.report('L62', `${path} has stored the event ${entry.id} twice`);
    if (entry.id !== undefined) this.#eventEpochs.set(`${record} ${entry.id}`, this.#epoch);
    const child = this.#byRecord.get(entry.child ?? '');
    if (child) this.#changed.add(child);
    if (entry.failed !== undefined && state !== 'open')
      journal.report('L60', `${path} is ${state}, but has stored a try of ${entry.failed}`);
    const name = entry.step ?? entry.wait ?? entry.call;
    if (name === undefined) return;

    const due = dueAt.get(name);
    if (due !== undefined) {
      if (entry.step === undefined || time < due - skewMs)
        journal.report('L62', `the wait ${name} of ${path} has begun twice, or its timer has fired early`);
      return;
    }
    if (state !== 'open') journal.report('L60', `${path} is ${state}, but has stored ${name}`);
    // A call has further messages for its later children, and for its failure.
    const earlier = entries.slice(0, -1).filter((each) => (each.step ?? each.wait) === name);
    if (earlier.length > 0) journal.report('L60', `${path} has stored ${name} twice`);
    if (!storedAt.has(name)) storedAt.set(name, journal.now);
    if (entry.after_ms !== undefined) dueAt.set(name, time + entry.after_ms);
    if (entry.result) contents.results.push(entry.result as StepResult);
    contents.called.push(...childrenIn(entry));
    journal.counts[entry.error ? 'stepFailuresStored' : 'stepsStored']++;
  }

  #ended(record: string, { state = 'open', result, error }: Message): void {
    const journal = this.#journal;
    const job = this.#byRecord.get(record);
    if (!job) return journal.report('L20', `${record} is ${state}, but has no job`);
    // A worker of 0.13.0 may create the group QUEUE.dead during a restore. The sweep then records each job's last death once more.
    const isSameDeath = state === 'dead' && job.state === 'dead' && job.error === error;
    if (isSameDeath && this.#unrestored && journal.lives.values().some(({ isOld }) => isOld)) return;
    journal.tell(`${job.path} is ${state}${error ? `: ${error}` : ''}`);
    if (job.state !== 'open') journal.report('L20', `${job.path} is ${state} after it was ${job.state}`);
    Object.assign(job, { state, result, error, hasEndedEarly: !this.hasNewestFormat() });
    this.#changed.add(job);
    if (state === 'dead') this.died(job);
    if (state === 'cancelled') this.#cancelled(job);
    if (state === 'done') return;
    job.hasFailed = true;
    this.#orphan(siblingsOf(job));
  }

  #cancelled(job: Job): void {
    const journal = this.#journal;
    const isOrphan = guardiansOf(job).some(({ state, mayBeDiscarded }) => state === 'cancelled' || mayBeDiscarded);
    if (isOrphan) journal.counts.stepOrphansCancelled++;
    else if (siblingsOf(job).some(({ hasFailed }) => hasFailed)) journal.counts.stepSiblingsCancelled++;
    else if (!this.doomed.has(job.path))
      journal.report('L63', `${job.path} is cancelled, but nobody has asked for that`);
    this.#orphan(wardsOf(job));
    this.cancelled(job);
  }

  /** Each generation may wait for the one before it, so the time counts from the last cancellation above a job. */
  #orphan(jobs: readonly Job[]): void {
    for (const job of jobs) if (job.state === 'open') job.orphanedAt = this.#journal.now;
  }

  #marked({ id, job: metadata }: Extract<Operation, { kind: 'append' | 'mark' }>): void {
    const job = this.#byRecord.get(this.#names.get(id) ?? '');
    if (!job || !metadata) return;
    if (job.line !== job.record) this.#placed(job, metadata.state === 'delayed');
    this.#changed.add(job);
    if (job.state !== 'dead' || metadata.state === 'dead') return;
    this.#journal.tell(`${job.path} is replayed`);
    this.#journal.counts.stepReplays++;
    job.state = 'open';
    delete job.orphanedAt;
    this.replayed(job);
  }

  #moved({ stream, wakeCount = 0, isBackingOff, backoff, failures, lease }: Position): void {
    const line = this.#lines.get(stream);
    const own = this.#byRecord.get(this.#names.get(stream) ?? '');
    if (own) this.#placed(own, wakeCount > 0);
    // The jobs of a line share its position, but only the one whose turn it is has a run that awaits anything.
    for (const job of own ? [own] : this.openJobs.filter((each) => each.line === line)) {
      job.restMs = isBackingOff === true ? (backoff?.ms ?? 0) : 0;
      job.isRetrying = failures > 0 && !lease;
      this.#changed.add(job);
    }
  }

  /** A job in a sequence or a schedule is parked if its metadata says so, and any other if its position does. */
  #placed(job: Job, isParked: boolean): void {
    if (job.storedAt.size === 0 || job.isParked === isParked) return;
    job.isParked = isParked;
    this.#changed.add(job);
    this.#journal.tell(`${job.path} is ${isParked ? 'parked' : 'woken'}`);
    if (isParked) this.#journal.counts.stepParks++;
  }

  /** A dead job needs its steps and its parent for a replay. */
  #deleted(id: number): void {
    const name = this.#names.get(id);
    const job = this.#byRecord.get(name?.replace('/steps/', '/') ?? '');
    if (!name || !job) return;
    this.#messages.delete(name);
    if (job.state === 'open' && name !== job.record) {
      job.carried = [];
      this.#changed.add(job);
      return;
    }
    const hasTies = job.entries.length > 0 || job.parent !== undefined;
    if (job.state === 'open' || (job.state === 'dead' && hasTies && !job.mayBeDiscarded))
      this.#journal.report('L67', `${name} was deleted while ${job.path} was ${job.state}`);
    job.isDeleted ||= name === job.record;
    this.#changed.add(job);
  }

  #checkWhole({ added, effects, results, called }: Contents): void {
    const journal = this.#journal;
    const differ = (a: readonly unknown[], b: readonly unknown[]): boolean =>
      !isDeepStrictEqual(a.toSorted(), b.toSorted());
    const serialsOf = (some: readonly StepResult[]): number[] => some.map(({ serial }) => serial);
    const attaching = (what: StepResult['attaches']): StepResult[] =>
      results.filter(({ attaches }) => attaches === what);
    const attachedJobs = added.map(({ path }) => path).filter((path) => /\+[^>]*$/.test(path));
    if (
      differ(serialsOf(effects), serialsOf(attaching('effect'))) ||
      differ(attachedJobs, attaching('job').map(attachedPathOf))
    )
      journal.report('L61', `a write has the steps ${JSON.stringify(results)}, but other attachments`);
    const children = added.filter(({ parent }) => parent).map(({ record }) => record);
    if (differ(children, called)) journal.report('L63', `a write calls [${called}], but adds [${children}]`);
    journal.counts.stepAttachments += effects.length + attachedJobs.length;
  }

  /** A parent that can still run must know how its child stands. */
  #checkReport({ path, record, parent, state, result, isDeleted }: Job): void {
    if (isDeleted && this.#messages.has(record.replace(/[^/]+$/, 'steps/$&')))
      this.#journal.report('L67', `${path} was deleted without its steps`);
    if (!parent || parent.isDeleted || parent.state === 'done' || parent.state === 'cancelled') return;
    const told = parent.entries.findLast(({ child }) => child === record)?.outcome ?? { state: 'waiting' };
    if (told.state !== (state === 'open' ? 'waiting' : state) || !isDeepStrictEqual(told.result, result))
      this.#journal.report('L62', `${path} is ${state}, but its parent has been told ${JSON.stringify(told)}`);
  }
}
