/**
 * Starts a node from its disk: reads the identity and the log, and raises the boot number. What it finds there decides who
 * this node is (R-D1a, R-D3, R-D4, R25).
 *
 *   read identity --empty--> draw an incarnation, save --> read log --clean, torn--> count the boot, save --> recovered
 *                 --found-------------------------------->          --damaged------> save `damaged`, quarantine --^
 *
 * - The incarnation and boot number are on disk before any peer hears from this node.
 * - The stream table comes from its image if the log confirms that (image/tableRecovery.ts).
 * - The `damaged` flag is on disk before anything is quarantined. The same save forgets the log's extent, which a quarantine lowers.
 * - A node without peers does not start on a compacted log that is damaged, and changes nothing in it (R156).
 * - A bound node without a log has lost it, which counts as damage and not as a fresh start. This includes a `--memory` restart.
 * - A node that returns to its disk after it has kept its cluster's log in memory is damaged too (R113).
 */

import { crc32 } from 'node:zlib';
import type { StreamSizes } from '../../database/schema/limits.ts';
import type { HashSeed } from '../../protocol/dedup/keyHash.ts';
import { concernsKeys, type KeyMemory, KeyTable } from '../../protocol/dedup/keyTable.ts';
import type { BatchMarks } from '../../protocol/dedup/packedMarks.ts';
import type { Index, NodeId } from '../../protocol/epoch.ts';
import { drawId, hasJoined, type Identity } from '../../protocol/formats/identityRecord.ts';
import type { RecoveredLog } from '../../protocol/logicalLog.ts';
import { Configurations } from '../../protocol/membership/configurations.ts';
import { run } from '../../protocol/task.ts';
import type { Disk, DiskError, Failpoints, LogLines, RandomSource, WallClock } from '../ports.ts';
import type { Recovered, Violation } from '../runtime/events.ts';
import { IdentityFile } from './identityFile.ts';
import { TableRecovery } from './image/tableRecovery.ts';
import { endRescue, objectionToQuarantine } from './rescue.ts';
import { attempt, SalvageError, settleStagedFiles } from './salvage/files.ts';
import type { SegmentSizes } from './segments/segmentSizes.ts';
import { type Recovered as RecoveredSegments, SegmentedLog } from './segments/segments.ts';
import { WriteQueue } from './writeQueue.ts';

export interface RecoveryInput extends SegmentSizes {
  readonly nodeId: NodeId;
  readonly voters: readonly NodeId[];
  readonly disk: Disk;
  readonly random: RandomSource;
  /** Varies the boot number. A tool that opens the folder and sends no writes does not need it. */
  readonly wallClock?: WallClock | undefined;
  readonly log: LogLines;
  readonly failpoints: Failpoints;
  readonly tailBytes: number;
  readonly streamSizes?: StreamSizes;
  readonly keyMemory: KeyMemory;
  /** Whether the segments are kept in memory (`--memory`). */
  readonly memory: boolean;
  /** Whether the folder is opened for a rescue, so that no peer will repair its log. */
  readonly isForRescue?: boolean;
  /** Called before each segment that is read in full. `last` is the newest one. */
  readonly onSegment?: ((segment: number, last: number) => void) | undefined;
}

/** A new disk starts at a random boot number below this. */
export const firstBoots = 2 ** 40;
/**
 * A folder that is restored from a snapshot must not repeat the boot numbers that were used since. The node would take the writes of
 * those boots for its pending ones, and acknowledge these with wrong ids (R10a). So the step depends on the millisecond of the start.
 * It stays far below the 2^20 boots after which the ranges of nonces wrap around.
 */
const bootStep = ({ wallClock }: RecoveryInput): number => 1 + ((wallClock?.now() ?? 0) & 0xffff);
/** An older copy of a folder is found out even if it has been started this often before it meets a peer. */
const maxEarlierBoots = 32;
/** Log the progress every this many segments. Those without a summary are read in full, which can take minutes. */
const logProgressEvery = 50;

export type StartOutcome =
  | {
      readonly kind: 'recovered';
      readonly queue: WriteQueue;
      readonly recovered: Recovered;
      /** The index that the table's image on disk names, or null if there is none (R79). */
      readonly image: Index | null;
    }
  | { readonly kind: 'failed'; readonly reason: string; readonly needsRescue?: true };

