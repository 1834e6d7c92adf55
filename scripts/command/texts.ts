/** From the lines of a file to the messages in it, by the rules of docs/append.mjs; with NDJSON by those of `POST /messages`. */
import { halfPair } from '../../http/door/text.ts';
import { maxMessageBytes } from '../../http/messages/requests.ts';
import { InputFault, type Line } from './lines.ts';

/** Gives the messages of the next lines. One for each file. */
export type TextReader = (lines: readonly Line[]) => string[];

/** A line, a message, with the spaces at its ends. Empty lines count, but for those at the end of the file. */
export function plainTexts(file: string): TextReader {
  let emptyLines = 0;
  return (lines) => {
    const texts: string[] = [];
    for (const { number, text } of lines) {
      if (text === '') emptyLines++;
      else {
        for (; emptyLines > 0; emptyLines--) texts.push('');
        texts.push(bounded(file, number, text));
      }
    }
    return texts;
  };
}

/** A line, a message: `"text"` or `{"message": "text"}`. Empty lines are none; where files were joined, a mark begins a line. */
export function jsonTexts(file: string): TextReader {
  return (lines) =>
    lines.flatMap(({ number, text }) => {
      const json = text.replace(/^\ufeff/, '');
      return /^[ \t]*$/.test(json) ? [] : [messageIn(file, number, json)];
    });
}

const form = 'One stands on each line, as "text" or {"message": "text"}';

function messageIn(file: string, line: number, json: string): string {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch (error) {
    throw new InputFault(file, line, `this is not JSON: ${(error as Error).message}. ${form}`);
  }
  const message = typeof value === 'object' && value !== null && 'message' in value ? value.message : value;
  if (typeof message !== 'string') throw new InputFault(file, line, `this is no message. ${form}`);
  return storable(file, line, message);
}

/** Returns a string from JSON if a node would accept it as a message, and throws otherwise. */
export function storable(file: string, line: number, text: string): string {
  if (halfPair.test(text)) throw new InputFault(file, line, 'the message holds half of a surrogate pair');
  return bounded(file, line, text);
}

function bounded(file: string, line: number, text: string): string {
  if (text.length * 3 > maxMessageBytes && Buffer.byteLength(text) > maxMessageBytes)
    throw new InputFault(file, line, 'a message is at most 1 MiB');
  return text;
}
