/** `distributed-log append`: appends lines as messages, in order. */

import { LogError } from '../../client/node.ts';
import { nameError } from '../../database/schema/limits.ts';
import { defaultPriority, worstPriority } from '../../database/schema/rows.ts';
import { quoted } from '../localCluster/shell.ts';
import { called } from '../shared/called.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { counted } from '../shared/counted.ts';
import { ExitError, exitCodes } from '../shared/exitError.ts';
import { isPipe, linesOf, nameOf, type Reading } from '../shared/inputs.ts';
import { firstIn } from '../shared/missing.ts';
import { routingIn, routingOptions } from '../shared/routing.ts';
import { jsonTexts, jsonValues, plainTexts, type TextReader } from '../shared/texts.ts';
import { inSession, inWrites, type Job, toMessages, toStream } from './appending.ts';

const sessionPattern = /^[\x21-\x7e]{1,100}$/;
const streamOptions = ['ttl', ...routingOptions];

export const append = clientCommand({
  word: 'append',
  summary: 'append lines from files or standard input as messages',
  usage: '[FILE …] [--session NAME | --stream NAME [--ttl SECONDS] [--tenant NAME] [--priority N]]',
  help: `Appends each line as one message. Empty lines at the end of a file are ignored.

  --ndjson              parse each line as JSON: "text" or {"message": "text"}
  --stream NAME         append to a named stream, which is created if it is missing; with --ndjson, a line is any JSON value
  --ttl SECONDS         delete the stream after this long without a read or a write; an existing one must have this setting
  --tenant NAME         whose stream this is; tenants take turns in each group, and a stream's tenant cannot change
  --priority N          the stream's priority in its groups, from 1, which goes first, to ${worstPriority} (a new stream has ${defaultPriority})
  --session NAME        name this import, so that running it again after an interruption creates no duplicates
  --from N              start at message N of the input
  --json                print a line of JSON for each write: {"count":12,"first_id":45}`,
  flags: ['ndjson'],
  values: ['session', 'stream', ...streamOptions, 'from'],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const session = given.text('session');
    if (session !== undefined && !sessionPattern.test(session))
      given.faults.push('--session: accepted: 1 to 100 visible ASCII characters, no spaces');
    const stream = given.text('stream');
    const fault = stream === undefined ? null : nameError(stream);
    if (fault !== null) given.faults.push(`--stream: ${fault}`);
    given.exclude('session', 'stream');
    const settings = { ttlSeconds: given.integer('ttl'), ...routingIn(given) };
    for (const option of streamOptions)
      if (given.has(option) && stream === undefined) given.faults.push(`--${option}: needs --stream`);
    const files = given.files.length === 0 ? ['-'] : given.files;
    const kept = ['urls', 'session', 'stream', ...streamOptions].flatMap((name) =>
      given.has(name) ? [`--${name}`, given.text(name) ?? ''] : [],
    );
    const isNdjson = given.has('ndjson');
    const jsonReader = stream === undefined ? jsonTexts : jsonValues;
    const readerOf = isNdjson ? jsonReader : plainTexts;
    const from = given.integer('from', { min: 1, max: Number.MAX_SAFE_INTEGER }) ?? 1;
    const again = (next: number): string => {
      const options = [...(isNdjson ? ['--ndjson'] : []), ...kept, '--from', `${next}`, ...given.files];
      const input = files.includes('-') ? ' (with the same input)' : '';
      return `${called} append ${options.map((word) => quoted(word)).join(' ')}${input}`;
    };
    return async (context) => {
      if (context.io.stdin.isTTY && files.includes('-'))
        context.warn('Type one message per line. Press Ctrl-D to finish.\n');
      const total = await validateInput({ files, readerOf }, context);
      await awaitLeader(context);
      const job: Job = { texts: textsOf({ files, readerOf, from }, context), from, total, again };
      if (stream !== undefined) await inWrites(job, toStream(context.log, stream, isNdjson, settings), context);
      else
        await (session === undefined
          ? inWrites(job, toMessages(context.log), context)
          : inSession(job, session, context));
      await context.out.flush();
      // After exit code 1, a script may assume that nothing was written and append the input again.
      if (context.signal.reason?.code === exitCodes.failed)
        throw new ExitError(
          'partly',
          `${context.signal.reason.message}\nAll messages were appended; only this report failed.`,
        );
    };
  },
});

/**
 * Without a leader, it is better to fail on a read than on the first write, whose outcome could be unknown. A write-only token
 * cannot make this check, so its first write has to find out.
 */
async function awaitLeader({ log, signal }: CommandContext): Promise<void> {
  try {
    await firstIn(log, { linearizable: true, signal });
  } catch (error) {
    if (!(error instanceof LogError) || error.code !== 'RIGHT_MISSING') throw error;
  }
}

interface Input {
  readonly files: readonly string[];
  readerOf(file: string): TextReader;
  /** The number of the first message to yield, counting from 1. */
  readonly from?: number;
}

/** Yields the messages as they are read, one array per chunk of input. */
async function* textsOf({ files, readerOf, from = 1 }: Input, reading: Reading): AsyncGenerator<readonly string[]> {
  let left = from - 1;
  for (const file of files) {
    const read = readerOf(nameOf(file));
    for await (const lines of linesOf(file, reading)) {
      const texts = read(lines);
      yield texts.slice(left);
      left = Math.max(0, left - texts.length);
    }
  }
  if (left > 0)
    throw new ExitError(
      'failed',
      `--from ${from} is past the end of the input, which has ${counted(from - 1 - left, 'message')}.`,
    );
}

/**
 * Validates all files before anything is written, because an append cannot be undone. Pipes are skipped, since they can be read
 * only once. Returns the number of messages, or undefined if an input was skipped.
 */
async function validateInput(input: Input, context: CommandContext): Promise<number | undefined> {
  const files = input.files.filter((file) => !isPipe(file));
  let count = 0;
  for await (const texts of textsOf({ ...input, files }, context)) {
    count += texts.length;
    context.progress.tell(() => `reading: ${count} messages`);
  }
  return files.length === input.files.length ? count : undefined;
}
