/**
 * The invariants that must hold after every step of a simulated cluster. They are checked from the outside, using the frames that
 * nodes send, the contents of their platters and the commits that they announce. They never rely on a node's internal state.
 *
 * The simulator reports each event as it happens, so the cost of a check depends on what changed and not on the size of the log.
 * Every batch that was ever durable on any node is kept once for the whole run. That way all logs can be compared, including
 * truncated ones. A compacted batch counts as the committed batches that it replaces (twin/originals.ts).
 *
 * This file depends on neither the cluster nor the disk, so tests can violate each invariant with a made-up sequence of events.
 */

import type { Start } from '../../protocol/archive/state.ts';
import { type Epoch, type Index, type Lamport, majorityOf, type NodeId, ownerOf } from '../../protocol/epoch.ts';
import type { BatchType } from '../../protocol/formats/batch.ts';
import {
  Configuration,
  formedWith,
  type Incarnation,
  startOf,
  type Voter,
} from '../../protocol/membership/configuration.ts';
import { isCompacted, originalsOf, placeOf } from './twin/originals.ts';

export const invariants = {
  I1: 'one leader per epoch: only its owner campaigns and leads in it, and only during one boot (L1, R2)',
  I2: 'log matching: index and epoch identify a batch and its predecessor, in all logs ever written (L2)',
  I3: 'leader completeness: an established leader holds every entry that was committed in earlier epochs (L3)',
  I4: 'state-machine safety: the entry committed at an index is the same on all nodes and never changes (L4)',
  I5: 'nothing is committed before it is durable on a majority (R8, R9)',
  I6: 'a node acknowledges only entries that are durable on its own disk (R8)',
  I7: 'a node that has sent a promise never promises, acknowledges or leads in a lower epoch, even after a restart (R1, R3)',
  I8: 'a promise is durable in both slots before it is sent (R1, R-D1a)',
  I9: 'the commit index of a running node never goes back or skips, and a follower commits only its durable entries',
  I10: 'Lamport times increase strictly along every log (§9)',
  I11: 'ids have no gaps unless a configuration declares one: a batch begins with the id after its predecessor (R42)',
  I12: 'a call is answered at most once',
  I13: 'every acknowledged write is committed (R10)',
  I14: 'a node on an emptied disk has no vote: it neither campaigns nor leads (R-D4, R31)',
  I15: 'no node exits unless a fault forces it to',
  I16: 'a cluster forms and elects a leader',
  I17: 'after healing the highest fit and electable node of the core leads (§10, R100)',
  I18: 'after healing a write commits',
  I19: 'after healing all replicas of the core become equal',
  I20: 'every call that a running node has accepted is answered in time',
  I21: 'the leader does not change while there are no faults',
  I22: 'after healing every change of voters that has begun completes (R28)',
  I23: 'no log begins after the agreed start (R32, R34, R35)',
  I24: 'no file is removed until it is durable that the log begins after it (R35)',
  I25: 'retention by age removes only messages of the agreed age, regardless of wall clocks (R37)',
  I26: "nodes that serve streams at the same commit have the same streams, groups and positions, also after a restart or a new log, and so has the leader's draft (R43, R49, R50)",
  I27: 'a kept stream reads the same before and after any trim (R51)',
  I28: 'a stream has one lease for each group, which is committed, and only that lease moves the position; a pause grants none; a finish ends it, and no later one has its messages (R52, R53, R73, R86)',
  I29: 'no lease runs out before its time since the last renewal, even if the leader changes (R55, R58)',
  I30: 'automatic voting removes no id and forms no second cluster, and after healing every node votes (R59)',
  I31: 'every object holds committed batches of one cluster and is never overwritten, and chunks do not overlap (R61 to R63)',
  I32: "chunks hold everything between the archive's start and the log's start, for as long as agreed (R64, R68)",
  I33: 'the end that chunks and deltas reach never moves back, and after healing it reaches the commit (R65)',
  I34: 'a read of archived history returns what was committed, or 503 (R66, R67)',
  I35: 'a restore equals the log up to its point, knows its keys, and reuses no id or Lamport time (R69)',
  I36: 'a timer fires once, in order and not before its time, unless it was cancelled first; and then never (R71)',
  I37: 'a dead letter is replayed or discarded once, and a replayed one gets one result or is dead again (R74)',
  I38: 'a time to live ends and a finished stream is cleaned up, but never early; only an idle stream is deleted as idle; no group handles a message that was truncated before its lease (R47, R77, R86, R103)',
  I39: 'slots and shorthand read exactly like their expansion: in counts, statuses, listings, lags, reads, checkpoints and backups (R96, R97)',
  I40: 'a compacted batch replaces whole committed batches of stream writes, with their epoch, ids and order of Lamport times (R131, R133)',
  I41: 'only committed entries before the horizon are compacted, and the horizon never moves back or reaches the newest checkpoint (R131)',
  I42: 'a compacted batch has every message, part of a copy and reply that could still be read at its `asOf`, unchanged (R132)',
  I43: 'compacted batches and key tables know every key that a log without compaction knows (R138)',
  I44: 'every kind of read, and a backup, returns what it would from a log that is never compacted (R140, R141, R144)',
  I45: 'a node starts with all that was durable, unless a fault has changed its files (R139, R-D3)',
  I46: 'in a healthy cluster without clients, garbage leaves the disks, and then rewrites and checkpoints end (R143)',
  I47: "garbage leaves the bucket after the archive's retention, and a restore leaves out what the nodes could compact (R68, R69)",
} as const;
export type InvariantNumber = keyof typeof invariants;

