/** The part of JSON Schema that this API uses, and its named schemas. Pure. */

const componentsPath = '#/components/schemas/';

export type Scalar = string | number | boolean | null;
export type JsonType = 'string' | 'integer' | 'number' | 'boolean' | 'object' | 'array' | 'null';

/** The subset of JSON Schema 2020-12 that this API needs. */
export interface Schema {
  readonly $ref?: string;
  /** Returns the schema that `$ref` refers to. It is a function, so JSON leaves it out. */
  readonly referent?: () => Schema;
  readonly description?: string;
  readonly type?: JsonType | readonly JsonType[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema | false;
  readonly maxProperties?: number;
  readonly items?: Schema;
  readonly oneOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
  readonly not?: Schema;
  readonly enum?: readonly Scalar[];
  readonly const?: Scalar;
  readonly default?: Scalar;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  /** The most bytes of a string in UTF-8, or of any other value as JSON. `maxLength` counts characters. */
  readonly 'x-maxBytes'?: number;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly pattern?: string;
}
export type Properties = Readonly<Record<string, Schema>>;

/** Refers to a schema by name. Only a schema that contains itself leaves out `schema`. */
export const referenceTo = (name: string, schema?: Schema): Schema => ({
  $ref: `${componentsPath}${name}`,
  ...(schema && { referent: () => schema }),
});

/** Follows a reference. Any other schema is returned as it is. */
export const resolved = (schema: Schema): Schema => schema.referent?.() ?? schema;

/** Collects the schemas that anything within `value` refers to, sorted by name. */
export function namedSchemasIn(value: unknown): Properties {
  const found = new Map<string, Schema>();
  const visit = (part: unknown): void => {
    if (typeof part !== 'object' || part === null) return;
    const { $ref = '', referent } = part as Schema;
    const schema = referent?.();
    const name = $ref.slice(componentsPath.length);
    if (schema && found.get(name) !== schema) {
      if (found.has(name)) throw new Error(`two different schemas are named ${name}`);
      found.set(name, schema);
      visit(schema);
    }
    Object.values(part).forEach(visit);
  };
  visit(value);
  return Object.fromEntries([...found].sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** The same schema, which also accepts null. */
export function orNull(schema: Schema): Schema {
  const { type, enum: values, description, ...others } = schema;
  if (type === undefined || schema.const !== undefined || schema.allOf) {
    const { description: _, ...inner } = schema;
    const isAnyValue = Object.keys(others).every((keyword) => keyword === 'x-maxBytes');
    return isAnyValue ? schema : { ...(description && { description }), anyOf: [inner, { type: 'null' }] };
  }
  return { ...schema, type: [...new Set([type, 'null' as const].flat())], ...(values && { enum: [...values, null] }) };
}
