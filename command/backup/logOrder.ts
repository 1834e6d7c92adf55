/**
 * The second pass of a restore. It writes messages in the order of the old log and with their old times, because the readers of a prefix
 * or of a range of time rely on both. The writes go one after the other, so an interrupted run leaves a beginning of that order.
 *
 * Timers, closing and times to live wait for streamsWrite.ts, so that no stream fires or expires between two of its messages. So do
 * jobs and dead letters, which have their times in their values, and the snapshots that name restored events (replicaSnapshots.ts).
 */
import { offsetText } from '../../database/schema/envelopes.ts';
import { deadLettersOf } from '../../database/schema/groupRows.ts';
import { placeOf } from '../../database/schema/jobNames.ts';
import { maxStreamsInWrite } from '../../database/schema/limits.ts';
import { counted } from '../shared/counted.ts';
import { headerReader, parallelStreams } from '../shared/streamCalls.ts';
import type { RestoreJob } from './jobs.ts';
import { NameSet } from './nameSet.ts';
import { RowFinder } from './rowFinder.ts';
import { haveSameLimits } from './savedFinish.ts';
import { type SortedMessage, SortedMessages } from './sortedMessages.ts';
import { pieceBytes, pieceMessages, piecesIn, type StreamPiece, streamsPathOf } from './streamsFile.ts';
import { hasTimeRunOut, limitsAtOnce, type StreamsPlan, wantedOf } from './streamsPlan.ts';
import { appendJson, maxFinishingBytes, StreamWriter } from './streamWriter.ts';

/** Returns the names of the streams that need nothing more. Without `takesTimes`, the cluster gives the messages new times. */
export async function writeInLogOrder(plan: StreamsPlan, job: RestoreJob, takesTimes: boolean): Promise<NameSet> {
  if (!plan.hasOtherStreams) return new NameSet();
  const sorted = new SortedMessages();
  try {
    const complete = await sortMissing(sorted, plan, job);
    const writer = new OrderedWriter(plan, takesTimes);
    let count = 0;
    for (const message of sorted) {
      await writer.add(message);
      count++;
      job.progress.tell(() => `${count} messages of streams`);
    }
    await writer.flush();
    if (writer.retimed > 0)
      job.warn(
        `Warning: the time of the restore replaces that of ${counted(writer.retimed, 'message')}. To keep its time, a message needs ` +
          'a backup of 0.14.0 or later, log format 11, the right to write all streams, and a size of at most 3 MB.\n',
      );
    return complete;
  } finally {
    sorted.close();
  }
}

/** Whether the append of its first message can create the stream as it was. */
function isCreatedByAppend({ settings, values, finish }: StreamPiece): boolean {
  const hasUsualType = ['application/json', 'application/octet-stream'].includes(settings.content_type);
  const isSmall = values.every(({ length }) => length <= maxFinishingBytes);
  return hasUsualType && isSmall && !settings.expires_at && !settings.truncated && finish?.count !== 0;
}

/** Adds the messages that the cluster lacks, and creates the streams that need it. */
async function sortMissing(sorted: SortedMessages, plan: StreamsPlan, job: RestoreJob): Promise<NameSet> {
  const letterStreams = new Set(plan.header.saved_groups?.map(({ group }) => deadLettersOf(group)));
  const complete = new NameSet();
  const finder = new RowFinder(plan.calls);
  const group: (() => Promise<void>)[] = [];
  const runGroup = () => Promise.all(group.splice(0).map((run) => run()));
  let current: { readonly writer: StreamWriter | undefined; hasMissing: boolean } | undefined;
  for await (const piece of piecesIn(streamsPathOf(job.path), job)) {
    const { values, offsets, times, finish, timers, isLast } = piece;
    const { stream, closed, ttl_seconds } = piece.settings;
    if (placeOf(stream) || letterStreams.has(stream) || plan.snapshots.mustWait(stream) || values.length === 0)
      continue;
    plan.snapshots.countEvents(piece);
    const settings = { ...wantedOf(piece.settings, plan), ttl_seconds: undefined };
    if (hasTimeRunOut(settings, plan)) {
      current = undefined;
      continue;
    }
    if (!current) {
      const row = await finder.find(stream);
      const writer = row || !isCreatedByAppend(piece) ? new StreamWriter(settings, row, plan) : undefined;
      current = { writer, hasMissing: false };
    }
    const state = current;
    const needsNoMore = isLast && timers.length === 0 && !closed && ttl_seconds === undefined;
    const limits = needsNoMore ? limitsAtOnce(piece, plan) : undefined;
    group.push(async () => {
      const { written, tail } = (await state.writer?.prepareFor(piece)) ?? { written: 0, tail: '-1' };
      for (const [i, value] of values.entries().drop(written)) {
        const endsStream = isLast && i === values.length - 1;
        sorted.add(offsets[i] as string, {
          settings,
          time: times?.[i]?.getTime(),
          expected: state.hasMissing ? undefined : tail,
          finish: i < (finish?.count ?? 0) ? (endsStream && limits) || {} : undefined,
          isLast: endsStream,
          value,
        });
        state.hasMissing = true;
      }
      if (needsNoMore && state.hasMissing) complete.add(stream);
    });
    if (isLast) current = undefined;
    if (!isLast || group.length >= parallelStreams) await runGroup();
  }
  await runGroup();
  return complete;
}

