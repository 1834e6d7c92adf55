/** The calls that retry or cancel jobs, and the one that tells their effects beforehand. */

import type { CallOptions } from '../../client/index.ts';
import { Attempts, call, type StreamSource, sourceOf } from '../../client/raw.ts';
import type { JobCount, Relatives } from '../../client/wire.ts';
import { log, write } from '../log.ts';
import type { Filter } from './calls.ts';

const bodyOf = ({ state, tenant, errorKind, id, ids }: Filter) => ({
  state,
  tenant: tenant || undefined,
  error_kind: errorKind,
  ids: id === undefined ? ids : [id],
});

/** One step of retrying or cancelling. Its state makes sure that a job which has moved on is left alone. */
export function stepOf(queue: string, action: 'retry' | 'cancel', filter: Filter, cursor: string): Promise<JobCount> {
  const input = { params: { name: queue }, body: { ...bodyOf(filter), cursor: cursor || undefined } };
  return write(`POST /v1/queues/:name/${action}`, { ...input, expects: 'count' });
}

/** The other jobs that cancelling these would reach. Without a filter, those that deleting the queue would. */
export function countRelatives(queue: string, filter?: Filter, options: CallOptions = {}): Promise<Relatives> {
  const input = { params: { name: queue }, body: filter ? bodyOf(filter) : {}, tries: new Attempts('read') };
  return call(
    sourceOf<StreamSource>(log),
    'POST /v1/queues/:name/relatives',
    { ...input, expects: 'parents' },
    options,
  );
}
