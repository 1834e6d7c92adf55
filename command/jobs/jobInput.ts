/** Reads a new job's value and options, and filters of jobs, from the command line. */

import { aTime, normalizeTime, parseTime } from '../../api/parsing/times.ts';
import type { Parsed } from '../../api/schema/shapes.ts';
import type { JobOptions } from '../../client/node.ts';
import type { JobsQuery } from '../../client/wire.ts';
import { type ShownState, streamOf } from '../../database/schema/jobNames.ts';
import { inWordsOfJobs } from '../../database/schema/jobWording.ts';
import { nameError, timerLimits } from '../../database/schema/limits.ts';
import { maxCost } from '../../database/schema/rows.ts';
import { visible } from '../../server/logging/visible.ts';
import type { Arguments } from '../shared/arguments.ts';
import { ExitError } from '../shared/exitError.ts';
import { linesOf, nameOf, type Reading } from '../shared/inputs.ts';
import { routingIn, routingOptions } from '../shared/routing.ts';
import { jsonValueError } from '../shared/texts.ts';

export const jobOptionNames = [
  'id',
  'unique',
  'max-wait-ms',
  'sequence',
  'at',
  'after-ms',
  ...routingOptions,
  'cost',
  'headers',
];

/** This only bounds the memory. A node refuses a smaller value, but indentation and escapes can make its file much longer. */
const maxFileLength = 16 * 1024 * 1024;
const maxUniqueBytes = 255;

export function jobOptionsIn(queue: string, given: Arguments): JobOptions {
  const id = given.text('id');
  const sequence = given.text('sequence');
  if (id !== undefined) checkLength('--id', queue, id, given);
  if (sequence !== undefined) checkLength('--sequence', queue, sequence, given);
  const headers = given.matching('headers', 'a JSON object of strings, such as {"trace":"4bf9"}', { test: isHeaders });
  const cost = given.integer('cost', { min: 1, max: maxCost });
  const settings = {
    id,
    sequence,
    cost,
    headers: headers && JSON.parse(headers),
    ...routingIn(given),
    ...uniqueIn(given),
  };
  given.exclude('at', 'after-ms');
  const at = normalizeTime(given.matching('at', aTime, { test: (text) => parseTime(text) !== undefined }));
  const afterMs = given.integer('after-ms', { min: 0, max: timerLimits.delayMs });
  if (at !== undefined) return { ...settings, at };
  return afterMs === undefined ? settings : { ...settings, afterMs };
}

function uniqueIn(given: Arguments): Pick<JobOptions, 'unique' | 'replace' | 'maxWaitMs'> {
  given.exclude('id', 'unique');
  if (given.has('replace') && !given.has('unique')) given.faults.push('--replace: needs --unique');
  if (given.has('max-wait-ms') && !given.has('replace')) given.faults.push('--max-wait-ms: needs --replace');
  const maxWaitMs = given.integer('max-wait-ms', { min: 0, max: timerLimits.delayMs });
  const fits = { test: (text: string): boolean => Buffer.byteLength(text) <= maxUniqueBytes };
  const unique = given.matching('unique', `1 to ${maxUniqueBytes} bytes`, fits);
  return unique === undefined ? {} : { unique, replace: given.has('replace'), maxWaitMs };
}

export function filterIn(
  given: Arguments,
  states: readonly ShownState[],
): Parsed<Pick<JobsQuery, 'state' | 'tenant' | 'error'>> {
  const state = given.oneOf('state', states);
  const { tenant } = routingIn(given);
  const error = given.matching('error', "a part of a job's error");
  return { ...(state && { state }), ...(tenant && { tenant }), ...(error && { error }) };
}

/** An id or a sequence becomes a part of a stream's name. */
export function checkLength(what: string, queue: string, key: string, given: Arguments): void {
  const standIn = '_'.repeat(queue.length || 1); // The queue's name is checked by itself.
  const fault = nameError(streamOf(standIn, key, what === '--sequence' ? 'sequences' : undefined));
  if (fault !== null) given.faults.push(`${what}: ${inWordsOfJobs(fault)}`);
}

function isHeaders(text: string): boolean {
  if (jsonValueError(text) !== undefined || !text.trimStart().startsWith('{')) return false;
  return Object.values(JSON.parse(text)).every((value) => typeof value === 'string');
}

export function valueReaderIn(given: Arguments): (reading: Reading) => Promise<unknown> {
  const file = given.text('add-file');
  if (file !== undefined) return (reading) => valueInFile(file, reading);
  // `trim` also drops the byte order mark that `--add "$(cat FILE)"` may pass on.
  const json = (given.text('add') ?? '').trim();
  const fault = jsonValueError(json);
  if (fault !== undefined) given.faults.push(`--add: ${visible(fault)}`);
  return async () => JSON.parse(json);
}

async function valueInFile(file: string, reading: Reading): Promise<unknown> {
  const failure = (why: string): ExitError => new ExitError('failed', visible(`${nameOf(file)}: ${why}`));
  let json = '';
  for await (const lines of linesOf(file, reading)) {
    for (const { text } of lines) json += `${text}\n`;
    if (json.length > maxFileLength)
      throw failure('it is larger than any job, whose value can have 4 MiB. Add a reference to the file instead.');
  }
  const fault = json.trim() === '' ? 'it is empty' : jsonValueError(json);
  if (fault !== undefined) throw failure(`${fault}. A job takes one JSON value.`);
  return JSON.parse(json);
}
