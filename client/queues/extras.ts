/** What the full client adds to a queue's calls. They work without it too, as they do in browsers. */

import { wordUndeclared } from '../../database/schema/jobWording.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { withAddHooks } from '../middleware/adding.ts';
import { isWorker } from '../runtime/cloudflare.ts';
import { warnOnce } from '../streams/warning.ts';
import type { CallOptions } from '../types.ts';
import { type Adder, directAdder } from './adding/adder.ts';
import { checkJob, checkTenants } from './adding/listChecks.ts';
import { outboxAdder } from './adding/submit.ts';
import type { QueueContext, WorkerContext } from './context.ts';
import { declareAsProducer, declareQueue } from './declaring.ts';
import { rethrowFor, withIndex } from './failures.ts';
import { followJob } from './following.ts';
import { checkWithHints } from './optionHints.ts';
import { checkSchema } from './schemas.ts';
import type { QueueDefinition } from './types.ts';
import { waitAmongWorkers } from './waits.ts';
import { warnOfCleanup } from './warnings.ts';

/** Adds what workers and warnings need, and the wording of errors. */
function extend(context: QueueContext, { schema, result, events = {} }: QueueDefinition['options']): WorkerContext {
  if (result !== undefined) checkSchema('result', result);
  if ('~standard' in asRecord(events)) throw new TypeError('events must have a schema for each event, by its name');
  for (const [name, each] of Object.entries(events)) checkSchema(`events.${name}`, each);
  const rethrow = rethrowFor(context.layout.name);
  return { ...context, rethrow, waitAmongWorkers, followJob, schema, resultSchema: result };
}

/** Declares a producer's queue for all calls of its client, and warns if that has not had the effect that the producer expects. */
const declare = (context: WorkerContext, options: CallOptions): Promise<unknown> =>
  context.source().nodes.detached(() =>
    declareAsProducer(context, options).catch(async (error) => {
      if (error.code === 'FORMAT_TOO_OLD' && context.keepFinished)
        return warnOfCleanup(context, await declareQueue(context, options));
      const warning = wordUndeclared(context.layout.name, error);
      if (!warning) throw error;
      return warnOnce(context.source(), context.layout.name, warning);
    }),
  );

/** A request of a Cloudflare Worker must not wait for the call of another. */
const adder: Adder = isWorker ? directAdder : outboxAdder;

export const queueExtras = {
  check: checkWithHints,
  checkJob,
  checkTenants,
  withIndex,
  withAddHooks,
  extend,
  declare,
  adder,
};
export type QueueExtras = typeof queueExtras;
