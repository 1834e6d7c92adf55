/** A part that fails before it is written gives up its place, so the parts behind it get each other's answers. */
import { HttpError } from '../../../../api/errors.ts';
import * as real from '../../../../http/streams/parts.ts';

export * from '../../../../http/streams/parts.ts';

export const partsIn: typeof real.partsIn = (...args) =>
  real.partsIn(...args).toSorted((a, b) => Number(a instanceof HttpError) - Number(b instanceof HttpError));
