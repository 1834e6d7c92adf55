/** Keeps users' text from controlling the terminal. */
import { visible } from '../../client/stored.ts';

export { visible };

/**
 * Escapes the control characters of whole lines, and keeps the line ends. JSON can have a carriage return only between its tokens,
 * where an escape would be invalid, so that is dropped.
 */
export function visibleLines(text: string, isJson = false): string {
  const lines = (isJson ? text.replaceAll('\r', '') : text).split('\n');
  return lines.map((line) => visible(line, isJson)).join('\n');
}

/** Writes text that may quote an argument, a node, a file or a bucket. */
export function writeVisibly(stream: NodeJS.WritableStream, text: string): void {
  stream.write(visibleLines(text));
}
