/** Lists the parameters and headers of a call as OpenAPI does. Pure. */
import { type Call, writesToLog } from '../../../api/call.ts';
import { keyHeaders, sessionHeaders } from '../../../api/headers.ts';
import type { Fields } from '../../../api/schema/fields.ts';
import type { Schema } from '../../../api/schema/jsonSchema.ts';

export interface Parameter {
  readonly name: string;
  readonly in: 'query' | 'header' | 'path';
  readonly description: string;
  readonly schema: Schema;
  readonly required?: boolean;
}

const described = (place: Parameter['in'], fields: Fields = {}): readonly Parameter[] =>
  Object.entries(fields).map(([name, { schema, isOptional }]) => {
    const { description = '', ...rest } = schema;
    return { name, in: place, description, schema: rest, ...(!isOptional && { required: true }) };
  });

export function parametersOf(call: Call): readonly Parameter[] {
  const headers = [
    ...(writesToLog(call) || call.query?.consistency ? sessionHeaders : []),
    ...(call.isKeyed ? keyHeaders : []),
    ...(call.headers ?? []),
  ];
  return [
    ...described('path', call.params),
    ...described('query', call.query),
    ...headers.map((header): Parameter => ({ ...header, in: 'header' })),
  ];
}
