/** The schemas of a worker's calls: claiming a lease, renewing it and ending it. */

import { holdScopes, limitBounds } from '../../../actors/protocol/groups/limits.ts';
import { groupLimits } from '../../../actors/protocol/groups/rows.ts';
import { maxStreamsInWrite } from '../../../actors/protocol/streams/limits.ts';
import { defaultLeaseMessages } from '../../groups/bodies.ts';
import { between, cutText, failures, flag } from './groupSchemas.ts';
import { object, type Properties, ref, type Schema, whole } from './legacySchema.ts';
import { envelopeContent, envelopePlace, listedRouting } from './streamSchemas.ts';

const { maxWaitMs, leaseMessages } = groupLimits;
const receipt = (description: string): Schema => ({ type: 'string', description });
const startedMsAgo = between(
  0,
  limitBounds.maxPerMs,
  'For a lease with `rate_ms`, how long ago its newest handler began. In `renew`, send it only after the last message has begun. ' +
    'Without it, the messages count against the rate as if they began when the lease ended.',
);
export const granted = whole('The time that was granted, in milliseconds. Renew the lease after a third of it.');
const appends: Schema = {
  type: 'array',
  items: ref('StreamAppend'),
  maxItems: maxStreamsInWrite,
  description: 'Results, as for `POST /v1/append`. They are written together with this call, or not at all.',
};

export const leaseSchemas = {
  Claim: object(
    'A request for a lease.',
    {},
    {
      worker: cutText('A name for the worker, which `GET /v1/groups/NAME` shows.'),
      max: { ...between(1, leaseMessages, 'The most messages to return.'), default: defaultLeaseMessages },
    },
  ),
  Lease: object(
    'The exclusive right to handle the next messages of one stream.',
    {
      lease: whole('The number of the lease. A later lease always has a higher one.'),
      receipt: receipt("The lease's own receipt, which stands before its first message."),
      failures,
      lease_ms: granted,
      messages: {
        type: 'array',
        items: ref('LeasedMessage'),
        minItems: 1,
        description: 'In order, and about 1 MiB at most.',
      },
    },
    {
      shared: {
        const: true,
        description: 'It costs no try if it runs out, unless you confirm it with `alone` in `renew`.',
      },
      alone: {
        const: true,
        description:
          'Its message may have killed earlier workers. Handle it while you hold no other lease. If it is shared, first confirm that in `renew`.',
      },
      supervised: { const: true, description: 'The claim asked for this, and the cluster has log format 8.' },
      tries: whole("The group's `tries`. Only a supervised lease has this."),
      crashes: between(
        1,
        5,
        'For a supervised lease whose last run ended in a crash: how many crashes its message has been through, or 5 once it has crashed alone. With 2 or 3, run few such messages at once, and confirm each with `suspect` in `renew`.',
      ),
      limited: {
        const: true,
        description:
          'The supervised lease counts against a limit on concurrency. If you get `LEASE_LOST`, give it back with `keep_place` once its handler has ended.',
      },
      replayed: { const: true, description: 'Its message is a dead letter that an operator has replayed.' },
      tenant: listedRouting.tenant,
      rate_ms: whole(
        "The shortest window of the group's rates, if it has any. Send `started_ms_ago`, so that the rate is fully used.",
      ),
      more: {
        type: 'array',
        items: { type: 'object' },
        description: 'With `leases`, the other leases, which have the same fields.',
      },
    },
  ),
  LeasedMessage: object(
    'An envelope with a receipt.',
    { ...envelopePlace, receipt: receipt('Names this message in `ack` or `fail`.') },
    { ...envelopeContent, job: ref('LeasedJob') },
  ),
  Renewed: object('A lease that starts again.', {
    offsets: { type: 'array', maxItems: 0, description: 'Always empty.' },
    lease_ms: granted,
  }),
  Renewal: object(
    'A request for more time.',
    { receipt: receipt('Any receipt of the lease.') },
    {
      alone: flag(
        'Confirms that your process holds no other lease, and begins this one. If it then runs out, it costs a try, and so do the shared leases that ran out before it. ' +
          'If its work has been paused or removed, the answer is `LEASE_LOST`, and you should give the lease back. It needs log format 7.',
      ),
      suspect: flag(
        'Confirms that you begin this shared lease beside others, so that a further crash raises its `crashes`. It can be refused like `alone`, and needs log format 8.',
      ),
      started_ms_ago: startedMsAgo,
    },
  ),
  Acknowledgement: object(
    'The end of a lease.',
    { receipt: receipt("The last message that was handled. The lease's own receipt acknowledges nothing.") },
    {
      appends,
      outcome: object(
        'For a message with `job`, makes that job done. If it has been cancelled, the answer is `LEASE_LOST`.',
        {},
        { result: { description: 'The result of the job.' } },
      ),
      keep_place: flag(
        "Returns the stream to its place in the queue, instead of the back. It needs the lease's own receipt, no `appends`, and log format 7.",
      ),
      rest_ms: between(
        1,
        maxWaitMs,
        "Gives the lease back, and lets the stream wait this long without using a try. It needs the lease's own receipt, no `appends`, and log format 8.",
      ),
      linger: flag(
        "Says that the next message's handler may still be running. The lease keeps its place for one more `lease_ms`, and then ends without counting as a crash. It needs log format 8.",
      ),
      started_ms_ago: startedMsAgo,
    },
  ),
  Failure: object(
    'The end of a lease in which a message failed.',
    { receipt: receipt("The message that failed, or the lease's own receipt if that is unknown.") },
    {
      error: cutText('What went wrong.'),
      thrown: { ...ref('Thrown'), description: 'For a message with `job`, the error that its `attempts` will show.' },
      retry_after_ms: between(0, groupLimits.maxBackoffMs, 'Waits exactly this long, in place of the back-off.'),
      permanent: flag('Makes the message a dead letter at once.'),
      hold: {
        type: 'string',
        enum: holdScopes,
        description:
          "Grants no lease in the whole group, or to the stream's tenant, for `retry_after_ms`. The failure then costs no try. It needs `retry_after_ms` and log format 7.",
      },
      started_ms_ago: startedMsAgo,
      appends,
    },
  ),
} as const satisfies Properties;