export interface Broken {
  /** An `I…` id from the table above, or an `H…` id from the history checkers. */
  readonly invariant: string;
  readonly words: string;
}

/** A batch as it is stored on a platter. */
export interface Written {
  readonly type?: BatchType | undefined;
  readonly previousIndex: Index;
  readonly previousEpoch: Epoch;
  readonly baseIndex: Index;
  readonly endIndex: Index;
  readonly epoch: Epoch;
  readonly crc: number;
  readonly baseLamport: Lamport;
  readonly endLamport: Lamport;
  readonly firstId: number;
  readonly nextId: number;
  /** Set only for a `config` entry. */
  readonly configuration?: Configuration | null;
  /** Whether this batch replaces the node's whole log (R34). */
  readonly begins?: boolean;
}
export type Committed = Omit<Written, 'previousIndex' | 'previousEpoch'>;
export type BindingFrameKind = 'prepare' | 'promise' | 'append' | 'ack';

interface ObservedNode {
  readonly id: NodeId;
  /** The node id that it uses. This differs from `id` on a machine that runs a copy of a node. */
  readonly nodeId: NodeId;
  /** How many times it has started. */
  life: number;
  /** The log on its platter. */
  log: Written[];
  /** Entries up to this index are committed and may have been trimmed. */
  begin: Index;
  /** Its disk's incarnation, once known. */
  disk: Incarnation | undefined;
  /** Logs that it lost to a fault, and the disks that held them. They still prove that a batch was once durable. */
  readonly lost: { readonly disk: Incarnation | undefined; readonly log: readonly Written[] }[];
  /** The highest epoch that it has sent in a PREPARE, PROMISE, APPEND or ACK. */
  told: Epoch;
  toldDurable: Epoch;
  /** The commit index of the current process, or null before its first commit. */
  commit: Index | null;
  /** Whether it got an empty disk after the cluster was formed. Such a disk counts only once a configuration names it (R31). */
  isLearner: boolean;
  /** Whether it has a disk from another cluster. If so, nothing that it sends or writes is checked. */
  isStranger: boolean;
}

/** The id that a batch must start with, allowing for a gap left by a rescue. Written independently of the production code. */
function expectedFirstId(nextId: number, { configuration }: Pick<Written, 'configuration'>): number {
  if (!configuration) return nextId;
  const { gap } = configuration;
  return gap.firstId === nextId ? gap.nextId : nextId;
}

const holds = (log: readonly Committed[], { baseIndex, crc }: Committed): boolean =>
  log[placeOf(log, baseIndex)]?.baseIndex === baseIndex && log[placeOf(log, baseIndex)]?.crc === crc;

export const epochWords = (epoch: Epoch): string => `${Math.floor(epoch / 65_536)}.${ownerOf(epoch)}`;

/** The most violations to record. A run with a few has failed just as much as a run with a thousand. */
const maxBroken = 50;

