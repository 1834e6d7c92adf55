/** `POST /v1/groups/NAME/claim`: waits for a ready stream, gets a lease on its next messages, and delivers them (R52). */
import type { Context } from 'koa';
import type { RequestError } from '../../actors/facade.ts';
import { maxBatchBytes } from '../../actors/protocol/formats/batch.ts';
import type { Outcome } from '../../actors/protocol/groups/delivery.ts';
import type { GroupRow, Position } from '../../actors/protocol/groups/rows.ts';
import { bytesOf } from '../../actors/protocol/streams/steps.ts';
import { jsonType, refuse, send, sendNothing } from '../answer/answer.ts';
import { withArchiveWait } from '../answer/archiveWait.ts';
import { HttpError, refusalOf } from '../answer/errors.ts';
import type { Edge } from '../edge.ts';
import { defaultTimeoutMs, maxTimeoutMs } from '../request/query.ts';
import { callOf } from '../request/writes.ts';
import { submit, type WriteNeeds } from '../streams/calls.ts';
import { unreadable } from '../streams/reader.ts';
import { claimIn } from './bodies.ts';
import { errorFor, groupFor } from './calls.ts';
import { GrantedLease } from './leases.ts';

type Needs = WriteNeeds & Pick<Edge, 'claims' | 'tails' | 'liveReaders'>;

/** The claim's own timeout is how long it waits for a message. Each read and write on its way has the usual time on top of that. */
const step = { timeoutMs: defaultTimeoutMs, lamportTime: undefined };
/** Any message that a client wrote fits, even in base64. Only a dead letter of dead letters can be larger. */
const maxLetterBytes = (maxBatchBytes * 3) / 4;

/** How long a claim waits for a read from the archive. */
const archiveWaitMs = 5000;
/** After one claim has waited in vain, the others hardly wait for a while. Otherwise old streams would keep all workers busy. */
const afterHang = { forMs: 15_000, waitMs: 250 };

const postponed = new HttpError('ARCHIVE_UNAVAILABLE', "the group's next messages could not be read a moment ago");

export async function postClaim(edge: Needs, ctx: Context, name: string): Promise<void> {
  const call = await callOf(edge, ctx, { timeouts: { min: 0, max: maxTimeoutMs, otherwise: defaultTimeoutMs } });
  if (!call) return;
  const wanted = claimIn(call.body);
  if (wanted instanceof HttpError) return refuse(ctx, wanted);
  const { tails, liveReaders, limits } = edge;
  if (liveReaders.count >= limits.maxLiveReaders)
    return refuse(
      ctx,
      new HttpError('TOO_MANY_TAILS', `a node serves at most ${limits.maxLiveReaders} live readers and claims`),
    );
  liveReaders.count++;
  ctx.state.tail = true;
  const waiting = new AbortController();
  const end = (): void => waiting.abort(null);
  const timer = setTimeout(end, call.timeoutMs);
  ctx.res.once('close', end);
  tails.add(end);
  const giveUpAt = performance.now() + call.timeoutMs + archiveWaitMs;
  let outage: HttpError | undefined;
  try {
    while (!isGone(ctx)) {
      // The last try starts with a linearizable read, so that "nothing" is true, and workers leave a node that is cut off.
      const isLastTry = waiting.signal.aborted;
      const read = { ...step, lamportTime: call.lamportTime ?? 0, linearizable: isLastTry };
      const group = await groupFor(edge, ctx, name, read);
      if (group instanceof HttpError) return refuse(ctx, group);
      const claim = [{ head: { kind: 'claim', group: group.row.id, ...wanted }, messages: [] }] as const;
      const result = await edge.claims.inTurn(group.row.id, waiting.signal, () => submit(edge, ctx, claim, step));
      if (result === undefined) return;
      if (result?.head?.kind === 'position') {
        const answered = await answerWith(edge, ctx, group.row, result.head.position);
        if (answered === true) return;
        if (answered === false) continue;
        outage = answered;
        if (performance.now() > giveUpAt) return refuse(ctx, outage);
      } else if (isLastTry) {
        // While a stream waits for the archive, "nothing" would tell the worker that the group has caught up.
        if (group.postponed > 0) return refuse(ctx, outage ?? postponed);
        break;
      }
    }
    sendNothing(ctx);
  } finally {
    clearTimeout(timer);
    tails.delete(end);
    liveReaders.count--;
  }
}

const isGone = ({ req: { socket } }: Context): boolean => socket.destroyed || socket.readableEnded;

/** Renews the lease while the read takes its time, because a lease that runs out counts as a failure (R55). */
async function readLease(
  { node, claims }: Needs,
  lease: GrantedLease,
  { leaseMs }: GroupRow,
): Promise<Outcome | RequestError | null> {
  const beganAt = performance.now();
  const waitMs = beganAt < claims.archiveHungAt + afterHang.forMs ? afterHang.waitMs : archiveWaitMs;
  const renewals = setInterval(() => void node.streams.write(lease.request('renew'), step), leaseMs / 3);
  const outcome = await lease.read(withArchiveWait(node.streams, waitMs)).finally(() => clearInterval(renewals));
  const endedAt = performance.now();
  if (outcome?.kind === 'trouble' && endedAt - beganAt > archiveWaitMs / 2) claims.archiveHungAt = endedAt;
  return outcome;
}

/**
 * Answers the claim with the lease's messages or with an error, and resolves to true. Otherwise the claim may try another stream:
 * the result is false if the lease had nothing for the worker, and the archive's error if the stream has been postponed.
 */
async function answerWith(
  edge: Needs,
  ctx: Context,
  group: GroupRow,
  position: Position,
): Promise<boolean | HttpError> {
  const fail = (refusal: HttpError): true => {
    refuse(ctx, refusal);
    return true;
  };
  const { streams } = edge.node;
  const view = streams.view();
  if (view.kind === 'trouble') return fail(refusalOf(view));
  const stream = view.table.get(position.stream);
  const lease = stream && new GrantedLease(group, stream, position);
  const outcome = lease && (await readLease(edge, lease, group));
  if (!lease || !outcome) return false;
  if (outcome.kind === 'deliver' && !isGone(ctx)) {
    send(ctx, 200, jsonType, lease.answerWith(outcome.messages));
    return true;
  }
  if (outcome.kind === 'trouble' && outcome.code === 'ARCHIVE_UNAVAILABLE') {
    const written = await streams.write(lease.request('postpone'), step);
    return written.kind === 'trouble' ? fail(refusalOf(outcome)) : refusalOf(outcome);
  }
  if (outcome.kind !== 'dead' && outcome.kind !== 'lost') {
    await streams.write(lease.release(), step); // If this fails, the lease runs out instead.
    return outcome.kind !== 'deliver' && fail(outcome.kind === 'trouble' ? refusalOf(outcome) : unreadable);
  }
  // If the dead letter is refused, the lease stays, so that this stream fails only one claim in each lease time (R56).
  const skip = lease.skip(outcome);
  if (skip.some(({ messages }) => bytesOf(messages) > maxLetterBytes))
    return fail(new HttpError('BODY_TOO_LARGE', `a dead letter has at most ${maxLetterBytes} bytes`));
  const result = await submit(edge, ctx, skip, step);
  if (result?.head?.kind !== 'refused') return result === undefined;
  const { reason } = result.head;
  return reason !== 'leaseLost' && reason !== 'groupNotFound' && fail(errorFor(result.head, group.name));
}
