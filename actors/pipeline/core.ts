/**
 * What all offices of the pipeline share: the logical log, the key table, the way to the writer, and the commit.
 *
 * A1. Batches reach the writer in the order in which they entered the log; ticket t is durable before t + 1.
 * A2. The commit never goes back; everybody hears of each committed batch once, in order (R11).
 */

import type { Clock, Failpoints } from '../ports.ts';
import { send } from '../post.ts';
import type { Batch } from '../protocol/batch.ts';
import type { Candidate } from '../protocol/changes.ts';
import { type Configuration, type Incarnation, newestFormat, type Voter } from '../protocol/configuration.ts';
import type { Epoch, Index, Lamport, NodeId, Position } from '../protocol/epoch.ts';
import { type About, type DiskSpace, type Frame, formatOf, type Hello } from '../protocol/frames.ts';
import type { Identity } from '../protocol/identityRecord.ts';
import { KeyAge } from '../protocol/keyAge.ts';
import { KeyRoom } from '../protocol/keyRoom.ts';
import type { KeyTable } from '../protocol/keyTable.ts';
import { invariant, type LogicalLog } from '../protocol/logicalLog.ts';
import { type Scope, tell } from '../system.ts';

/** Of the entries that are kept. */
const sparedShare = 1 / 4;

export interface CoreInput {
  readonly self: NodeId;
  readonly about: About;
  readonly clock: Clock;
  readonly failpoints: Failpoints;
}

export class Core {
  readonly self: NodeId;
  readonly disk: Incarnation;
  readonly about: About;
  readonly clock: Clock;
  readonly failpoints: Failpoints;
  readonly log: LogicalLog;
  readonly keys: KeyTable;
  readonly keyRoom: KeyRoom;
  readonly keyAge: KeyAge;
  readonly scope: Scope;
  /** How each peer greeted last. */
  readonly greetings = new Map<NodeId, Pick<Hello, 'boot' | 'incarnation' | 'about'>>();
  /**
   * The newest format that every founder of the cluster knew (R40). Only a process that saw the cluster form can tell. One that
   * started later takes the format that its folder is already bound to, because an older release may have run there before.
   */
  foundersFormat: number;
  #toldConfiguration: Configuration;
  damaged: boolean;
  /** Of this node; null where it is not known. */
  space: DiskSpace | null = null;
  /** No majority has room for another write. */
  diskFull = false;
  /** Tickets given out, and the newest durable one. */
  lastTicket = 0;
  durableTicket = 0;
  /** The newest commit that the writer was told. */
  notedCommit: Index;
  #fsyncMsMax = 0;
  #droppedBefore: Index = 1;
  #heardStart: Index = 1;
  /** When the newest committed configuration was heard of. */
  #datedAt: number;
  #reported: Position | null = null;
  /** When the writer last had nothing to write, for R23. */
  writingSince = 0;
  /** Where the log ends on disk once a ticket is durable. */
  readonly #ends: { readonly ticket: number; readonly end: Index }[] = [];

  constructor(input: CoreInput, log: LogicalLog, keys: KeyTable, identity: Identity, scope: Scope) {
    this.self = input.self;
    this.disk = identity.incarnation;
    this.about = input.about;
    this.clock = input.clock;
    this.failpoints = input.failpoints;
    this.log = log;
    this.keys = keys;
    this.keyRoom = new KeyRoom(keys.memory, keys.count, this.clock.now());
    this.keyAge = new KeyAge(keys.memory);
    this.keyAge.note({ index: log.commit, lamport: log.commitLamport }, this.clock.now());
    this.#datedAt = this.clock.now();
    this.damaged = identity.damaged;
    this.foundersFormat = identity.roster === null ? newestFormat : (identity.format ?? 1);
    this.scope = scope;
    this.notedCommit = log.commit;
    this.#toldConfiguration = log.configurations.newest;
  }

