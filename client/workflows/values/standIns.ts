/**
 * Decides what is kept of an object that cannot be stored as it is. Pure.
 *
 * The result is a *stand-in*: a shallow copy that already is what a reader will get, with members that throw in place of the lost ones.
 * So the writer has one way to store both, and a value that was read is stored again as the same bytes.
 *
 * The section "Values" of docs/workflows.md lists what each kind of object keeps. http.ts handles the objects of HTTP clients.
 */
import { errorFields } from './forms.ts';
import { errorFieldOf, isOpaque, isResponse, opaqueStandInOf, responseFieldOf, withheld } from './http.ts';
import { lineageOf, lineages } from './lineage.ts';
import { define, isPrivate, lossOf, recordedErrors, withLoss } from './losses.ts';
import {
  classesOf,
  classOf,
  hasMethod,
  isField,
  isObject,
  membersOf,
  ownNamesOf,
  peek,
  type Shape,
  shapeOf,
  unreadable,
} from './shapes.ts';

/** The stack of an error, as each engine shows it, the constants of DOMException, and what its lineage provides. */
const errorNoise = /^(stack|constructor|toString|fileName|sourceURL|(line|column)(Number)?|[A-Z_]+_ERR)$/;
/** These fields of an error are kept even if they are hidden. Zod hides `issues`, and got hides `response`. */
const errorParts = [...errorFields, 'issues', 'response'];

export const isData = (field: unknown): boolean => typeof field !== 'function' && typeof field !== 'symbol';

/** Whether the object can be stored without any loss, apart from what its fields lose. */
export function isIntact(value: object, { kind, base }: Shape, canStore: (field: unknown) => boolean): boolean {
  if (kind === 'leaf' || lossOf(value)) return true;
  if (base !== Object.getPrototypeOf(value)) return false;
  if (kind === 'object' && (Object.getOwnPropertySymbols(value).length > 0 || isOpaque(value))) return false;
  const isNewError = kind === 'Error' && !recordedErrors.has(value);
  return ownNamesOf(value).every((key) => {
    const isStored = isField(value, key) || (kind === 'Error' && (key === 'name' || errorFields.includes(key)));
    if (!isStored) return isIgnored(key, kind);
    const field = peek(value, key);
    const hasSecret = isNewError && !Object.is(errorFieldOf(value, key, field), field);
    return field !== unreadable && !hasSecret && canStore(field);
  });
}

const isIgnored = (key: string, kind: Shape['kind']): boolean =>
  isPrivate(key) || (kind === 'Error' && errorNoise.test(key));

/** Whether even an intact object needs a stand-in when it comes from outside. */
export const needsCare = (value: object, { kind }: Shape): boolean =>
  !lossOf(value) && (kind === 'Error' || (kind === 'Array' ? isMatch(value) : isResponse(value)));

/** A match of a regular expression holds the whole text that was searched, which may be large or secret. */
const isMatch = (value: object): boolean => 'input' in value && 'index' in value && 'groups' in value;

/** The object's `toJSON()`, or else the object itself. */
export function jsonOf(value: object, { kind }: Shape): unknown {
  // The `toJSON` of an HTTP client's objects includes the request's headers.
  if (kind === 'Error' || !hasMethod(value, 'toJSON') || isOpaque(value) || isResponse(value)) return value;
  const json = (value as { toJSON(): unknown }).toJSON();
  if ((typeof json === 'string' || typeof json === 'number') && !convertsTo(value, json)) {
    const getters = membersOf(value).filter((key) => !isPrivate(key) && !isMethod(value, key));
    return withLoss({}, { class: classOf(value), lost: [...new Set(['valueOf', 'toString', ...getters])], json });
  }
  if (!isObject(json) || json === value || lossOf(json)) return json;
  const shape = shapeOf(json);
  if (!/object|Array/.test(shape.kind) || !isIntact(json, shape, isData) || needsCare(json, shape)) return json;
  // Methods are not listed, because the rows of an ORM have hundreds, and calling a missing one throws anyway.
  const lost = membersOf(value).filter((key) =>
    /^(valueOf|toString)$/.test(key)
      ? !Object.hasOwn(json, key)
      : !(key in json || isPrivate(key) || isMethod(value, key)),
  );
  return lost.length === 0
    ? json
    : withLoss(Array.isArray(json) ? json.slice() : { ...json }, { class: classOf(value), lost });
}

