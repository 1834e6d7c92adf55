/** Turns lines into messages. Plain text follows the rules of docs/append.mjs, and NDJSON those of `POST /messages`. */

import { maxMessageBytes } from '../../api/messageShapes.ts';
import { loneSurrogate } from '../../api/parsing/text.ts';
import { InputFault, type Line } from './lines.ts';

/** Returns the messages in the next lines. It may keep state, so each file needs its own. */
export type TextReader = (lines: readonly Line[]) => string[];

/** Each line is a message, including its surrounding spaces. Empty lines count, except at the end of the file. */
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

/** Each line is `"text"` or `{"message": "text"}`. Blank lines are skipped. */
export const jsonTexts = (file: string): TextReader => jsonLines(file, messageIn);

/** For a named stream: each line is any JSON value, and is returned as JSON. */
export const jsonValues = (file: string): TextReader => jsonLines(file, valueIn);

/** Trimming a line also drops the byte order marks of concatenated files. */
function jsonLines(file: string, parse: typeof messageIn): TextReader {
  return (lines) =>
    lines.flatMap(({ number, text }) => {
      const json = text.trim();
      return json === '' ? [] : [parse(file, number, json)];
    });
}

function valueIn(file: string, line: number, json: string): string {
  const fault = jsonValueError(json);
  if (fault !== undefined) throw new InputFault(file, line, fault);
  return bounded(file, line, json);
}

/** Says why a text cannot be stored as JSON. The client library parses and encodes the value, which must not change it. */
export function jsonValueError(json: string): string | undefined {
  try {
    JSON.parse(json);
  } catch (error) {
    return `this is not JSON: ${(error as Error).message}`;
  }
  const numbers = json
    .replace(/\\./g, '')
    .replace(/"[^"]*"/g, '')
    .match(/\d[\d.eE+-]*/g);
  const changed = numbers?.find(
    (text) => !Number.isFinite(+text) || (/^\d+$/.test(text) && !Number.isSafeInteger(+text)),
  );
  return changed && `the number ${changed} is too large to stay exact. Write it as a string`;
}

const form = 'Each line must be "text" or {"message": "text"}';

function messageIn(file: string, line: number, json: string): string {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch (error) {
    throw new InputFault(file, line, `this is not JSON: ${(error as Error).message}. ${form}`);
  }
  const message = typeof value === 'object' && value !== null && 'message' in value ? value.message : value;
  if (typeof message !== 'string') throw new InputFault(file, line, `this is not a message. ${form}`);
  return storable(file, line, message);
}

/** Returns a string from JSON if a node would accept it as a message, and throws otherwise. */
export function storable(file: string, line: number, text: string): string {
  if (loneSurrogate.test(text)) throw new InputFault(file, line, 'the message contains an unpaired surrogate');
  return bounded(file, line, text);
}

function bounded(file: string, line: number, text: string): string {
  if (text.length * 3 > maxMessageBytes && Buffer.byteLength(text) > maxMessageBytes)
    throw new InputFault(file, line, 'a message is at most 1 MiB');
  return text;
}
