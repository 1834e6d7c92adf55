/** The one check of every value that is written as JSON: to a stream, a timer, a replica, the plain log, a job or a step. Pure. */
import { asRecord } from '../../protocol/unknown.ts';
import { isError, tagOf } from '../runtime/realms.ts';
import { withoutCredentials } from './credentials.ts';

/**
 * Throws if JSON would lose a part of the value without a word, as it does with a `Map`, bytes or NaN. Otherwise it returns the value to
 * store, which is the same one unless it holds an error with a `toJSON`. `name` is what the error calls the value.
 */
export function storable(value: unknown, name = 'value', parents?: readonly unknown[]): unknown {
  if (isPlainJson(value, 0)) return value;
  const flaw = parents?.includes(value) ? 'refers to itself' : flawOf(value);
  if (flaw) throw new TypeError(`${name} ${flaw}, which JSON cannot store`);
  if (hasToJson(value)) return isError(value) ? harmlessJsonOf(value) : value;
  const path = [...(parents ?? []), value];
  let copy: Record<string, unknown> | undefined;
  for (const [key, part] of Object.entries(value as object)) {
    const stored = storable(part, `${name}.${key}`, path);
    if (stored === part) continue;
    copy ??= Object.assign(Array.isArray(value) ? [] : {}, value) as Record<string, unknown>;
    copy[key] = stored;
  }
  return copy ?? value;
}

/** Beyond this depth, a value may refer to itself. */
const maxPlainDepth = 16;

/** Every write takes this test, and most need no other. So it allocates nothing. */
function isPlainJson(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null)
    return value == null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
  if (depth === maxPlainDepth) return false;
  if (value.constructor === Array) {
    for (const item of value as unknown[]) if (!isPlainJson(item, depth + 1)) return false;
    return true;
  }
  if (value.constructor !== Object) return false;
  for (const key in value) if (!isPlainJson((value as Record<string, unknown>)[key], depth + 1)) return false;
  return true;
}

const hasToJson = (value: unknown): boolean => typeof (value as Date).toJSON === 'function';

function flawOf(value: unknown): string | undefined {
  const tag = tagOf(value);
  if (tag === 'Date' && Number.isNaN(Number(value))) return 'is an invalid date';
  if (hasToJson(value) && !ArrayBuffer.isView(value)) return undefined;
  if (tag !== 'Object' && tag !== 'Array') return `is ${tag === 'Number' ? value : `of the type ${tag}`}`;
  const type = Object.getPrototypeOf(value)?.constructor;
  return hasPrivateFields(type) ? `is a ${type.name} with private fields and no toJSON` : undefined;
}

const hiding = /* @__PURE__ */ new WeakMap<object, boolean>();
/** Only its source shows the private fields of a class. Compilers for older targets turn their use into calls such as `__privateGet`. */
const privateField = /this\.#[\w$]+(?![\w$(])|_(class)?private(Field)?(Get|Set)/i;

function hasPrivateFields(type: unknown): boolean {
  if (typeof type !== 'function') return false;
  if (!hiding.has(type))
    hiding.set(type, privateField.test(`${type}`) || hasPrivateFields(Object.getPrototypeOf(type)));
  return hiding.get(type) as boolean;
}

/** The JSON of an error, without its request and its headers. That of axios would have the token and the body of the request. */
function harmlessJsonOf(error: Error): unknown {
  const harmless = (key: string, part: unknown): unknown => {
    if (key === 'headers' || (asRecord(part).headers && /^(config|options|req(uest)?)$/.test(key))) return undefined;
    return typeof part === 'string' ? withoutCredentials(part) : part;
  };
  return JSON.parse(JSON.stringify(error, harmless) ?? 'null');
}
