/** Pure functions that turn examples into shell commands. */
import type { Call, WebSocketTalk } from '../../../api/call.ts';
import { mediaTypes } from '../../../api/content.ts';
import type { Example } from '../../../api/examples.ts';

/** Wraps a word in single quotes if it has characters that the shell would interpret. */
const quoted = (word: string): string => (/^[\w./:=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** `base` is the address of a node, like `http://127.0.0.1:8001`. */
export function curlOf({ method }: Pick<Call, 'method'>, example: Example, base: string): string {
  const { path, headers = {}, body } = example;
  const words = ['curl'];
  // Use an empty body instead of --request POST, because some load balancers return 411 without a Content-Length.
  if (method === 'POST' && body === undefined) words.push('--data', quoted(''));
  if (method !== 'GET' && method !== 'POST') words.push('--request', method);
  for (const [name, value] of Object.entries(headers)) words.push('--header', quoted(`${name}: ${value}`));
  if (body?.type === mediaTypes.json) words.push('--json', quoted(body.text));
  else if (body) words.push('--header', quoted(`Content-Type: ${body.type}`), '--data-binary', quoted(body.text));
  words.push(quoted(base + path));
  return words.join(' ');
}

/** The client in docs/ sends each line of its input as a frame. */
export function streamCommandOf({ example: { session, frames } }: WebSocketTalk, base: string): string {
  const node = base.replace(/^http/, 'ws');
  return `printf '%s\\n' ${frames.map(quoted).join(' ')} | node docs/append.mjs ${quoted(session)} ${node}`;
}
