/** `distributed-log read`: messages as texts, one a line, or as the API has them. */
import { clientCommand } from './clientCommand.ts';
import { Ending } from './ending.ts';
import { over, wereTrimmed, wordsOfMissing } from './missing.ts';
import { lineOf } from './record.ts';

export const read = clientCommand({
  word: 'read',
  summary: 'shows messages, or follows them',
  usage: '[--after ID | --last N] [--limit N] [--follow]',
  help: `Writes each message as a line: all that there are, if nothing else is asked. If some of them are trimmed before
they are read, it shows the rest and exits with 1.

  --after ID            start after this id
  --last N              begin with the last N
  --limit N             end after N
  --follow              go on with what comes, until Ctrl-C
  --linearizable        see all that was acknowledged to anybody before
  --json                with ids and times, as GET /messages in NDJSON`,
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
      for await (const message of over(read, { ...place, signal }, missed)) {
        progress.clear(); // While no node answered, it said so.
        const line = isJson ? lineOf(message).trimEnd() : message.text;
        await out.say(`${isTTY ? visible(line, isJson) : line}\n`);
      }
      if (isIncomplete)
        throw new Ending('failed', 'The output is incomplete: messages were trimmed before they could be read.');
    };
  },
});

/** On a terminal a message must not move the cursor, nor look like two. JSON stays JSON. */
export const visible = (text: string, isJson = false): string =>
  text.replace(/[^\P{Cc}\t]/gu, (control) => {
    const hex = control.charCodeAt(0).toString(16).padStart(2, '0');
    return isJson ? `\\u00${hex}` : `\\x${hex}`;
  });
