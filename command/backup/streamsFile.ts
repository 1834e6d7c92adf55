/**
 * The format of `FILE.streams`, the part of a backup that holds named streams and consumer groups. Each line is a JSON object:
 *
 *   {"log_id":"…","up_to":"<offset>"}                                           the header
 *   {"stream":"chat/7","content_type":"application/json","keep":false,"closed":false}
 *   {"offset":"<offset>","time":"…","value":{"text":"hello"}}                   a message of the stream above
 *   {"timer":"idle","at":"2030-01-31T09:00:00.000Z","value":"bye"}              its timers, the next to fire first
 *   {"schedule":"poll","at":"2030-01-31T09:05:00.000Z","every_ms":60000,"value":1}
 *   {"streams":1,"messages":1}                                                  the trailer, which shows that no line is lost
 *
 * A message keeps its exact bytes. `base64` replaces `value` if they are not JSON, or contain a line break. A stream
 * whose oldest messages were truncated or trimmed has `"truncated":true`. savedGroups.ts describes what groups add to the header and to streams,
 * and savedFinish.ts what a finish adds. In a job queue, only the first message of a job's record has its `time` (addedTimes.ts).
 * Before 0.14.0, no other message had one.
 */

import type { ListedGroup, ListedPosition } from '../../api/groupStatus.ts';
import { routingOf } from '../../api/mapping/routing.ts';
import { timersIn } from '../../api/mapping/timerFields.ts';
import type { ListedStream } from '../../client/node.ts';
import { objectIn } from '../../client/raw.ts';
import { isJson, timeText } from '../../database/schema/envelopes.ts';
import { placeOf } from '../../database/schema/jobNames.ts';
import { nameError } from '../../database/schema/limits.ts';
import { formatOfConflicts, newestFormat } from '../../protocol/formats/logFormats.ts';
import { counted } from '../shared/counted.ts';
import { linesOf, type Reading } from '../shared/inputs.ts';
import { InputFault, type Line } from '../shared/lines.ts';
import { storedIn } from '../shared/storedLines.ts';
import {
  isSchedule,
  jsonWithValue,
  type RawMessage,
  type SavedTimer,
  type StreamSettings,
  type Timing,
} from '../shared/streamCalls.ts';
import { repairExpiry } from './migration/oldExpiry.ts';
import { repairSchedule } from './migration/oldSchedules.ts';
import type { NameSet } from './nameSet.ts';
import { finishError, type ListedFinish, type SavedFinish, savedFinishOf } from './savedFinish.ts';
import { areGroups, arePositions, type SavedPosition, savedPositionOf } from './savedGroups.ts';

export const streamsPathOf = (path: string): string => `${path}.streams`;

export interface Header {
  readonly log_id: string | null;
  readonly up_to: string;
  /** When the backup was made. Old backups lack it. */
  readonly time?: string;
  /** The first file as the same run left it (pairing.ts). Old backups lack it. */
  readonly plain?: { readonly fingerprint: string; readonly last_id: number } | undefined;
  /** The `next_id` of the log's most recent rescue. */
  readonly rescue?: number | undefined;
  /** No majority confirmed `up_to`. */
  readonly stale?: true;
  /** The names of the log's consumer groups. */
  readonly groups?: readonly string[];
  /** Missing if the log has no groups, or the backup has only their names (migration/oldHeaders.ts). */
  readonly saved_groups?: readonly ListedGroup[] | undefined;
}
interface StreamLine extends StreamSettings, ListedFinish {
  readonly positions?: readonly ListedPosition[] | undefined;
}
export interface Totals {
  readonly streams: number;
  readonly messages: number;
  readonly timers?: number | undefined;
  /** The trailer leaves this out, because the groups are all in one line. */
  readonly groups?: number | undefined;
}

export const wordsOfTotals = ({ streams, messages, timers, groups }: Totals): string =>
  (groups ? `${counted(groups, 'group')} and ` : '') +
  `${counted(streams, 'stream')} with ${counted(messages, 'message')}${timers ? ` and ${counted(timers, 'timer')}` : ''}`;

export const jsonLine = (fields: Header | StreamLine | Totals): string => `${JSON.stringify(fields)}\n`;

/** Leaves out the fields of a listing that a restore does not keep. */
export function settingsOf(row: StreamSettings & Pick<ListedStream, 'truncated_to'>): StreamSettings {
  const { stream, content_type, keep, closed, ttl_seconds, tenant, priority, cost } = row;
  const expires_at = row.expires_at && repairExpiry(row.expires_at);
  const truncated = row.truncated || row.truncated_to ? true : undefined;
  return { stream, content_type, keep, closed, ttl_seconds, expires_at, truncated, tenant, priority, cost };
}

