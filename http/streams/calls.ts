/** Sends a write to streams or groups to the leader. */
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { formatOfStreams } from '../../actors/protocol/streams/limits.ts';
import type { Operation } from '../../actors/protocol/streams/operations.ts';
import type { StreamRequest } from '../../actors/protocol/streams/requests.ts';
import type { Step } from '../../actors/protocol/streams/steps.ts';
import { refuse } from '../answer/answer.ts';
import { HttpError, refusalOf } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { nextToken } from '../request/lamportTime.ts';
import type { WriteOptions } from '../request/writes.ts';
import { setHeaders } from './answers.ts';
import { viewAt } from './views.ts';

export type WriteNeeds = Pick<Edge, 'node' | 'access' | 'limits' | 'bodyRoom' | 'turns'>;

export interface Result {
  /** The first logged operation and its time. There is no operation if the write repeated an idempotency key. */
  readonly head: Operation | undefined;
  readonly at: Lamport;
}

/** If the write fails without a logged result, this answers the client and resolves to undefined. */
export async function submit(
  { node, turns }: WriteNeeds,
  ctx: Exchange,
  steps: readonly Step<StreamRequest>[],
  options: WriteOptions,
): Promise<Result | undefined> {
  const now = node.streams.view();
  const view =
    now.kind === 'view' && now.format >= formatOfStreams ? now : await viewAt(node, { timeoutMs: options.timeoutMs });
  if (view instanceof HttpError) return void refuse(ctx, view);
  const outcome = await node.streams.write(steps, options);
  await turns.run(() => {}); // One commit may answer a thousand calls.
  if (outcome.kind === 'trouble') {
    const isRetrySafe = options.key !== undefined || steps.some(({ head }) => head.kind !== 'append' || head.producer);
    return void refuse(ctx, refusalOf(outcome), isRetrySafe || outcome.outcome === 'not_done');
  }
  const head = outcome.steps?.[0]?.head;
  const last = outcome.firstLamport + (head?.kind === 'refused' ? 0 : outcome.count - 1);
  setHeaders(ctx, { 'Lamport-Time': nextToken(options.lamportTime, last) });
  return { head, at: outcome.firstLamport };
}
