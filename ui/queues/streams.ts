/** Finds the queues that have no group yet. It does not import the client library. */

import { prefixOf } from '../../database/schema/jobNames.ts';
import { may, readablePrefixes } from '../access.ts';
import { list, listStreams } from '../api.ts';
import { type Entry, nameOf } from '../messages/levels.ts';
import { listingsFor, queueIn } from './jobs.ts';

export const timeoutMs = 5_000;
/** Each queue without a group costs a call. */
const maxQueuesWithoutGroup = 50;

export const seesGroupOf = (queue: string): boolean => may(`read:jobs/${queue}/`);

/** The queues that have streams, except the `known` ones. Jobs are kept streams, which tells them from other uses of `jobs/`. */
export async function otherQueues(known: readonly string[], signal: AbortSignal): Promise<string[]> {
  const listings = listingsFor(readablePrefixes.value);
  const lines = await Promise.all(
    listings.map((query) => list('GET /v1/streams', { query: { ...query, delimiter: '/' }, signal })),
  );
  const names = new Set(lines.flat().flatMap((line) => queueIn(nameOf(line as Entry)) ?? []));
  const others = [...names].filter((name) => !known.includes(name)).slice(0, maxQueuesWithoutGroup);
  const found = others.map(async (name) => {
    if (!seesGroupOf(name)) return [name];
    const [first] = await listStreams({ query: { prefix: prefixOf(name), limit: 1 }, signal });
    return first?.keep ? [name] : [];
  });
  return (await Promise.all(found)).flat();
}
