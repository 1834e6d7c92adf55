/** The request that all listings share. */

import { asRecord } from '../../protocol/unknown.ts';
import { InvalidAnswer } from '../common/errors.ts';
import { Attempts } from '../connection/attempts.ts';
import type { CallOptions } from '../types.ts';
import { parseJson } from '../values/exact.ts';
import { ask, type StreamSource, tracked } from './calls.ts';

/** Reads a response with one JSON object per line. Each must have a text in one of the `names` fields. */
export function askLines<T>(
  source: StreamSource,
  path: string,
  options: CallOptions & { readonly parse?: (line: string) => unknown; readonly maySocket?: boolean | undefined },
  ...names: string[]
): Promise<T[]> {
  return tracked(source, options, (bounds) =>
    ask(source, {
      ...bounds,
      overHttp: !options.maySocket,
      tries: new Attempts('read'),
      call: (tryMs) => ({ path: `${path}${path.includes('?') ? '&' : '?'}timeout=${tryMs}` }),
      read: async ({ response }) => {
        const lines = (await response.text()).split('\n');
        const isComplete = lines.pop() === '';
        const entries = lines.map((line) => asRecord((options.parse ?? parseJson)(line)));
        if (isComplete && entries.every((entry) => names.some((name) => typeof entry[name] === 'string')))
          return entries as T[];
        throw new InvalidAnswer(`a list of ${names[0]}s`);
      },
    }),
  );
}
