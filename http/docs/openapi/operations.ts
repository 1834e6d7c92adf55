/** All operations of this API, and the schemas that they refer to by name. Pure. */
import { callsOf } from '../../api/calls.ts';
import { errorShape } from '../../api/errorShape.ts';
import { namedSchemasIn, type Properties } from '../../api/jsonSchema.ts';
import { operationOf } from './declared.ts';
import type { Operation } from './vocabulary.ts';

/** The operations that a node serves with chaos enabled or disabled. */
export const operationsOf = (chaos: boolean): readonly Operation[] => callsOf(chaos).map(operationOf);

export const schemasOf = (chaos: boolean): Properties => namedSchemasIn([errorShape, operationsOf(chaos)]);
