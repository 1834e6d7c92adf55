/** The four calls of a worker that knows nothing of streams. Each becomes the matching request to the queue's group. */
import { isActive } from '../../actors/protocol/jobs/state.ts';
import { orThrow } from '../answer/errors.ts';
import { defaultLeaseMessages } from '../api/claims.ts';
import * as api from '../api/workers.ts';
import { runClaim } from '../groups/claimRoute.ts';
import { endLeases, failLeases, renewLeases, type Settle } from '../groups/receiptRoutes.ts';
import { acknowledgementOf, failureOf, renewalOf, type Settlement } from '../groups/settlements.ts';
import { defaultTimeoutMs } from '../request/query.ts';
import { type Input, JsonText, route } from '../routing/route.ts';
import { activeQueue } from './access.ts';
import { declareQueue, findQueue } from './calls.ts';

export const claimJob = route(api.claimJob, async ({ edge, ctx, turn, params: { name }, body, write }) => {
  // The call's own timeout is about the wait for a job, and may be 0.
  const { group, view } = await declareQueue(edge, ctx, name, { ...write, timeoutMs: defaultTimeoutMs });
  if (!isActive(group)) await activeQueue(edge, name, view, defaultTimeoutMs);
  return runClaim(edge, ctx, turn, name, write, { worker: body.worker, max: defaultLeaseMessages, asJob: true });
});

async function settleJob(
  { edge, ctx, params: { name }, write }: Input<typeof api.renewJob>,
  settle: Settle,
  settlement: Settlement,
): Promise<JsonText> {
  await findQueue(edge, name, write);
  const [answer] = await settle(edge, ctx, name, [{ settlement, key: write.key }], write);
  return new JsonText(orThrow(answer) as string);
}

export const renewJob = route(api.renewJob, (input) => settleJob(input, renewLeases, renewalOf(input.body)));

export const completeJob = route(api.completeJob, (input) => {
  const { receipt, result } = input.body;
  return settleJob(input, endLeases, acknowledgementOf({ receipt, outcome: { result } }));
});

/** The status of a job shows the short `error`, and its attempts show what was `thrown`. */
export const failJob = route(api.failJob, (input) => {
  const thrown = input.body.error;
  return settleJob(input, failLeases, failureOf({ ...input.body, error: summaryOf(thrown), thrown }));
});

/** The declaration has made sure that the JSON is a text, or an object with a message or a name. */
function summaryOf(json: string): string {
  const error: string | { readonly name: string; readonly message?: string | null } = JSON.parse(json);
  return typeof error === 'string' ? error : error.message || error.name;
}