/** Consecutive messages of one stream that can share an append. It has the fields of the last one. */
interface Run extends Omit<SortedMessage, 'value'> {
  readonly values: Buffer[];
}

/** Gathers messages into writes. Each write expects the tails that the previous ones have left. */
class OrderedWriter {
  /** The number of messages that have not kept their times. */
  retimed = 0;
  readonly #plan: StreamsPlan;
  readonly #takesTimes: boolean;
  /** Only the streams that have begun and have more messages to come are here. */
  readonly #tails = new Map<string, string>();
  #runs: Run[] = [];
  /** The share of the next write that is taken. */
  #share = 0;

  constructor(plan: StreamsPlan, takesTimes: boolean) {
    this.#plan = plan;
    this.#takesTimes = takesTimes;
  }

  async add({ value, ...message }: SortedMessage): Promise<void> {
    const { settings, expected, finish } = message;
    const { stream } = settings;
    const isLarge = value.length > maxFinishingBytes;
    if (isLarge || !this.#takesTimes || !message.time) this.retimed++;
    if (expected) this.#tails.set(stream, expected);
    const share = value.length / pieceBytes + 1 / pieceMessages;
    if (this.#share + share > 1) await this.flush();
    if (isLarge) {
      const writer = new StreamWriter(settings, undefined, this.#plan);
      this.#tails.set(stream, await writer.appendLarge(value, this.#tails.get(stream) ?? '-1', finish));
      return;
    }
    const time = this.#takesTimes ? (message.time ?? this.#plan.beganAt) : undefined;
    const last = this.#runs.at(-1);
    const continuesLast = last?.settings.stream === stream && last.time === time && !last.finish === !finish;
    // Only appends with times may name a stream twice in one write.
    const isRepeat = !this.#takesTimes && this.#runs.some((run) => run.settings.stream === stream);
    if (!continuesLast && (isRepeat || this.#runs.length === maxStreamsInWrite)) await this.flush();
    const values = (continuesLast && this.#runs.pop()?.values) || [];
    values.push(value);
    this.#runs.push({ ...message, time, values });
    this.#share += share;
  }

  async flush(): Promise<void> {
    const runs = this.#runs.filter(({ settings }) => !hasTimeRunOut(settings, this.#plan));
    this.#runs = [];
    this.#share = 0;
    if (runs.length === 0) return;
    const named = new Set<string>();
    const appends = runs.map(({ settings: { stream, content_type, keep, tenant, priority, cost }, finish, values }) => {
      const opening = !named.has(stream) && { expected: this.#tails.get(stream), keep, tenant, priority, cost };
      named.add(stream);
      return appendJson({ stream, ...opening, finish: finish && {} }, content_type, values, [], this.#plan.format);
    });
    const tails = await (this.#takesTimes ? this.#appendWithTimes(runs, appends) : this.#plan.calls.appendAll(appends));
    const limits: string[] = [];
    for (const [i, { settings, isLast, finish }] of runs.entries()) {
      const { stream } = settings;
      if (isLast) this.#tails.delete(stream);
      else this.#tails.set(stream, tails[i] as string);
      if (!haveSameLimits(finish, {})) limits.push(JSON.stringify({ stream, expected: tails[i], finish }));
    }
    // The time to keep a stream counts from its last write. With a message's old time, it could end too early.
    if (limits.length > 0) await this.#plan.calls.appendAll(limits);
  }

  /** Resolves with the new tails. Each append takes one offset, and so does each of its messages. */
  async #appendWithTimes(runs: readonly Run[], appends: readonly string[]): Promise<string[]> {
    const encoded = `{"appends":[${runs.map(({ time }, i) => `{"time":${time},"append":${appends[i]}}`)}]}`;
    const last = await this.#plan.calls.call('POST /v1/restore', {
      encoded,
      isKeyed: true,
      read: headerReader('Lamport-Time'),
    });
    let offset = Number(last) - runs.reduce((sum, { values }) => sum + 1 + values.length, 0);
    return runs.map(({ values }) => {
      offset += 1 + values.length;
      return offsetText(offset);
    });
  }
}
