/** `GET /v1/groups/NAME/dead`, and `POST …/replay` and `…/discard`. */

import { isError, type StreamsFacade } from '../../actors/facade.ts';
import { oneLine } from '../../actors/protocol/formats/json.ts';
import type { Letter } from '../../actors/protocol/groups/deadLetters.ts';
import type { Group } from '../../actors/protocol/groups/group.ts';
import { deadLettersOf } from '../../actors/protocol/groups/rows.ts';
import { deadJobIn } from '../../actors/protocol/jobs/letters.ts';
import { keepsJobs } from '../../actors/protocol/jobs/state.ts';
import { offsetText, parseOffset } from '../../actors/protocol/streams/envelopes.ts';
import { refuse, send, sendJson } from '../answer/answer.ts';
import { archiveWaitFor, withArchiveWait } from '../answer/archiveWait.ts';
import { HttpError, invalid, refusalOf } from '../answer/errors.ts';
import type { LiveExchange } from '../answer/exchange.ts';
import { requireRights } from '../auth/routeRights.ts';
import { activeQueue } from '../queues/access.ts';
import { countIn, writeStep } from '../queues/actions.ts';
import { toReplay } from '../queues/choosing.ts';
import { booleanOf, defaultTimeoutMs, integerOf, parametersOf } from '../request/query.ts';
import { type Call, callOf } from '../request/writes.ts';
import { setHeaders } from '../streams/answers.ts';
import { type WriteNeeds, write } from '../streams/calls.ts';
import { pieceBytes, readWith } from '../streams/reader.ts';
import { viewFor } from '../streams/views.ts';
import { choiceIn } from './bodies.ts';
import { denialToLook, errorFor, groupFailureOf, groupFor } from './calls.ts';
import { unwrittenLettersError, waitForAllLetters, waitForLetters } from './deaths.ts';
import { lettersInWrite, OpenLetters, orphansOf, requestsFor } from './letters.ts';

export const maxListedLetters = 1_000;
const listParameters = ['stream', 'contains', 'replaying', 'orphaned', 'after', 'limit', 'consistency', 'timeout'];

const streamsWithArchiveWait = ({ node }: WriteNeeds): StreamsFacade =>
  withArchiveWait(node.streams, archiveWaitFor(defaultTimeoutMs));

function lineOf({ message, members }: Letter): string {
  const fields = [...members]
    .filter(([name]) => name !== 'letter')
    .map(([name, json]) => `,${JSON.stringify(name)}:${json}`);
  return `{"letter":"${offsetText(message.offset)}"${oneLine(fields.join(''))}}\n`;
}

/** A page ends at `limit`, or at about a megabyte. Only an empty one means that there are no more. */
export async function listLetters(edge: WriteNeeds, ctx: LiveExchange, name: string): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', listParameters);
  if (query instanceof HttpError) return refuse(ctx, query);
  const limit = integerOf(query, 'limit', { min: 1, max: maxListedLetters, otherwise: maxListedLetters });
  if (limit instanceof HttpError) return refuse(ctx, limit);
  const withReplaying = booleanOf(query, 'replaying', false);
  if (withReplaying instanceof HttpError) return refuse(ctx, withReplaying);
  const onlyOrphans = booleanOf(query, 'orphaned', false);
  if (onlyOrphans instanceof HttpError) return refuse(ctx, onlyOrphans);
  const after = query.has('after') ? parseOffset(query.get('after') ?? '') : 0;
  if (after === undefined) return refuse(ctx, invalid('after must be the "letter" of an earlier line'));
  const view = await viewFor(edge.node, ctx, query);
  if (view instanceof HttpError) return refuse(ctx, view);
  const group = view.table.groups.named(name);
  if (!group) return refuse(ctx, groupFailureOf('groupNotFound', name));
  const denial = denialToLook(edge, ctx, group.row) ?? requireRights(edge, ctx, [`read=${deadLettersOf(name)}`]);
  if (denial) return refuse(ctx, denial);
  const orphans = onlyOrphans ? orphansOf(group) : null;
  if (orphans?.length === 0) return send(ctx, 200, 'application/x-ndjson', '');
  const streams = streamsWithArchiveWait(edge);
  const choice = { stream: query.get('stream') ?? null, letters: orphans, withReplaying: withReplaying || onlyOrphans };
  const open = new OpenLetters(streams, view, group, choice, after);
  const text = query.get('contains')?.toLowerCase() ?? '';
  // Inside a JSON string, quotes and backslashes are escaped.
  const matches = (json: string): boolean => json.includes(text) || json.includes(JSON.stringify(text).slice(1, -1));
  const isWanted = ({ members }: Letter): boolean =>
    ['stream', 'error', 'value'].some((member) => matches(members.get(member)?.toLowerCase() ?? ''));
  let lines: string[] = [];
  for (let bytes = 0; !open.isDone && lines.length < limit && bytes < pieceBytes && !ctx.res.closed; ) {
    const read = await readWith(streams, open.next());
    if (read instanceof HttpError) return refuse(ctx, read);
    const letters = read.filter(isWanted);
    lines = lines.concat(letters.slice(0, limit - lines.length).map(lineOf));
    for (const { message } of letters) bytes += message.value.length;
  }
  send(ctx, 200, 'application/x-ndjson', lines.join(''));
}