/** Whether operators already treat the object as this primitive. They do for a Decimal, but a date of Day.js is a number to them. */
function convertsTo(value: object, primitive: string | number): boolean {
  try {
    // biome-ignore lint/suspicious/noDoubleEquals: this converts the object as operators do
    return (value as unknown) == primitive && Object.is(Number(value), Number(primitive));
  } catch {
    return false;
  }
}

/** It calls no getter. */
function isMethod(value: object | null, key: string): boolean {
  if (!value) return false;
  const own = Object.getOwnPropertyDescriptor(value, key);
  return own ? typeof own.value === 'function' : isMethod(Object.getPrototypeOf(value), key);
}

export function standInOf(value: object, shape: Shape): object {
  if (isOpaque(value) && shape.kind === 'object') return opaqueStandInOf(value);
  if (shape.kind !== 'object') return builtInStandInOf(value, shape);
  const copy = {};
  const lost: string[] = [];
  const isHttp = isResponse(value);
  for (const key of membersOf(value, shape.base)) {
    const field = isField(value, key) ? peek(value, key) : unreadable;
    if (isData(field)) define(copy, key, isHttp ? responseFieldOf(key, field) : field);
    else lost.push(key);
  }
  return withLoss(copy, { class: classOf(value) || 'Object', lost });
}

/**
 * The stand-in of an array, a Map, a Set or an error is of the built-in class. It also keeps the getters and hidden fields that have a
 * primitive value, such as the `count` of a query's rows. Hidden objects are lost, because libraries keep their connections there.
 */
function builtInStandInOf(value: object, { kind, base }: Shape): object {
  const copy = builtInCopyOf(value, kind, base);
  const isError = kind === 'Error';
  const lineage = isError ? (lineages.get(value) ?? lineageOf(classesOf(value, base))) : [];
  if (lineage.length > 0) lineages.set(copy, lineage);
  const lost: string[] = [];
  const methods: string[] = [];
  for (const key of new Set([...(isError ? ['name', 'message'] : []), ...membersOf(value, base)])) {
    const isHidden = !isField(value, key);
    if (isHidden && isIgnored(key, kind)) {
      // A class may recognize its errors by a private member, so reading one must throw, as calling a method does.
      if (isError && isPrivate(key) && !isMethod(value, key)) methods.push(key);
      continue;
    }
    const original = peek(value, key);
    const field = isError ? errorFieldOf(value, key, original) : original;
    const isPart = (isError && errorParts.includes(key)) || isOpaque(field) || lossOf(field) !== undefined;
    // Calling a missing method throws anyway, unless the built-in class has one of that name.
    if (typeof field === 'function' && !(key in copy)) methods.push(key);
    else if (!isData(field) || (isHidden && isObject(field) && !isPart) || (key === 'input' && isMatch(value)))
      lost.push(key);
    else define(copy, key, isError && !isPart && isTangled(field) ? withheld(field) : field);
  }
  if (isError && lost.length === 0) return withLoss(copy, { class: 'thrown error', lost: methods, onlyMethods: true });
  // Every report of an error reads its name and message.
  const all = isError ? [...lost, ...methods].filter((key) => key !== 'name' && key !== 'message') : lost;
  return withLoss(copy, { class: classOf(value), lost: all });
}

function builtInCopyOf(value: object, kind: Shape['kind'], base: object | null): object {
  if (kind === 'Map') return new Map(value as Map<unknown, unknown>);
  if (kind === 'Set') return new Set(value as Set<unknown>);
  return kind === 'Array' ? ([] as unknown[]).concat(value) : Object.create(base);
}

/** A field of an error that refers to itself is probably the client or the connection of some library that we do not know. */
function isTangled(field: unknown): field is object {
  if (!isObject(field) || shapeOf(field).kind === 'Error') return false;
  const isSafe = (part: unknown): boolean => typeof part === 'bigint' || isOpaque(part);
  try {
    JSON.stringify(field, (_, part) => (isSafe(part) ? null : part));
    return false;
  } catch {
    return true;
  }
}
