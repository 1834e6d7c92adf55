/** Turns what a handler threw into the text that is stored with the failure, and the one that is printed. Neither has credentials. Pure. */

import { asRecord } from '../../protocol/unknown.ts';
import type { StoredError } from '../types.ts';
import { withoutCredentials } from '../values/credentials.ts';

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

/** A disposal that throws after its block has thrown wraps both errors in one, whose own message names neither. */
const isSuppressing = (thrown: unknown): boolean =>
  asRecord(thrown).name === 'SuppressedError' && 'suppressed' in asRecord(thrown);

function causeOf(thrown: unknown): unknown {
  const { cause, errors, suppressed } = asRecord(thrown);
  return isSuppressing(thrown) ? suppressed : (cause ?? (Array.isArray(errors) ? errors[0] : undefined));
}

function messageOf(thrown: unknown, depth: number): string {
  const { message, error, suppressed } = asRecord(thrown);
  if (!isSuppressing(thrown) || depth === maxCauses)
    return withoutCredentials(typeof message === 'string' ? message : textOf(thrown));
  // A long first reason must leave room for the second.
  const first = reasonOf(suppressed, depth + 1).slice(0, maxLength / 2);
  return `${first}; then a disposal failed: ${reasonOf(error, depth + 1)}`;
}

/** The message, followed by those of its causes. `fetch` says only "fetch failed", and leaves the rest to its cause. */
export function reasonOf(thrown: unknown, depth = 0): string {
  const text = messageOf(thrown, depth) || String(asRecord(thrown).name ?? '');
  const inner = isSuppressing(thrown) ? undefined : causeOf(thrown);
  const more = inner === undefined || depth === maxCauses ? '' : reasonOf(inner, depth + 1);
  return (text.includes(more) ? text : `${text}: ${more}`).slice(0, maxLength);
}

/**
 * The stack, followed by those of its causes. Other fields are left out, because those of an HTTP error can hold credentials. The further
 * lines of a message are indented, so that none can pass for a report of its own.
 */
export function stackOf(thrown: unknown, depth = 0): string {
  const { stack, message, error, suppressed } = asRecord(thrown);
  if (isSuppressing(thrown) && depth < maxCauses)
    return `${stackOf(suppressed, depth + 1)}\nThen a disposal failed: ${stackOf(error, depth + 1)}`;
  if (typeof stack !== 'string') return indented(`  ${reasonOf(thrown)}`);
  // A message that was changed after the error was made is not in its stack.
  const own = withoutCredentials(stack.includes(`${message ?? ''}`) ? stack : `  ${message}\n${stack}`)
    .split('\n')
    .map((line) => (line.length < 1_000 ? line : `${line.slice(0, 1_000)}…`))
    .join('\n');
  const inner = causeOf(thrown);
  const more = inner === undefined || depth === maxCauses ? '' : `\nCaused by: ${stackOf(inner, depth + 1)}`;
  return `${indented(own.slice(0, maxStackLength))}${more}`;
}

const indented = (text: string): string => text.replace(/\n(?! )/g, '\n  ');

/** What a job's attempt keeps of an error. As in `stackOf`, other fields are left out. The nodes cut it further. */
export function storedErrorOf(thrown: unknown, depth = 0): StoredError {
  const { name, stack } = asRecord(thrown);
  const inner = causeOf(thrown);
  // Many subclasses of Error do not set their name.
  const className =
    name === 'Error' && typeof stack === 'string' ? Object.getPrototypeOf(thrown)?.constructor?.name : name;
  return {
    name: typeof className === 'string' && className !== '' ? className.slice(0, maxLength) : 'Error',
    message: messageOf(thrown, depth).slice(0, maxStackLength),
    ...(typeof stack === 'string' && { stack: withoutCredentials(stack).slice(0, maxStackLength) }),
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
