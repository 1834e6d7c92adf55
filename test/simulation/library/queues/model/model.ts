/**
 * A model of the queue, with one record for each job. It follows the committed appends, timers, positions and letters. It never looks
 * at the job metadata in the nodes' rows, and shares no code with database/ or the library.
 *
 * After each batch, it notes what has changed. An answer is right if it was true after some batch during its call.
 */
import { isDeepStrictEqual } from 'node:util';
import type { PositionOperation } from '../../../../../database/schema/groupOperations.ts';
import { crashError, type GroupRow, type Position } from '../../../../../database/schema/groupRows.ts';
import type { AppendOperation } from '../../../../../database/schema/operations.ts';
import type { LoggedWrite } from '../../../../../database/table/committed.ts';
import { batchKindOf } from '../../batches.ts';
import { isByDeadline } from '../../leases.ts';
import type { Journal } from '../../promises.ts';
import { type Drafts, deadStream, prefix, queueName, schedule } from '../drafts.ts';
import { type GroupState, isExhausted, type Job, type State, states, statusOf, type View } from './job.ts';
import { type Content, type JobKey, type Letter, type Outcome, type Stream, Streams } from './streams.ts';

/** What a lease was granted for. */
export interface Grant {
  readonly key: JobKey | undefined;
  readonly stream: string;
  readonly worker: string;
  readonly failures: number;
  /** Whether the nodes were in charge of the queue. */
  readonly isOwned: boolean;
}

interface LetterContent extends Pick<Letter, 'error' | 'failures'> {
  readonly stream: string;
  readonly time: string;
  readonly value?: Content;
}

type Counts = Record<State, number>;

const maxAttempts = 5;
const runId = (time: number | string): string => `${schedule.name}@${new Date(time).toISOString()}`;

function noteAttempt(job: Job, worker: string, error?: string): void {
  job.attempts = [...job.attempts, { worker, ...(error && { error }) }].slice(-maxAttempts);
}

export class Model {
  readonly jobs = new Map<JobKey, Job>();
  readonly streams = new Streams();
  /** By the number of the lease. */
  readonly grants = new Map<number, Grant>();
  /** When the nodes took charge of the queue. Until then, runs of the schedule have no records. */
  ownedAt = Infinity;
  group: GroupState & { readonly id: number } = { id: 0, isPaused: false, tries: Infinity };
  /** Called for each lease. */
  granted: (grant: Grant, position: Position) => void = () => {};
  readonly #drafts: Drafts;
  readonly #journal: Journal;
  readonly #owners = new Map<Stream, Job>();
  /** The names of the streams that this batch has changed. */
  readonly #touched = new Set<string | undefined>();
  readonly #counts: { readonly from: number; readonly counts: Counts }[] = [{ from: -1, counts: this.#count() }];
  readonly #positions = new Map<string, { readonly from: number; readonly position: Position }[]>();
  #touchesAll = false;

  constructor(drafts: Drafts, journal: Journal) {
    this.#drafts = drafts;
    this.#journal = journal;
  }

  get isOwned(): boolean {
    return this.ownedAt < Infinity;
  }

  /** The counts that have been true at some time since then. */
  countsSince(since: number): Counts[] {
    return this.#counts.slice(this.#counts.findLastIndex(({ from }) => from < since)).map(({ counts }) => counts);
  }

  /** The positions that a job's record and its sequence or schedule have had since then, whichever job they were about. */
  positionsNear({ name, line = '' }: Job, since: number): Position[] {
    return [name, line].flatMap((stream) => {
      const all = this.#positions.get(stream) ?? [];
      return all.filter((_, i) => (all[i + 1]?.from ?? Infinity) >= since).map(({ position }) => position);
    });
  }

  /** What an id has stood for since then. It includes undefined if the id has been unknown. */
  viewsOf(id: string, since: number): (View | undefined)[] {
    const jobs = [...this.jobs.values()].filter((job) => id.startsWith(job.id));
    // A dead job outlives its record. But until the nodes are in charge, the library finds only records.
    const isKnown = ({ hasRecord, isCounted, isDisplaced }: View): boolean => hasRecord || (isCounted && !isDisplaced);
    const views = jobs.flatMap(({ history }) =>
      history.filter((view) => view.to >= since && view.name === id && isKnown(view)),
    );
    views.sort((a, b) => a.from - b.from);
    const isKept = views.some(({ from }) => from < since) && views.at(-1)?.to === Infinity;
    const isUnbroken = views.every(
      (view, i) => i === 0 || (views[i - 1]?.to === view.from && views[i - 1]?.job === view.job),
    );
    const mayBeMissed = since <= this.ownedAt && views.some(({ hasRecord }) => !hasRecord);
    return isKept && isUnbroken && !mayBeMissed ? views : [...views, undefined];
  }

