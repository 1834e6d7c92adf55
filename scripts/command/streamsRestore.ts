/**
 * The part of `restore` that reads `FILE.streams`.
 *
 * What a stream already has is compared instead of written, and every append expects the tail that the previous one left. So
 * an interrupted restore can be run again. It succeeds only after it has read all streams back and found them equal to the file.
 *
 * A stream's timers are set right after its messages, because they keep it from expiring. They are set in the order of the file, so
 * its pending timers and its extra messages together tell how many an earlier run has set.
 */
import { createHash, type Hash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { objectIn } from '../../client/failure.ts';
import { type ListedStream, LogError } from '../../client/node.ts';
import type { Call } from '../../client/nodes.ts';
import { pathOf } from '../../client/streamCalls.ts';
import { isJson } from '../../http/streams/values.ts';
import { resumeHint, withResumeHint, wordsOf } from './clientCommand.ts';
import { ExitError } from './exitError.ts';
import { isPipe } from './inputs.ts';
import type { RestoreJob } from './jobs.ts';
import {
  isMissing,
  parallelStreams,
  type SavedTimer,
  StreamCalls,
  type StreamSettings,
  withUpgradeHint,
} from './streamCalls.ts';
import {
  counted,
  headerOf,
  jsonLine,
  piecesIn,
  type StreamPiece,
  settingsOf,
  streamsPathOf,
  type Totals,
  timersJson,
  wordsOfUnsavedGroups,
} from './streamsFile.ts';

interface Saved {
  readonly settings: StreamSettings;
  readonly count: number;
  readonly digest: string;
  readonly timers: readonly SavedTimer[];
}
export interface StreamsPlan {
  readonly calls: StreamCalls;
  readonly saved: ReadonlyMap<string, Saved>;
  /** The streams that an earlier run has created. */
  readonly existing: ReadonlyMap<string, ListedStream>;
  readonly isStale: boolean;
  readonly beganAt: number;
}

const notNew = (name: string): ExitError =>
  new ExitError('failed', `the stream ${name} in the cluster does not come from this backup: the cluster is not new`);
const haveSameSettings = (one: StreamSettings, other: StreamSettings): boolean =>
  jsonLine(settingsOf(one)) === jsonLine(settingsOf(other));
const addTo = (digest: Hash, value: Buffer): Hash => digest.update(`${value.length} `).update(value);
/** How many of a stream's timers are pending or have fired, if the backup has `count` messages of it. */
const timersSetIn = ({ messages, timers = 0 }: ListedStream, count: number): number =>
  timers + Math.max(messages - count, 0);
/** A write of this many timers stays below the limit for its size. */
const timersInWrite = 500;

/** Checks the file and the cluster before anything is written. Returns undefined if the backup has no streams. */
export async function planStreams(job: RestoreJob): Promise<StreamsPlan | undefined> {
  const path = streamsPathOf(job.path);
  if (isPipe(job.path) || !existsSync(path)) return undefined;
  const header = await headerOf(path, job);
  if (header === undefined) throw new ExitError('failed', `${path} is not a backup of streams`);
  const saved = new Map<string, Saved>();
  let [digest, count] = [createHash('sha256'), 0];
  for await (const { settings, values, isLast, timers } of piecesIn(path, job)) {
    for (const value of values) addTo(digest, value);
    count += values.length;
    if (!isLast) continue;
    saved.set(settings.stream, { settings, count, digest: digest.digest('base64'), timers });
    [digest, count] = [createHash('sha256'), 0];
  }
  if (Array.isArray(header.groups)) job.warn(wordsOfUnsavedGroups(header.groups));
  if (saved.size === 0) return undefined;
  const calls = new StreamCalls(job);
  const { rows } = await withUpgradeHint(calls.list());
  const existing = new Map(rows.map((row) => [row.stream, row]));
  for (const [name, stream] of saved) {
    // Only its timers have kept such a stream alive. Created with that time, it would expire before they are set.
    const isOverdue = stream.timers.length > 0 && Date.parse(stream.settings.expires_at ?? '') <= Date.now();
    if (!isOverdue || existing.get(name)?.expires_at) continue;
    saved.set(name, { ...stream, settings: { ...stream.settings, expires_at: undefined } });
    job.warn(`${name} is past its expiry time but has timers, so it is restored without that time.\n`);
  }
  for (const row of rows) {
    const { settings } = saved.get(row.stream) ?? {};
    // A stream is closed last, so an earlier run may have left it open.
    if (!settings || !haveSameSettings({ ...row, closed: row.closed || settings.closed }, settings))
      throw notNew(row.stream);
  }
  return { calls, saved, existing, isStale: header.stale === true, beganAt: Date.now() };
}

export async function restoreStreams(plan: StreamsPlan, job: RestoreJob): Promise<Totals> {
  const { signal, warn } = job;
  try {
    await writeStreams(plan, job);
    const totals = await verify(plan, job);
    const expired = plan.saved.size - totals.streams;
    if (expired > 0) warn(`Not restored: ${counted(expired, 'expired stream')}.\n`);
    if (plan.isStale) warn('The streams were saved with --stale: their newest messages may be missing.\n');
    warn(
      'Streams have new offsets, so readers must start again. Forks are now ordinary streams.\n' +
        'Not restored: producers, Stream-Seq, the times of messages, and the order between messages of different streams.\n',
    );
    return totals;
  } catch (error) {
    if (signal.aborted || !(error instanceof LogError)) throw withResumeHint(error, signal);
    throw new ExitError('partly', `${wordsOf(error)}\n${resumeHint}`);
  }
}

/** Whether the stream's time can have run out by now. Only such a stream may be missing after a restore. */
const mayHaveExpired = ({ expires_at, ttl_seconds }: StreamSettings, { beganAt }: StreamsPlan): boolean =>
  Date.now() >= (expires_at ? Date.parse(expires_at) : beganAt + (ttl_seconds ?? Number.POSITIVE_INFINITY) * 1000);

/** Writes several streams at once, and the pieces of each in order. */
async function writeStreams(plan: StreamsPlan, job: RestoreJob): Promise<void> {
  let group: (() => Promise<void>)[] = [];
  const writeGroup = async (): Promise<void> => {
    await Promise.all(group.map((write) => write()));
    group = [];
  };
  let writer: StreamWriter | undefined;
  let count = 0;
  for await (const piece of piecesIn(streamsPathOf(job.path), job)) {
    const current = writer ?? new StreamWriter(piece.settings.stream, plan);
    writer = piece.isLast ? undefined : current;
    group.push(() => current.write(piece));
    if (!piece.isLast || group.length === parallelStreams) await writeGroup();
    if (piece.isLast) count++;
    job.progress.tell(() => `${count} of ${plan.saved.size} streams`);
  }
  await writeGroup();
}

async function* valuesOf(row: ListedStream, calls: StreamCalls): AsyncGenerator<Buffer, undefined> {
  for await (const messages of calls.pages(row)) for (const { value } of messages) yield value;
}

class StreamWriter {
  readonly #settings: StreamSettings;
  readonly #plan: StreamsPlan;
  /** The messages that an earlier run has written, and that have not been compared yet. */
  readonly #written: AsyncGenerator<Buffer, undefined> | undefined;
  /** How many timers an earlier run has set. */
  readonly #timersSet: number;
  /** Undefined until the stream exists. */
  #tail: string | undefined;

  constructor(name: string, plan: StreamsPlan) {
    const row = plan.existing.get(name);
    const saved = plan.saved.get(name);
    if (!saved) throw new ExitError('failed', 'the backup of streams was changed while it was being restored');
    this.#settings = saved.settings;
    this.#timersSet = row ? timersSetIn(row, saved.count) : 0;
    this.#plan = plan;
    this.#written = row && valuesOf(row, plan.calls);
    this.#tail = row?.tail;
  }

  async write({ values, isLast, timers }: StreamPiece): Promise<void> {
    const { stream, closed, expires_at } = this.#settings;
    if (expires_at && !this.#tail && mayHaveExpired(this.#settings, this.#plan)) return;
    try {
      this.#tail ??= await this.#create();
      const missing = await this.#withoutWritten(values);
      if (missing.length > 0) this.#tail = await this.#append(missing, this.#tail);
      if (!isLast) return;
      if (this.#timersSet > timers.length) throw notNew(stream);
      if (timers.length === 0 && (await this.#written?.next())?.value) throw notNew(stream);
      for (let from = this.#timersSet; from < timers.length; from += timersInWrite)
        await this.#plan.calls.changeTimers(stream, timersJson(timers.slice(from, from + timersInWrite)));
      if (closed) await this.#send({ path: pathOf(stream), method: 'POST', headers: { 'Stream-Closed': 'true' } });
    } catch (error) {
      if (!isMissing(error) || !mayHaveExpired(this.#settings, this.#plan)) throw error;
    }
  }

  async #withoutWritten(values: readonly Buffer[]): Promise<readonly Buffer[]> {
    for (const [i, value] of values.entries()) {
      const found = (await this.#written?.next())?.value;
      if (found === undefined) return values.slice(i);
      if (!found.equals(value)) throw notNew(this.#settings.stream);
    }
    return [];
  }

  /** Resolves with the stream's new tail. */
  #send(call: Call): Promise<string> {
    return this.#plan.calls.write(
      call,
      ({ headers }, text) => headers.get('Stream-Next-Offset') ?? objectIn(text).offsets?.[0],
    );
  }

  #create(): Promise<string> {
    const { stream, content_type, keep, ttl_seconds, expires_at } = this.#settings;
    const headers = {
      'Content-Type': content_type,
      'Stream-Keep': `${keep}`,
      ...(ttl_seconds !== undefined && { 'Stream-TTL': `${ttl_seconds}` }),
      ...(expires_at !== undefined && { 'Stream-Expires-At': expires_at }),
    };
    return this.#send({ path: pathOf(stream), method: 'PUT', headers });
  }

  /** A single message is sent as the body itself, because the largest ones do not fit into a write with anything around them. */
  #append(values: readonly Buffer[], expected: string): Promise<string> {
    const { stream, content_type } = this.#settings;
    const post = (
      path: string,
      body: string | Uint8Array<ArrayBuffer>,
      headers: Record<string, string>,
    ): Promise<string> =>
      this.#send({ path, method: 'POST', body, headers: { ...headers, 'Idempotency-Key': randomUUID() } });
    const direct = { 'Content-Type': content_type, 'Stream-Expected-Offset': expected };
    const [first = ''] = values;
    // A JSON stream takes an array for a list of messages.
    const isList = values.length > 1 || (isJson(content_type) && first.toString().startsWith('['));
    if (!isList) return post(pathOf(stream), Buffer.from(first), direct);
    if (isJson(content_type)) return post(pathOf(stream), `[${values.join()}]`, direct);
    const appends = [{ stream, expected, base64: values.map((value) => value.toString('base64')) }];
    return post('/v1/append', JSON.stringify({ appends }), { 'Content-Type': 'application/json' });
  }
}

/** Reads all streams back, and returns what the cluster has. */
async function verify(plan: StreamsPlan, { progress }: RestoreJob): Promise<Totals> {
  const { calls, saved } = plan;
  const differs = (name: string): ExitError =>
    new ExitError(
      'failed',
      `The restored stream ${name} differs from the backup: it was changed meanwhile. Restore into a new cluster that nothing else uses.`,
    );
  const rows = new Map((await calls.list()).rows.map((row) => [row.stream, row]));
  for (const name of rows.keys()) if (!saved.has(name)) throw notNew(name);
  let [streams, messages, allTimers] = [0, 0, 0];
  const check = async ({ settings, count, digest, timers }: Saved): Promise<void> => {
    const row = rows.get(settings.stream);
    const found = row && (await digestOf(row, calls, timers.length > 0 ? count : Number.POSITIVE_INFINITY));
    if (found === undefined && mayHaveExpired(settings, plan)) return;
    if (!row || found !== digest || !haveSameSettings(row, settings)) throw differs(settings.stream);
    if (timers.length > 0 && timersSetIn(row, count) !== timers.length) throw differs(settings.stream);
    streams++;
    allTimers += timers.length;
    messages += count;
    progress.tell(() => `verifying stream ${streams} of ${saved.size}`);
  };
  const all = [...saved.values()];
  for (let at = 0; at < all.length; at += parallelStreams)
    await Promise.all(all.slice(at, at + parallelStreams).map(check));
  return { streams, messages, timers: allTimers || undefined };
}

/** The digest of the first `max` messages, or undefined if the stream no longer exists. */
async function digestOf(row: ListedStream, calls: StreamCalls, max: number): Promise<string | undefined> {
  const digest = createHash('sha256');
  try {
    let count = 0;
    for await (const value of valuesOf(row, calls)) if (count++ < max) addTo(digest, value);
    return digest.digest('base64');
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}
