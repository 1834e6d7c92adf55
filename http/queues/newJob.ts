/** Turns the body of `POST /v1/queues/NAME/jobs` into the appends that the library would send for that job. Pure. */

import { membersOf, oneLine, parsed } from '../../actors/protocol/formats/json.ts';
import { lastPartOf, ownTimer, streamOf } from '../../actors/protocol/jobs/names.ts';
import { timeText } from '../../actors/protocol/streams/envelopes.ts';
import { maxTextBytes, timerLimits } from '../../actors/protocol/streams/limits.ts';
import type { Routing } from '../../actors/protocol/streams/rows.ts';
import { HttpError } from '../answer/errors.ts';
import { type Appends, appendsOf } from '../request/appends.ts';
import { Fields } from '../request/fields.ts';
import { routingOf } from '../request/routing.ts';
import { aTime, parseTime } from '../request/times.ts';
import { maxBatchBodyBytes } from '../request/writes.ts';
import { objectJson } from './objectJson.ts';

const known = ['value', 'id', 'headers', 'tenant', 'priority', 'sequence', 'at', 'after_ms', 'unique', 'replace'];

type Due = { readonly at: string } | { readonly after_ms: number };

interface Job {
  readonly id: string;
  /** The job's message, as JSON. */
  readonly message: string;
  readonly sequence: string | undefined;
  readonly due: Due | undefined;
  readonly routing: Routing | undefined;
  readonly unique: { readonly key: string; readonly replace: boolean } | undefined;
}

export interface NewJob {
  readonly id: string;
  readonly appends: Appends;
}

export function newJobIn(queue: string, body: Buffer, newId: () => string): NewJob | HttpError {
  const job = jobIn(queue, body, newId);
  if (job instanceof HttpError)
    return job.code === 'PARAMETER_INVALID' ? new HttpError('JOB_INVALID', job.detail) : job;
  const list = appendsFor(queue, job);
  if (list.reduce((sum, json) => sum + Buffer.byteLength(json), 0) > maxBatchBodyBytes)
    return new HttpError(
      'BODY_TOO_LARGE',
      `a job must be smaller than ${maxBatchBodyBytes} bytes, or half of that with a sequence`,
    );
  const appends = appendsOf(list);
  return appends instanceof HttpError ? appends : { id: job.id, appends };
}

function jobIn(queue: string, body: Buffer, newId: () => string): Job | HttpError {
  const fields = new Fields(body, known);
  if (!fields.has('value')) fields.fail('a job needs a "value"; use null if it has none');
  const ownId = keyIn(fields, 'id', (id) => streamOf(queue, id, 'progress'));
  const sequence = keyIn(fields, 'sequence', (key) => streamOf(queue, key, 'sequences'));
  const key = keyIn(fields, 'unique', (key) => key);
  const replace = fields.boolean('replace');
  if (key && ownId) fields.fail('only one of "id" and "unique" can be given');
  if (replace && !key) fields.fail('"replace" needs "unique"');
  const headers = fields.raw('headers');
  const members = membersOf(headers ?? '{}');
  if (!members || [...members.values()].some((json) => !json.startsWith('"')))
    fields.fail('"headers" must be an object of strings');
  const due = dueIn(fields);
  if (fields.error) return fields.error;
  const routing = routingOf(parsed(fields.raw('tenant')), parsed(fields.raw('priority')));
  if (typeof routing === 'string') return new HttpError('JOB_INVALID', routing);
  const id = ownId ?? newId();
  const options = objectJson({ id: sequence && id, sequence, ...due, unique: key }, { headers }).slice(1, -1);
  // With the value first, the leader recognises a job without parsing it.
  const message = oneLine(`{"value":${fields.raw('value') ?? 'null'}${options && ','}${options}}`);
  return { id, message, sequence, due, routing, unique: key ? { key, replace } : undefined };
}

/** `stored` returns the longest name that the key becomes a part of. */
function keyIn(fields: Fields, name: string, stored: (key: string) => string): string | undefined {
  const key = fields.text(name);
  if (key === null) return undefined;
  if (!/^\P{Cs}+$/u.test(key)) fields.fail(`"${name}" must be Unicode text that is not empty`);
  const excess = Buffer.byteLength(stored(key)) - maxTextBytes;
  if (excess > 0) fields.fail(`"${name}" is too long by ${excess} bytes`);
  return key;
}

function dueIn(fields: Fields): Due | undefined {
  const afterMs = fields.integer('after_ms', 0, timerLimits.delayMs);
  const at = fields.text('at');
  if (at === null) return afterMs === null ? undefined : { after_ms: afterMs };
  if (afterMs !== null) fields.fail('only one of "at" and "after_ms" can be given');
  return { at: timeText(parseTime(at) ?? fields.fail(`"at" must be ${aTime}`) ?? 0) };
}

/** The record of a job with a delay or a sequence is finished from the start, and a copy of its message is delivered (R86). */
function appendsFor(queue: string, { id, message, sequence, due, routing, unique }: Job): string[] {
  const stream = streamOf(queue, id);
  const values = `[${message}]`;
  const record = { stream, expected: '-1', keep: true, ...routing, unique, finish: due || sequence ? {} : undefined };
  const timersWith = (name: string, value: string): string =>
    objectJson({}, { [name]: objectJson({ ...due }, { value }) });
  const fitsInTimer = Buffer.byteLength(message) <= timerLimits.valueBytes;
  if (sequence && (!due || fitsInTimer)) {
    const line = { stream: streamOf(queue, sequence, 'sequences'), keep: true, ...routing };
    const copy = due ? { timers: timersWith(lastPartOf(stream), message) } : { values };
    return [objectJson(record, { values }), objectJson(line, copy)];
  }
  const wake = JSON.stringify({ wake: true, priority: routing?.priority });
  return [objectJson(record, { values, timers: due && timersWith(ownTimer, fitsInTimer ? message : wake) })];
}
