/** Formats the messages of named streams for `read`. Values are printed as they were stored, so large numbers stay exact. */
import type { Envelope } from '../../client/node.ts';
import type { CommandContext } from './clientCommand.ts';
import { visible } from './visible.ts';

/** The JSON text of a value, or the bytes of a message in any other stream. */
export type Stored = string | Uint8Array;
export type StoredMessage = Envelope<Stored>;

export function storedLine(message: StoredMessage, { isJson, out }: CommandContext): string {
  const line = isJson ? jsonOf(message) : textOf(message.value);
  return `${out.isTerminal ? visible(line, isJson) : line}\n`;
}

/** JSON has line breaks only between its tokens, so removing them changes no value. */
const oneLine = (json: string): string => json.replace(/[\r\n][ \t]*/g, '');

function jsonOf({ stream, offset, value }: StoredMessage): string {
  const content =
    typeof value === 'string' ? `"value":${oneLine(value)}` : `"base64":"${Buffer.from(value).toString('base64')}"`;
  return `{"stream":${JSON.stringify(stream)},"offset":"${offset}",${content}}`;
}

function textOf(value: Stored): string {
  // Programs that ship lines to a text stream send them with their line end.
  if (typeof value !== 'string') return Buffer.from(value).toString().replace(/\n$/, '');
  return value.startsWith('"') ? JSON.parse(value) : oneLine(value);
}
