/**
 * Handles the messages of the group NAME.dead, which reads the queue's dead letters. The nodes write those, also after a crash. For
 * each, this gives the job its outcome, so that `result()` learns of it, and the job is cleaned up.
 */

import { folderOf, keyOf } from '../../../actors/database/schema/jobNames.ts';
import { isMissing, lacksRight } from '../../streams/calls.ts';
import { readStream } from '../../streams/reader.ts';
import type { Append, CallOptions, DeadLetter, Delivery, Group } from '../../types.ts';
import type { Handled, LeaseControl } from '../../workers/plan.ts';
import type { QueueContext } from '../context.ts';
import { isOutcome, isWake, lastAppend, type Outcome } from '../layout.ts';
import { crashError } from '../working/crashes.ts';
import { isRecordOf, readRecord } from './records.ts';
import { resultsOf } from './results.ts';
import { boundsOf, endOfRun } from './runner.ts';
import { endOfSequence } from './tidying.ts';

export async function noteDeath(
  context: QueueContext,
  group: Group,
  message: Delivery<unknown>,
  lease: LeaseControl,
): Promise<Handled> {
  const { layout, source } = context;
  const { stream, offset, value, error, failures = 0 } = Object(message.value) as Omit<DeadLetter<unknown>, 'letter'>;
  if (typeof stream !== 'string' || typeof offset !== 'string' || !stream.startsWith(layout.prefix)) return [];
  const bounds = boundsOf(message);
  const letter = message.offset;
  const dead: Outcome = { state: 'dead', error: error ?? 'no reason was given', failures, letter };
  const folder = folderOf(stream);
  const key = keyOf(stream);
  // The worker of any other dead job has reported its failure. This one's worker could not.
  if (error?.startsWith(crashError) && !isWake(value))
    lease.warn(`has got the job in ${stream}, which is dead because it has crashed its workers`);
  if (folder === 'schedules') return resultsOf(await endOfDeadRun(context, stream, offset, dead, bounds), stream);

  const end = folder === 'sequences' ? await endOfSequence(source(), stream, offset, bounds) : undefined;
  const id = folder === 'sequences' ? Object(value).id : key;
  const name = folder === 'sequences' ? typeof id === 'string' && id && layout.streamOf(id) : stream;
  const record = name ? await readRecord(source(), name, bounds) : undefined;
  if (isWake(value)) {
    // A wake dies only with its worker, and the job has not even been tried. So the wake is repeated.
    await discard(group, letter, bounds);
    return resultsOf(record?.tail === offset ? [{ stream, values: [value], expected: offset }] : [], stream);
  }
  // A record without a job is what another program has put there by mistake.
  const isOwn = record && (!record.added || (record.added.offset < letter && isRecordOf(record, value)));
  if (!name || !isOwn) return resultsOf([], undefined, end);
  const { outcome } = record;
  // The job was cancelled while its last try failed. An operator has nothing to do about that.
  if (outcome?.state === 'cancelled') await discard(group, letter, bounds);
  const isOpen = !outcome || (outcome.state === 'dead' && outcome.letter !== letter);
  return resultsOf(isOpen ? [lastAppend(layout, name, dead, record.tail)] : [], name, end);
}

/** A worker's token may not allow this, and the letter then stays. */
async function discard(group: Group, letter: string, bounds: CallOptions): Promise<void> {
  try {
    await group.discard({ ...bounds, letter });
  } catch (error) {
    if (!lacksRight(error)) throw error;
  }
}

/** If an outcome follows the run already, a later run may have begun, and must not be ended. */
async function endOfDeadRun(
  { source }: QueueContext,
  stream: string,
  offset: string,
  dead: Outcome,
  bounds: CallOptions,
): Promise<Append[]> {
  let tail = offset;
  try {
    for await (const later of readStream(source(), stream, { ...bounds, after: offset }, false)) {
      if (isOutcome(later.value)) return [];
      tail = later.offset;
    }
  } catch (error) {
    if (isMissing(error) || /^OFFSET_/.test(Object(error).code)) return [];
    throw error;
  }
  return [endOfRun(stream, dead, tail)];
}
