/** The small shapes and fields that the calls about nodes and plain messages share. Pure. */
import { maxNodeId } from '../protocol/epoch.ts';
import type { Field } from './schema/fields.ts';
import * as field from './schema/fields.ts';
import type { Shape } from './schema/shapes.ts';
import * as shape from './schema/shapes.ts';

export const nodeId = (description = ''): Field<number, number> => field.integer(description, 1, maxNodeId);

export const nodeIds = (description = ''): Shape<readonly number[]> => shape.list(description, nodeId());

export const amount = (description: string): Shape<number> => shape.number(description, 0);

export const uptime = amount('Seconds since the process started.');

export const nonEmpty = <T>({ schema }: Shape<readonly T[]>): Shape<readonly T[]> => ({
  schema: { ...schema, minItems: 1 },
});
