/** The part of `distributed-log group NAME` that pauses and resumes, ends back-offs, and replays, discards or deletes dead letters. */

import { parseOffset } from '../../database/schema/envelopes.ts';
import { keyOf, streamsOf } from '../../database/schema/jobNames.ts';
import { nameError } from '../../database/schema/limits.ts';
import type { Arguments } from '../shared/arguments.ts';
import { called } from '../shared/called.ts';
import type { CommandContext } from '../shared/clientCommand.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import { warnOfRelatives } from '../shared/relatives.ts';
import { StreamCalls } from '../shared/streamCalls.ts';
import { cleanLetters, findLetterStream, warnOfFinishedLetters } from './cleanLetters.ts';

export const actions = ['pause', 'resume', 'retry', 'replay', 'discard', 'clean'] as const;
type Action = (typeof actions)[number];
const slowReadBytesPerMs = 2_000;

export function planAction(name: string, action: Action, given: Arguments): (context: CommandContext) => Promise<void> {
  const stream = given.text('stream');
  const fault = stream === undefined ? null : nameError(stream);
  if (fault !== null) given.faults.push(`--stream: ${fault}`);
  const isOffset = { test: (text: string) => parseOffset(text) !== undefined };
  const letter = given.matching('letter', 'a letter, as groups NAME --dead prints it', isOffset);
  const choice = { ...(stream !== undefined && { stream }), ...(letter !== undefined && { letter }) };
  if (action !== 'replay' && action !== 'discard') given.exclude(action, 'letter');
  if (action === 'clean') {
    given.exclude(action, 'stream');
    return (context) => cleanLetters(name, context);
  }
  if (action === 'retry' && stream === undefined) return (context) => retryAll(name, context);

  return async (context) => {
    const { log, signal, report } = context;
    const [group, options] = [log.group(name), { ...choice, signal }];
    const say = (json: object, words: string) => report({ group: name, ...choice, ...json }, words);
    if (action === 'retry') {
      await group.retry({ ...options, stream: stream as string });
      return say({ backing_off: false }, `${stream} does not back off any more.`);
    }
    if (action === 'pause' || action === 'resume') {
      await group[action](options);
      const what = stream === undefined ? `The group ${name}` : `In the group ${name}, ${stream}`;
      return say({ paused: action === 'pause' }, `${what} is ${action}d.`);
    }
    if (action === 'discard' && letter === undefined && !given.has('yes')) {
      const { dead, streams } = await log.describeGroup(name, { signal });
      const which = stream === undefined ? 'All' : `Those of ${stream}`;
      context.warn(
        `The group ${name} has ${counted(dead, 'dead letter')}. ${which} will be discarded, and can never be replayed.\n`,
      );
      if (streams === streamsOf(name))
        await warnOfRelatives(
          name,
          [{ state: 'dead', ...(stream !== undefined && { ids: [keyOf(stream)] }) }],
          context,
        );
      await context.confirm();
    }
    const letters = await group[action]({ ...options, timeoutMs: await timeForLetters(name, context) });
    context.progress.clear();
    if (letters === 0 && letter !== undefined)
      throw new ExitError(
        'failed',
        `${letter} is not a dead letter that can be ${action}ed. See: ${called} groups ${name} --dead`,
      );
    await say({ letters }, `${action === 'replay' ? 'Replaying' : 'Discarded'} ${counted(letters, 'dead letter')}.`);
    if (action === 'discard') await warnOfFinishedLetters(name, context);
  };
}

/** A node reads the letters that it takes, and a gigabyte of them needs longer than the usual timeout. */
async function timeForLetters(group: string, context: CommandContext): Promise<number> {
  const dead = await findLetterStream(group, new StreamCalls(context)).catch(() => undefined); // The token may not allow this.
  const bytes = dead?.bytes ?? 0;
  context.progress.tell(() => `reading ${Math.ceil(bytes / 1e6)} MB of dead letters`);
  return context.target.timeoutMs + Math.floor(bytes / slowReadBytesPerMs);
}

async function retryAll(group: string, context: CommandContext): Promise<void> {
  const { streams } = await new StreamCalls(context).call('POST /v1/groups/:name/retry', {
    params: { name: group },
    body: { all: true },
    expects: 'streams',
  });
  await context.report({ group, streams }, `Ended the back-off of ${counted(streams, 'stream')}.`);
}
