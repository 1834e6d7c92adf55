/** `distributed-log read --stream NAME`. */

import { parsePosition } from '../../api/parsing/offsets.ts';
import { aTime, normalizeTime, parseTime } from '../../api/parsing/times.ts';
import { readStream, type StreamSource } from '../../client/raw.ts';
import { nameError } from '../../database/schema/limits.ts';
import type { Arguments } from '../shared/arguments.ts';
import type { CommandContext } from '../shared/clientCommand.ts';
import { ExitError } from '../shared/exitError.ts';
import { type Stored, type StoredMessage, storedLine } from '../shared/storedLines.ts';
import { hasCode, StreamCalls } from '../shared/streamCalls.ts';

interface Range {
  readonly after: string | undefined;
  readonly last: number | undefined;
  readonly since: string | undefined;
  readonly until: string | undefined;
  readonly follows: boolean;
}

export function planStreamRead(name: string, given: Arguments): (context: CommandContext) => Promise<void> {
  const fault = name === '*' ? null : nameError(name.replace(/\/\*$/, ''));
  if (fault !== null) given.faults.push(`--stream: ${fault}`);
  const isOffset = { test: (text: string) => parsePosition(text) !== undefined };
  const after = given.matching('after', 'an offset, as read --stream NAME --json prints it', isOffset);
  const [last, limit = Number.POSITIVE_INFINITY] = ['last', 'limit'].map((option) => given.integer(option));
  given.exclude('after', 'last');
  if (last !== undefined && name.endsWith('*')) given.faults.push('--last: needs a single stream');
  const isTime = { test: (text: string) => parseTime(text) !== undefined };
  const [since, until] = ['since', 'until'].map((option) => normalizeTime(given.matching(option, aTime, isTime)));
  for (const option of ['after', 'last']) given.exclude('since', option);
  for (const option of ['follow', 'last']) given.exclude('until', option);
  const range = { after, last, since, until, follows: given.has('follow') };
  return (context) => print(name, range, limit, context);
}

async function print(name: string, wanted: Range, limit: number, context: CommandContext): Promise<void> {
  const { source } = new StreamCalls(context);
  const { out, progress, signal } = context;
  let [count, isIncomplete] = [0, false];
  for (let range = wanted; count < limit; range = { ...wanted, after: 'first', last: undefined, since: undefined }) {
    try {
      for await (const message of messagesIn(source, name, range, signal)) {
        progress.clear();
        await out.sayMessage(storedLine(message, context.isJson));
        if (++count === limit) break;
      }
      break;
    } catch (error) {
      if (!hasCode(error, 'OFFSET_GONE')) throw error;
      context.warn('Older messages have been trimmed.\n');
      isIncomplete ||= count > 0 || (wanted.after ?? wanted.since ?? wanted.until) !== undefined;
    }
  }
  if (isIncomplete)
    throw new ExitError('failed', 'The output is incomplete: messages were trimmed before they could be read.');
}

async function* messagesIn(
  source: StreamSource,
  name: string,
  range: Range,
  signal: AbortSignal,
): AsyncGenerator<StoredMessage> {
  const { last, since, until, follows } = range;
  let after = last === 0 ? 'now' : range.after;
  const existing = last ? { last } : { after, since, until };
  if (last || !follows)
    for await (const message of readStream<Stored>(source, name, { ...existing, signal }, false)) {
      yield message;
      after = message.offset;
    }
  if (follows) yield* readStream<Stored>(source, name, { after, since, signal }, true);
}
