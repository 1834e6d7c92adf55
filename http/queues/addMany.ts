/**
 * `POST /v1/queues/NAME/add-many`: adds up to 1,000 jobs, each with an outcome of its own (R95). If all are plain, they are one request
 * to the leader, which is the cheapest way. Other lists, and the jobs that the leader leaves out, become appends (jobAppends.ts).
 */

import * as api from '../../api/batches.ts';
import type { BodyOf } from '../../api/call.ts';
import { HttpError, orThrow } from '../../api/errors.ts';
import { type Append, appendsForJob, isPlain } from '../../api/mapping/newJob.ts';
import { wishToTake } from '../../api/mapping/shortcutFields.ts';
import { Fault } from '../../api/schema/faults.ts';
import { type BatchReply, timesOfBatch } from '../../database/decide/jobs/batches.ts';
import { queueNamed } from '../../database/reading/jobState.ts';
import { timeText } from '../../database/schema/envelopes.ts';
import { keyOf, streamOf } from '../../database/schema/jobNames.ts';
import { wordUndeclared } from '../../database/schema/jobWording.ts';
import type { Edge } from '../edge.ts';
import type { Exchange } from '../exchange.ts';
import { nextToken } from '../request/lamportTime.ts';
import type { Write } from '../request/writes.ts';
import { wordedFor } from '../routing/jobWording.ts';
import { directRoute, JsonText } from '../routing/route.ts';
import { setHeaders } from '../streams/answers.ts';
import { deletionErrorFor, write } from '../streams/calls.ts';
import { tableAfter } from '../streams/conditions.ts';
import { checkFormat11, knowsFormat11, needsFormat11 } from '../streams/formats.ts';
import { replyTo } from '../streams/replies.ts';
import { shortcutsOf, takenLeasesOf, unreadableLeases } from '../streams/shortcuts.ts';
import { denialToAppend } from '../streams/transactions.ts';
import { newIdFor } from './adding.ts';
import { denialToAdd, errorForChange } from './calls.ts';
import { JobAppends, type ListedJob } from './jobAppends.ts';

type GivenJob = BodyOf<typeof api.addJobs>['jobs'][number];

interface CheckedJob extends ListedJob {
  readonly fields: Exclude<GivenJob, Fault>;
}

export const addJobs = directRoute(api.addJobs, async ({ edge, ctx, params: { name }, body, write }) => {
  const call = new AddManyCall(edge, ctx, name, write);
  return call.run(body.jobs);
});

class AddManyCall {
  readonly #edge: Edge;
  readonly #ctx: Exchange;
  readonly #queue: string;
  readonly #write: Write;
  /** The members of the response. The first two are by the jobs' places. */
  readonly #errors = new Map<number, HttpError>();
  #ids: Record<number, string> | undefined;
  #known: number[] = [];
  #leases: readonly string[] = [];
  #warning: string | undefined;
  #token: number;
  #hasAdded = false;

  constructor(edge: Edge, ctx: Exchange, queue: string, write: Write) {
    this.#edge = edge;
    this.#ctx = ctx;
    this.#queue = queue;
    this.#write = write;
    this.#token = write.lamportTime ?? 0;
  }