  get configuration(): Configuration {
    return this.log.configurations.newest;
  }
  noteGreeting(peer: NodeId, hello: Hello): void {
    const { boot, incarnation, about } = hello;
    this.greetings.set(peer, { boot, incarnation, about });
    this.foundersFormat = Math.min(this.foundersFormat, formatOf(hello));
  }
  /** Whether this node, or that peer as it greeted last, is the voter: the disk decides (R31). */
  isVoter(id: NodeId, voter: Voter): boolean {
    if (voter.id !== id) return false;
    return voter.disk === (id === this.self ? this.disk : this.greetings.get(id)?.incarnation);
  }
  votes(peer: NodeId): boolean {
    return this.configuration.hasVoter(peer, this.greetings.get(peer)?.incarnation);
  }
  /** Whoever is connected; not all of them vote. */
  get peers(): Iterable<NodeId> {
    return this.greetings.keys();
  }
  /** Who could vote: this node, and those that are connected. */
  candidates(connected: Iterable<NodeId>, near: ReadonlySet<NodeId>): readonly Candidate[] {
    const { self, disk, about } = this;
    const address = about.address.startsWith(':') ? '' : about.address; // Only its peers know it then.
    const candidates: Candidate[] = [{ id: self, disk, address, format: newestFormat, isNear: true }];
    for (const id of connected) {
      const hello = this.greetings.get(id);
      if (!hello) continue;
      candidates.push({
        id,
        disk: hello.incarnation,
        address: hello.about?.address ?? '',
        format: formatOf(hello),
        isNear: near.has(id),
      });
    }
    return candidates;
  }
  /** The newest configuration of the log counts at once (R26). */
  tellConfiguration(): void {
    const { configuration } = this;
    if (configuration === this.#toldConfiguration) return;
    this.#toldConfiguration = configuration;
    for (const name of ['election', 'formation', 'directory'] as const)
      tell(this.scope, name, { type: 'configuration.changed', configuration });
  }

  /** R37: seconds that the cluster has been led, as far as this node knows: less where it was off. */
  get time(): number {
    const { commit, configurations } = this.log;
    return configurations.committedAt(commit).time + Math.floor((this.clock.now() - this.#datedAt) / 1000);
  }
  /** Of the log's very first entry; 0 while none is committed. */
  get firstEpoch(): Epoch {
    return this.log.firstEpoch || this.keys.firstEpoch;
  }

  get storeIdle(): boolean {
    return this.durableTicket === this.lastTicket;
  }

  send(peer: NodeId, frame: Frame): void {
    send(this.scope, peer, frame);
  }

  /** Puts a batch behind `previous`, which the log holds, in place of whatever stood there; its ticket is `lastTicket`. */
  write(epoch: Epoch, previous: Position, batch: Batch): void {
    this.append(previous, batch);
    this.persist(epoch, previous, batch, 'received');
  }
  /** R34: in place of the whole log. While something is being written it is refused: that must not be taken for committed. */
  beginAnew(epoch: Epoch, previous: Position, batch: Batch): boolean {
    if (!this.storeIdle || batch.baseIndex !== previous.index + 1) return false;
    this.log.beginAnew(previous, batch);
    this.keys.beginAnew(batch.baseIndex);
    this.#appended(batch, batch.baseLamport - 1); // What precedes it is not here to be compared.
    this.persist(epoch, previous, batch, 'begins');
    tell(this.scope, 'ingress', { type: 'log.begun' });
    return true;
  }

  /** The first half of a write: in memory. */
  append(previous: Position, batch: Batch): void {
    if (this.log.last.index > previous.index) this.log.cutAfter(previous.index);
    const previousLamport = this.log.lastLamport;
    this.log.append(batch);
    this.#appended(batch, previousLamport);
  }
  #appended(batch: Batch, previousLamport: Lamport): void {
    this.tellConfiguration();
    if (this.storeIdle) this.writingSince = this.clock.now();
    this.lastTicket++;
    this.#ends.push({ ticket: this.lastTicket, end: batch.endIndex });
    tell(this.scope, 'metrics', { type: 'batch.stored', batch, previousLamport });
  }
  /** The second half, of the batch that was appended last. */
  persist(epoch: Epoch, previous: Position, batch: Batch, how: 'own' | 'received' | 'begins' = 'own'): void {
    const { commit } = this.log;
    this.notedCommit = commit;
    tell(this.scope, 'writer', {
      type: 'log.write',
      ticket: this.lastTicket,
      epoch,
      previous,
      batch,
      commit,
      begins: how === 'begins',
      isReceived: how === 'received',
    });
  }

  /** The log store has written everything up to this ticket, in so many milliseconds. */
  persisted(ticket: number, ms: number): void {
    this.durableTicket = ticket;
    this.writingSince = this.clock.now();
    this.#fsyncMsMax = Math.max(this.#fsyncMsMax, ms);
    while (this.#ends.length > 0 && (this.#ends[0]?.ticket ?? 0) <= ticket) {
      this.log.durable = this.#ends.shift()?.end ?? 0;
    }
    this.failpoints.reach('batch.persisted');
  }

  /** Every heartbeat: what others need to know now and then, not with each batch. A leader sends entries from `sendingFrom` on. */
  report(sendingFrom: Index): void {
    const { commit, last } = this.log;
    if (commit > this.notedCommit) tell(this.scope, 'writer', { type: 'commit.noted', commit });
    this.notedCommit = commit;
    if (last !== this.#reported || this.#fsyncMsMax > 0)
      tell(this.scope, 'election', { type: 'log.reported', position: last, fsyncMs: this.#fsyncMsMax });
    this.#reported = last;
    this.#fsyncMsMax = 0;
    this.#dropOld(sendingFrom);
  }

  /** The agreed one (R32), as far as it is committed here. */
  get start(): Configuration['start'] {
    const { commit, configurations } = this.log;
    return configurations.committedAt(commit).start;
  }
  /**
   * R35: from a leader. It is committed, so true whoever leads next. A disk that is full needs to know it before its log has the
   * room to say it.
   */
  hearStart(index: Index): void {
    if (index <= this.#heardStart) return;
    this.#heardStart = index;
    tell(this.scope, 'writer', { type: 'start.heard', index });
  }
  /**
   * R35: what stands before the agreed start, once that is committed. What somebody is being sent stays, up to a quarter of what is
   * kept, or who copies while much is written would have to begin anew again and again. A full disk keeps none of that.
   */
  #dropOld(sendingFrom: Index): void {
    const { commit, last } = this.log;
    const { index: start } = this.start;
    this.hearStart(start);
    const spared = Math.ceil(start - (last.index - start) * sparedShare);
    const before = Math.min(start, Math.max(sendingFrom, spared));
    if (before <= this.#droppedBefore) return;
    this.#droppedBefore = before;
    tell(this.scope, 'writer', { type: 'log.drop', before, commit });
  }

  commitTo(index: Index): void {
    invariant(index > this.log.commit && index <= this.log.last.index, 'R8', `commit ${this.log.commit} to ${index}`);
    const batches = this.log.commitTo(index);
    const marks = batches.reduce((sum, batch) => sum + this.keys.commit(batch).count, 0);
    if (batches.some(({ type }) => type === 'config')) {
      this.#datedAt = this.clock.now();
      const configuration = this.log.configurations.committedAt(index);
      tell(this.scope, 'metrics', { type: 'configuration.committed', configuration });
    }
    const now = this.clock.now();
    if (marks > 0) this.keyRoom.committed(marks, now);
    this.keyAge.note({ index, lamport: this.log.commitLamport }, now);
    const event = {
      type: 'commit.advanced',
      commit: index,
      lamport: this.log.commitLamport,
      lastId: this.log.lastCommittedId,
      batches,
    } as const;
    tell(this.scope, 'ingress', event);
    tell(this.scope, 'sessions', event);
    tell(this.scope, 'metrics', event);
    this.failpoints.reach('commit.advanced');
  }
}

/** What an office of the pipeline may be asked; each answers what concerns it. */
export interface Office {
  readonly kind: 'halted' | 'following' | 'adopting' | 'leading';
  persisted(): void;
}
