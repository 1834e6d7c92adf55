/** Fixes a job as it is at its call, because it may wait in the outbox while the caller changes its value. Pure. */
import { byteLength } from '../../messages/write.ts';
import type { OwnAppend } from '../../streams/shortcuts.ts';
import { checkedCopy } from '../checks.ts';
import type { Layout } from '../layout.ts';
import type { JobOptions, PreparedJob } from '../types.ts';
import { jobAppend } from './appends.ts';

export interface OutgoingJob {
  readonly id: string;
  readonly stream: string;
  readonly append: PreparedJob & OwnAppend;
  /** The job as an element of `add-many`. Only a plain job has this. */
  readonly item: string | undefined;
  /** About the number of characters that it adds to a request. */
  readonly length: number;
}

/** Stands in for a message that has been encoded. */
const placeholder: readonly unknown[] = [0];

/** The value must have been checked. A plain job is encoded at once, which is cheaper than a copy. */
export function outgoingJob(layout: Layout, value: unknown, options: JobOptions, newId: () => string): OutgoingJob {
  const { sequence, unique, at, afterMs } = options;
  if (sequence !== undefined || unique !== undefined || at !== undefined || afterMs !== undefined) {
    const append = jobAppend(layout, checkedCopy(value), options, newId);
    return { id: append.id, stream: append.stream, append, item: undefined, length: JSON.stringify(append).length };
  }
  const { id, stream, values, tenant, priority, ifNew } = jobAppend(layout, value, options, newId);
  const message = JSON.stringify(values?.[0]);
  const append = { id, stream, values: placeholder, jsons: [message], keep: true, tenant, priority, ifNew };
  const routing = tenant === undefined && priority === undefined ? '' : membersOf({ tenant, priority });
  // A `toJSON` that returns nothing leaves a message without a value, which only an append can store.
  const item = message.startsWith('{"value":')
    ? `{"id":${JSON.stringify(id)},${routing}${message.slice(1)}`
    : undefined;
  return { id, stream, append, item, length: (item ?? message).length + 1 };
}

function membersOf(object: object): string {
  const members = JSON.stringify(object).slice(1, -1);
  return members && `${members},`;
}

/** The size of an outgoing job's append, as if it had its message in the place of the placeholder. */
export function bytesOf({ jsons, ...append }: OwnAppend): number {
  const bytes = byteLength(JSON.stringify(append));
  return jsons?.[0] ? bytes - 1 + byteLength(jsons[0]) : bytes;
}
