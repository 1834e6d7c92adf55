/** `POST /v1/append`: appends to several streams, all or nothing. */
import { formatOfTimers } from '../../actors/protocol/streams/limits.ts';
import type { StreamId } from '../../actors/protocol/streams/rows.ts';
import { refuse, sendJson } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import { type Appends, appendsIn } from '../request/appends.ts';
import { offsetText } from '../request/offsets.ts';
import { callOf } from '../request/writes.ts';
import { type FailureReason, failureOf } from './answers.ts';
import { type Result, submit, type WriteNeeds } from './calls.ts';
import { tableAfter } from './conditions.ts';

export async function postAppend(edge: WriteNeeds, ctx: Exchange): Promise<void> {
  const call = await callOf(edge, ctx, { isKeyed: true });
  if (!call) return;
  const steps = appendsIn(call.body);
  if (steps instanceof HttpError) return refuse(ctx, steps);
  const denial = denialToAppend(edge, ctx, steps);
  if (denial) return refuse(ctx, denial);
  const result = await submit(edge, ctx, steps, call);
  if (!result) return;
  const { head } = result;
  if (head?.kind === 'refused') return refuse(ctx, failureOf(head.reason as FailureReason, head.name, head.stream));
  sendJson(ctx, 200, await outcomeOf(edge, steps, result));
}

export function denialToAppend({ access }: WriteNeeds, { req }: Exchange, steps: Appends): HttpError | undefined {
  return steps.map(({ head }) => access.refusalOf(req, [`write=${head.name}`])).find((refusal) => refusal);
}

/** The streams that each node has already warned about. */
const warnedBy = new WeakMap<object, Set<StreamId>>();
const maxWarned = 100_000;

/**
 * The streams for which `keep` had no effect, because they already existed without it.
 * That happens only before log format 6, which has no way to change a stream's settings.
 */
async function notKept({ node, log }: WriteNeeds, steps: Appends, result: Result): Promise<string[] | undefined> {
  const view = node.streams.view();
  if (view.kind === 'view' && view.format >= formatOfTimers) return undefined;
  const asked = steps.filter(({ head }) => head.ifMissing?.keep);
  const table = asked.length > 0 ? await tableAfter(node, result) : undefined;
  const rows = asked.flatMap(({ head }) => table?.named(head.name) ?? []).filter(({ settings }) => !settings.keep);
  for (const { id } of rows) {
    const warned = warnedBy.get(node) ?? new Set();
    if (warned.has(id)) continue;
    if (warned.size >= maxWarned) warned.clear();
    warnedBy.set(node, warned.add(id));
    const message =
      'a client asked to keep a stream that was created without keep, so retention can still remove its messages';
    log.write('warn', 'stream_not_kept', message, { stream_id: id });
  }
  return rows.length > 0 ? rows.map(({ name }) => name) : undefined;
}

/** The answer to a write whose last steps are these appends. `others` counts the operations before them. */
export async function outcomeOf(edge: WriteNeeds, appends: Appends, result: Result, others = 0): Promise<object> {
  const needsTable = !result.steps && appends.some(({ messages }) => messages.length === 0);
  const table = needsTable ? await tableAfter(edge.node, result) : undefined;
  let end = result.at + others - 1;
  const offsets = appends.map(({ head: { name }, messages }, i) => {
    end += 1 + messages.length;
    if (messages.length > 0) return offsetText(end);
    // An append that only changes timers leaves the tail. If a repeat finds that it has moved since, it gets its own place in the log.
    const logged = result.steps?.[others + i]?.head;
    return offsetText(Math.min(end, logged?.kind === 'append' ? logged.previous : (table?.named(name)?.tail ?? end)));
  });
  return { offsets, not_kept: await notKept(edge, appends, result) };
}
