/** `distributed-log read`: prints messages one per line, as text or in the API's JSON format. */
import { clientCommand } from './clientCommand.ts';
import { Ending } from './ending.ts';
import { readAcrossGaps, wereTrimmed, wordsOfMissing } from './missing.ts';
import { lineOf } from './record.ts';

export const read = clientCommand({
  word: 'read',
  summary: 'print messages, or follow the log',
  usage: '[--after ID | --last N] [--limit N] [--follow]',
  help: `Prints one message per line, by default the whole log. If some messages are trimmed before they are read, it prints
the rest and exits with 1.

  --after ID            start after this id
  --last N              start with the last N messages
  --limit N             stop after N messages
  --follow              keep printing new messages until Ctrl-C
  --linearizable        include every write that was acknowledged before this read
  --json                print ids and times too, in the NDJSON format of GET /messages`,
  flags: ['follow', 'linearizable'],
  values: ['after', 'last', 'limit'],
  plan: (given) => {
    const [after, last, limit] = ['after', 'last', 'limit'].map((name) => given.integer(name));
    given.exclude('after', 'last');
    const place = {
      ...(after !== undefined && { after }),
      ...(last !== undefined && { last }),
      ...(limit !== undefined && { limit }),
      ...(given.has('linearizable') && { linearizable: true }),
    };
    return async ({ log, isJson, out, progress, signal }) => {
      const { isTTY } = process.stdout;
      const read = given.has('follow') ? log.follow.bind(log) : log.read.bind(log);
      let isIncomplete = false;
      const missed = async (from: number, to: number): Promise<void> => {
        process.stderr.write(wordsOfMissing(from, to));
        isIncomplete ||= await wereTrimmed(log, from, to, { signal });
      };
      for await (const message of readAcrossGaps(read, { ...place, signal }, missed)) {
        progress.clear(); // Erase any notice that no node was answering.
        const line = isJson ? lineOf(message).trimEnd() : message.text;
        await out.say(`${isTTY ? visible(line, isJson) : line}\n`);
      }
      if (isIncomplete)
        throw new Ending('failed', 'The output is incomplete: messages were trimmed before they could be read.');
    };
  },
});

/** Escapes control characters, so a message cannot move the terminal's cursor or look like two lines. JSON stays valid. */
export const visible = (text: string, isJson = false): string =>
  text.replace(/[^\P{Cc}\t]/gu, (control) => {
    const hex = control.charCodeAt(0).toString(16).padStart(2, '0');
    return isJson ? `\\u00${hex}` : `\\x${hex}`;
  });
