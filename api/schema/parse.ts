/** Parses the path, the query and the body of a request by their fields. Each function throws an `HttpError` for bad input. Pure. */
import { orThrow } from '../errors.ts';
import { checkedJson } from '../parsing/json.ts';
import type { Query } from '../parsing/query.ts';
import { Fault } from './faults.ts';
import type { Field, Fields, ValuesOf } from './fields.ts';

/** Parses the parameters of a path or a query. It does not look at those that have no field. */
export function parseParameters<M extends Fields>(fields: M, given: Pick<Query, 'get'>): ValuesOf<M> {
  const values: Record<string, unknown> = {};
  for (const name in fields) {
    const field = fields[name] as Field;
    const text = given.get(name);
    try {
      if (text === undefined && !field.isOptional) throw new Fault(`is missing, and must be ${field.accepted}`);
      values[name] = text === undefined ? field.byDefault : field.fromText(text);
    } catch (error) {
      throw error instanceof Fault ? error.toHttpError(name) : error;
    }
  }
  return values as ValuesOf<M>;
}

/** An empty body counts as an object without fields. */
export function parseBody<Value>(field: Field<Value>, body: Buffer): Value {
  const json = body.length === 0 ? '{}' : orThrow(checkedJson(body));
  try {
    return field.fromJson(json);
  } catch (error) {
    throw error instanceof Fault ? error.toHttpError('the body') : error;
  }
}
