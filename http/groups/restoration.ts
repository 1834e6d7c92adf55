/** Parses the body of `POST /v1/restore`. Pure. */

import { parsed } from '../../actors/protocol/formats/json.ts';
import type { PlaceRequest } from '../../actors/protocol/groups/requests.ts';
import { groupLimits } from '../../actors/protocol/groups/rows.ts';
import { queueNamePattern } from '../../actors/protocol/jobs/names.ts';
import type { PutQueueRequest } from '../../actors/protocol/jobs/requests.ts';
import { maxFirstOffset } from '../../actors/protocol/membership/changes.ts';
import { parseOffset } from '../../actors/protocol/streams/envelopes.ts';
import { shortened } from '../../actors/protocol/streams/limits.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import { keepFinishedIn, queueNameRule } from '../queues/settings.ts';
import { Fields } from '../request/fields.ts';
import { aTime, parseTime } from '../request/times.ts';

export const positionsInWrite = 1_000;

/** `acknowledged` leaves out truncated messages, as a listing does. */
interface NamedPosition extends Omit<PlaceRequest, 'kind' | 'group' | 'stream' | 'count'> {
  readonly group: string;
  readonly stream: string;
  readonly acknowledged: number;
}
export interface Restoration {
  readonly positions: readonly NamedPosition[];
  readonly resume: readonly string[];
  /** A restore ends with a call that has only `resume`, even if that is empty. */
  readonly isEnd: boolean;
  /** A call with these has no other fields. */
  readonly queues: readonly PutQueueRequest[] | undefined;
  /** A call with this has no other fields either. */
  readonly firstOffset: number | null;
}

export function restorationIn(body: Buffer): Restoration | HttpError {
  const fields = new Fields(body, ['positions', 'resume', 'queues', 'first_offset']);
  const firstOffset = fields.integer('first_offset', 1, maxFirstOffset);
  if (firstOffset !== null && ['positions', 'resume', 'queues'].some((name) => fields.has(name)))
    fields.fail('"first_offset" cannot go with other fields');
  const positions: NamedPosition[] = [];
  for (const json of fields.list('positions', positionsInWrite)) {
    const position = positionIn(json);
    if (position instanceof HttpError) return position;
    positions.push(position);
  }
  const places = new Set(positions.map(({ group, stream }) => `${group} ${stream}`));
  if (places.size < positions.length) fields.fail('"positions" must not have two for the same group and stream');
  const names = fields.list('resume', groupLimits.groups).map(parsed);
  const resume = names.filter((name) => typeof name === 'string');
  if (new Set(resume).size < names.length) fields.fail('"resume" must list the names of groups, each once');
  const queues = fields.has('queues') ? queuesIn(fields) : undefined;
  return (
    fields.error ?? { positions, resume, isEnd: fields.has('resume') && positions.length === 0, queues, firstOffset }
  );
}

function queuesIn(fields: Fields): PutQueueRequest[] {
  if (fields.has('positions') || fields.has('resume')) fields.fail('"queues" cannot go with "positions" or "resume"');
  const requests = fields.list('queues', groupLimits.groups).map((json): PutQueueRequest => {
    const queue = new Fields(Buffer.from(json), ['queue', 'keep_finished', 'restoring'], 'queues');
    const name = queue.text('queue') ?? '';
    if (!queueNamePattern.test(name)) queue.fail(queueNameRule);
    if (queue.raw('restoring') === undefined) queue.fail('"restoring" must be true or false');
    const isRestoring = queue.boolean('restoring');
    const keep = keepFinishedIn(queue);
    fields.error ??= queue.error;
    return { kind: 'putQueue', name, keep, isRestoring };
  });
  if (new Set(requests.map(({ name }) => name)).size < requests.length)
    fields.fail('"queues" must name each queue once');
  return requests;
}

const positionFields = [
  'group',
  'stream',
  'offset',
  'acknowledged',
  'paused',
  'failures',
  'error',
  'permanent',
  'retry_at',
];
const maxRestoredCount = 2 ** 48;

function positionIn(json: string): NamedPosition | HttpError {
  const fields = new Fields(Buffer.from(json), positionFields);
  const group = fields.text('group');
  const stream = fields.stream();
  const offset = parseOffset(fields.text('offset') ?? '');
  const acknowledged = fields.integer('acknowledged', 0, maxRestoredCount);
  if (group === null || stream === null || offset === undefined || acknowledged === null)
    return fields.error ?? invalid('a position needs a "group", a "stream", a valid "offset" and "acknowledged"');
  const isPaused = fields.boolean('paused');
  const failures = fields.integer('failures', 0, maxRestoredCount) ?? 0;
  const text = fields.text('error');
  const error = text && shortened(text);
  const isDead = fields.boolean('permanent');
  const time = fields.text('retry_at');
  const retryAt = time === null ? 0 : (parseTime(time) ?? fields.fail(`"retry_at" must be ${aTime}`) ?? 0);
  if (failures === 0 && (error !== null || isDead || time !== null))
    fields.fail('"error", "permanent" and "retry_at" need "failures"');
  return fields.error ?? { group, stream, offset, acknowledged, isPaused, failures, error, isDead, retryAt };
}
