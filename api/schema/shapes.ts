/**
 * A shape describes a JSON value once, and gives both its JSON Schema and its TypeScript type. Pure.
 *
 * These shapes describe what a node sends, so they parse nothing. What it receives is described by fields (fields.ts), which are
 * shapes with limits and a parser. Later versions may add members to a response, but never remove any.
 */
import { orNull, referenceTo, type Scalar, type Schema } from './jsonSchema.ts';

export interface Shape<T = unknown> {
  readonly schema: Schema;
  /** Whether an object may leave this member out. */
  readonly isOptional?: boolean;
  /** Carries the type for the compiler. It is never set. */
  readonly type?: readonly [T];
}
export type Shapes = Readonly<Record<string, Shape>>;

/** The type of the JSON that a shape describes. */
export type TypeOf<S> = S extends Shape<infer T> ? T : never;

type OptionalNames<M> = { [Name in keyof M]: M[Name] extends { readonly isOptional: true } ? Name : never }[keyof M];
type Flat<T> = { [Name in keyof T]: T[Name] };
export type ObjectOf<M> = Flat<
  { readonly [Name in Exclude<keyof M, OptionalNames<M>>]: TypeOf<M[Name]> } & {
    readonly [Name in OptionalNames<M>]?: TypeOf<M[Name]> | undefined;
  }
>;

/** A sender may set an optional member to undefined. In the JSON that the receiver has parsed, it is absent instead. */
export type Parsed<T> = T extends object ? { [Name in keyof T]: Parsed<Exclude<T[Name], undefined>> } : T;

/** An element of a list needs no description of its own, and passes an empty one. */
export const described = (description: string, schema: Schema): Schema =>
  description === '' ? schema : { ...schema, description };

export const text = (description: string): Shape<string> => ({ schema: described(description, { type: 'string' }) });

export const time = (description: string): Shape<string> => text(`${description} It is in RFC 3339 notation.`);

export const flag = (description: string): Shape<boolean> => ({ schema: described(description, { type: 'boolean' }) });

export const integer = (description: string, minimum = 0, maximum?: number): Shape<number> => ({
  schema: described(description, { type: 'integer', minimum, ...(maximum !== undefined && { maximum }) }),
});

export const number = (description: string, minimum?: number): Shape<number> => ({
  schema: described(description, { type: 'number', ...(minimum !== undefined && { minimum }) }),
});

export const oneOf = <const Word extends string>(description: string, words: readonly Word[]): Shape<Word> => ({
  schema: described(description, { type: 'string', enum: words }),
});

export const constant = <const Value extends Scalar>(description: string, value: Value): Shape<Value> => ({
  schema: described(description, { const: value }),
});

export const anyValue = (description: string): Shape => ({ schema: described(description, {}) });

export const list = <T>(description: string, element: Shape<T>): Shape<readonly T[]> => ({
  schema: described(description, { type: 'array', items: element.schema }),
});

/** An object whose names are data. */
export const record = <T>(description: string, value: Shape<T>): Shape<Readonly<Record<string, T>>> => ({
  schema: described(description, { type: 'object', additionalProperties: value.schema }),
});

export function object<M extends Shapes>(description: string, members: M): Shape<ObjectOf<M>> {
  const entries = Object.entries(members);
  const properties = Object.fromEntries(entries.map(([name, { schema }]) => [name, schema]));
  const required = entries.filter(([, { isOptional }]) => !isOptional).map(([name]) => name);
  return { schema: described(description, { type: 'object', properties, required }) };
}

/** A value that has exactly one of these shapes. */
export const either = <const All extends readonly Shape[]>(
  description: string,
  ...shapes: All
): Shape<TypeOf<All[number]>> => ({ schema: described(description, { oneOf: shapes.map(({ schema }) => schema) }) });

export const optional = <T>({ schema }: Shape<T>): Shape<T> & { readonly isOptional: true } => ({
  schema,
  isOptional: true,
});

export const nullable = <T>({ schema }: Shape<T>): Shape<T | null> => ({ schema: orNull(schema) });

/** Lists a shape or a field among the named schemas of the OpenAPI document. Generated clients use these names, so they must stay. */
export const named = <S extends Shape>(name: string, shape: S): S => ({
  ...shape,
  schema: referenceTo(name, shape.schema),
});

/** The same shape or field, with the description that fits where it is used. */
export const about = <S extends Shape>(description: string, shape: S): S => ({
  ...shape,
  schema: described(description, shape.schema),
});