export function messageLines(
  { stream, content_type }: StreamSettings,
  messages: readonly RawMessage[],
  areFirst: boolean,
): string {
  const hasJson = isJson(content_type);
  const contentOf = (value: Buffer): string =>
    hasJson && !value.includes('\n') && !value.includes('\r')
      ? `"value":${value}`
      : `"base64":"${value.toString('base64')}"`;
  const place = placeOf(stream);
  const beginsRecord = areFirst && hasJson && !place?.folder;
  const lineOf = ({ offset, time, value }: RawMessage, index: number): string => {
    const hasTime = time && (!place || (beginsRecord && index === 0));
    return `{"offset":"${offset}",${hasTime ? `"time":"${timeText(time.getTime())}",` : ''}${contentOf(value)}}\n`;
  };
  return messages.map(lineOf).join('');
}

const timingOf = ({ at, cron, time_zone, every_ms }: Timing): Timing => ({ at, cron, time_zone, every_ms });

function timerLine(saved: SavedTimer): string {
  const name = isSchedule(saved) ? { schedule: saved.timer } : { timer: saved.timer };
  return `${jsonWithValue({ ...name, ...timingOf(saved) }, saved.value)}\n`;
}
export const timerLines = (timers: readonly SavedTimer[]): string => timers.map(timerLine).join('');

/** The `timers` of an append to a log in this format. Any schedule may have become overdue since the backup. */
export function timersJson(timers: readonly SavedTimer[], format = newestFormat): string {
  const members = timers.map((saved) => {
    const overdue = (saved.cron !== undefined && format >= formatOfConflicts) || undefined;
    const fields = { ...timingOf(saved), overdue };
    return `${JSON.stringify(saved.timer)}:${jsonWithValue(fields, saved.value)}`;
  });
  return `{${members}}`;
}

/** Returns undefined if the file does not begin like a backup of streams. */
export async function headerOf(path: string, reading: Reading): Promise<Header | undefined> {
  for await (const [line] of linesOf(path, reading)) {
    if (line === undefined) continue;
    const header: Partial<Header> = objectIn(line.text);
    if (typeof header.up_to !== 'string') return undefined;
    if (areGroups(header.saved_groups ?? [])) return header as Header;
    throw new InputFault(path, line.number, 'the consumer groups in this line are damaged');
  }
  return undefined;
}

/** Messages of one stream that fit into one write. Every stream has at least one piece, which may be empty. */
export interface StreamPiece {
  readonly settings: StreamSettings;
  readonly values: readonly Buffer[];
  /** The offsets that the values had in the old log. */
  readonly offsets: readonly string[];
  /** Their times, where the backup has them. */
  readonly times?: readonly (Date | undefined)[];
  readonly finish?: SavedFinish | undefined;
  readonly isLast: boolean;
  /** The last piece has the stream's timers, and the positions of groups in it. */
  readonly timers: readonly SavedTimer[];
  readonly positions: readonly SavedPosition[];
}

/** These keep a write below a node's limits for messages, bytes and JSON values. A larger message is a piece of its own. */
export const pieceMessages = 5_000;
export const pieceBytes = 512 * 1024;

/** Reads and checks the file. Throws an `InputFault` if it is damaged, which may only show at its end. It fills `names`. */
export async function* piecesIn(path: string, reading: Reading, names?: NameSet): AsyncGenerator<StreamPiece> {
  const parser = new StreamsParser(path, names);
  let stream: StreamLine | undefined;
  let count = 0;
  let values: Buffer[] = [];
  let offsets: string[] = [];
  let timers: SavedTimer[] = [];
  let times: (Date | undefined)[] = [];
  let bytes = 0;
  let firstOffset: string | undefined;
  /** Only the offsets of the last piece are at hand, so a stream that lags by more than that goes by its first message. */
  function savedPosition(position: ListedPosition): SavedPosition {
    const saved = savedPositionOf(position, count);
    if (saved.acknowledged === count) return saved;
    return { ...saved, ready_since: position.ready_since ?? offsets.at(saved.acknowledged - count) ?? firstOffset };
  }
  function* endPiece(isLast: boolean): Generator<StreamPiece> {
    const positions = (isLast && stream?.positions?.map(savedPosition)) || [];
    const finish = stream && savedFinishOf(stream, offsets, count === values.length);
    if (stream)
      yield {
        settings: settingsOf(stream),
        values,
        offsets,
        times,
        finish,
        isLast,
        timers: isLast ? timers : [],
        positions,
      };
    if (isLast) timers = [];
    values = [];
    offsets = [];
    times = [];
    bytes = 0;
  }
  for await (const lines of linesOf(path, reading)) {
    for (const entry of lines.flatMap((line) => parser.parse(line) ?? [])) {
      if ('stream' in entry) {
        yield* endPiece(true);
        stream = entry;
        count = 0;
        continue;
      }
      if ('timer' in entry) {
        timers.push(entry);
        continue;
      }
      const { offset, value } = entry;
      if (values.length === pieceMessages || (bytes > 0 && bytes + value.length > pieceBytes)) yield* endPiece(false);
      if (count === 0) firstOffset = offset;
      times.push(entry.time);
      values.push(value);
      offsets.push(offset);
      count++;
      bytes += value.length;
    }
  }
  parser.end();
  yield* endPiece(true);
}

