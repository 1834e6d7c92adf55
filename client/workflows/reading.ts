/** Reads the history of an instance from a node. */

import { asRecord, errorCode } from '../../protocol/unknown.ts';
import { maxLast } from '../common/limits.ts';
import { isMissing, noOffset, type StreamSource } from '../streams/calls.ts';
import { readAll } from '../streams/reader.ts';
import type { Envelope, StreamReadOptions } from '../types.ts';
import type { Bounds } from './calls.ts';
import { type Fold, History } from './history.ts';
import { isOfTimer, isStart, type Message } from './messages.ts';
import { isAdopted } from './migration/adopted.ts';
import { adopt } from './migration/evidence.ts';
import { isAnchor } from './records.ts';

/** Reads the instance from its last whole record on, or brings a known history up to date. A missing one has an empty history. */
export async function readHistory(
  source: StreamSource,
  fold: Fold,
  stream: string,
  bounds: Bounds,
  known?: History,
): Promise<History> {
  try {
    if (known && known.offset !== noOffset && (await catchUp(source, stream, bounds, known))) return known;
    const { history, messages } = await readBack(source, fold, stream, bounds);
    if (history.start && isAdopted({ run: `${history.start.run}` }))
      await adopt(source, stream, bounds, history, messages);
    return history;
  } catch (error) {
    if (known && errorCode(error) === 'OFFSET_GONE') return readHistory(source, fold, stream, bounds);
    if (isMissing(error)) return new History(fold);
    throw error;
  }
}

export const messagesOf = <V = Message>(
  source: StreamSource,
  stream: string,
  options: StreamReadOptions,
): Promise<Envelope<V>[]> => readAll(source, stream, options);

/** Resolves with false if the stream has been deleted since, and a late outcome or another program has created it again. */
async function catchUp(source: StreamSource, stream: string, bounds: Bounds, history: History): Promise<boolean> {
  const messages = await messagesOf(source, stream, { ...bounds(), after: history.offset });
  const [first] = messages;
  if (first && mayCreateStream(asRecord(first.value))) {
    const earlier = await messagesOf(source, stream, { ...bounds(), last: 1, before: first.offset });
    if (earlier.length === 0) return false;
  }
  for (const message of messages) history.add(message);
  return true;
}

async function readBack(
  source: StreamSource,
  fold: Fold,
  stream: string,
  bounds: Bounds,
): Promise<{ readonly history: History; readonly messages: Envelope<Message>[] }> {
  let messages: Envelope<Message>[] = [];
  for (let last = 2; ; last = Math.min(8 * last, maxLast)) {
    const page = await messagesOf(source, stream, { ...bounds(), last, before: messages[0]?.offset });
    messages = page.concat(messages);
    const isAll = page.length < last;
    const from = (start: number): History => {
      const history = new History(fold);
      for (const message of messages.slice(start)) history.add(message);
      return history;
    };
    for (let i = messages.length - 1; i >= 0; i--) {
      const history = isInItsPlace(messages, i) ? from(i) : undefined;
      if (history?.hasBeginning) return { history, messages };
    }
    if (isAll) return { history: from(0), messages };
  }
}

/** Whether a reader may begin at this message. A record without `after`, a copy and a restored one count only if all before them agree. */
function isInItsPlace(messages: readonly Envelope<Message>[], index: number): boolean {
  const message: Message = asRecord(messages[index]?.value);
  const { after, skip = 0 } = message.$step ?? {};
  return isStart(message) || (isAnchor(message) && after !== undefined && messages[index - 1 - skip]?.offset === after);
}

/** A record is written only to a stream that exists, and the timers of a stream are deleted with it. */
const mayCreateStream = ({ $step, $waiting, type }: Message): boolean =>
  !$step && !$waiting && !(typeof type === 'string' && isOfTimer(type));
