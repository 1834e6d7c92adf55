/** `POST /v1/groups/NAME/claim` runs a claim (claim.ts) on the node's facade and real timers, and `…/end-wait` ends its wait. */

import type { Clock } from '../../actors/ports.ts';
import { groupLimits } from '../../actors/protocol/groups/rows.ts';
import { jsonType, refuse, send, sendNothing } from '../answer/answer.ts';
import { readWithArchiveWait } from '../answer/archiveWait.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import type { LiveExchange } from '../answer/exchange.ts';
import { ClientRequest } from '../connections/upgrades.ts';
import type { Edge } from '../edge.ts';
import { booleanOf, defaultTimeoutMs, integerOf, maxTimeoutMs } from '../request/query.ts';
import { callOf } from '../request/writes.ts';
import { setHeaders } from '../streams/answers.ts';
import { type WriteNeeds, write } from '../streams/calls.ts';
import { awaited, runAsync } from './asyncTask.ts';
import { claimIn } from './bodies.ts';
import { groupFor, sayFormat } from './calls.ts';
import { Claim, type ClaimAnswer } from './claim.ts';
import type { ClaimPorts } from './claimPorts.ts';
import { writeTo } from './writes.ts';

type Needs = WriteNeeds & Pick<Edge, 'claims' | 'liveCalls'>;

/** The options of each read and write on a claim's way. */
const step = { timeoutMs: defaultTimeoutMs, lamportTime: undefined };

/** This many claims can wait beyond the limit on live readers, so that readers cannot stop the workers. */
const reservedClaims = 200;

const rules = {
  parameters: ['timeout', 'leases', 'shared', 'supervised', 'id'],
  timeouts: { min: 0, max: maxTimeoutMs, otherwise: defaultTimeoutMs },
};

/** Its timers do not keep the process alive, because a claim at a test cluster's killed node never ends. */
const clock: Clock = {
  now: () => performance.now(),
  setTimeout: (callback, delayMs) => setTimeout(callback, delayMs).unref(),
  clearTimeout: (id) => clearTimeout(id as NodeJS.Timeout),
};

/** If a write fails, its lease runs out instead. The function is kept for a while, so it must not hold on to the answer. */
const givingBack = (edge: Needs, writes: Claim['giveBacks']) => (): void => {
  for (const steps of writes) void write(edge, steps, step);
};

/** The name includes the group, so that the rights for one group cannot end the waits of another. */
const claimNameOf = (group: string, id = ''): string | HttpError =>
  /^[\w-]{1,64}$/.test(id) ? `${group} ${id}` : invalid("a claim's id must be 1 to 64 letters, digits, _ or -");

export async function postClaim(edge: Needs, ctx: LiveExchange, name: string, { asJob = false } = {}): Promise<void> {
  const call = await callOf(edge, ctx, asJob ? { ...rules, parameters: ['timeout'] } : rules);
  if (!call) return;
  const wanted = claimIn(call.body, asJob);
  if (wanted instanceof HttpError) return refuse(ctx, wanted);
  const leases = integerOf(call.query, 'leases', { min: 1, max: groupLimits.claimLeases, otherwise: 0 });
  if (leases instanceof HttpError) return refuse(ctx, leases);
  const isShared = booleanOf(call.query, 'shared', false);
  if (isShared instanceof HttpError) return refuse(ctx, isShared);
  const isSupervised = booleanOf(call.query, 'supervised', false);
  if (isSupervised instanceof HttpError) return refuse(ctx, isSupervised);
  const claimName = call.query.has('id') ? claimNameOf(name, call.query.get('id')) : undefined;
  if (claimName instanceof HttpError) return refuse(ctx, claimName);
  const { node, liveCalls, limits } = edge;
  const maxCalls = limits.maxLiveReaders + reservedClaims;
  if (liveCalls.counts.readers >= maxCalls)
    return refuse(ctx, new HttpError('TOO_MANY_TAILS', `a node serves at most ${maxCalls} live readers and claims`));
  const { socket } = ctx.req;
  let token: number | undefined;
  let failed: (bug: unknown) => void;
  const ports: ClaimPorts = {
    clock,
    queue: edge.claims,
    view: () => node.streams.view(),
    findGroup: (linearizable) =>
      awaited(groupFor(edge, ctx, name, { ...step, lamportTime: call.lamportTime ?? 0, linearizable })),
    *write(steps, waiting) {
      const result = yield* awaited(write(edge, steps, { ...step, ...waiting }));
      if (result instanceof HttpError) return result;
      token = Math.max(token ?? 0, result.token);
      return result.steps?.map(({ head }) => head) ?? []; // Only a write with a key can lack its steps.
    },
    read: (range, waitMs) => awaited(readWithArchiveWait(node.streams, range, waitMs)),
    spawn: (task) => void runAsync(task).catch((bug) => failed(bug)),
    isWorkerGone: () => ctx.res.closed || socket.destroyed || socket.readableEnded,
  };
  const claim = new Claim(ports, {
    ...wanted,
    timeoutMs: call.timeoutMs,
    leases: leases || undefined,
    isShared: isShared || isSupervised,
    isSupervised,
    asJob,
  });
  ctx.res.on('close', claim.stopWaiting);
  const leave = liveCalls.enter('readers', ctx, claim.stopWaiting);
  const unregister = claimName ? edge.claims.register(claimName, claim.stopWaiting) : undefined;
  const answer = await new Promise<ClaimAnswer>((resolve, reject) => {
    failed = reject;
    runAsync(claim.run()).then(resolve, reject);
  }).finally(() => {
    leave();
    unregister?.();
  });
  if (isSupervised && typeof answer === 'string' && ctx.req instanceof ClientRequest)
    ctx.req.takeBack = givingBack(edge, claim.giveBacks);
  setHeaders(ctx, { 'Lamport-Time': token });
  sayFormat(edge, ctx);
  if (answer === null) sendNothing(ctx);
  else if (answer instanceof HttpError)
    refuse(ctx, answer, true); // At worst, a repeated claim lets a lease run out.
  else send(ctx, 200, jsonType, answer);
}

/** Ends the wait of a claim. If the claim is not waiting at this node, the request goes into the log, where every node sees it. */
export async function postEndWait(edge: Needs, ctx: LiveExchange, name: string): Promise<void> {
  const call = await callOf(edge, ctx, { parameters: ['timeout', 'id'] });
  if (!call) return;
  const claim = claimNameOf(name, call.query.get('id'));
  if (claim instanceof HttpError) return refuse(ctx, claim);
  const allowed = await groupFor(edge, ctx, name, {
    timeoutMs: call.timeoutMs,
    lamportTime: call.lamportTime ?? 0,
    linearizable: false,
  });
  if (allowed instanceof HttpError) return refuse(ctx, allowed);
  setHeaders(ctx, { 'Lamport-Time': call.lamportTime ?? 0 });
  if (edge.claims.endWait(claim)) return sendNothing(ctx);
  if (await writeTo(edge, ctx, name, call, (group) => ({ kind: 'endWait', group, claim }))) sendNothing(ctx);
}