export class Invariants {
  readonly broken: Broken[] = [];
  readonly #voters: number;
  readonly #witnesses = new Map<NodeId, ObservedNode>();
  /** Every batch that was ever durable on any node, by first index. An index may have batches from several epochs. */
  readonly #written = new Map<Index, Written[]>();
  /** The same batches, by last index. */
  readonly #ends = new Map<Index, Written[]>();
  readonly #committed: Committed[] = [];
  /** The committed configurations, in order. Before the first one, the founding nodes are the voters. */
  readonly configurations: Configuration[] = [];
  /** Uncommitted configurations that any node has appended. A configuration takes effect as soon as it is appended (R26). */
  #coming: { readonly index: Index; readonly configuration: Configuration }[] = [];
  /** The id gaps left by rescues, in order. */
  readonly gaps: Configuration['gap'][] = [];
  /** The disks that any configuration has ever named as voters. */
  readonly #named = new Set<Incarnation>();
  readonly #diskOf: (id: NodeId) => Incarnation | undefined;
  readonly #now: () => number;
  /** When each batch was first committed, by its last index. */
  readonly #committedAt = new Map<Index, number>();
  readonly #epochHolders = new Map<string, { readonly node: NodeId; readonly life: number }>();

  readonly #onBroken: (broken: Broken) => void;

  constructor(
    voters: readonly NodeId[],
    onBroken: (broken: Broken) => void = () => undefined,
    diskOf: (id: NodeId) => Incarnation | undefined = () => undefined,
    now: () => number = () => 0,
  ) {
    this.#voters = voters.length;
    this.#diskOf = diskOf;
    this.#now = now;
    this.#onBroken = onBroken;
    for (const id of voters) this.join(id);
  }

