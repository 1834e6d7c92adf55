/** Turns what a handler threw into the text that is stored with the failure. Pure. */

/** Nodes store at most 255 bytes, and mark where they cut a text. They need a little more than that to see that it is too long. */
const maxLength = 256;
const maxCauses = 5;

/** The message, followed by those of its causes. `fetch` says only "fetch failed", and leaves the rest to its cause. */
export function reasonOf(thrown: unknown, depth = 0): string {
  const { message, name, cause, errors } = Object(thrown);
  const text = typeof message === 'string' ? message || String(name ?? '') : textOf(thrown);
  const inner = cause ?? (Array.isArray(errors) ? errors[0] : undefined);
  const more = inner === undefined || depth === maxCauses ? '' : reasonOf(inner, depth + 1);
  return (text.includes(more) ? text : `${text}: ${more}`).slice(0, maxLength);
}

function textOf(value: unknown): string {
  if (typeof value !== 'object') return String(value);
  const tag = Object.prototype.toString.call(value);
  try {
    const json = JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? `${part}` : part));
    return json === '{}' ? tag : json;
  } catch {
    return `an object with the fields ${Object.keys(value ?? {})}`; // It refers to itself.
  }
}