class StreamsParser {
  readonly #path: string;
  readonly #names: NameSet | undefined;
  #groups: ReadonlySet<string> = new Set();
  #streams = 0;
  #lineNumber = 0;
  #messages = 0;
  #timers = 0;
  #lastOffset = '';
  #isComplete = false;

  constructor(path: string, names: NameSet | undefined) {
    this.#path = path;
    this.#names = names;
  }

  /** Returns undefined for the header, the trailer and a blank line. */
  parse({ number, text }: Line): StreamLine | RawMessage | SavedTimer | undefined {
    this.#lineNumber = number;
    if (number === 1) this.#groups = new Set((objectIn(text) as Header).saved_groups?.map(({ group }) => group));
    if (number === 1 || text.trim() === '') return undefined;
    if (this.#isComplete) throw this.#fault('nothing may follow the line with the totals');
    const fields: Partial<StreamLine & Totals & SavedTimer & { offset: unknown; time: unknown; schedule: unknown }> =
      objectIn(text);
    if (isSettings(fields)) {
      if (this.#names?.add(fields.stream) === false) throw this.#fault('this stream is in the file twice');
      if (!arePositions(fields.positions ?? [], this.#groups))
        throw this.#fault('the positions of groups in this line are damaged');
      const routing = routingOf(fields.tenant, fields.priority, fields.cost);
      if (typeof routing === 'string') throw this.#fault(routing);
      const wrongFinish = finishError(fields);
      if (wrongFinish) throw this.#fault(wrongFinish);
      this.#streams++;
      this.#lastOffset = '';
      return fields;
    }
    if (fields.streams !== undefined) {
      const found = { streams: this.#streams, messages: this.#messages, timers: this.#timers };
      if (
        fields.streams !== found.streams ||
        fields.messages !== found.messages ||
        (fields.timers ?? 0) !== found.timers
      )
        throw this.#fault(`the totals do not match the file, which has ${wordsOfTotals(found)}`);
      this.#isComplete = true;
      return undefined;
    }
    const { offset, at } = fields;
    const timer = isSchedule(fields) ? fields.schedule : fields.timer;
    if (typeof timer === 'string' && typeof at === 'string' && this.#streams > 0) {
      const saved = { ...repairSchedule(timingOf(fields)), timer, at, value: `${storedIn(text.trim()) ?? ''}` };
      const checked = saved.value ? timersIn(timersJson([saved])) : 'a timer needs a value';
      if (typeof checked === 'string') throw this.#fault(checked);
      this.#timers++;
      return saved;
    }
    const value = this.#streams > 0 && typeof offset === 'string' ? storedIn(text.trim()) : undefined;
    if (typeof offset !== 'string' || !value?.length)
      throw this.#fault('this is neither a stream nor a message of one');
    if (offset <= this.#lastOffset) throw this.#fault('the messages of a stream must be in order');
    const time = fields.time === undefined ? undefined : new Date(`${fields.time}`);
    if (Number.isNaN(time?.getTime())) throw this.#fault('the time of this message is damaged');
    this.#messages++;
    this.#lastOffset = offset;
    return { offset, time, value: Buffer.from(value) };
  }

  end(): void {
    if (!this.#isComplete) throw this.#fault('the file is cut off: its last line must have the totals');
  }

  #fault(why: string): InputFault {
    return new InputFault(this.#path, this.#lineNumber, why);
  }
}

const isSettings = (fields: Partial<StreamLine>): fields is StreamLine =>
  typeof fields.stream === 'string' &&
  nameError(fields.stream) === null &&
  typeof fields.content_type === 'string' &&
  typeof fields.keep === 'boolean' &&
  typeof fields.closed === 'boolean';