/** Many letters take several writes. After an error some may have been taken, and a repeat takes the rest. */
export async function postLetters(edge: WriteNeeds, ctx: LiveExchange, name: string, replays: boolean): Promise<void> {
  const call = await callOf(edge, ctx);
  if (!call) return;
  const choice = choiceIn(call.body);
  if (choice instanceof HttpError) return refuse(ctx, choice);
  const group = await groupFor(edge, ctx, name, { timeoutMs: call.timeoutMs, linearizable: true });
  if (group instanceof HttpError) return refuse(ctx, group);
  const streams = streamsWithArchiveWait(edge);
  const isAll = choice.stream === null && choice.letters === null;
  await (isAll
    ? waitForAllLetters(streams, group)
    : waitForLetters(streams, group.row.id, group.dying, call.timeoutMs));
  const view = streams.view();
  if (isError(view)) return refuse(ctx, refusalOf(view));
  const queue = replays && keepsJobs(group) ? await activeQueue(edge, name, view, call.timeoutMs) : undefined;
  if (queue instanceof HttpError) return refuse(ctx, queue, true);
  setHeaders(ctx, { 'Lamport-Time': view.commit });
  let count = 0;
  const fail = (error: HttpError): void => {
    const detail = `${error.detail}; ${count} letters were taken before that`;
    refuse(ctx, count === 0 ? error : new HttpError(error.code, detail, undefined, { outcome: 'unknown' }), true);
  };
  for (const open = new OpenLetters(streams, view, group, choice); !open.isDone; ) {
    const letters = await readWith(streams, open.next());
    if (letters instanceof HttpError) return fail(letters);
    for (let i = 0; i < letters.length; i += lettersInWrite) {
      if (ctx.res.closed) return;
      const some = letters.slice(i, i + lettersInWrite);
      const taken = await (queue
        ? replayJobs(edge, ctx, group, some, call)
        : take(edge, ctx, group, some, replays, call));
      if (taken instanceof HttpError) return fail(taken);
      count += taken;
    }
  }
  const unwritten = isAll && unwrittenLettersError(edge.node, group);
  if (unwritten) return fail(unwritten);
  sendJson(ctx, 200, { letters: count });
}

/** Both resolve with the number of letters that were still open. */
async function take(
  edge: WriteNeeds,
  ctx: LiveExchange,
  group: Group,
  letters: readonly Letter[],
  replays: boolean,
  call: Call,
): Promise<number | HttpError> {
  const [head] = requestsFor(group, letters, replays);
  if (!head) return 0;
  const result = await write(edge, [{ head, messages: [] }], call);
  if (result instanceof HttpError) return result;
  setHeaders(ctx, { 'Lamport-Time': result.token });
  if (result.head?.kind === 'refused') return errorFor(result.head, group.row.name);
  return result.head?.kind === 'letters' ? result.head.taken.length : 0;
}

async function replayJobs(
  edge: WriteNeeds,
  ctx: LiveExchange,
  group: Group,
  read: readonly Letter[],
  call: Call,
): Promise<number | HttpError> {
  const letters = read.flatMap(({ message }) => {
    const dead = deadJobIn(group.row.name, message.value);
    return dead ? toReplay(message, dead) : [];
  });
  const reply = await writeStep(edge, ctx, group, { action: 'retry', letters }, call);
  return reply instanceof HttpError ? reply : countIn(reply);
}
