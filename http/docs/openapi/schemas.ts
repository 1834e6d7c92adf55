/** The schemas of requests and responses. Later versions may add fields to a response, but will not remove any. */

import { groupSchemas } from './groupSchemas.ts';
import { leaseSchemas } from './leaseSchemas.ts';
import { type Properties, ref, type Schema } from './legacySchema.ts';
import { queueSchemas } from './queueSchemas.ts';

export const schemas = {
  ...groupSchemas,
  ...leaseSchemas,
  ...queueSchemas,
} as const satisfies Properties;

export type SchemaName = keyof typeof schemas;
/** A misspelled name is a compile error. */
export const schema = (name: SchemaName): Schema => ref(name);
