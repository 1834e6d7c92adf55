/**
 * A *layout* declares the binary form of a value once, and gives its writer, its reader and its type.
 *
 *   const point = struct({ offset: varint, count: varint });
 *   type Point = ValueOf<typeof point>;
 *
 * The fields of a struct are encoded in the order of their declaration, so that order is part of the format. Like all readers
 * (bytes.ts), a layout never throws on malformed input.
 *
 * A struct loops over its fields, which is several times slower than code that names them. What is encoded for each message or job
 * therefore has a writer and a reader of its own.
 */
import { ByteReader, ByteWriter, readList, writeList } from './bytes.ts';

export interface Layout<T> {
  write(out: ByteWriter, value: T): void;
  read(from: ByteReader): T;
}
export type ValueOf<L extends Layout<unknown>> = ReturnType<L['read']>;

export function encode<T>(layout: Layout<T>, value: NoInfer<T>): Buffer {
  const out = new ByteWriter();
  layout.write(out, value);
  return out.finish();
}

/** The input must hold exactly one value. */
export function decode<T>(layout: Layout<T>, input: Buffer): T | 'malformed' {
  const from = new ByteReader(input);
  const value = layout.read(from);
  return from.done ? value : 'malformed';
}

export const bool: Layout<boolean> = { write: (out, value) => out.bool(value), read: (from) => from.bool() };
export const u8: Layout<number> = { write: (out, value) => out.u8(value), read: (from) => from.u8() };
export const u16: Layout<number> = { write: (out, value) => out.u16(value), read: (from) => from.u16() };
export const u32: Layout<number> = { write: (out, value) => out.u32(value), read: (from) => from.u32() };
export const varint: Layout<number> = { write: (out, value) => out.varint(value), read: (from) => from.varint() };
/** Both take eight bytes: a safe integer that is not negative, and any number but NaN and the infinities. */
export const integer: Layout<number> = { write: (out, value) => out.f64(value), read: (from) => from.integer() };
export const finite: Layout<number> = { write: (out, value) => out.f64(value), read: (from) => from.finite() };

export const text = (maxBytes?: number): Layout<string> => ({
  write: (out, value) => out.text(value),
  read: (from) => from.text(maxBytes),
});

export const bytes = (max?: number): Layout<Buffer> => ({
  write: (out, value) => out.bytes(value),
  read: (from) => from.bytes(max),
});

/** Bytes without a length before them. */
export const raw = (length: number): Layout<Buffer> => ({
  write: (out, value) => out.raw(value),
  read: (from) => from.raw(length),
});

/** One byte holds the index of the value. */
export const oneOf = <const T>(values: readonly T[]): Layout<T> => ({
  write: (out, value) => out.u8(values.indexOf(value)),
  read: (from) => from.oneOf(values),
});

export const list = <T>({ write, read }: Layout<T>, maxLength?: number): Layout<readonly T[]> => ({
  write: (out, values) => writeList(out, values, write),
  read: (from) => readList(from, read, maxLength),
});

/** One byte says whether a value follows. */
export const nullable = <T>({ write, read }: Layout<T>): Layout<T | null> => ({
  write(out, value) {
    out.bool(value !== null);
    if (value !== null) write(out, value);
  },
  read: (from) => (from.bool() ? read(from) : null),
});

/** The last field of the input, which takes no byte while it has the value `absent`. */
export const trailing = <T, Absent>({ write, read }: Layout<T>, absent: Absent): Layout<T | Absent> => ({
  write(out, value) {
    if (value !== absent) write(out, value as T);
  },
  read: (from) => (from.left > 0 ? read(from) : absent),
});

/** Input with a value that is not valid is malformed. */
export const checked = <T>({ write, read }: Layout<T>, isValid: (value: T) => boolean): Layout<T> => ({
  write,
  read(from) {
    const value = read(from);
    if (!isValid(value)) from.fail();
    return value;
  },
});

type Fields = Readonly<Record<string, Layout<unknown>>>;
type IfOptional<L extends Layout<unknown>, Then, Else> = undefined extends ValueOf<L> ? Then : Else;
type Struct<F extends Fields> = {
  readonly [Name in keyof F as IfOptional<F[Name], never, Name>]: ValueOf<F[Name]>;
} & { readonly [Name in keyof F as IfOptional<F[Name], Name, never>]?: ValueOf<F[Name]> };

/** A field that is read as undefined is left out of the object. */
export function struct<F extends Fields>(fields: F): Layout<Struct<F>> {
  const members = Object.entries(fields).map(([name, { write, read }]) => ({ name, write, read }));
  return {
    write(out, value: Readonly<Record<string, unknown>>) {
      for (const { name, write } of members) write(out, value[name]);
    },
    read(from) {
      const object: Record<string, unknown> = {};
      for (const { name, read } of members) {
        const value = read(from);
        if (value !== undefined) object[name] = value;
      }
      return object as Struct<F>;
    },
  };
}

/** A value that takes no byte. */
export const constant = <const T>(value: T): Layout<T> => ({ write: () => {}, read: () => value });

/** One kind of frame, request or operation. Its code precedes its fields, and is written by the codec that knows all kinds. */
export interface Kind {
  readonly code: number;
  readonly hasMessages?: true;
  readonly fields: Fields;
}
type Kinds<All extends Record<string, Kind>> = {
  readonly [K in keyof All]: Omit<Kind, 'fields'> & Layout<{ readonly kind: K } & Struct<All[K]['fields']>>;
};
/** The union of all kinds that `kinds` has declared. */
export type KindsOf<All extends Fields> = ValueOf<All[keyof All]>;

/** Gives each kind the layout of a struct that has its name as `kind`. */
export function kinds<All extends Record<string, Kind>>(all: All): Kinds<All> {
  const layouts = Object.entries(all).map(([kind, { fields, ...rest }]) => [
    kind,
    { ...rest, ...struct({ kind: constant(kind), ...fields }) },
  ]);
  return Object.fromEntries(layouts);
}