  wrote({ steps, tag }: LoggedWrite): void {
    if (batchKindOf(steps) === 'completions')
      for (const { head } of steps) if (head.kind === 'append') this.#completed(this.streams.open(head));
    for (const { head, messages } of steps) {
      const contents = () => messages.map((message) => JSON.parse(`${message}`));
      if (head.kind === 'append' && head.name === deadStream) this.#died(head, contents());
      else if (head.kind === 'append' && head.name.startsWith(prefix)) this.#appended(head, contents());
      else if (head.kind === 'position' && head.position.group === this.group.id) this.#moved(head, isByDeadline(tag));
      else if (head.kind === 'delete') this.#deleted(head.id);
      else if (head.kind === 'group' && head.row.name === queueName) this.#configured(head.row);
      else if (head.kind === 'letters' && head.group === this.group.id) {
        this.streams.taken(head);
        this.#touchesAll = true;
      }
    }
  }

  /** Call it after each batch. Returns the new views. */
  committed(): View[] {
    const touched = this.#touched;
    if (touched.size === 0 && !this.#touchesAll) return [];
    const all = this.#touchesAll || touched.has(deadStream);
    const jobs = [...this.jobs.values()].filter(({ name, line }) => all || touched.has(name) || touched.has(line));
    touched.clear();
    this.#touchesAll = false;
    const views = jobs.flatMap((job) => this.#review(job) ?? []);
    if (views.length > 0) this.#counts.push({ from: this.#journal.now, counts: this.#count() });
    return views;
  }

  #count(): Counts {
    const counts = Object.fromEntries(states.map((state) => [state, 0])) as Counts;
    for (const { history } of this.jobs.values()) {
      const view = history.at(-1);
      if (view?.isCounted) counts[view.status.state]++;
    }
    return counts;
  }

  #review(job: Job): View | undefined {
    const { name, attempts, outcome, letter, history } = job;
    const status = statusOf(job, this.streams, this.group);
    const hasRecord = job.record !== undefined;
    const hasLetter = status.state === 'dead' && typeof letter?.fate === 'string';
    const isCounted = hasLetter ? letter.fate === 'open' : hasRecord;
    const isDisplaced =
      isCounted &&
      !hasRecord &&
      (this.streams.byName.has(name) || this.streams.letters.findLast((each) => each.name === name) !== letter);
    const view = {
      job,
      from: this.#journal.now,
      to: Infinity,
      name,
      hasRecord,
      isDisplaced,
      isCounted,
      status,
      attempts,
      outcome,
    };
    const last = history.at(-1);
    if (last && isDeepStrictEqual({ ...last, from: view.from }, view)) return undefined;
    if (last) last.to = view.from;
    history.push(view);
    if (!isDeepStrictEqual(last?.status, status))
      this.#journal.tell(`job ${job.key} (${name}) is ${JSON.stringify(status)}`);
    return view;
  }