  /** Adds a node. Set `isLearner` if it starts with an empty disk and joins an existing cluster. */
  join(id: NodeId, nodeId = id, isLearner = false): void {
    this.#witnesses.set(id, {
      id,
      nodeId,
      life: 0,
      log: [],
      begin: 0,
      disk: undefined,
      lost: [],
      told: 0,
      toldDurable: 0,
      commit: null,
      isLearner,
      isStranger: false,
    });
  }

  report(invariant: InvariantNumber, words: string): void {
    if (this.broken.length >= maxBroken) return;
    this.broken.push({ invariant, words });
    this.#onBroken({ invariant, words });
  }
  check(holds: boolean, invariant: InvariantNumber, words: () => string): void {
    if (!holds) this.report(invariant, words());
  }
  /** The current incarnation of the node's disk. */
  readonly diskOf = (id: NodeId): Incarnation | undefined => this.#disk(this.#witness(id));
  #disk(witness: ObservedNode): Incarnation | undefined {
    witness.disk ??= this.#diskOf(witness.id);
    return witness.disk;
  }
  #witness(id: NodeId): ObservedNode {
    const witness = this.#witnesses.get(id);
    if (!witness) throw new Error(`no node ${id}`);
    return witness;
  }

  /** The id that the next committed message gets. */
  get nextId(): number {
    return this.#committed.at(-1)?.nextId ?? 1;
  }
  get committedLog(): readonly Committed[] {
    return this.#committed;
  }
  get commits(): number {
    return this.#committed.length;
  }
  /** The configurations whose quorum can commit from now on: the newest committed one, and any appended after it. */
  get deciding(): readonly Configuration[] {
    const diskOf = (id: NodeId): Incarnation => {
      const witness = this.#witness(id);
      return (witness.lost.length > 0 ? witness.lost[0]?.disk : this.#disk(witness)) ?? '';
    };
    const first = [...this.#witnesses.keys()].slice(0, this.#voters);
    const newest = this.configurations.at(-1) ?? formedWith(new Map(first.map((id) => [id, diskOf(id)])));
    return [newest, ...this.#coming.map(({ configuration }) => configuration)];
  }
  /** The furthest that the whole history, which includes the archive, has ever been trimmed. */
  historyStart(scale: keyof Start): number {
    return Math.max(0, ...this.configurations.map((one) => (one.archive?.start ?? startOf(one))[scale]));
  }
  /** Where the log on this node's platter ends. */
  durableEnd(id: NodeId): Index {
    const { log, begin } = this.#witness(id);
    return log.at(-1)?.endIndex ?? begin;
  }
  /** The highest epoch that this node has sent. */
  highestEpochSent(id: NodeId): Epoch {
    return this.#witness(id).told;
  }

  // ---------------------------------------------------------------------------------------------- node lifecycle

  /** Records that a node has started. */
  began(id: NodeId): void {
    const witness = this.#witness(id);
    witness.life++;
    witness.commit = null;
  }
  /** Checks where the log of a node ends after its start. */
  recovered(id: NodeId, lastIndex: Index): void {
    const { log, isStranger } = this.#witness(id);
    // Entries that are not committed may have been replaced by a write that the audit has not seen complete.
    const end = log.findLast((batch) => holds(this.#committed, batch))?.endIndex ?? 0;
    const words = (): string =>
      `node ${id} starts with entries up to ${lastIndex}, but those up to ${end} were durable`;
    this.check(isStranger || lastIndex >= end, 'I45', words);
  }
  /** Records that a fault destroyed all or part of a node's log. The audit then reads the platter again from the start. */
  logLost(id: NodeId): void {
    const witness = this.#witness(id);
    witness.lost.push({ disk: this.#disk(witness), log: witness.log });
    witness.log = [];
    witness.begin = 0;
  }
  /** Records that a node's disk was wiped. */
  identityLost(id: NodeId): void {
    this.logLost(id);
    // A new disk has made no promises.
    Object.assign(this.#witness(id), { isLearner: true, disk: undefined, told: 0, toldDurable: 0 });
  }
  becameStranger(id: NodeId): void {
    this.logLost(id);
    this.#witness(id).isStranger = true;
  }
  failed(id: NodeId, reason: string, isExpected: boolean): void {
    this.check(isExpected, 'I15', () => `node ${id} exited: ${reason.slice(0, 600)}`);
  }

  // ------------------------------------------------------------------------------------------------------ frames

  /** Checks a frame that a node sends. `durable()` returns the lower promise of the two slots on its platter. */
  spoke(id: NodeId, what: BindingFrameKind, epoch: Epoch, durable: () => Epoch): void {
    const witness = this.#witness(id);
    if (witness.isStranger) return;
    const words = (): string => `node ${id} sends ${what.toUpperCase()} of epoch ${epochWords(epoch)}`;
    const usesEpoch = what === 'prepare' || what === 'append';
    const mayLead = !witness.isLearner || this.#named.has(this.#disk(witness) ?? '');
    this.check(mayLead || !usesEpoch, 'I14', words);
    this.check(epoch >= witness.told, 'I7', () => `${words()} after it announced epoch ${epochWords(witness.told)}`);
    witness.told = Math.max(witness.told, epoch);
    // Two disks with the same node id may open the same epoch without knowing of each other, but only one may lead in it (R31).
    if (usesEpoch) this.#checkSoleHolder(witness, epoch, `${epoch} on ${this.#disk(witness)}`, words);
    if (what === 'append') this.#checkSoleHolder(witness, epoch, `${epoch}`, words);
    if (epoch === witness.toldDurable) return; // Promises on disk never go back, so one check per epoch is enough.
    const onPlatter = durable();
    this.check(onPlatter >= epoch, 'I8', () => `${words()}, but its durable promise is ${epochWords(onPlatter)}`);
    witness.toldDurable = epoch;
  }

  #checkSoleHolder({ id, nodeId, life }: ObservedNode, epoch: Epoch, what: string, words: () => string): void {
    const holder = this.#epochHolders.get(what);
    if (!holder) this.#epochHolders.set(what, { node: id, life });
    this.check(ownerOf(epoch) === nodeId, 'I1', words);
    if (holder)
      this.check(
        holder.node === id && holder.life === life,
        'I1',
        () => `${words()}; node ${holder.node} already used it during another boot`,
      );
  }

  /** Checks an ACK that counts towards a quorum. */
  acknowledged(id: NodeId, match: Index): void {
    if (this.#witness(id).isStranger) return;
    const end = this.durableEnd(id);
    this.check(end >= match, 'I6', () => `node ${id} acknowledges ${match}, but its durable log ends at ${end}`);
  }

  // -------------------------------------------------------------------------------------------------------- logs

  /** Records that a node has appended a batch, which is not on any disk yet. */
  appended({ baseIndex: index, configuration }: Pick<Written, 'baseIndex' | 'configuration'>): void {
    if (!configuration || index <= this.#endOfCommitted) return;
    // Build our own copy, so that quorums are counted independently of the object that the nodes use.
    this.#coming.push({ index, configuration: new Configuration(configuration) });
  }
  get #endOfCommitted(): Index {
    return this.#committed.at(-1)?.endIndex ?? 0;
  }
  /** Records that a batch has become durable in a node's log. */
  wrote(id: NodeId, batch: Written): void {
    if (this.#witness(id).isStranger) return;
    if (!isCompacted(batch)) return this.#wrote(id, batch);
    let { previousIndex, previousEpoch, begins = false } = batch;
    for (const original of this.#originalsOf(id, batch)) {
      this.#wrote(id, { ...original, previousIndex, previousEpoch, begins });
      previousIndex = original.endIndex;
      previousEpoch = original.epoch;
      begins = false;
    }
  }
  #originalsOf(id: NodeId, batch: Committed): readonly Committed[] {
    const originals = originalsOf(this.#committed, batch);
    if (typeof originals !== 'string') return originals;
    this.report('I40', `node ${id} has the compacted batch ${batch.baseIndex}..${batch.endIndex}, but ${originals}`);
    return [];
  }
  #wrote(id: NodeId, batch: Written): void {
    const { log } = this.#witness(id);
    this.diskOf(id); // Learn the incarnation now, because a wiped disk no longer tells who held its batches.
    const known = this.#register(id, batch);
    const gap = batch.configuration?.gap;
    // Only the first write of this entry is the rescue itself. Other nodes replicate the entry later.
    const isRescue = gap !== undefined && gap.wallTime > 0 && this.gaps.every(({ nextId }) => nextId < gap.nextId);
    for (const { disk } of batch.configuration?.voters ?? []) this.#named.add(disk);
    if (batch.begins) {
      this.logStartsAfter(id, batch.previousIndex);
      log.length = 0;
    }
    while (log.length > 0 && (log.at(-1) as Written).endIndex > batch.previousIndex) log.pop();
    log.push(known);
    if (!isRescue) return;
    this.gaps.push(gap);
    this.#rescued(this.#witness(id));
  }
  /** After a rescue, the rescued node's log defines the committed history (R42). */
  #rescued(witness: ObservedNode): void {
    const { log, begin } = witness;
    witness.disk = undefined; // The rescue gives the disk a new incarnation.
    const kept = this.#committed.findIndex((batch) => batch.endIndex > begin && !holds(log, batch));
    // The lost nodes may have led in epochs, and written at indexes, that the new cluster will use again.
    this.#epochHolders.clear();
    this.#written.clear();
    this.#ends.clear();
    for (const batch of log) {
      this.#written.set(batch.baseIndex, [batch]);
      this.#ends.set(batch.endIndex, [batch]);
    }
    if (kept >= 0) this.#committed.length = kept;
    const end = this.#endOfCommitted;
    for (const batch of log) {
      if (batch.baseIndex <= end) continue;
      this.#committed.push(batch);
      if (batch.configuration) this.configurations.push(new Configuration(batch.configuration));
    }
    this.#coming = [];
  }

  /** Whether the node's log has no entry that conflicts with a committed one. */
  isAsCommitted(id: NodeId): boolean {
    return this.#witness(id).log.every((batch) => {
      const known = this.#committed[placeOf(this.#committed, batch.baseIndex)];
      return !known || (known.baseIndex === batch.baseIndex && known.crc === batch.crc);
    });
  }

  /** Whether the node's log has the configuration that lets it begin where it does. It lacks that while it copies a log (R34). */
  knowsItsStart(id: NodeId): boolean {
    const { log, begin } = this.#witness(id);
    return begin < (log.findLast(({ configuration }) => configuration)?.configuration?.start.index ?? 1);
  }

  /** Records that a node's log now starts after this index. */
  logStartsAfter(id: NodeId, index: Index): void {
    const witness = this.#witness(id);
    const start = this.configurations.at(-1)?.start.index ?? 1;
    this.check(
      index < start,
      'I23',
      () => `the log of node ${id} begins after ${index}, but the agreed start is ${start}`,
    );
    witness.begin = index;
    if (witness.commit !== null) witness.commit = Math.max(witness.commit, index);
  }
  /** Checks the removal of a file. `isNeeded` means that the node would look for the file at its next start. */
  removed(id: NodeId, file: string, isNeeded: boolean): void {
    this.check(!isNeeded, 'I24', () => `node ${id} removes ${file}, but its log begins in or before that file`);
  }

  #register(id: NodeId, batch: Written): Written {
    const { baseIndex, epoch } = batch;
    const there = this.#written.get(baseIndex);
    const known = there?.find((one) => one.epoch === epoch);
    const place = `${baseIndex} of epoch ${epochWords(epoch)}`;
    if (known) {
      const same =
        known.crc === batch.crc &&
        known.endIndex === batch.endIndex &&
        known.previousIndex === batch.previousIndex &&
        known.previousEpoch === batch.previousEpoch;
      this.check(same, 'I2', () => `node ${id} wrote a batch at ${place} that differs from the one written before`);
      return known;
    }
    if (there) there.push(batch);
    else this.#written.set(baseIndex, [batch]);
    const sameEnd = this.#ends.get(batch.endIndex);
    if (sameEnd) sameEnd.push(batch);
    else this.#ends.set(batch.endIndex, [batch]);

    const isFirst = batch.previousIndex === 0;
    const previous = this.#ends.get(batch.previousIndex)?.find((one) => one.epoch === batch.previousEpoch);
    const behind = `${batch.previousIndex} of epoch ${epochWords(batch.previousEpoch)}`;
    this.check(
      isFirst || previous !== undefined,
      'I2',
      () => `node ${id} wrote ${place} after ${behind}, where no batch ends`,
    );
    this.check(
      baseIndex === batch.previousIndex + 1 && batch.epoch >= batch.previousEpoch,
      'I2',
      () => `node ${id} wrote ${place} after ${behind}`,
    );
    const lamport = previous?.endLamport ?? 0;
    this.check(
      batch.baseLamport > lamport,
      'I10',
      () => `node ${id} wrote ${place} with Lamport time ${batch.baseLamport} after ${lamport}`,
    );
    const nextId = expectedFirstId(isFirst ? 1 : (previous?.nextId ?? batch.firstId), batch);
    this.check(
      batch.firstId === nextId,
      'I11',
      () => `node ${id} wrote ${place} with first id ${batch.firstId}, expected ${nextId}`,
    );
    return batch;
  }

  // ----------------------------------------------------------------------------------------------------- commits

  /** Checks the batches that a node has just committed. */
  committed(id: NodeId, announced: readonly Committed[]): void {
    const witness = this.#witness(id);
    if (witness.isStranger) return;
    const batches = announced.flatMap((batch) => this.#originalsOf(id, batch));
    for (const batch of batches) {
      const { baseIndex, endIndex } = batch;
      const { commit } = witness;
      this.check(
        commit === null || baseIndex === commit + 1,
        'I9',
        () => `node ${id} commits ${baseIndex} after ${commit}`,
      );
      witness.commit = endIndex;
      const place = placeOf(this.#committed, baseIndex);
      const known = this.#committed[place];
      if (known) {
        this.check(
          known.baseIndex === baseIndex && known.crc === batch.crc && known.endIndex === endIndex,
          'I4',
          () => `node ${id} commits a batch at ${baseIndex} that differs from the one committed before`,
        );
      } else this.#commitFirst(id, batch);
    }
    const last = batches.at(-1);
    if (!last) return;
    // A node whose latest epoch belongs to another node is a follower, and may commit only what is on its own disk.
    const leads = ownerOf(witness.told) === witness.nodeId;
    this.check(
      leads || this.#holds(witness, last),
      'I9',
      () => `node ${id} commits ${last.endIndex} as a follower, but that entry is not durable on its disk`,
    );
  }

  #commitFirst(id: NodeId, given: Committed) {
    const { baseIndex, endIndex, crc, epoch, baseLamport, endLamport, firstId, nextId, configuration = null } = given;
    const before = this.#committed.at(-1);
    const batch: Committed = {
      type: given.type,
      baseIndex,
      endIndex,
      crc,
      epoch,
      baseLamport,
      endLamport,
      firstId,
      nextId,
      configuration,
    };
    this.check(
      baseIndex === (before?.endIndex ?? 0) + 1,
      'I4',
      () => `node ${id} is the first to commit ${baseIndex}, after ${before?.endIndex ?? 0}`,
    );
    this.check(
      baseLamport > (before?.endLamport ?? 0),
      'I10',
      () => `node ${id} commits ${baseIndex} with Lamport time ${baseLamport} after ${before?.endLamport ?? 0}`,
    );
    const expected = expectedFirstId(before?.nextId ?? 1, given);
    this.check(firstId === expected, 'I11', () => `node ${id} commits first id ${firstId}, expected ${expected}`);
    this.#committed.push(batch);
    this.#committedAt.set(endIndex, this.#now());
    if (given.configuration) {
      this.#judgeAge(new Configuration(given.configuration));
      this.configurations.push(new Configuration(given.configuration));
      this.#coming = this.#coming.filter(({ index }) => index > baseIndex);
    }
    const deciding = this.configurations.length > 0 ? this.deciding : [];
    const holders = [...this.#witnesses.values()].filter((witness) => this.#vouches(witness, batch));
    this.check(
      deciding.some((configuration) => configuration.decides((voter) => this.#isOnDiskOf(voter, batch))) ||
        (deciding.length === 0 && holders.length >= majorityOf(this.#voters)),
      'I5',
      () =>
        `node ${id} commits ${baseIndex}..${endIndex}, which is durable only on nodes ${holders.map((one) => one.id)}`,
    );
  }

  /**
   * Checks that entries trimmed by time-based retention, rather than by an admin request, are old enough. Allows for clocks that
   * run slightly fast and for rounding to whole seconds.
   */
  #judgeAge({ start, keep, revision }: Configuration): void {
    const before = this.configurations.at(-1);
    const at = this.#committedAt.get(start.index - 1);
    if (!before || before.revision !== revision || before.start.index === start.index || at === undefined) return;
    const ageMs = this.#now() - at;
    const isOld = keep.bytes > 0 || ageMs >= keep.seconds * 900 - 1000;
    this.check(
      isOld,
      'I25',
      () => `entry ${start.index - 1} is removed after ${ageMs} ms, but the retention limit is ${keep.seconds} s`,
    );
  }

  #vouches(witness: ObservedNode, batch: Committed): boolean {
    return witness.isLearner ? witness.lost.some(({ log }) => holds(log, batch)) : this.#holds(witness, batch);
  }
  #isOnDiskOf(voter: Voter, batch: Committed): boolean {
    return [...this.#witnesses.values()].some((witness) => {
      const logs = [{ disk: this.#disk(witness), log: witness.log }, ...witness.lost];
      return witness.nodeId === voter.id && logs.some(({ disk, log }) => disk === voter.disk && holds(log, batch));
    });
  }
  #holds({ log, begin, lost }: ObservedNode, batch: Committed): boolean {
    return batch.endIndex <= begin || holds(log, batch) || lost.some((one) => holds(one.log, batch));
  }

  /** Checks a leader whose barrier for this epoch has just been committed. */
  established(id: NodeId, epoch: Epoch): void {
    const witness = this.#witness(id);
    if (witness.isStranger) return;
    this.check(ownerOf(epoch) === witness.nodeId, 'I1', () => `node ${id} leads in epoch ${epochWords(epoch)}`);
    let last = this.#committed.length - 1;
    while (last >= 0 && (this.#committed[last] as Committed).epoch >= epoch) last--;
    const earlier = this.#committed[last];
    if (earlier)
      this.check(
        this.#holds(witness, earlier),
        'I3',
        () => `node ${id} leads in epoch ${epochWords(epoch)} without ${earlier.endIndex}, which was committed`,
      );
  }

  // ------------------------------------------------------------------------------------------------------ clients

  answered(call: string, count: number): void {
    this.check(count === 1, 'I12', () => `${call} was answered ${count} times`);
  }
  toldDone(call: string, lastId: number): void {
    this.check(
      lastId < this.nextId,
      'I13',
      () => `${call} was acknowledged up to id ${lastId}, but the last committed id is ${this.nextId - 1}`,
    );
  }
}
