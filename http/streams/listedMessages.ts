/**
 * The messages that `messages_after` adds to a listing. They are chosen by the listing's snapshot, so a backup gets them even if their streams
 * are deleted or truncated a moment later (R141). Messages that the node cannot read from its disk are left out, so a client must count what it gets.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { StreamsFacade, StreamsView } from '../../actors/facade.ts';
import type { Envelope } from '../../api/envelopes.ts';
import { HttpError } from '../../api/errors.ts';
import { withoutAnySpentLetters } from '../../database/decide/jobs/spentLetters.ts';
import type { StreamMessage } from '../../database/reading/reading.ts';
import { offsetText, timeText } from '../../database/schema/envelopes.ts';
import type { TableSnapshot } from '../../database/table/table.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { pieceBytes } from '../load/limits.ts';
import { indexAt, messagesBelow } from './prefixReader.ts';

/** Yields the lines for one piece of the log at a time. They are bytes, because they stay in memory until the client has taken them. */
export async function* messageLinesOf(
  streams: StreamsFacade,
  view: StreamsView,
  snapshot: TableSnapshot,
  prefix: string,
  after: Lamport,
): AsyncGenerator<Buffer> {
  const table = { named: (name: string) => snapshot.streams.named(name)?.row };
  const from = Math.max(after, view.localStart - 1);
  let index = await indexAt(streams, view, from);
  while (!(index instanceof HttpError) && index < view.commitIndex) {
    const batches = await streams.scan(index, pieceBytes);
    if ('kind' in batches) return;
    const messages = messagesBelow({ table }, prefix, batches, from, view.commit);
    yield Buffer.from(withoutAnySpentLetters(view.table, messages).map(lineOf).join(''));
    index = batches.at(-1)?.endIndex ?? view.commitIndex;
    await nextTurn();
  }
}

const lineOf = ({ row, offset, time, value }: StreamMessage): string =>
  `${JSON.stringify({
    offset: offsetText(offset),
    stream: row.name,
    time: time > 0 ? timeText(time) : undefined,
    base64: value.toString('base64'),
  } satisfies Envelope)}\n`;