  #configured({ id, isPaused, tries, queue }: GroupRow): void {
    this.group = { id, isPaused, tries };
    this.#touchesAll = true;
    if (this.isOwned || queue?.phase !== 'active') return;
    this.ownedAt = this.#journal.now;
    this.#journal.tell('the nodes are in charge of the queue');
  }

  #appended(head: AppendOperation, contents: readonly Content[]): void {
    const stream = this.streams.open(head);
    const isRecord = !stream.name.includes('/');
    this.#touched.add(stream.name);
    for (const content of contents) {
      const owner = isRecord ? (this.#owners.get(stream) ?? this.#recorded(stream, content, head.time)) : undefined;
      const woken = content.wake && this.jobs.values().find(({ name, record }) => name === content.id && record);
      const key = (owner ?? woken)?.key ?? content.value?.n ?? runId(head.time);
      stream.deliveries.push(content.value || content.wake ? key : undefined);
      if (owner && content.state) this.#ended(owner, content as Outcome);
    }
    this.streams.appended(stream, head);
  }

  /** The first message of a record adds a job, unless a replay has created the record again. */
  #recorded(record: Stream, { value, replay_of: replayOf }: Content, time: number): Job {
    const { name } = record;
    const key = value?.n ?? replayOf ?? name;
    const job = this.jobs.get(key) ?? this.#add(key, name, time);
    job.record = record;
    job.name = name;
    job.outcome = undefined;
    this.#owners.set(record, job);
    return job;
  }

  #add(key: JobKey, id: string, addedAt: number): Job {
    const draft = typeof key === 'number' ? this.#drafts.all[key] : undefined;
    const { sequence, tenant } = draft?.options ?? { sequence: undefined, tenant: schedule.tenant };
    const job: Job = {
      key,
      id,
      draft,
      tenant,
      line: draft ? sequence && `sequences/${sequence}` : `schedules/${schedule.name}`,
      addedAt: draft ? addedAt : Date.parse(id.slice(id.indexOf('@') + 1)),
      record: undefined,
      name: id,
      outcome: undefined,
      letter: undefined,
      attempts: [],
      keyFreedAt: Infinity,
      hasOldTries: !draft && !this.isOwned,
      history: [],
    };
    this.jobs.set(key, job);
    return job;
  }

  #ended(job: Job, outcome: Outcome): void {
    job.outcome = outcome;
    job.keyFreedAt = Math.min(job.keyFreedAt, this.#journal.now);
  }

  #died(head: AppendOperation, contents: readonly LetterContent[]): void {
    this.#touched.add(this.streams.open(head).name);
    for (const { stream, value, time, error, failures } of contents) {
      const key = stream.startsWith(`${prefix}schedules/`) ? runId(time) : value?.value?.n;
      const job = key === undefined ? undefined : (this.jobs.get(key) ?? this.#add(key, `${key}`, 0));
      const letter: Letter = { job: key, name: job?.name, error, failures, fate: 'open' };
      this.streams.letters.push(letter);
      if (job) job.letter = letter;
    }
  }

  #moved(operation: PositionOperation, isDeadline: boolean): void {
    const { position } = operation;
    const stream = this.streams.byId.get(position.stream);
    if (!stream) return;
    const before = stream.position;
    this.streams.moved(stream, operation);
    this.#touched.add(stream.name);
    this.#positions.set(stream.name, [
      ...(this.#positions.get(stream.name) ?? []),
      { from: this.#journal.now, position },
    ]);
    // A large job of a sequence is woken under a lease on its record. No handler runs then.
    if (this.#owners.get(stream)?.line !== undefined && !position.letter && !before?.letter) return;
    if (before?.lease && !before.lease.isRevoked && !position.lease) this.#tried(before, operation, isDeadline);
    if (!position.lease || this.grants.has(position.lease.number)) return;
    const grant = {
      key: this.streams.nextIn(stream),
      stream: stream.name,
      worker: position.lease.worker,
      failures: position.failures,
      isOwned: this.isOwned,
    };
    this.grants.set(position.lease.number, grant);
    this.granted(grant, position);
    const job = this.jobs.get(grant.key ?? '');
    if (job) job.keyFreedAt = Math.min(job.keyFreedAt, this.#journal.now);
  }

  /** A lease has ended. It was a try if the job has failed, crashed or succeeded, but not if it was released or cancelled. */
  #tried(before: Position, { position, finished }: PositionOperation, isDeadline: boolean): void {
    const { number = 0, worker = '' } = before.lease ?? {};
    const grant = this.grants.get(number);
    const job = this.jobs.get(grant?.key ?? '');
    if (!job || !grant) return;
    job.hasOldTries ||= !grant.isOwned;
    if (isExhausted(before, this.group) || job.outcome?.state === 'cancelled') return;
    const note = (error?: string): void => noteAttempt(job, worker, error);
    if (finished || position.count > before.count) note();
    else if (isDeadline) note(crashError);
    else if (position.failures > before.failures) note(position.error ?? '');
  }

  /** A batch logs no position. Its outcome ends the lease. */
  #completed(record: Stream): void {
    const { lease } = record.position ?? {};
    const job = this.#owners.get(record);
    if (job && lease && !lease.isRevoked) noteAttempt(job, lease.worker);
    else this.#journal.report('L20', `a batch has completed ${record.name}, which has no lease`);
  }

  #deleted(id: number): void {
    const stream = this.streams.byId.get(id);
    if (!stream) return;
    this.streams.deleted(stream);
    this.#touched.add(stream.name);
    const job = this.#owners.get(stream);
    if (job?.record === stream) job.record = undefined;
  }
}