export function recoverNode(input: RecoveryInput, done: (outcome: StartOutcome) => void): void {
  const fail = (reason: string): void => done({ kind: 'failed', reason });
  const file = new IdentityFile(input.disk);
  file.read((outcome) => {
    if (outcome.kind === 'failed') return fail(`the identity cannot be read: ${outcome.error.message}`);
    if (outcome.kind === 'lost')
      return fail(
        `IDENTITY_LOST: ${outcome.why}. This node must not vote as itself again: restore its folder from the same ` +
          'disk, or stop all nodes and start a new cluster in empty folders, into which you can restore a backup',
      );
    if (outcome.kind === 'found') {
      const wrong = foreign(outcome.identity, input);
      if (wrong) return fail(wrong);
      const found = { ...outcome.identity, membership: input.voters };
      return run(attempt(settleStagedFiles(input.disk, found.incarnation)), (error) =>
        error
          ? fail(`the files of a rescue cannot be put in place: ${error.message}`)
          : recoverLog(input, file, found, done),
      );
    }
    const identity: Identity = {
      clusterId: null,
      nodeId: input.nodeId,
      incarnation: drawId(() => input.random.next()),
      roster: null,
      membership: input.voters,
      promised: 0,
      promisedTo: null,
      // Start at a random boot number: an earlier disk may have used this id, and its write tags must not repeat (R10a, R31).
      boot: Math.floor(input.random.next() * firstBoots),
      damaged: false,
    };
    file.save(identity, (saved) =>
      saved.kind === 'saved' ? recoverLog(input, file, identity, done) : fail(words('the identity', saved.error)),
    );
  });
}

const words = (what: string, error: DiskError): string => `${what} cannot be written: ${error.message}`;

function foreign(identity: Identity, { nodeId }: RecoveryInput): string | null {
  if (identity.nodeId !== nodeId)
    return `this folder belongs to node ${identity.nodeId}, not to ${nodeId}: give each node its own DATA_DIR`;
  return null;
}

/**
 * Returns an error if a voter's address is neither in PEERS nor in the log. This applies only to the cluster's founders. A node
 * that joined later learns the addresses from its peers (directory.ts).
 */
function unreachable({ nodeId, voters }: RecoveryInput, identity: Identity, log: RecoveredLog): string | null {
  if (hasJoined(identity)) return null;
  const { newest } = new Configurations(log.beginning?.index ? null : identity.roster, log.configurations);
  const missing = newest.voters.filter(({ id, address }) => address === '' && id !== nodeId && !voters.includes(id));
  if (missing.length === 0) return null;
  return (
    `CONFIG_MISMATCH: this folder belongs to a cluster with the voters ${newest.ids.join(', ')}, but PEERS lacks ` +
    `${missing.map(({ id }) => id).join(', ')}: add them, or use an empty DATA_DIR for a new cluster`
  );
}

