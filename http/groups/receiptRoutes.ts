/** `ack`, `fail` and `renew`. Each part of such a call is one write, together with its results (R54). */

import type { Part } from '../../actors/facade.ts';
import { type GroupId, groupLimits } from '../../actors/protocol/groups/rows.ts';
import { prefixOf } from '../../actors/protocol/jobs/names.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import { type Call, callOf } from '../request/writes.ts';
import type { Result, WriteNeeds } from '../streams/calls.ts';
import { answerParts, type Each, mapParts, partsIn, writeParts } from '../streams/parts.ts';
import { denialToAppend, outcomesOf, type Written } from '../streams/transactions.ts';
import { type ReceiptCall, type ReceiptKind, receiptCallIn } from './bodies.ts';
import { errorFor, groupFor } from './calls.ts';
import { waitForLetters } from './deaths.ts';

interface ReceiptPart {
  readonly wanted: ReceiptCall;
  readonly key: string | undefined;
}

const afterReceipt = { steps: 1, contents: 1 };
const afterOutcome = { steps: 2, contents: 3 };

export const postReceipt = (edge: WriteNeeds, ctx: Exchange, name: string, kind: ReceiptKind): Promise<void> =>
  settleLease(edge, ctx, name, kind, (body) => receiptCallIn(kind, body));

export async function settleLease(
  edge: WriteNeeds,
  ctx: Exchange,
  name: string,
  kind: ReceiptKind,
  parse: (body: Buffer) => ReceiptCall | HttpError,
): Promise<void> {
  const call = await callOf(edge, ctx, { isKeyed: true });
  if (!call) return;
  const parts = partsIn(edge, ctx, call, (body, key) => {
    const wanted = parse(body);
    if (wanted instanceof HttpError) return wanted;
    const denial =
      wanted.outcome && edge.access.isNeeded ? edge.access.refusalOf(ctx.req, [`write:${prefixOf(name)}`]) : undefined;
    return denial ?? denialToAppend(edge, ctx, wanted.appends) ?? { wanted, key };
  });
  const before = leaseMsOf(edge, name);
  const written = mapParts(await writeToGroup(edge, ctx, name, parts, call), (result, i) => {
    if (result.head?.kind === 'refused') return errorFor(result.head, name);
    const { appends, outcome } = (parts[i] as ReceiptPart).wanted;
    return { appends, result, earlier: outcome ? afterOutcome : afterReceipt };
  });
  if (kind === 'fail') await waitForDeaths(edge, written, call);
  if (kind !== 'renew') return answerParts(ctx, await outcomesOf(edge, written), true);
  // The setting may change before or after a renewal, so the caller takes the shorter time.
  const renewed = JSON.stringify({ offsets: [], lease_ms: Math.min(before, leaseMsOf(edge, name)) });
  answerParts(
    ctx,
    mapParts(written, () => renewed),
    true,
  );
}

/** A worker that has reported a last failure finds its dead letter, and the stream's next message. */
function waitForDeaths({ node }: WriteNeeds, written: Each<Written>, { timeoutMs }: Call): Promise<void> | undefined {
  const heads = written.map((part) => (part instanceof HttpError ? undefined : part.result.head));
  const dead = heads.flatMap((head) => (head?.kind === 'position' && head.position.isDead ? head.position : []));
  return (
    dead[0] &&
    waitForLetters(
      node.streams,
      dead[0].group,
      dead.map(({ stream }) => stream),
      timeoutMs,
    )
  );
}

function leaseMsOf({ node }: WriteNeeds, name: string): number {
  const view = node.streams.view();
  return (view.kind === 'view' && view.table.groups.named(name)?.row.leaseMs) || groupLimits.minLeaseMs;
}

const missesGroup = (result: Result | HttpError | undefined): boolean =>
  !(result instanceof HttpError) && result?.head?.kind === 'refused' && result.head.reason === 'groupNotFound';

async function writeToGroup(
  edge: WriteNeeds,
  ctx: Exchange,
  name: string,
  parts: Each<ReceiptPart>,
  call: Call,
): Promise<Each<Result>> {
  if (parts.every((part) => part instanceof HttpError)) return parts;
  const group = await groupFor(edge, ctx, name, { timeoutMs: call.timeoutMs });
  if (group instanceof HttpError) return mapParts(parts, () => group);
  const requests = mapParts(parts, (part) => requestOf(group.row.id, part));
  const results = await writeParts(edge, ctx, requests, call);
  if (!results.some(missesGroup)) return results;
  // This node may have been behind, and a newer group may have the name by now.
  const missing = parts.filter((_, i) => missesGroup(results[i]));
  const repeated = [...(await writeToGroup(edge, ctx, name, missing, call))];
  return results.map((result) => (missesGroup(result) ? (repeated.shift() as Result | HttpError) : result));
}

function requestOf(group: GroupId, { wanted, key }: ReceiptPart): Part {
  const { kind, receipt, error, retryAfterMs, isPermanent, isAlone, keepsPlace, startedMsAgo, hold, appends } = wanted;
  const head =
    kind === 'rest'
      ? { kind, group, receipt, ms: wanted.restMs }
      : {
          kind,
          group,
          receipt,
          error,
          retryAfterMs,
          isPermanent,
          isAlone,
          keepsPlace,
          startedMsAgo,
          hold,
          thrown: wanted.thrown,
        };
  if (!wanted.outcome) return { steps: [{ head, messages: [] }, ...appends], key };
  const { result } = wanted.outcome;
  const outcome = Buffer.from(result === undefined ? '{"state":"done"}' : `{"state":"done","result":${result}}`);
  return { steps: [{ head, messages: [] }, { head: { kind: 'complete' }, messages: [outcome] }, ...appends], key };
}
