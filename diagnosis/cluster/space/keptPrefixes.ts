/** Finds the prefixes that hold most of the kept data, and the commands that remove it. The work is bounded for any table. */

import type { StreamsView } from '../../../actors/facade.ts';
import type { KeptPrefix, Removal } from '../../../api/spaceShapes.ts';
import type { PackedMap } from '../../../database/collections/packedMap.ts';
import { countsOf, isActive, queueNamed } from '../../../database/reading/jobState.ts';
import { deadLettersOf } from '../../../database/schema/groupRows.ts';
import { storedStates } from '../../../database/schema/jobMetadata.ts';
import { prefixOf, queueNameOf, queueNamePattern } from '../../../database/schema/jobNames.ts';
import type { Timer } from '../../../database/schema/timers.ts';
import { copyOverheadOf } from '../../../database/table/space.ts';
import { cleanCommandOf } from './finishedLetters.ts';

type Table = StreamsView['table'];
/** Says whether the caller may read a stream, or with `orders/*` all streams below a prefix. */
export type MayRead = (streams: string) => boolean;

/** A page has up to 128 rows. In a table with more pages than this, the sizes are estimated from a sample. */
const maxPages = { streams: 48, timers: 8 };
const maxPrefixes = 3;
/** Removing a smaller share of the kept data would not help. */
const minShare = 0.05;
const lettersFolder = deadLettersOf('');

export type PrefixSize = Pick<KeptPrefix, 'prefix' | 'bytes'>;

/** The largest come first. A *family* is a queue, the dead letters of a group, or a folder at the top. */
export function prefixSizesOf(table: Table): readonly PrefixSize[] {
  const families = new Map<string, PrefixSize>();
  let total = 0;
  for (const [name, bytes] of sizesIn(table)) {
    const queue = queueOf(name);
    const family = queue ? prefixOf(queue) : familyOf(name);
    const known = families.get(family) ?? { prefix: queue ? family : name, bytes: 0 };
    families.set(family, { prefix: commonFolder(known.prefix, name), bytes: known.bytes + bytes });
    total += bytes;
  }
  return [...families.values()]
    .sort((a, b) => b.bytes - a.bytes)
    .filter(({ bytes }, rank) => rank === 0 || bytes >= minShare * total);
}

export function largestPrefixes(table: Table, sizes: readonly PrefixSize[], mayRead: MayRead): readonly KeptPrefix[] {
  return sizes
    .filter(({ prefix }) => mayRead(prefix.endsWith('/') ? `${prefix}*` : prefix))
    .slice(0, maxPrefixes)
    .map(({ prefix, bytes }) => {
      const queue = queueOf(prefix) ?? queueOfLetters(table, prefix);
      return { prefix, bytes: Math.round(bytes), ...(queue && { queue }), steps: removalsOf(table, prefix) };
    });
}

/** Rows and timers count too, because every checkpoint holds them. */
function* sizesIn(table: Table): Iterable<readonly [name: string, bytes: number]> {
  for (const { value, bytes, factor } of table.stored.sample(maxPages.streams, true)) {
    const kept = table.keptBytesOf(value.row);
    yield [value.row.name, factor * (bytes + (kept > 0 ? kept + copyOverheadOf(value.row) : 0))];
  }
  for (const { value, bytes, factor } of (table.timers.all as PackedMap<string, Timer>).sample(maxPages.timers)) {
    const row = table.get(value.stream);
    if (row) yield [row.name, factor * bytes];
  }
}

/** Only the name counts, because a queue has no group until it is declared. */
function queueOf(name: string): string | undefined {
  const queue = queueNameOf(name);
  return queue && queueNamePattern.test(queue) ? queue : undefined;
}

const queueOfLetters = (table: Table, name: string): string | undefined =>
  name.startsWith(lettersFolder) ? queueNamed(table, name.slice(lettersFolder.length))?.row.name : undefined;

const familyOf = (name: string): string =>
  name.startsWith(lettersFolder) ? name : name.slice(0, name.indexOf('/') + 1) || name;

function commonFolder(prefix: string, name: string): string {
  if (prefix === name) return name;
  let length = 0;
  while (length < prefix.length && prefix[length] === name[length]) length++;
  return prefix.slice(0, prefix.lastIndexOf('/', length - 1) + 1);
}

function removalsOf(table: Table, prefix: string): readonly Removal[] {
  const queue = queueOf(prefix);
  if (queue) return removalsOfJobs(table, queue);
  const name = quoted(prefix);
  const see: Removal = { kind: 'see', command: `streams ${name}` };
  if (prefix.endsWith('/')) return [see, { kind: 'delete', command: `streams --delete-prefix ${name}` }];
  const group = table.groups.all.find(({ row }) => deadLettersOf(row.name) === prefix);
  if (group && isActive(group))
    return [
      { kind: 'see', command: `jobs ${group.row.name} --list --state dead` },
      { kind: 'discard', command: `jobs ${group.row.name} --cancel --state dead` },
      { kind: 'truncate', command: cleanCommandOf(group.row.name) },
    ];
  if (group)
    return [
      { kind: 'see', command: `read --stream ${name}` },
      { kind: 'discard', command: `group ${group.row.name} --discard` },
      { kind: 'truncate', command: cleanCommandOf(group.row.name) },
    ];
  const row = table.named(prefix);
  // Neither a fork nor its source can be truncated, and truncation leaves the timers.
  const canTruncate = row && !row.settings.fork && table.forkCountOf(row.id) === 0 && !table.timers.hasAny(row.id);
  if (canTruncate) return [see, { kind: 'truncate', command: `streams --truncate ${name} --before now` }];
  return [see, { kind: 'delete', command: `streams --delete ${name}` }];
}

function removalsOfJobs(table: Table, queue: string): readonly Removal[] {
  const clean: Removal = { kind: 'clean', command: `jobs ${queue} --clean` };
  const group = queueNamed(table, queue);
  // The nodes know the states of jobs only in an active queue.
  if (!group || !isActive(group))
    return [
      { kind: 'see', command: `streams ${prefixOf(queue)}` },
      clean,
      { kind: 'delete', command: `streams --delete-prefix ${prefixOf(queue)}` },
    ];
  // It is not worth cancelling a few jobs beside many that are finished.
  const few = storedStates.reduce((sum, state) => sum + table.jobs.countOf(queue, state), 0) / 20;
  const counts = countsOf(table, group);
  const cancellations = (['delayed', 'waiting', 'retrying', 'running', 'parked'] as const)
    .filter((state) => counts[state] > few)
    .map((state): Removal => ({ kind: 'cancel', command: `jobs ${queue} --cancel --state ${state}` }));
  return [{ kind: 'see', command: `jobs ${queue}` }, ...cancellations, clean];
}

/** Any writer can choose a name, and the operator pastes the command into a shell. */
const quoted = (name: string): string => (/^[\w.,=@/-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`);
