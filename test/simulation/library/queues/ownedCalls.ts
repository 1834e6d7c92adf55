/** Makes the calls that work only once the nodes are in charge of the queue. */
import { LogError } from '../../../../client/common/errors.ts';
import type { CallOptions, Queue } from '../../../../client/types.ts';
import type { AppProcess } from '../machine.ts';
import type { RunId, Value } from './drafts.ts';
import type { QueueWorld } from './world.ts';

/** Resolves with undefined if the call fails. Only a fault, or a queue that is not yet ready, may cause that. */
export async function callOwnedQueue<T>(
  world: QueueWorld,
  process: AppProcess,
  what: string,
  timeoutMs: number,
  call: (queue: Queue<Value, RunId>, options: CallOptions) => Promise<T>,
): Promise<T | undefined> {
  const { journal, model } = world;
  const since = journal.now;
  const answer = await process.call(what, timeoutMs, (options) => call(world.queueOf(process), options));
  if (!(answer instanceof LogError)) return answer;
  const isTooEarly = /^QUEUE_/.test(answer.code) && since <= model.ownedAt;
  if (!isTooEarly && journal.aftermaths(process.machine.name, since).length === 0)
    journal.report('L8', `${what} has failed with ${answer.code}: ${answer.message}`);
  return undefined;
}
