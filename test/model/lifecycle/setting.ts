/**
 * What all steps of the lifecycle model share: its size, its rules, the interned logs, and the voters that those logs define.
 *
 * Quorums are decided by the production `Configuration` class. This file only maps disks to voters, and defines what is counted
 * instead when a rule is disabled.
 */
import { Ballot } from '../../../protocol/election/ballot.ts';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import { comparePositions, type Epoch, epochOf, majorityOf, type NodeId } from '../../../protocol/epoch.ts';
import { Configuration, emptyConfiguration, formedWith } from '../../../protocol/membership/configuration.ts';
import { type LogId, Logs } from '../logs.ts';
import { Memo } from '../memo.ts';
import {
  allLifecycleRules,
  type Disk,
  digitsOf,
  disksIn,
  type LifecycleRules,
  type LifecycleWorld,
  smallLifecycleWorld,
} from './rules.ts';
import { type DiskState, following, lost, none, type World } from './state.ts';
import { startOf } from './trimming.ts';

export const name = (i: Disk): string => `disk ${i + 1}`;

/** The values of log entries. Higher values stand for configurations. */
export const barrier = 0;
export const message = 1;
/** The agreement on a new format, which the previous release can also store (R40). */
export const newFormat = 2;
const firstConfiguration = 3;

/** Counts any disks towards a majority, whether or not they are voters. R27 forbids this. */
const byAnybody = (voters: number, reached: readonly number[]): number =>
  reached.toSorted((a, b) => b - a)[majorityOf(voters) - 1] as number;

