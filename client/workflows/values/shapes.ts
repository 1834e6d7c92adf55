/** Finds out what an object is and which members it has. It never throws for a getter that does. Pure. */

import { asRecord } from '../../../protocol/unknown.ts';
import { isTemporal } from '../../runtime/realms.ts';
import { errorClasses } from './forms.ts';

export interface Shape {
  /** A leaf is a value that devalue stores, such as a Date. */
  readonly kind: 'object' | 'Array' | 'Map' | 'Set' | 'Error' | 'leaf';
  /** The built-in prototype that the object inherits from. If that is not its direct prototype, it is an instance of some class. */
  readonly base: object | null;
}

const leafTags = /^(Date|RegExp|URL|URLSearchParams|ArrayBuffer|DataView|(Big)?(Int|Uint|Float)\d+\w*Array)$/;

/** What `peek` returns for a getter that throws. */
export const unreadable = Symbol();

export function peek(value: unknown, key: PropertyKey): unknown {
  try {
    return asRecord(value)[key];
  } catch {
    return unreadable;
  }
}

export const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;
export const hasMethod = (value: object, key: PropertyKey): boolean => typeof peek(value, key) === 'function';
export const classOf = (value: object): string => nameOf(Object.getPrototypeOf(value));

const nameOf = (prototype: object | null): string => prototype?.constructor?.name ?? '';
const isNative = (prototype: object): boolean => `${prototype.constructor}`.includes('[native code]');

function prototypesOf(value: object): object[] {
  const prototype = Object.getPrototypeOf(value);
  return prototype ? [prototype, ...prototypesOf(prototype)] : [];
}

/** `instanceof` fails for a value of another realm, as under Jest, and any class can be called Map. So the name and the tag must agree. */
export function shapeOf(value: object, ignoresTemporal = false): Shape {
  const prototype = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return { kind: 'object', base: prototype };
  if (prototype === Array.prototype && Array.isArray(value)) return { kind: 'Array', base: prototype };

  const chain = prototypesOf(value);
  const tag = Array.isArray(value) ? 'Array' : Object.prototype.toString.call(value).slice(8, -1);
  const error = chain.find((each) => errorClasses.test(nameOf(each)) && isNative(each));
  if (error) return { kind: 'Error', base: error };
  const base = chain.findLast((each) => nameOf(each) === tag);
  if (base && (tag === 'Array' || tag === 'Map' || tag === 'Set') && isNative(base)) return { kind: tag, base };
  if (leafTags.test(tag) && (base === prototype || nameOf(prototype) === 'Buffer'))
    return { kind: 'leaf', base: prototype };
  // devalue restores these with the global Temporal, which a runtime may lack, and a polyfill need not define.
  const temporal = isTemporal(value) && asRecord(Reflect.get(globalThis, 'Temporal'))[tag.slice('Temporal.'.length)];
  if (!ignoresTemporal && asRecord(temporal).prototype === prototype) return { kind: 'leaf', base: prototype };
  return { kind: 'object', base: chain.at(-1) as object };
}

/** The classes that an object has in addition to its built-in base. */
export function classesOf(value: object, base: object | null): NewableFunction[] {
  const chain = prototypesOf(value);
  return chain
    .slice(0, chain.indexOf(base as object))
    .filter((prototype) => Object.hasOwn(prototype, 'constructor') && typeof prototype.constructor === 'function')
    .map((prototype) => prototype.constructor);
}

/** The names of an object's own members, without the indexes and the length of an array. */
export function ownNamesOf(value: object): string[] {
  const names = Object.getOwnPropertyNames(value);
  return Array.isArray(value) ? names.slice(names.lastIndexOf('length') + 1) : names;
}

/** Finding an array's hidden members takes a string for each index. So the reader notes the long arrays that it has made without any. */
export const restoredArrays = new WeakSet<object>();
export const minNotedLength = 32;

/** Whether it is an array without gaps and without other members. */
export function isPlainArray(value: object): value is unknown[] {
  if (!Array.isArray(value) || Object.getPrototypeOf(value) !== Array.prototype) return false;
  if (restoredArrays.has(value) && !value.includes(undefined)) return Object.values(value).length === value.length;
  const names = Object.getOwnPropertyNames(value);
  return names.length === value.length + 1 && names.at(-1) === 'length';
}

export const isField = (value: object, key: string): boolean => Object.prototype.propertyIsEnumerable.call(value, key);

/** The names of an object's own members, and of those that it inherits from classes other than its built-in base. */
export function membersOf(value: object, base = shapeOf(value).base): string[] {
  const chain = prototypesOf(value);
  const inherited = chain.slice(0, chain.indexOf(base as object)).flatMap(Object.getOwnPropertyNames);
  // Without its own conversion, an object falls back on these two.
  const conversions = hasMethod(value, Symbol.toPrimitive) ? ['valueOf', 'toString'] : [];
  // JavaScript itself looks for `constructor` and `toJSON` in any object.
  return [...new Set([...ownNamesOf(value), ...inherited, ...conversions])].filter(
    (key) => (key !== 'constructor' && key !== 'toJSON') || (isField(value, key) && !hasMethod(value, key)),
  );
}
