/** The rules for `database/`: the order of its folders, how consensus may reach it, and the secrets of its modules. */
import { folderOf, importedBy, withoutText } from './scanner.ts';

const database = 'database/';

// ------------------------------------------------------------------------------------------ the order of its folders

/** A file may import from its own folder and from those before it. A folder stands only for the files directly in it, and in its `migration/`. */
const order = [
  'collections/',
  'schema/',
  'table/packed/',
  'table/streams/',
  'table/groups/',
  'table/jobs/',
  'table/',
  'compaction/',
  'reading/',
  'decide/groups/',
  'decide/streams/',
  'decide/jobs/',
].map((folder) => database + folder);

const layerOf = (file: string): number => order.indexOf(folderOf(file).replace(/migration\/$/, ''));

export function importsOutOfOrder(file: string, source: string): string[] {
  if (!file.startsWith(database)) return [];
  if (layerOf(file) < 0) return [`${folderOf(file)} must have a place in the order of the database's folders`];
  return importedBy(file, source)
    .filter((name) => layerOf(name) > layerOf(file))
    .map((name) => `${file} must not import ${name}`);
}

// ------------------------------------------------------------------------------------------- its seam with consensus

const leaderStreams = 'actors/replication/leader/streams/';
const decider = `${leaderStreams}decider.ts`;

/** Consensus must be readable without the database. The leader's subfolders are not part of it, because they work on the table. */
const isConsensus = (file: string): boolean =>
  file === 'actors/clock.ts' ||
  ['protocol/', 'actors/election/', 'actors/membership/', 'actors/peers/'].some((folder) => file.startsWith(folder)) ||
  ['actors/replication/', 'actors/replication/leader/'].includes(folderOf(file));

/** The files of consensus that cross the seam, each with the file or folder that it may import. */
const crossings: ReadonlyMap<string, string> = new Map([
  // A node checks operations on arrival, so that no malformed one enters its log.
  ['protocol/formats/batch.ts', `${database}schema/`],
  ['protocol/formats/write.ts', `${database}schema/`],
  // The disk reserve depends on the table's size (R38).
  ['actors/replication/clusterRoom.ts', `${database}table/space.ts`],
  // The applier and the decider are the seam itself.
  ['actors/replication/applier.ts', database],
  ['actors/replication/leader/leader.ts', decider],
  ['actors/replication/leader/changes.ts', decider],
]);

export function importsAcrossSeam(file: string, source: string): string[] {
  if (!isConsensus(file)) return [];
  const allowed = crossings.get(file);
  return importedBy(file, source)
    .filter((name) => name.startsWith(database) || name.startsWith(leaderStreams))
    .filter((name) => allowed === undefined || !name.startsWith(allowed))
    .map((name) => `${file} must not import ${name}`);
}

// ------------------------------------------------------------------------------------------------------- its secrets

const inDatabase = (...names: string[]): string[] => names.map((name) => `${database}${name}.ts`);
const packedJobs = [
  'database/table/packed/',
  ...inDatabase('schema/bulkOperations', 'schema/folding', 'schema/packedJob', 'table/packedJobChanges'),
];
const streamTable = inDatabase('table/streams/streamMap', 'table/streams/draftStreams', 'table/table');
const logReaders = inDatabase(
  'schema/operations',
  'schema/loggedWrites',
  'compaction/judge',
  'reading/segmentIndex',
  'reading/entries',
);
const followUps = 'database/decide/jobs/followUpWrites.ts';
/**
 * How the table stores streams, and how the log holds their operations, are secrets of a few modules (R96, R97). All others read
 * streams through `StreamMap`, leases through `Group`, and logged operations through `LoggedWrite.steps`, and so cannot miss a packed job.
 */
const secrets: readonly { readonly of: string; readonly knownTo: readonly string[] }[] = [
  {
    of: 'database/schema/bulkOperations.ts',
    knownTo: [...packedJobs, ...logReaders, ...inDatabase('table/table')],
  },
  {
    of: 'database/schema/folding.ts',
    knownTo: [...packedJobs, ...inDatabase('schema/loggedWrites', 'compaction/judge', 'table/table'), followUps],
  },
  ...packedJobs.map((of) => ({
    of,
    knownTo: [...packedJobs, ...streamTable, ...inDatabase('table/streams/storedStreams', 'table/image')],
  })),
  { of: 'database/table/streams/storedStreams.ts', knownTo: streamTable },
  { of: 'database/table/streams/cachedRows.ts', knownTo: inDatabase('table/streams/storedStreams') },
];
const readersOfBulkOperations = [
  ...logReaders,
  ...inDatabase('table/committed'),
  ...['protocol/formats/batch.ts', 'protocol/formats/write.ts', followUps],
];

export function leaksOfSecrets(file: string, source: string): string[] {
  const imported = importedBy(file, source)
    .filter(
      (name) => secrets.find(({ of }) => name.startsWith(of))?.knownTo.some((each) => file.startsWith(each)) === false,
    )
    .map((name) => `${file} must not import ${name}`);
  const used = readersOfBulkOperations.includes(file)
    ? null
    : /\b(?:operationCodec|storedSteps)\b/.exec(withoutText(source));
  return used ? [...imported, `${file} must not use ${used[0]}`] : imported;
}