export class Setting {
  readonly size: LifecycleWorld;
  readonly rules: LifecycleRules;
  readonly disks: readonly Disk[];
  /** All possible terms, sorted by epoch. Two disks with the same id share their epochs. */
  readonly terms: readonly { readonly owner: Disk; readonly epoch: Epoch }[];
  readonly changes: readonly (readonly Disk[])[];
  readonly #formed: readonly Disk[];
  readonly #roster: Configuration;
  readonly #configurations: Configuration[] = [];
  readonly #ballots: Ballot[] = [];
  /** Caches whether no leader can be elected, by the surviving logs. Very many states share a few combinations of logs. */
  readonly stuck = new Memo<boolean>();
  /** Caches the logs with which a candidate can win, by the candidate and its promises. */
  readonly winningLogs = new Memo<readonly (LogId | undefined)[]>();
  /** Caches whether a disk may campaign if all voters would vote for it, by the disk and its log. */
  readonly campaigns = new Memo<boolean>();
  readonly logs = new Logs((value) => (value === newFormat ? null : this.#configurations[value - firstConfiguration]));

  constructor(size: Partial<LifecycleWorld>, rules: Partial<LifecycleRules>) {
    this.size = { ...smallLifecycleWorld, ...size };
    this.rules = { ...allLifecycleRules, ...rules };
    const { voters, change, secondChange, candidates, rounds } = this.size;
    this.#formed = disksIn(voters);
    this.changes = [change, secondChange].filter((set) => set > 0).map(disksIn);
    this.disks = Array.from({ length: Math.max(...this.#formed, ...this.changes.flat()) + 1 }, (_, i) => i);
    this.#roster = formedWith(new Map(this.#formed.map((disk) => [this.idOf(disk), String(disk)])));
    const owners = this.disks.filter((disk) => candidates === 0 || disksIn(candidates).includes(disk));
    this.terms = Array.from({ length: rounds }, (_, r) => r + 1).flatMap((round) =>
      owners.map((owner) => ({ owner, epoch: epochOf(round, this.idOf(owner)) })),
    );
  }

  idOf(disk: Disk): NodeId {
    return this.size.sameId && disk === this.disks.length - 1 ? disk : disk + 1;
  }
  epochOf(t: number): Epoch {
    return this.terms[t]?.epoch ?? 0;
  }
  ownerOf(t: number): Disk {
    return this.terms[t]?.owner ?? none;
  }

  // ------------------------------------------------------------------------------------------------------ log queries

  /** R26: the configuration that `reader` uses with this log, which is the newest one in it. */
  configurationIn(log: LogId, reader: Disk, committed = 0): Configuration {
    const entries = this.logs.configurations(log);
    const counted = this.rules.countsAtOnce ? entries.newest : entries.committedAt(committed);
    return counted.voters.length > 0 ? counted : this.#rosterOf(reader);
  }
  /** Every node stores the roster next to its log. Founders have it from the start, and others get it when they join (R25). */
  #rosterOf(reader: Disk): Configuration {
    const isTold = this.rules.peersAreNoVoters || this.#formed.includes(reader);
    if (!isTold) return this.electorate(this.changes[0] ?? []);
    return this.rules.rosterCounts ? this.#roster : emptyConfiguration;
  }

  /** The configuration that this log defines, for a node that knows the roster and with all rules enabled. */
  agreedIn(log: LogId): Configuration {
    const { newest } = this.logs.configurations(log);
    return newest.voters.length > 0 ? newest : this.#roster;
  }

  isBetter(log: LogId, than: LogId): boolean {
    return comparePositions(this.logs.last(log), this.logs.last(than)) > 0;
  }
  /** Whether the previous release can read this log (R40). */
  isOfOldFormat(log: LogId): boolean {
    return this.logs.configurations(log).newest.voters.length === 0;
  }
  hasRoom(log: LogId): boolean {
    return this.logs.length(log) < this.size.entries;
  }

  // ---------------------------------------------------------------------------------------------------------- quorums

  electorate(now: readonly Disk[], before: readonly Disk[] = now): Configuration {
    const voters = this.disks
      .filter((disk) => now.includes(disk) || before.includes(disk))
      .map((disk) => ({
        id: this.idOf(disk),
        disk: String(disk),
        address: '',
        isNow: now.includes(disk),
        isBefore: before.includes(disk),
      }));
    return new Configuration({ format: 2, revision: 0, voters });
  }

  /** R29: a voter of either set may lead. */
  mayLead(configuration: Configuration, i: Disk): boolean {
    return this.rules.leaversMayLead
      ? configuration.hasVoter(this.idOf(i), String(i))
      : nowIn(configuration).includes(i);
  }

  /** R27: whether a majority of each set agrees. */
  decides(configuration: Configuration, agrees: (disk: Disk) => boolean): boolean {
    if (!this.rules.votersPromise) return this.#byAllDisks(configuration, (disk) => (agrees(disk) ? 1 : 0)) === 1;
    return this.#needed(configuration).decides(({ disk }) => agrees(Number(disk)));
  }
  reached(configuration: Configuration, match: (disk: Disk) => number): number {
    if (!this.rules.votersAcknowledge) return this.#byAllDisks(configuration, match);
    return this.#needed(configuration).reached(({ disk }) => match(Number(disk)));
  }
  /** R8a: the index that is committed once disk j has reached the index that `match` gives for it. */
  reachedWith(configuration: Configuration, j: Disk, match: (disk: Disk) => number): number {
    if (this.rules.toldInItsSets) return this.reached(configuration, match);
    const reached = (set: readonly Disk[]): number => byAnybody(set.length, [...new Set([...set, j])].map(match));
    return Math.min(reached(nowIn(configuration)), reached(beforeIn(configuration)));
  }
  #needed(configuration: Configuration): Configuration {
    return this.rules.oldSetDecidesToo ? configuration : this.electorate(nowIn(configuration));
  }
  #byAllDisks(configuration: Configuration, reached: (disk: Disk) => number): number {
    return byAnybody(nowIn(configuration).length, this.disks.map(reached));
  }

  /** The configuration by which the candidate counts promises, given the one that a promise carries. */
  judged(configuration: Configuration, promisers: readonly Disk[]): Configuration {
    if (this.rules.votersPromise) return this.#needed(configuration);
    const others = nowIn(configuration).filter((disk) => !promisers.includes(disk));
    return this.electorate([...promisers, ...others].slice(0, nowIn(configuration).length));
  }
  /** Returns a cached ballot for this disk. Its only state is the promises that the caller notes. */
  ballotOf(i: Disk): Ballot {
    let ballot = this.#ballots[i];
    if (ballot === undefined) {
      const about = {
        self: this.idOf(i),
        disk: String(i),
        configuration: this.#roster,
        priority: 0,
        timing: defaultTiming,
      };
      const position = { epoch: 0, index: 0 };
      ballot = new Ballot({ ...about, promised: 0, promisedTo: null, position, now: 0, bound: true, damaged: false });
      this.#ballots[i] = ballot;
    }
    return ballot;
  }
  /** Lists the sets of promises that disk i may have received so far. Each has its own, and at most one per node id (R31). */
  subsetsWith(i: Disk, promises: readonly LogId[]): (readonly LogId[])[] {
    const others = this.disks.filter((disk) => disk !== i && promises[disk] !== none);
    const subsets: (readonly LogId[])[] = [];
    for (let subset = 0; subset < 1 << others.length; subset++) {
      const heard = [i, ...others.filter((_, bit) => subset & (1 << bit))];
      if (new Set(heard.map((disk) => this.idOf(disk))).size < heard.length) continue;
      subsets.push(promises.map((log, disk) => (heard.includes(disk) ? log : none)));
    }
    return subsets;
  }

  // ---------------------------------------------------------------------------------------------------------- actions

  /** R3, R7: whether a disk accepts messages from the owner of term `t`. */
  obeys({ promised, role }: DiskState, t: number): boolean {
    if (role === lost) return false;
    if (t === promised || this.epochOf(t) > this.epochOf(promised)) return true;
    const isSameEpoch = this.epochOf(t) === this.epochOf(promised);
    return isSameEpoch && role === following && !this.rules.promiseNamesDisk;
  }

  /** Appends an entry at leader i. Mutates `world`, which must be a copy. */
  append(world: World, i: Disk, value: number): void {
    const disk = world.changeDisk(i);
    const epoch = this.epochOf(disk.promised);
    disk.log = this.logs.append(disk.log, { epoch, lamport: this.logs.lamport(disk.log) + 1, value });
    world.changeTerm(disk.promised).log = disk.log;
  }
  /** Returns the entry value that stands for this configuration. */
  valueOf(configuration: Configuration): number {
    const words = showVoters(configuration);
    const there = this.#configurations.findIndex((known) => showVoters(known) === words);
    return firstConfiguration + (there >= 0 ? there : this.#configurations.push(configuration) - 1);
  }

  showLog(log: LogId): string {
    return this.logs.show(log, (value) => {
      const configuration = this.#configurations[value - firstConfiguration];
      if (configuration !== undefined) return `voters ${showVoters(configuration)}`;
      const start = startOf(value);
      if (start) return `start ${start.index}${start.tellsKey ? ', key' : ''}`;
      return value === newFormat ? 'new format' : 'message';
    });
  }
}

const disksOf = (voters: Configuration['voters']): readonly Disk[] => voters.map(({ disk }) => Number(disk));
export const nowIn = ({ voters }: Configuration): readonly Disk[] => disksOf(voters.filter(({ isNow }) => isNow));
export const beforeIn = ({ voters }: Configuration): readonly Disk[] =>
  disksOf(voters.filter(({ isBefore }) => isBefore));

function showVoters(configuration: Configuration): string {
  const now = digitsOf(nowIn(configuration));
  return configuration.isSettled ? now : `${digitsOf(beforeIn(configuration))}>${now}`;
}
