/** `distributed-log read`: prints messages one per line, as text or in the API's JSON format. */

import { lineOf } from '../backup/record.ts';
import { clientCommand } from '../shared/clientCommand.ts';
import { ExitError } from '../shared/exitError.ts';
import { readAcrossGaps, wereTrimmed, wordsOfMissing } from '../shared/missing.ts';
import { planGroupRead } from './readGroup.ts';
import { planStreamRead } from './readStream.ts';

export const read = clientCommand({
  word: 'read',
  summary: 'print messages, or follow the log',
  usage: '[--stream NAME | --group NAME] [--after ID | --last N] [--limit N] [--follow]',
  help: `Prints one message per line, by default the whole log. If some messages are trimmed before they are read, it prints
the rest and exits with 1.

  --stream NAME         read a named stream, or with 'chat/*' all streams below chat/
  --group NAME          print a consumer group's next messages, and acknowledge each once it is written to standard output.
                        A pipe takes more than its reader may use, so stop with --limit instead of head
  --after ID            start after this id, or in a stream after this offset
  --last N              start with the last N messages
  --since TIME          in a stream, start at this time, such as 2030-01-31T14:00:00Z
  --until TIME          in a stream, stop before this time
  --limit N             stop after N messages
  --follow              keep printing new messages until Ctrl-C
  --linearizable        include every write that was acknowledged before this read
  --json                print ids and times too, in the NDJSON format of GET /messages; for a stream, its name, offsets and times`,
  flags: ['follow', 'linearizable'],
  values: ['stream', 'group', 'after', 'last', 'limit', 'since', 'until'],
  plan: (given) => {
    for (const option of ['since', 'until'])
      if (given.has(option) && !given.has('stream')) given.faults.push(`--${option}: needs --stream`);
    const group = given.text('group');
    if (group !== undefined) return planGroupRead(group, given);
    const stream = given.text('stream');
    if (stream !== undefined) return planStreamRead(stream, given);
    const [after, last, limit] = ['after', 'last', 'limit'].map((name) => given.integer(name));
    given.exclude('after', 'last');
    const place = {
      ...(after !== undefined && { after }),
      ...(last !== undefined && { last }),
      ...(limit !== undefined && { limit }),
      ...(given.has('linearizable') && { linearizable: true }),
    };
    return async ({ log, isJson, out, progress, warn, signal }) => {
      const read = given.has('follow') ? log.follow.bind(log) : log.read.bind(log);
      let isIncomplete = false;
      const missed = async (from: number, to: number): Promise<void> => {
        warn(wordsOfMissing(from, to));
        isIncomplete ||= await wereTrimmed(log, from, to, { signal });
      };
      for await (const message of readAcrossGaps(read, { ...place, signal }, missed)) {
        progress.clear(); // Erase any notice that no node was answering.
        await out.sayMessage(isJson ? lineOf(message).trimEnd() : message.text);
      }
      if (isIncomplete)
        throw new ExitError('failed', 'The output is incomplete: messages were trimmed before they could be read.');
    };
  },
});
