/** Bounds the error that a worker reports for a job's try. Pure. */

import { maxThrownBytes } from '../../database/reading/jobMessages.ts';
import { noReason } from '../../database/schema/groupRows.ts';
import { asRecord } from '../../protocol/unknown.ts';

interface Thrown {
  readonly name: string;
  readonly message: string;
  readonly stack: string | undefined;
  readonly cause: Thrown | undefined;
}

const maxCauses = 5;

/** `json` is a text, or an object with `name`, `message`, `stack` and `cause`. Its longest texts are cut until the result fits. */
export function thrownOf(json: string): string {
  const value: unknown = JSON.parse(json);
  for (let length = maxThrownBytes; ; length = Math.floor(0.85 * length)) {
    const thrown = JSON.stringify(cut(value, length, maxCauses));
    if (Buffer.byteLength(thrown) <= maxThrownBytes) return thrown;
  }
}

function cut(value: unknown, length: number, causes: number): Thrown {
  const textOf = (text: unknown): string | undefined =>
    typeof text !== 'string'
      ? undefined
      : text.length > length
        ? `${text.slice(0, length).replace(/\p{Cs}$/u, '')}…`
        : text;
  const { name, message = value, stack, cause } = asRecord(value);
  return {
    name: textOf(name) ?? 'Error',
    message: textOf(message) ?? noReason,
    stack: textOf(stack),
    cause: cause == null || causes === 0 ? undefined : cut(cause, length, causes - 1),
  };
}
