/** Turns what a handler threw into the text that is stored with the failure, and the one that is printed. Pure. */

import { asRecord } from '../../protocol/unknown.ts';
import type { StoredError } from '../types.ts';

/** Nodes store at most 255 bytes, and mark where they cut a text. They need a little more than that to see that it is too long. */
const maxLength = 256;
const maxCauses = 5;
const maxStackLength = 4_000;

/** What was thrown, unless looking at it throws too, as a getter or a revoked proxy may. */
export function readable(thrown: unknown): unknown {
  try {
    const { code, name } = asRecord(thrown);
    void [reasonOf(thrown), stackOf(thrown), storedErrorOf(thrown), code, name];
    return thrown;
  } catch {
    return new Error('something was thrown that cannot be read, because one of its getters throws too');
  }
}

/** The message, followed by those of its causes. `fetch` says only "fetch failed", and leaves the rest to its cause. */
export function reasonOf(thrown: unknown, depth = 0): string {
  const { message, name, cause, errors } = asRecord(thrown);
  const text = typeof message === 'string' ? message || String(name ?? '') : textOf(thrown);
  const inner = cause ?? (Array.isArray(errors) ? errors[0] : undefined);
  const more = inner === undefined || depth === maxCauses ? '' : reasonOf(inner, depth + 1);
  return (text.includes(more) ? text : `${text}: ${more}`).slice(0, maxLength);
}

/** The stack, followed by those of its causes. Other fields are left out, because those of an HTTP error can hold credentials. */
export function stackOf(thrown: unknown, depth = 0): string {
  const { stack, message, cause, errors } = asRecord(thrown);
  if (typeof stack !== 'string') return reasonOf(thrown);
  // A message that was changed after the error was made is not in its stack.
  const own = (stack.includes(`${message ?? ''}`) ? stack : `${message}\n${stack}`)
    .split('\n')
    .map((line) => (line.length < 1_000 ? line : `${line.slice(0, 1_000)}…`))
    .join('\n');
  const inner = cause ?? (Array.isArray(errors) ? errors[0] : undefined);
  const more = inner === undefined || depth === maxCauses ? '' : `\nCaused by: ${stackOf(inner, depth + 1)}`;
  return `${own.slice(0, maxStackLength)}${more}`;
}

/** What a job's attempt keeps of an error. As in `stackOf`, other fields are left out. The nodes cut it further. */
export function storedErrorOf(thrown: unknown, depth = 0): StoredError {
  const { name, message, stack, cause, errors } = asRecord(thrown);
  const inner = cause ?? (Array.isArray(errors) ? errors[0] : undefined);
  // Many subclasses of Error do not set their name.
  const className = name === 'Error' && typeof stack === 'string' ? asRecord(thrown).constructor?.name : name;
  return {
    name: typeof className === 'string' && className !== '' ? className.slice(0, maxLength) : 'Error',
    message: (typeof message === 'string' ? message : textOf(thrown)).slice(0, maxStackLength),
    ...(typeof stack === 'string' && { stack: stack.slice(0, maxStackLength) }),
    ...(inner !== undefined && depth < maxCauses && { cause: storedErrorOf(inner, depth + 1) }),
  };
}

/** Errors that were thrown in the same place are of one kind, even if their messages name different things. */
export function originOf(thrown: unknown): string {
  const frames = `${asRecord(thrown).stack}`.match(/^\s+at .*/gm);
  return frames?.slice(0, 2).join() ?? reasonOf(thrown).replace(/\d+/g, '');
}

function textOf(value: unknown): string {
  if (typeof value !== 'object') return String(value);
  const tag = Object.prototype.toString.call(value);
  if (tag === '[object Response]') return `a response with the status ${(value as Response).status}`;
  try {
    const json = JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? `${part}` : part));
    return json === '{}' ? tag : json;
  } catch {
    return `an object with the fields ${Object.keys(value ?? {})}`; // It refers to itself.
  }
}
