/** The part of `distributed-log jobs` that lists a job's steps, or sends it an event. */

import { stepLimits } from '../../database/schema/stepEntries.ts';
import { visible } from '../../server/logging/visible.ts';
import type { Arguments } from '../shared/arguments.ts';
import type { CommandContext, Work } from '../shared/clientCommand.ts';
import { ExitError } from '../shared/exitError.ts';
import { listSteps, type StepFacts, sendEvent, stepFactsOf } from '../shared/queueCalls.ts';
import { hasCode, orUnsure, StreamCalls } from '../shared/streamCalls.ts';
import { jsonValueError } from '../shared/texts.ts';
import { type StepJson, tableOfSteps } from './stepWords.ts';
import { checkOf, notFound, type Subject } from './subject.ts';

const maxShownWaits = 10;

/** The library can show a job's status even where the routes of queues cannot. Then there is nothing to add. */
export async function readStepFacts({ queue, id }: Subject, context: CommandContext): Promise<StepFacts> {
  const calls = new StreamCalls(context);
  const facts: StepFacts = (await stepFactsOf(calls, queue, id).catch(ignoreUnavailable)) ?? {};
  if (!facts.parked || facts.awaits) return facts;
  // A node leaves the waits out if it would have to read many steps for them.
  const lines = await listSteps(calls, queue, id).catch(ignoreUnavailable);
  const awaits = lines
    ?.map((line): StepJson => JSON.parse(line))
    .filter(({ state }) => state === 'waiting')
    .slice(0, maxShownWaits)
    .map(({ name, kind, events, until, queue }) => ({ name, kind, events, until, queue }));
  return { ...facts, awaits };
}

function ignoreUnavailable(error: unknown): undefined {
  if (hasCode(error, 'QUEUE_NOT_FOUND', 'QUEUE_NOT_READY', 'JOB_NOT_FOUND', 'RIGHT_MISSING')) return undefined;
  throw error;
}

export async function showSteps(subject: Subject, context: CommandContext): Promise<void> {
  const { queue, id } = subject;
  const { log, signal, out, isJson, warn } = context;
  const lines = await listSteps(new StreamCalls(context), queue, id).catch((error) => {
    throw hasCode(error, 'JOB_NOT_FOUND') ? notFound(subject) : error;
  });
  if (lines.length === 0) return warn(`The job ${visible(id, true)} has stored no steps.\n`);
  if (isJson) return out.say(lines.map((line) => `${visible(line, true)}\n`).join(''));
  // A token may have the right to read only the steps.
  const status = await log.queue(queue).job(id).status({ signal }).catch(ignoreUnavailable);
  await out.say(tableOfSteps(lines, status?.state === 'done' || status?.state === 'cancelled'));
}

export function planSend(subject: Subject, given: Arguments): Work {
  const accepted = `1 to ${stepLimits.nameBytes} bytes`;
  const fits = { test: (text: string): boolean => text !== '' && Buffer.byteLength(text) <= stepLimits.nameBytes };
  const event = given.matching('send', accepted, fits) ?? '';
  const fields = JSON.stringify({ id: subject.id, event, event_id: given.matching('event-id', accepted, fits) });
  // `trim` also drops the byte order mark that `--data "$(cat FILE)"` may pass on.
  const data = given.text('data')?.trim();
  const fault = data === undefined ? undefined : jsonValueError(data);
  if (fault !== undefined) given.faults.push(`--data: ${visible(fault)}`);
  const body = data === undefined ? fields : `${fields.slice(0, -1)},"data":${data}}`;

  return async (context) => {
    const id = visible(subject.id, true);
    try {
      const sending = sendEvent(new StreamCalls(context), subject.queue, body);
      await orUnsure(sending, checkOf(subject, '--steps'), context);
    } catch (error) {
      if (hasCode(error, 'JOB_NOT_FOUND')) throw notFound(subject);
      if (!hasCode(error, 'JOB_FINISHED')) throw error;
      throw new ExitError('failed', `The job ${id} is done or cancelled, so it takes no more events.`);
    }
    await context.report({ ...subject, event }, `Sent the event ${visible(event, true)} to the job ${id}.`);
  };
}
