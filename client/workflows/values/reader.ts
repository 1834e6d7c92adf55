/** Turns a stored form (forms.ts) back into a value. Pure. */
import { unflatten } from 'devalue';
import { asRecord } from '../../../protocol/unknown.ts';
import { reasonOf } from '../../workers/reasons.ts';
import { isMismatch, mismatch } from '../mismatch.ts';
import type { Classes } from '../types.ts';
import { errorClasses, errorFields, type Pairs, type Stored, type Tagged, type ValueScope } from './forms.ts';
import { setLineage } from './lineage.ts';
import { define, type Loss, recordedErrors, withLoss } from './losses.ts';
import { minNotedLength, restoredArrays } from './shapes.ts';

/** Returns a new copy of the value, which the caller may change. Only the values of holes are shared. It throws if this process cannot read it. */
export function restore(root: Stored, scope: ValueScope = {}): unknown {
  const values = new Map<Stored, unknown>();
  /** A container is known before its parts are read, because they may refer to it. */
  const known = <T>(stored: Stored, value: T): T => {
    values.set(stored, value);
    return value;
  };
  const fill = (object: object, pairs: Pairs, hidden: readonly unknown[] = []): object => {
    for (const [key, field] of pairs) define(object, `${key}`, read(field), !hidden.includes(key));
    return object;
  };

  function read(stored: Stored): unknown {
    if (typeof stored !== 'object' || stored === null) return stored;
    if (Array.isArray(stored)) {
      const items = known(stored, [] as unknown[]);
      for (const item of stored) items.push(read(item));
      if (items.length >= minNotedLength) restoredArrays.add(items);
      return items;
    }
    if ('$' in stored) return readTagged(stored as Tagged);
    const fields = known(stored, {} as Record<string, unknown>);
    for (const [key, field] of Object.entries(stored)) if (key !== '__proto__') fields[key] = read(field);
    return fields;
  }

  function readTagged(stored: Tagged): unknown {
    switch (stored.$) {
      case 'devalue':
        if (!('Temporal' in globalThis) && `${asRecord(stored.data)[0]}`.startsWith('Temporal.'))
          throw mismatch('the instance has a value of Temporal, which this process lacks', 'use a runtime that has it');
        return known(stored, unflatten(stored.data));
      case 'Buffer': {
        const bytes = unflatten(stored.data);
        return known(stored, Reflect.get(globalThis, 'Buffer')?.from(bytes) ?? bytes);
      }
      case 'actor':
        return scope.refOf?.(stored.id);
      case 'class':
        return known(stored, loaded(stored.name, read(stored.data), scope.classes));
      case 'hole':
      case 'unstored':
        if (stored.$ === 'hole' && scope.holes) return scope.holes.valueOf(stored.id);
        throw mismatch('a value of the instance is not stored, and has not been computed again');
      case 'same': {
        const first = stored.path.reduce<Stored>((parent, key) => asRecord(parent)[key], root) as Tagged | undefined;
        return values.get(first?.$ === 'extended' ? first.base : first);
      }
      case 'Set': {
        const set = known(stored, new Set());
        for (const item of stored.items) set.add(read(item));
        return set;
      }
      case 'Map': {
        const map = known(stored, new Map());
        for (const [key, value] of stored.entries) map.set(read(key), read(value));
        return map;
      }
      case 'dictionary':
        return fill(known(stored, Object.create(null)), stored.entries);
      case 'object':
        return fill(known(stored, withLoss({}, lossIn(stored))), stored.entries);
      case 'Error': {
        const type = errorClasses.test(stored.class) ? Reflect.get(globalThis, stored.class) : Error;
        const error = withLoss(new type(), { class: 'thrown error', lost: stored.lost ?? [], onlyMethods: true });
        recordedErrors.add(error);
        if (stored.lineage) {
          setLineage(error, stored.lineage, scope.usesConstructors);
          scope.loan?.need();
        }
        return fill(known(stored, error), stored.entries, errorFields);
      }
      case 'extended': {
        const base = read(stored.base) as object;
        restoredArrays.delete(base);
        if (stored.length) Object.assign(base, { length: stored.length });
        return fill(withLoss(base, lossIn(stored)), stored.entries);
      }
      default:
        throw mismatch('a value of the instance was stored by a newer release of the library', 'update this process');
    }
  }
  return read(root);
}

function loaded(name: string, data: unknown, classes: Classes = {}): unknown {
  const advice = 'give `workflows` the same `classes` in every process';
  if (!Object.hasOwn(classes, name))
    throw mismatch(`the instance has a value of the class ${name}, which this process lacks`, advice);
  try {
    return classes[name]?.load(data as never);
  } catch (error) {
    throw isMismatch(error) ? error : mismatch(`this process cannot load a stored ${name}: ${reasonOf(error)}`, advice);
  }
}

const lossIn = ({ class: name = 'Object', lost = [], withheld, lookup, json }: Partial<Loss>): Loss => ({
  class: name,
  lost,
  ...(withheld && { withheld }),
  ...(lookup && { lookup }),
  ...(json !== undefined && { json }),
});
