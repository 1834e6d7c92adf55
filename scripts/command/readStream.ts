/** `distributed-log read --stream NAME`. */
import { nameError } from '../../actors/protocol/streams/limits.ts';
import { connect, type Envelope, type NamedStream } from '../../client/node.ts';
import { elementsOf, membersOf } from '../../http/request/json.ts';
import { parseOffset } from '../../http/request/offsets.ts';
import type { Arguments } from '../arguments.ts';
import type { CommandContext } from './clientCommand.ts';
import { ExitError } from './exitError.ts';
import { type Stored, storedLine } from './storedLines.ts';
import { hasCode, withUpgradeHint } from './streamCalls.ts';

interface Range {
  readonly after: string | undefined;
  readonly last: number | undefined;
  readonly follows: boolean;
}

export function planStreamRead(name: string, given: Arguments): (context: CommandContext) => Promise<void> {
  const fault = name === '*' ? null : nameError(name.replace(/\/\*$/, ''));
  if (fault !== null) given.faults.push(`--stream: ${fault}`);
  const isOffset = { test: (text: string) => parseOffset(text) !== undefined };
  const after = given.matching('after', 'an offset, as read --stream NAME --json prints it', isOffset);
  const [last, limit = Number.POSITIVE_INFINITY] = ['last', 'limit'].map((option) => given.integer(option));
  given.exclude('after', 'last');
  if (last !== undefined && name.endsWith('*')) given.faults.push('--last: needs a single stream');
  const range = { after, last, follows: given.has('follow') };
  return (context) => {
    const { urls, timeoutMs, auth } = context.target;
    const notice = (text: string): void => context.progress.tell(() => text);
    const log = connect(urls, { timeoutMs, notice, fetch: fetchUnparsed, ...(auth && { auth }) });
    return withUpgradeHint(print(log.stream(name), range, limit, context)).finally(() => log.close());
  };
}

/** The library would parse the values, and round large numbers. So it gets each value as a string that holds its JSON text. */
const fetchUnparsed: typeof fetch = async (url, init) => {
  const response = await fetch(url, init);
  if (response.status !== 200 || !response.headers.has('Stream-Next-Offset')) return response;
  const page = Buffer.from(await response.arrayBuffer());
  const envelopes: object[] = JSON.parse(page.toString());
  const values = elementsOf(page)?.map((envelope) => membersOf(envelope)?.get('value')?.toString());
  return new Response(JSON.stringify(envelopes.map((envelope, i) => ({ ...envelope, value: values?.[i] }))), response);
};

async function print(
  stream: NamedStream<Stored>,
  wanted: Range,
  limit: number,
  context: CommandContext,
): Promise<void> {
  const { out, progress, signal } = context;
  let [count, isIncomplete] = [0, false];
  for (let range = wanted; count < limit; range = { ...wanted, after: 'first', last: undefined }) {
    try {
      for await (const message of messagesIn(stream, range, signal)) {
        progress.clear();
        await out.say(storedLine(message, context));
        if (++count === limit) break;
      }
      break;
    } catch (error) {
      if (!hasCode(error, 'OFFSET_GONE')) throw error;
      context.warn('Older messages have been trimmed.\n');
      isIncomplete ||= count > 0 || wanted.after !== undefined;
    }
  }
  if (isIncomplete)
    throw new ExitError('failed', 'The output is incomplete: messages were trimmed before they could be read.');
}

async function* messagesIn(
  stream: NamedStream<Stored>,
  range: Range,
  signal: AbortSignal,
): AsyncGenerator<Envelope<Stored>> {
  const { last, follows } = range;
  let after = last === 0 ? 'now' : range.after;
  if (last || !follows)
    for await (const message of stream.read({ ...(last ? { last } : { after }), signal })) {
      yield message;
      after = message.offset;
    }
  if (follows) yield* stream.follow({ after, signal });
}
