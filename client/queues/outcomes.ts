/** Waits for a job's outcome, in the polls that all sessions of a client share. */
import { maxNameBytes } from '../common/limits.ts';
import { Attempts } from '../connection/attempts.ts';
import { byteLength } from '../messages/write.ts';
import { onAbort } from '../runtime/waiting.ts';
import type { CallOptions } from '../types.ts';
import type { QueueContext } from './context.ts';
import type { Ending } from './ending.ts';
import { JobFromStreams } from './fromStreams/job.ts';
import { type Consistency, Polls, type Wait } from './polls.ts';
import { needsStreams } from './requests.ts';
import { closedBefore } from './responses.ts';

/** The polls of each client, by queue, consistency and log. */
const pollsOf = /* @__PURE__ */ new WeakMap<object, Map<string, Polls>>();

export async function outcomeOf(
  context: QueueContext,
  id: string,
  options: CallOptions,
  consistency: Consistency = 'linearizable',
): Promise<Ending> {
  const stream = context.layout.streamOf(id);
  try {
    // An invalid id would make the nodes refuse the whole poll.
    if (byteLength(stream) <= maxNameBytes && !/\p{Cs}/u.test(id))
      return await polled(context, id, options, consistency);
  } catch (error) {
    if (!needsStreams(error)) throw error;
  }
  return new JobFromStreams(context, id).outcome(options);
}

function polled(context: QueueContext, id: string, { signal }: CallOptions, consistency: Consistency): Promise<Ending> {
  const { layout } = context;
  const { nodes, runtime, memory, closing } = context.source();
  const aborted = (): Error => new Attempts('read').aborted(signal?.reason);
  if (signal?.aborted) throw aborted();
  const key = `${layout.name} ${consistency} ${memory.sharingKey}`;
  const all = pollsOf.get(nodes) ?? new Map<string, Polls>();
  const known = all.get(key);
  const polls = known?.isOfThisRequest() ? known : new Polls(context, consistency);
  pollsOf.set(nodes, all.set(key, polls));
  return new Promise((resolve, reject) => {
    const ending =
      <T>(settle: (value: T) => void) =>
      (value: T): void => {
        for (const unsubscribe of subscriptions) unsubscribe();
        polls.remove(wait);
        if (polls.isEmpty && all.get(key) === polls) all.delete(key);
        settle(value);
      };
    const wait: Wait = {
      id,
      memory,
      inContext: runtime.captureContext(),
      resolve: ending(resolve),
      reject: ending(reject),
    };
    const subscriptions = [
      onAbort(signal, () => wait.reject(aborted())),
      onAbort(closing, () => wait.reject(closedBefore(layout.streamOf(id)))),
    ];
    polls.add(wait);
  });
}
