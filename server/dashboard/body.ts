/** Gets the body of a request, even if the application's framework has read it already. */
import type { IncomingMessage } from 'node:http';
import { asRecord } from '../../protocol/unknown.ts';
import { Refusal } from './refusal.ts';

/** This leaves room for the largest message with all its characters escaped. */
const maxBodyBytes = 8 * 1024 * 1024;

const bodyLost = (what: string): Refusal =>
  new Refusal(400, 'BODY_LOST', `the application's body parser has ${what}. Mount the dashboard before that parser`);

/** `given` is the handler's third argument, where Express passes its `next`. */
export async function readBody(request: IncomingMessage, given: unknown): Promise<string | Buffer<ArrayBuffer>> {
  if (request.readableDidRead) {
    const parsed = typeof given === 'function' || given === undefined ? asRecord(request).body : given;
    if (parsed === undefined) throw bodyLost('consumed the body');
    if (typeof parsed === 'string') return parsed;
    return Buffer.isBuffer(parsed) ? Buffer.from(parsed) : JSON.stringify(parsed, refuseRounded);
  }
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    bytes += chunk.length;
    if (bytes > maxBodyBytes) throw new Refusal(413, 'BODY_TOO_LARGE', `a body may have at most ${maxBodyBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function refuseRounded(_key: string, value: unknown): unknown {
  if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER) throw bodyLost('rounded a large number');
  return value;
}