  async run(given: readonly GivenJob[]): Promise<JsonText> {
    const mayAddAll = !denialToAdd(this.#edge, this.#ctx, this.#queue);
    let jobs: CheckedJob[] = [];
    for (const [place, fields] of given.entries()) {
      const job = this.#check(place, fields, mayAddAll);
      if (job instanceof HttpError) this.#errors.set(place, job);
      else jobs.push(job);
    }
    if (!knowsFormat11(this.#edge) && jobs.some(({ appends }) => needsFormat11(appends)))
      jobs = await this.#withinFormat(jobs);
    if (jobs.length === 0) return this.#respond();
    if (mayAddAll && !this.#isDeclared) await this.#declare();
    try {
      await this.#add(jobs);
    } catch (error) {
      if (!(error instanceof HttpError && error.code === 'KEY_REUSED' && error.outcome === 'not_done')) throw error;
      return this.#repeatOldCall(jobs, given.length, error);
    }
    return this.#respond();
  }

  /** The library sends the jobs of many callers together, so only those that need the newer format are refused. */
  async #withinFormat(jobs: CheckedJob[]): Promise<CheckedJob[]> {
    const error = await checkFormat11(this.#edge, this.#write);
    if (error?.code !== 'FORMAT_TOO_OLD') return orThrow(error ?? jobs);
    for (const { place, appends } of jobs) if (needsFormat11(appends)) this.#errors.set(place, error);
    return jobs.filter(({ place }) => !this.#errors.has(place));
  }

  /**
   * The log may hold this call's key from a node of 0.13.0, which wrote only the plain jobs that had ids, and left out the others.
   * A repeat of that call must get the same response.
   */
  async #repeatOldCall(jobs: readonly CheckedJob[], count: number, reuse: HttpError): Promise<JsonText> {
    const written = jobs.filter(({ fields }) => fields.id !== undefined && isPlain(fields));
    if (written.length === 0 || written.length === jobs.length) throw reuse;
    const refused = new Set(await this.#addPlain(written));
    const settled = new Set(written.filter((job) => !refused.has(job)).map(({ place }) => place));
    const leftOut = Array.from({ length: count }, (_, place) => place).filter((place) => !settled.has(place));
    setHeaders(this.#ctx, { 'Lamport-Time': this.#token });
    return new JsonText(JSON.stringify({ known: this.#known, left_out: leftOut }));
  }

  async #add(jobs: readonly CheckedJob[]): Promise<void> {
    if (!jobs.every(({ fields }) => isPlain(fields))) return this.#append(jobs, true);
    const leftOut = await this.#addPlain(jobs);
    if (leftOut.length > 0) await this.#append(leftOut, false);
  }

  #check(place: number, fields: GivenJob, mayAddAll: boolean): CheckedJob | HttpError {
    if (fields instanceof Fault) return fields.withCode('JOB_INVALID').toHttpError('the job');
    const id = fields.id ?? this.#makeId(place);
    const appends = appendsForJob(this.#queue, id, fields);
    if (appends instanceof HttpError) return appends;
    // A sequence holds the jobs of many callers, so it needs the right to all of them.
    const denial = mayAddAll
      ? undefined
      : fields.sequence
        ? denialToAdd(this.#edge, this.#ctx, this.#queue)
        : denialToAppend(this.#edge, this.#ctx, appends);
    if (denial) return denial;
    const record = appends[0] as Append;
    const addedAt = fields.added_at;
    return {
      place,
      record: record.head.name,
      fields,
      appends: addedAt === undefined ? appends : [withAddedTime(record, addedAt)],
    };
  }

  /** A repeat must make the same ids. The key tells one call from another, so the body need not be hashed for each job. */
  #makeId(place: number): string {
    const id = newIdFor(this.#edge, { ...this.#write, body: Buffer.from(`${place}`) });
    this.#noteId(place, id);
    return id;
  }

  #noteId(place: number, id: string): void {
    this.#ids ??= {};
    this.#ids[place] = id;
  }

  get #isDeclared(): boolean {
    const view = this.#edge.node.streams.view();
    return view.kind === 'view' && queueNamed(view.table, this.#queue) !== undefined;
  }

  /** A refusal does not refuse the jobs, because they can still run once the queue's name, or a group, is free. */
  async #declare(): Promise<void> {
    const { timeoutMs, lamportTime } = this.#write;
    const head = { kind: 'putQueue', name: this.#queue, keep: null, isRestoring: null } as const;
    const result = await write(this.#edge, [{ head, messages: [] }], { timeoutMs, lamportTime });
    if (result instanceof HttpError) throw withOutcome(result, 'not_done');
    if (result.head?.kind !== 'refused') return;
    const refusal = wordedFor(api.addJobs, errorForChange(this.#edge, this.#queue, result.head), this.#queue);
    const { code, error, detail, hint } = JSON.parse(refusal.toJson(false));
    this.#warning = wordUndeclared(this.#queue, { code, message: detail ? `${error}: ${detail}` : error, hint });
  }

  /** Resolves with the jobs that the leader has left out. */
  async #addPlain(jobs: readonly CheckedJob[]): Promise<CheckedJob[]> {
    const edge = this.#edge;
    const records = jobs.map(({ appends }) => appends[0] as Append);
    const request = {
      head: { kind: 'addJobs', jobs: records.map(({ head }) => ({ name: head.name, routing: head.routing ?? null })) },
      messages: records.map(({ messages }) => messages[0] as Buffer),
    } as const;
    const takers = jobs.flatMap(({ fields: { take }, appends }) =>
      take ? { ...(appends[0] as Append), take: wishToTake(take) } : [],
    );
    const shortcuts = shortcutsOf(edge, this.#ctx, takers);
    const result = orThrow(await write(edge, [request, ...shortcuts], this.#write));
    const reply: BatchReply = JSON.parse(orThrow(await replyTo(edge, result)).toString());
    const shortcutsAt = result.at + timesOfBatch(jobs.length, reply);
    if (takers.length > 0) {
      const table = orThrow((await tableAfter(edge.node, result)) ?? unreadableLeases());
      this.#leases = takenLeasesOf(edge, this.#ctx, table, takers, shortcuts, shortcutsAt);
    }
    this.#token = nextToken(this.#token, shortcutsAt + shortcuts.length - 1);
    this.#known = reply.known.map((i) => (jobs[i] as CheckedJob).place);
    this.#hasAdded = reply.known.length + reply.leftOut.length < jobs.length;
    if (reply.leftOut.length === jobs.length) orThrow(deletionErrorFor(edge.node, streamOf(this.#queue, '')));
    return reply.leftOut.map((i) => jobs[i] as CheckedJob);
  }

  async #append(jobs: readonly CheckedJob[], isKeyFree: boolean): Promise<void> {
    const appends = new JobAppends(this.#edge, this.#queue, this.#write);
    try {
      await appends.add(jobs, isKeyFree);
    } catch (error) {
      const hasAdded = this.#hasAdded || appends.outcomes.values().some((outcome) => outcome === 'added');
      throw hasAdded && error instanceof HttpError ? withOutcome(error, 'unknown') : error;
    }
    this.#token = Math.max(this.#token, appends.token);
    for (const { place, record } of jobs) {
      const outcome = appends.outcomes.get(place);
      if (outcome instanceof HttpError) this.#errors.set(place, outcome);
      else if (typeof outcome === 'object') {
        this.#known.push(place);
        if (outcome.existing !== record) this.#noteId(place, keyOf(outcome.existing));
      }
    }
    this.#known.sort(ascending);
  }

  #respond(): JsonText {
    setHeaders(this.#ctx, { 'Lamport-Time': this.#token });
    const leftOut = [...this.#errors.keys()].sort(ascending);
    const errors = leftOut.map((place) =>
      wordedFor(api.addJobs, this.#errors.get(place) as HttpError, this.#queue).toJson(true),
    );
    let members = `"known":[${this.#known}],"left_out":[${leftOut}]`;
    if (errors.length > 0) members += `,"errors":[${errors}]`;
    if (this.#ids) members += `,"ids":${JSON.stringify(this.#ids)}`;
    if (this.#leases.length > 0) members += `,"taken":[${this.#leases}]`;
    if (this.#warning) members += `,"warning":${JSON.stringify(this.#warning)}`;
    return new JsonText(`{${members}}`);
  }
}

/** Only a plain job takes this time, and it has no other message than that in its record. */
function withAddedTime({ head, messages: [message] }: Append, timeMs: number): Append {
  return { head, messages: [Buffer.from(`${`${message}`.slice(0, -1)},"added_at":"${timeText(timeMs)}"}`)] };
}

const ascending = (a: number, b: number): number => a - b;

/** The error of one write, as that of the call's jobs. */
const withOutcome = ({ code, detail, fields, retryAfterMs }: HttpError, outcome: HttpError['outcome']): HttpError =>
  new HttpError(code, detail, fields, { outcome, retryAfterMs });
