/** All that can be read from a committed stream table. A table with packed jobs must read exactly like one without (R96). */
import { isDeepStrictEqual } from 'node:util';
import { countsOf, recordsIn, statusOf } from '../../database/reading/jobState.ts';
import { pageOf } from '../../database/reading/listingPage.ts';
import { storedStates } from '../../database/schema/jobMetadata.ts';
import { streamSizes } from '../../database/schema/limits.ts';
import { Checkpoint } from '../../database/table/checkpoint.ts';
import { nextAfter, rangeBelow } from '../../database/table/streams/streamMap.ts';
import { StreamTable, type TableSnapshot } from '../../database/table/table.ts';
import { contentsOf } from './streamWorld.ts';

export const tableWithoutSlots = (sizes = streamSizes): StreamTable => new StreamTable({ ...sizes, slotsInBlock: 0 });

export const slotCountOf = (table: StreamTable): number => {
  const { image, release } = table.image();
  release();
  return image.streams.slots.flatMap(({ blocks }) => blocks).reduce((sum, { size }) => sum + size, 0);
};

/** What listings and backups read. It takes pages of three, so that most begin in the middle of a queue. */
export function listingsOf({ streams }: Pick<TableSnapshot, 'streams'>) {
  const names = Array.from(streams.within(rangeBelow('')), ({ row }) => row.name);
  const folders = [...new Set(['', 'jobs/', ...names.map((name) => name.slice(0, name.lastIndexOf('/') + 1))])];
  const some = names.filter((_, i) => i % Math.ceil(names.length / 8) === 0);
  const listed = (prefix: string, after: string, hasFolders: boolean) =>
    Array.from(pageOf(streams, { prefix, after, limit: 3, hasFolders }), ({ name }) => name);
  return {
    rows: names.map((name) => streams.named(name)?.row),
    strangers: some.map((name) => streams.named(`${name}x`)?.row.id),
    totals: folders.map((folder) => streams.totalsOf(rangeBelow(folder))),
    partialTotals: some.flatMap((name) => [
      streams.totalsOf({ low: name, high: nextAfter(name) }),
      streams.totalsOf({ low: '', high: name }),
    ]),
    pages: some.flatMap((name) => [listed('', name, false), listed('jobs/', name, true)]),
  };
}

function queuesOf(table: StreamTable) {
  const queues = table.groups.all.filter(({ row }) => row.queue).sort((a, b) => a.row.id - b.row.id);
  return queues.map((group) => ({
    counts: countsOf(table, group),
    listings: storedStates.map((state) => {
      const records = [...recordsIn(table, group.row.name, state)];
      const rest = [...recordsIn(table, group.row.name, state, records[records.length >> 1]?.name)];
      const statuses = records.map((record) => [record.name, statusOf(table, group, record, table.clock).state]);
      return { statuses, rest: rest.map(({ name }) => name) };
    }),
  }));
}

/** The rows of a table that has started from a checkpoint of this one. */
function rowsInCheckpointOf(table: StreamTable) {
  const started = tableWithoutSlots();
  for (let checkpoint = new Checkpoint(table, 2_000), at = 1; !checkpoint.isComplete; at++)
    started.apply([{ head: checkpoint.nextPart(), messages: [] }], table.appliedTo + at);
  return contentsOf(started).rows;
}

export function readingsOf(table: StreamTable) {
  const snapshot = table.snapshot();
  const listings = listingsOf(snapshot);
  snapshot.release();
  return {
    ...contentsOf(table),
    room: [table.copyOverhead, table.copyAhead],
    listings,
    lookups: listings.rows.map((row) => table.named(row?.name ?? '')?.id),
    queues: queuesOf(table),
    checkpoint: rowsInCheckpointOf(table),
  };
}

/** The names of the readings in which two tables differ. A field that is undefined counts as missing. */
export function differencesOf(table: StreamTable, other: StreamTable): string[] {
  const [own, others] = [table, other].map((each) => JSON.parse(JSON.stringify(readingsOf(each))));
  return Object.keys(own).filter((name) => !isDeepStrictEqual(own[name], others[name]));
}
