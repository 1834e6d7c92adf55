import type { Properties, Schema } from '../../api/jsonSchema.ts';

export type { Properties, Schema };

export const ref = (name: string): Schema => ({ $ref: `#/components/schemas/${name}` });
export const nodeId: Schema = { type: 'integer', minimum: 1, maximum: 65_535 };
export const whole = (description: string): Schema => ({ type: 'integer', minimum: 0, description });
export const positive = (description: string): Schema => ({ ...whole(description), minimum: 1 });
export const listOf = (items: Schema): Schema => ({ type: 'array', items });

/** Takes a record so that a missing value is a compile error. */
export const enumOf = <Name extends string>(record: Readonly<Record<Name, true>>): Schema => ({
  type: 'string',
  enum: Object.keys(record),
});

/** An object schema in which every property of `required` is mandatory. */
export const fields = (required: Properties, optional: Properties = {}): Schema => ({
  type: 'object',
  properties: { ...required, ...optional },
  required: Object.keys(required),
});
/** Like `fields`, with a description. */
export const object = (description: string, required: Properties, optional?: Properties): Schema => ({
  type: 'object',
  description,
  ...fields(required, optional),
});
