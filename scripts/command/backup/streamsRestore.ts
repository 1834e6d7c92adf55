/**
 * The part of `restore` that reads `FILE.streams`.
 *
 * What a stream already has is compared instead of written, and every append expects the tail that the previous one left. So
 * an interrupted restore can be run again. It succeeds only after it has read all streams back and found them equal to the file.
 *
 * Small, ordinary streams are created up to 100 in a write, each with all its messages and timers.
 *
 * The timers of any other stream are set right after its messages, because they keep it from expiring. They are set in the order of the file, so
 * its pending timers and its extra messages together tell how many an earlier run has set. A schedule stays pending when it fires,
 * so its messages, which have `due`, are left out of that count.
 *
 * The file is read three times, to check, write and verify. Only a hash of each name stays in memory.
 *
 * Consumer groups are paused meanwhile (groupsRestore.ts). Their positions are set as the streams are read back, which shows the new offsets.
 */
import { createHash, type Hash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { maxStreamsInWrite } from '../../../actors/protocol/streams/limits.ts';
import { hasRouting } from '../../../actors/protocol/streams/rows.ts';
import { scheduleLimits } from '../../../actors/protocol/streams/schedules.ts';
import { objectIn } from '../../../client/connection/failure.ts';
import type { Call } from '../../../client/connection/nodes.ts';
import { type ListedStream, LogError } from '../../../client/node.ts';
import { pathOf } from '../../../client/streams/calls.ts';
import { offsetText } from '../../../http/request/offsets.ts';
import { isJson } from '../../../http/streams/values.ts';
import { resumeHint, withResumeHint, wordsOf } from '../shared/clientCommand.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import { isPipe } from '../shared/inputs.ts';
import {
  hasCode,
  isMissing,
  isSchedule,
  offsetsPerRequest,
  parallelStreams,
  type RawMessage,
  type SavedTimer,
  StreamCalls,
  type StreamSettings,
  withUpgradeHint,
} from '../shared/streamCalls.ts';
import { GroupsRestore, type Placement } from './groupsRestore.ts';
import type { RestoreJob } from './jobs.ts';
import { NameSet } from './nameSet.ts';
import type { SavedPosition } from './savedGroups.ts';
import {
  headerOf,
  jsonLine,
  pieceBytes,
  pieceMessages,
  piecesIn,
  type StreamPiece,
  settingsOf,
  streamsPathOf,
  type Totals,
  timersJson,
  unsavedGroupsIn,
  wordsOfUnsavedGroups,
} from './streamsFile.ts';

export interface StreamsPlan {
  readonly calls: StreamCalls;
  readonly names: NameSet;
  readonly groups: GroupsRestore;
  /** The streams that are restored without their expiry time. */
  readonly overdue: ReadonlySet<string>;
  readonly isStale: boolean;
  readonly beganAt: number;
}

const notNew = (name: string): ExitError =>
  new ExitError('failed', `the stream ${name} in the cluster does not come from this backup: the cluster is not new`);
const haveSameSettings = (one: StreamSettings, other: StreamSettings): boolean =>
  jsonLine(settingsOf(one)) === jsonLine(settingsOf(other));
const addTo = (digest: Hash, value: Buffer): Hash => digest.update(`${value.length} `).update(value);
/** How many of a stream's timers are pending or have fired, if `count` of its messages are from the backup or from schedules. */
const timersSetIn = ({ messages, timers = 0 }: ListedStream, count: number): number =>
  timers + Math.max(messages - count, 0);
/** Whether a schedule has appended this message, early enough for the row to count it. */
const isRunIn = ({ tail }: ListedStream, { offset, due }: RawMessage): boolean => due !== undefined && offset <= tail;
const cronsIn = (timers: readonly SavedTimer[]): number => timers.filter(({ cron }) => cron !== undefined).length;
/** A write of this many timers stays below the limit for its size. */
const timersInWrite = 500;
/** The restore verifies this many streams at a time, and may hold those of at most `smallBytes` in memory meanwhile. */
const verifiedAtOnce = 10_000;
const smallBytes = 4096;
/** This message is written and truncated at once, so that readers of a truncated stream still learn that its beginning is gone. */
const placeholder = Buffer.from('0');

/** Looks up the streams of the cluster. Names in ascending order, as a backup has them, need one request for each page. */
class RowFinder {
  readonly #calls: StreamCalls;
  #rows = new Map<string, ListedStream>();
  /** The page has the names after `#after`, up to `#last`. An empty one has no last name, and shows that no stream follows. */
  #after: string | undefined;
  #last: string | undefined;

  constructor(calls: StreamCalls) {
    this.#calls = calls;
  }

  async find(name: string): Promise<ListedStream | undefined> {
    if (this.#after === undefined || name <= this.#after) await this.#load([...name].slice(0, -1).join(''));
    while (this.#last !== undefined && name > this.#last) await this.#load(this.#last);
    return this.#rows.get(name);
  }
  async #load(after: string): Promise<void> {
    const rows = await withUpgradeHint(this.#calls.listPage({ after }));
    [this.#rows, this.#after, this.#last] = [new Map(rows.map((row) => [row.stream, row])), after, rows.at(-1)?.stream];
  }
}

/** Checks the file and the cluster before anything is written. Returns undefined if the backup has neither streams nor groups. */
export async function planStreams(job: RestoreJob): Promise<StreamsPlan | undefined> {
  const path = streamsPathOf(job.path);
  if (isPipe(job.path) || !existsSync(path)) return undefined;
  const header = await headerOf(path, job);
  if (header === undefined) throw new ExitError('failed', `${path} is not a backup of streams`);
  const [calls, names, overdue] = [new StreamCalls(job), new NameSet(), new Set<string>()];
  const groups = new GroupsRestore(header.saved_groups ?? [], calls, job);
  const plan = { calls, names, groups, overdue, isStale: header.stale === true };
  const finder = new RowFinder(calls);
  let needsFormat7 = false;
  for await (const piece of piecesIn(path, job, names)) {
    const { settings, isLast, timers, positions } = piece;
    groups.learn(piece);
    if (!isLast) continue;
    needsFormat7 ||= hasRouting(settings) || timers.some(isSchedule);
    const { stream, expires_at } = settings;
    const row = await finder.find(stream);
    // Only its timers or a pause have kept such a stream alive. Created with that time, it would expire before they are set.
    const isPinned = timers.length > 0 || positions.some(({ paused }) => paused);
    if (isPinned && Date.parse(expires_at ?? '') <= Date.now() && !row?.expires_at) {
      overdue.add(stream);
      job.warn(`${stream} is past its expiry time but has timers or is paused, so it is restored without that time.\n`);
    }
    if (row && !haveSameSettings(completed(row, settings), wantedOf(settings, plan))) throw notNew(stream);
    job.progress.tell(() => `checking stream ${names.size}`);
  }
  for (const stream of groups.notes.streams) names.add(stream);
  const unsaved = unsavedGroupsIn(header);
  if (unsaved.length > 0) job.warn(wordsOfUnsavedGroups(unsaved));
  if (names.size === 0 && groups.count === 0) return undefined;
  await checkNothingElse(plan);
  await groups.check();
  if (needsFormat7) await withUpgradeHint(calls.requireFormat7(), 'schedules, tenants and priorities');
  return { ...plan, beganAt: Date.now() };
}

/** Adds the settings that a stream gets after its creation, because an earlier run may have stopped before that. */
const completed = (row: ListedStream, { closed, truncated, tenant, priority }: StreamSettings): StreamSettings => ({
  ...row,
  closed: row.closed || closed,
  truncated,
  tenant: row.tenant ?? tenant,
  priority: row.priority ?? priority,
});

const piecesToRestore = ({ groups }: StreamsPlan, job: RestoreJob): AsyncGenerator<StreamPiece> =>
  groups.notes.addTo(piecesIn(streamsPathOf(job.path), job));

const wantedOf = (settings: StreamSettings, { overdue }: Pick<StreamsPlan, 'overdue'>): StreamSettings =>
  overdue.has(settings.stream) ? { ...settings, expires_at: undefined } : settings;

async function checkNothingElse({ calls, names }: Pick<StreamsPlan, 'calls' | 'names'>): Promise<void> {
  for await (const rows of calls.list()) for (const { stream } of rows) if (!names.has(stream)) throw notNew(stream);
}

export async function restoreStreams(plan: StreamsPlan, job: RestoreJob): Promise<Totals> {
  const { signal, warn } = job;
  const { groups } = plan;
  try {
    await groups.createPaused();
    if (!groups.isInUse) await writeStreams(plan, job);
    const totals = await verifyAndPlace(plan, job);
    await groups.finish();
    const expired = plan.names.size - totals.streams;
    if (expired > 0) warn(`Not restored: ${counted(expired, 'expired stream')}.\n`);
    if (plan.isStale) warn('The streams were saved with --stale: their newest messages may be missing.\n');
    warn(
      'Streams have new offsets, so readers must start again. Forks are now ordinary streams.\n' +
        'Not restored: producers, Stream-Seq, the times of messages, and the order between messages of different streams.\n',
    );
    return { ...totals, groups: groups.count || undefined };
  } catch (error) {
    if (signal.aborted || !(error instanceof LogError)) throw withResumeHint(error, signal);
    throw new ExitError('partly', `${wordsOf(error)}\n${resumeHint}`);
  }
}

/** Whether the stream's time can have run out by now. Only such a stream may be missing after a restore. */
const mayHaveExpired = ({ expires_at, ttl_seconds }: StreamSettings, { beganAt }: StreamsPlan): boolean =>
  Date.now() >= (expires_at ? Date.parse(expires_at) : beganAt + (ttl_seconds ?? Number.POSITIVE_INFINITY) * 1000);

/** Makes several writes at once, and those of each stream in order. */
async function writeStreams(plan: StreamsPlan, job: RestoreJob): Promise<void> {
  const group: (() => Promise<void>)[] = [];
  const writeGroup = () => Promise.all(group.splice(0).map((write) => write()));
  const finder = new RowFinder(plan.calls);
  let writer: StreamWriter | undefined;
  let [batch, room, count] = [[] as StreamPiece[], 0, 0];
  for await (const piece of piecesToRestore(plan, job)) {
    if (!plan.names.has(piece.settings.stream))
      throw new ExitError('failed', 'the backup of streams was changed while it was being restored');
    const row = writer ? undefined : await finder.find(piece.settings.stream);
    const share = writer || row ? Number.POSITIVE_INFINITY : shareOfWrite(piece);
    if (share > 1) {
      const current = writer ?? new StreamWriter(piece.settings, row, plan);
      writer = piece.isLast ? undefined : current;
      group.push(() => current.write(piece));
    } else if (share <= room && batch.length < maxStreamsInWrite) {
      batch.push(piece);
      room -= share;
    } else {
      const pieces = [piece];
      [batch, room] = [pieces, 1 - share];
      group.push(() => createAll(pieces, plan));
    }
    // The newest batch may still have room, so it waits for the next group.
    if (!piece.isLast || group.length > parallelStreams) {
      const open = share <= 1 ? group.splice(-1) : [];
      await writeGroup();
      group.push(...open);
      if (share > 1) room = 0;
    }
    if (piece.isLast) count++;
    job.progress.tell(() => `${count} of ${plan.names.size} streams`);
  }
  await writeGroup();
}

/** How much of one write a new stream takes, or infinity if `/v1/append` cannot create it as it was. */
function shareOfWrite({ settings, values, timers, isLast }: StreamPiece): number {
  const { content_type, closed, expires_at, truncated } = settings;
  const hasUsualType =
    content_type === 'application/json' || (content_type === 'application/octet-stream' && timers.length === 0);
  if (!isLast || !hasUsualType || closed || expires_at || truncated || values.length + timers.length === 0)
    return Number.POSITIVE_INFINITY;
  const bytes = values.reduce((sum, { length }) => sum + length, timersJson(timers).length);
  const timersShare = timers.length / timersInWrite + cronsIn(timers) / scheduleLimits.cronsInWrite;
  return bytes / pieceBytes + values.length / pieceMessages + timersShare;
}

async function createAll(pieces: readonly StreamPiece[], plan: StreamsPlan): Promise<void> {
  const appends = pieces.map(({ settings, values, timers }) => {
    const { stream, content_type, keep, ttl_seconds, tenant, priority } = settings;
    const fields = JSON.stringify({ stream, expected: '-1', keep, ttl_seconds, tenant, priority }).slice(0, -1);
    if (!isJson(content_type)) return `${fields},"base64":${JSON.stringify(base64Of(values))}}`;
    return `${fields},"values":[${values}]${timers.length > 0 ? `,"timers":${timersJson(timers)}` : ''}}`;
  });
  try {
    await plan.calls.appendAll(appends);
  } catch (error) {
    // Before log format 6, only a PUT can give a stream a time to live.
    if (!hasCode(error, 'PARAMETER_INVALID', 'FORMAT_TOO_OLD')) throw error;
    for (const piece of pieces) await new StreamWriter(piece.settings, undefined, plan).write(piece);
  }
}

const base64Of = (values: readonly Buffer[]): string[] => values.map((value) => value.toString('base64'));

async function* messagesOf(row: ListedStream, calls: StreamCalls): AsyncGenerator<RawMessage, undefined> {
  for await (const messages of calls.pages(row)) yield* messages;
}

class StreamWriter {
  readonly #settings: StreamSettings;
  readonly #plan: StreamsPlan;
  /** The messages that an earlier run has written, and that have not been compared yet. */
  readonly #written: AsyncGenerator<RawMessage, undefined> | undefined;
  /** The stream as an earlier run has left it. */
  readonly #row: ListedStream | undefined;
  /** Undefined until the first piece is written. */
  #tail: string | undefined;
  #count = 0;

  constructor(settings: StreamSettings, row: ListedStream | undefined, plan: StreamsPlan) {
    this.#settings = wantedOf(settings, plan);
    this.#plan = plan;
    this.#written = row && messagesOf(row, plan.calls);
    this.#row = row;
  }

  async write({ values, isLast, timers }: StreamPiece): Promise<void> {
    const [{ stream, closed, expires_at }, row] = [this.#settings, this.#row];
    if (expires_at && !row && !this.#tail && mayHaveExpired(this.#settings, this.#plan)) return;
    this.#count += values.length;
    try {
      this.#tail ??= await this.#prepare();
      const missing = await this.#withoutWritten(values);
      if (missing.length > 0) this.#tail = await this.#append(missing, this.#tail);
      if (!isLast) return;
      const timersSet =
        row && !this.#needsTruncation ? timersSetIn(row, this.#count + (await this.#runsOf(timers, row))) : 0;
      if (timersSet > timers.length) throw notNew(stream);
      if (timers.length === 0 && (await this.#written?.next())?.value) throw notNew(stream);
      const step = cronsIn(timers) > 0 ? scheduleLimits.cronsInWrite : timersInWrite;
      for (let from = timersSet; from < timers.length; from += step)
        await this.#plan.calls.changeTimers(stream, timersJson(timers.slice(from, from + step)));
      if (closed) await this.#send({ path: pathOf(stream), method: 'POST', headers: { 'Stream-Closed': 'true' } });
    } catch (error) {
      if (!isMissing(error) || !mayHaveExpired(this.#settings, this.#plan)) throw error;
    }
  }

  /** Does what is left to do before the first message. Resolves with the stream's tail. */
  async #prepare(): Promise<string> {
    const { stream, tenant, priority } = this.#settings;
    const tail = this.#row?.tail ?? (await this.#create());
    if (tenant !== this.#row?.tenant || priority !== this.#row?.priority)
      await this.#plan.calls.send('PATCH', pathOf(stream), { tenant, priority });
    return this.#truncatedIfWanted(tail);
  }

  /** Counts the messages that these timers' schedules have appended since an earlier run set them. */
  async #runsOf(timers: readonly SavedTimer[], row: ListedStream): Promise<number> {
    if (!timers.some(isSchedule)) return 0;
    let runs = 0;
    for await (const message of this.#written ?? []) if (isRunIn(row, message)) runs++;
    return runs;
  }

  get #needsTruncation(): boolean {
    return this.#settings.truncated === true && !this.#row?.truncated_to;
  }
  /** Resolves with the stream's new tail. */
  async #truncatedIfWanted(tail: string): Promise<string> {
    if (!this.#needsTruncation) return tail;
    const { stream } = this.#settings;
    const missing = await this.#withoutWritten([placeholder]);
    if ((await this.#written?.next())?.value) throw notNew(stream);
    const newTail = missing.length > 0 ? await this.#append(missing, tail) : tail;
    await withUpgradeHint(this.#plan.calls.truncate(stream, 'now'), 'truncation');
    return newTail;
  }

  async #withoutWritten(values: readonly Buffer[]): Promise<readonly Buffer[]> {
    for (const [i, value] of values.entries()) {
      const found = (await this.#written?.next())?.value;
      if (found === undefined) return values.slice(i);
      if (!found.value.equals(value)) throw notNew(this.#settings.stream);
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
    const appends = [{ stream, expected, base64: base64Of(values) }];
    return post('/v1/append', JSON.stringify({ appends }), { 'Content-Type': 'application/json' });
  }
}

/** What the backup has of a stream, and its row in the cluster. */
interface Expected {
  readonly settings: StreamSettings;
  readonly timers: number;
  readonly count: number;
  readonly digest: string;
  readonly positions: readonly SavedPosition[];
  readonly row: ListedStream | undefined;
}

/** Reads the small ones of these streams in one scan, if they lie close together in the log, as a restore leaves them. */
async function scanSmall(rows: readonly ListedStream[], calls: StreamCalls): Promise<Map<string, RawMessage[]>> {
  const small = new Map(
    rows.filter((row) => row.bytes <= smallBytes && !row.forked_from).map((row) => [row.stream, row]),
  );
  const found = new Map([...small.keys()].map((name) => [name, [] as RawMessage[]]));
  const start = Math.min(...[...small.values()].map(({ id }) => id));
  const end = Math.max(...[...small.values()].map(({ tail }) => Number.parseInt(tail, 10)));
  if (small.size <= parallelStreams || end - start > small.size * offsetsPerRequest) return found;
  for await (const { messages, next } of calls.scan(offsetText(start))) {
    for (const { stream, ...message } of messages)
      if (message.offset <= (small.get(stream)?.tail ?? '')) found.get(stream)?.push(message);
    if (next >= offsetText(end)) break;
  }
  return found;
}

/** Reads all streams back, sets the positions of groups in those that are right, and returns what the cluster has. */
async function verifyAndPlace(plan: StreamsPlan, job: RestoreJob): Promise<Totals> {
  const { calls, names } = plan;
  const differs = (name: string): ExitError =>
    new ExitError(
      'failed',
      `The restored stream ${name} differs from the backup: it was changed meanwhile. Restore into a new cluster that nothing else uses.`,
    );
  await checkNothingElse(plan);
  let [streams, messages, allTimers] = [0, 0, 0];
  const placements: Placement[] = [];
  const check = async (expected: Expected, scanned: Map<string, RawMessage[]>): Promise<void> => {
    const { settings, timers, count, digest, positions, row } = expected;
    const all = scanned.get(settings.stream);
    const found = row && (await readBack(all?.length === row.messages ? all : messagesOf(row, calls), expected));
    if (found === undefined && mayHaveExpired(settings, plan)) return;
    if (!row || found?.digest !== digest || !haveSameSettings(row, settings)) throw differs(settings.stream);
    if (timers > 0 && timersSetIn(row, count + found.runs) !== timers) throw differs(settings.stream);
    for (const position of positions) {
      const offset = found.offsets.get(position.acknowledged) ?? row.truncated_to ?? offsetText(row.id);
      placements.push({ stream: row.stream, offset, position, mayHaveExpired: () => mayHaveExpired(settings, plan) });
    }
    streams++;
    allTimers += timers;
    messages += count;
    job.progress.tell(() => `verifying stream ${streams} of ${names.size}`);
  };
  const finder = new RowFinder(calls);
  const group: Expected[] = [];
  const checkGroup = async (): Promise<void> => {
    const scanned = await scanSmall(
      group.flatMap(({ row }) => row ?? []),
      calls,
    );
    while (group.length > 0) await Promise.all(group.splice(0, parallelStreams).map((each) => check(each, scanned)));
    await plan.groups.place(placements.splice(0));
  };
  let [digest, count] = [createHash('sha256'), 0];
  for await (const piece of piecesToRestore(plan, job)) {
    for (const value of piece.values) addTo(digest, value);
    count += piece.values.length;
    if (!piece.isLast) continue;
    const [settings, row] = [wantedOf(piece.settings, plan), await finder.find(piece.settings.stream)];
    const { timers, positions } = piece;
    group.push({ settings, timers: timers.length, count, digest: digest.digest('base64'), positions, row });
    [digest, count] = [createHash('sha256'), 0];
    if (group.length === verifiedAtOnce) await checkGroup();
  }
  await checkGroup();
  return { streams, messages, timers: allTimers || undefined };
}

interface ReadBack {
  /** It leaves out the messages of timers that have fired since the restore set them. */
  readonly digest: string;
  /** The offsets of the messages at which groups stand, by the number of messages up to there. */
  readonly offsets: ReadonlyMap<number, string>;
  /** The number of messages that schedules have appended. */
  readonly runs: number;
}

/** Returns undefined if the stream no longer exists. */
async function readBack(
  messages: AsyncIterable<RawMessage> | RawMessage[],
  expected: Expected,
): Promise<ReadBack | undefined> {
  const max = expected.timers > 0 ? expected.count : Number.POSITIVE_INFINITY;
  const digest = createHash('sha256');
  const offsets = new Map<number, string>();
  try {
    let count = 0;
    let runs = 0;
    for await (const message of messages) {
      const { offset, value } = message;
      if (expected.row && isRunIn(expected.row, message)) runs++;
      if (count++ < max) addTo(digest, value);
      if (expected.positions.some(({ acknowledged }) => acknowledged === count)) offsets.set(count, offset);
    }
    return { digest: digest.digest('base64'), offsets, runs };
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}