function recoverLog(
  input: RecoveryInput,
  file: IdentityFile,
  identity: Identity,
  done: (outcome: StartOutcome) => void,
): void {
  const fail = (reason: string): void => done({ kind: 'failed', reason });
  const { segmentBytes, firstSegmentBytes, tailBytes, log } = input;
  const seed = seedOf(identity);
  const stamp = stampOf(seed, input.keyMemory);
  const segments = new SegmentedLog(input.disk, {
    segmentBytes,
    firstSegmentBytes,
    cacheBytes: tailBytes,
    recentStreamBytes: input.streamSizes?.recentBytes ?? 0,
    ...(!input.memory && { stamp, extent: identity.extent }),
  });
  let keys = new KeyTable(input.keyMemory, seed);
  const violations: Violation[] = [];
  let segmentsRead = 0;
  /** The key table reflects only the committed log, so these key digests wait until their batches are known to be committed. */
  const keyed: BatchMarks[] = [];
  const table = new TableRecovery(input);
  const commitTo = (commit: Index): void => {
    table.commitTo(commit);
    let count = 0;
    for (const marks of keyed) {
      if (marks.endIndex > commit) break;
      keys.add(marks);
      count++;
    }
    keyed.splice(0, count);
  };
  segments.recover(
    {
      onFiles: (names, goOn) => run(table.loadImage(input.memory ? [] : names, identity), goOn),
      onBatch: (batch, previousLamport) => {
        if (batch.baseLamport <= previousLamport) violations.push({ batch: batch.copy(), previousLamport });
        if (concernsKeys(batch)) keyed.push(keys.marksOf(batch));
        table.add(batch);
      },
      onReplaced: (after) => {
        while ((violations.at(-1)?.batch.endIndex ?? 0) > after) violations.pop();
        while ((keyed.at(-1)?.endIndex ?? 0) > after) keyed.pop();
        table.cutAfter(after);
      },
      onCommit: commitTo,
      onTable: (checkpoint) => table.begin(checkpoint),
      confirm: (commit, isDamaged) => table.confirm(commit, isDamaged),
      onSegment: (segment, last) => {
        input.onSegment?.(segment, last);
        if (++segmentsRead % logProgressEvery === 0)
          log.write('info', 'log_reading', `reading the log: file ${segment} of ${last}`, { segment, last });
      },
      onKeys: (packed) => keys.addPacked(packed),
      onFloor: (floor, marks) => {
        keys = new KeyTable(input.keyMemory, seed, floor, marks);
      },
      onStart: (first) => {
        keys.knownFrom = first;
      },
      onBeginning: () => {
        // Later segments are still taken from their summaries, so both tables must remember what is not passed to them.
        keys = new KeyTable(input.keyMemory, seed, keys.floor);
        violations.length = 0;
        keyed.length = 0;
        table.beginAnew();
      },
    },
    (read) => {
      if (read.kind === 'failed') return fail(`the log cannot be read: ${read.error.message}`);
      if (read.verdict.kind !== 'damaged') return rescueAndOpen(read);
      run(attempt(objectionToQuarantine(input.disk, identity, read.verdict.why, input.isForRescue)), (objection) => {
        if (objection instanceof SalvageError) fail(`the log cannot be read: ${objection.message}`);
        else if (objection) done({ kind: 'failed', reason: objection, needsRescue: true });
        else rescueAndOpen(read);
      });
    },
  );
  const rescueAndOpen = (read: RecoveredSegments): void =>
    endRescue(segments, file, identity, read, log, (outcome) =>
      outcome.kind === 'failed' ? fail(words('the rescue', outcome.error)) : open(outcome),
    );
  const open = (outcome: RecoveredSegments): void => {
    const wrong = unreachable(input, identity, outcome.log);
    if (wrong) return fail(wrong);
    commitTo(outcome.commit);
    const lost = outcome.fresh && identity.clusterId !== null;
    logVerdict(log, outcome, lost, input.memory);
    const { rescue, voters, isDiskOutdated = false, ...kept } = identity;
    const isOutdated = isDiskOutdated && !input.memory;
    if (isOutdated && !lost)
      log.write(
        'error',
        'log_damaged',
        `the log is damaged: it lacks what this node has since kept in memory. ${remedy}`,
      );
    const saved: Identity = {
      ...kept,
      ...(input.memory && { voters, isDiskOutdated }),
      boot: identity.boot + bootStep(input),
      earlierBoots: [...(identity.earlierBoots ?? []), identity.boot].slice(-maxEarlierBoots),
      promised: Math.max(identity.promised, outcome.last.epoch),
      promisedTo: outcome.last.epoch > identity.promised ? null : identity.promisedTo,
      damaged: identity.damaged || outcome.verdict.kind === 'damaged' || lost || isOutdated,
      extent: input.memory || outcome.verdict.kind === 'damaged' ? undefined : segments.extent,
    };
    const { streams } = table;
    streams.completeAt = Math.max(streams.completeAt, outcome.log.asOf ?? 0);
    const recovered = {
      identity: saved,
      log: outcome.log,
      keys,
      streams,
      violations,
      memoryLost: lost && input.memory,
    };
    const queue = new WriteQueue(segments, file, saved, outcome.commit, input.memory);
    if (!input.memory) segments.extentKeeper = queue;
    const finish = (): void =>
      run(table.settle(saved.boot), (image) => done({ kind: 'recovered', queue, recovered, image }));
    file.save(saved, (save) => {
      if (save.kind === 'failed') return fail(words('the identity', save.error));
      if (outcome.verdict.kind !== 'damaged') return finish();
      input.failpoints.reach('damage.recorded');
      segments.quarantine((put) =>
        put.kind === 'written' ? finish() : fail(words('the part of the log before the damage', put.error)),
      );
    });
  };
}

/** The seed of the key hash. Clients do not know it, and it differs from node to node. */
const seedOf = ({ incarnation }: Identity): HashSeed => [
  Number.parseInt(incarnation.slice(0, 8), 16) | 0,
  Number.parseInt(incarnation.slice(8, 16), 16) | 0,
];

/** A fingerprint of what segment summaries depend on besides the log: the key hash seed and the size of the key table. */
const stampOf = (seed: HashSeed, { volumes, marks }: KeyMemory): number =>
  crc32(Buffer.from([...seed, volumes, marks].join()));

const remedy =
  'This node will fetch what it lacks from its peers. If it has none, restore a backup, or run "distributed-log rescue FOLDER" ' +
  'to go on without that part';

function logVerdict(
  log: LogLines,
  { verdict, last, commit }: RecoveredSegments,
  isLost: boolean,
  isInMemory: boolean,
): void {
  const facts = { last_index: last.index, commit_index: commit };
  if (isLost && isInMemory)
    log.write(
      'warn',
      'log_lost',
      'the log was kept in memory and is gone: this node will copy it from the leader',
      facts,
    );
  else if (isLost)
    log.write('error', 'log_damaged', `the log is damaged: all segment files are missing. ${remedy}`, facts);
  else if (verdict.kind === 'clean') log.write('info', 'log_recovered', 'the log is intact', facts);
  else if (verdict.kind === 'torn')
    log.write('info', 'log_recovered', 'dropped the last write, which was interrupted before it was acknowledged', {
      ...facts,
      segment: verdict.at.segment,
      offset: verdict.at.offset,
    });
  else
    log.write(
      'error',
      'log_damaged',
      `the log is damaged: ${verdict.why}. Everything after the damage is set aside. ${remedy}`,
      {
        ...facts,
        segment: verdict.at.segment,
        offset: verdict.at.offset,
      },
    );
}
