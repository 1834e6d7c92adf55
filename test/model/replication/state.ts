/**
 * The state of the replication model, which is copy-on-write, and its encoding for the checker.
 */
import { type Epoch, epochOf, ownerOf, roundOf } from '../../../protocol/epoch.ts';
import { emptyLogId, type LogId, type Logs, showEpoch } from '../logs.ts';
import type { StateReader, StateWriter } from '../stateStore.ts';

export const following = 0;
export const candidate = 1;
export const adopting = 2;
export const leading = 3;
const roleNames = ['follows', 'is a candidate', 'adopts', 'leads'];

export const whole = 0;
export const damaged = 1;
/** The node's disk was wiped, so the other nodes reject it permanently. */
export const refused = 2;

export const none = -1;

export class NodeState {
  promised: Epoch = 0;
  /** The newer and the older promise slot. */
  saved: Epoch = 0;
  older: Epoch = 0;
  role = following;
  log: LogId = emptyLogId;
  disk: LogId = emptyLogId;
  commit = 0;
  clock = 0;
  /** An ACK that is waiting for the disk. Epoch 0 means none. */
  ackEpoch: Epoch = 0;
  ackIndex = 0;
  /** The highest index that the node has acknowledged in its current epoch. */
  acknowledged = 0;
  /** During an adoption, the log being adopted and the node that has it. */
  target: LogId = emptyLogId;
  donor = 0;
  health = whole;
  /** For a damaged node, the length of the leader's log when it first heard from that leader, or -1 if it has not yet. */
  healsAt = none;

  copy(): NodeState {
    const copy = new NodeState();
    copy.promised = this.promised;
    copy.saved = this.saved;
    copy.older = this.older;
    copy.role = this.role;
    copy.log = this.log;
    copy.disk = this.disk;
    copy.commit = this.commit;
    copy.clock = this.clock;
    copy.ackEpoch = this.ackEpoch;
    copy.ackIndex = this.ackIndex;
    copy.acknowledged = this.acknowledged;
    copy.target = this.target;
    copy.donor = this.donor;
    copy.health = this.health;
    copy.healsAt = this.healsAt;
    return copy;
  }
}

/**
 * All messages ever sent in one epoch. Each may arrive once, twice or never, in any order. Messages that can no longer have an
 * effect are dropped.
 */
export class Term {
  /** 0: the epoch is unused. 1: its owner has opened it. 2: its owner has also sent PREPARE. */
  opened = 0;
  /** For each node, the log that its PROMISE reported (-1 if it sent none), and its Lamport clock at that time. */
  promises: readonly LogId[];
  clocks: readonly number[];
  /** The leader's log, which stands for every APPEND that it has sent. -1 if the epoch has no leader. */
  log: LogId = none;
  commit = 0;
  /** The highest commit index that any node has reached in this epoch. */
  shown = 0;
  /** For each node, the highest index that it has acknowledged, and the highest commit index that it was sent in advance. */
  acks: readonly number[];
  told: readonly number[];

  constructor(promises: readonly LogId[], clocks: readonly number[], acks: readonly number[]) {
    this.promises = promises;
    this.clocks = clocks;
    this.acks = acks;
    this.told = acks;
  }
  copy(): Term {
    const copy = new Term(this.promises, this.clocks, this.acks);
    copy.opened = this.opened;
    copy.log = this.log;
    copy.commit = this.commit;
    copy.shown = this.shown;
    copy.told = this.told;
    return copy;
  }
}

export const noRead = 0;
/** The round is under way, but the read has not arrived. */
export const roundBegun = 1;
export const readWaits = 2;
const readDone = 3;
/** A follower has asked for a read index, but no leader has received the request yet. */
export const readAsked = 4;

/** The state of the linearizable read. The model has at most one. */
export interface Read {
  readonly stage: number;
  readonly epoch: Epoch;
  /** The read index, and the highest index that was committed at any node when the read arrived. */
  readonly index: number;
  readonly mustSee: number;
  /** A bit set of the nodes that have confirmed the leader. A follower that asked for the read counts as one. */
  readonly confirmed: number;
}
const restingRead: Read = { stage: noRead, epoch: 0, index: 0, mustSee: 0, confirmed: 0 };
export const settledRead: Read = { ...restingRead, stage: readDone };

/** How many faults of each kind have happened. */
export interface FaultCounts {
  readonly crashes: number;
  readonly damages: number;
  readonly wipes: number;
  readonly rots: number;
}

/** Copy-on-write: a step copies the world, and then copies each part before changing it. Worlds share the other parts. */
export class World {
  nodes: NodeState[];
  terms: Term[];
  /** The longest log committed at any node. This is a ghost variable: only the invariants use it. */
  committed: LogId = emptyLogId;
  read: Read = restingRead;
  writes = 0;
  troubles: FaultCounts = { crashes: 0, damages: 0, wipes: 0, rots: 0 };
  /** Describes a violation that a step detected, or is empty. */
  broken = '';

  constructor(nodes: NodeState[], terms: Term[]) {
    this.nodes = nodes;
    this.terms = terms;
  }
  copy(): World {
    const copy = new World(this.nodes.slice(), this.terms.slice());
    copy.committed = this.committed;
    copy.read = this.read;
    copy.writes = this.writes;
    copy.troubles = this.troubles;
    copy.broken = this.broken;
    return copy;
  }
  changeNode(i: number): NodeState {
    const node = this.node(i).copy();
    this.nodes[i] = node;
    return node;
  }
  changeTerm(t: number): Term {
    const term = this.term(t).copy();
    this.terms[t] = term;
    return term;
  }
  node(i: number): NodeState {
    return this.nodes[i] as NodeState;
  }
  term(t: number): Term {
    return this.terms[t] as Term;
  }
}

export function emptyWorld(nodes: number, rounds: number): World {
  const row = (value: number): number[] => Array.from({ length: nodes }, () => value);
  const term = new Term(row(none), row(0), row(0));
  return new World(
    Array.from({ length: nodes }, () => new NodeState()),
    Array.from({ length: nodes * rounds }, () => term),
  );
}

export function replaced<T>(values: readonly T[], at: number, value: T): readonly T[] {
  const copy = values.slice();
  copy[at] = value;
  return copy;
}

// ----------------------------------------------------------------------------------------------------------- encoding

/** Node ids are at most 7 in this model, so they fit in three bits. */
const packed = (epoch: Epoch): number => roundOf(epoch) * 8 + ownerOf(epoch);
const unpacked = (number: number): Epoch => epochOf(number >> 3, number & 7);

export function encodeWorld(world: World, to: StateWriter): void {
  for (const node of world.nodes) encodeNode(node, to);
  for (const term of world.terms) encodeTerm(term, to);
  const { read, troubles } = world;
  to.put(read.stage);
  if (read.stage !== noRead && read.stage !== readDone) {
    to.put(packed(read.epoch));
    to.put(read.index);
    to.put(read.mustSee);
    to.put(read.confirmed);
  }
  to.put(world.committed);
  to.put(world.writes);
  to.put(troubles.crashes);
  to.put(troubles.damages);
  to.put(troubles.wipes);
  to.put(troubles.rots);
  to.put(world.broken === '' ? 0 : 1);
}

export function decodeWorld(from: StateReader, empty: World): World {
  const nodes = empty.nodes.map(() => decodeNode(from));
  const terms = empty.terms.map((term) => decodeTerm(from, term));
  const world = new World(nodes, terms);
  world.read = decodeRead(from);
  world.committed = from.take();
  world.writes = from.take();
  world.troubles = { crashes: from.take(), damages: from.take(), wipes: from.take(), rots: from.take() };
  world.broken = from.take() === 0 ? '' : 'an earlier step violated an invariant';
  return world;
}

function decodeRead(from: StateReader): Read {
  const stage = from.take();
  if (stage === noRead) return restingRead;
  if (stage === readDone) return settledRead;
  return { stage, epoch: unpacked(from.take()), index: from.take(), mustSee: from.take(), confirmed: from.take() };
}

function encodeNode(node: NodeState, to: StateWriter): void {
  to.put(packed(node.promised));
  to.put(packed(node.saved));
  to.put(packed(node.older));
  to.put(node.role * 4 + node.health);
  to.put(node.log);
  to.put(node.disk);
  to.put(node.commit);
  to.put(node.clock);
  to.put(packed(node.ackEpoch));
  if (node.ackEpoch > 0) to.put(node.ackIndex);
  to.put(node.acknowledged);
  if (node.role === adopting) {
    to.put(node.target);
    to.put(node.donor);
  }
  if (node.health !== whole) to.put(node.healsAt + 1);
}

function decodeNode(from: StateReader): NodeState {
  const node = new NodeState();
  node.promised = unpacked(from.take());
  node.saved = unpacked(from.take());
  node.older = unpacked(from.take());
  const roleAndHealth = from.take();
  node.role = roleAndHealth >> 2;
  node.health = roleAndHealth & 3;
  node.log = from.take();
  node.disk = from.take();
  node.commit = from.take();
  node.clock = from.take();
  node.ackEpoch = unpacked(from.take());
  if (node.ackEpoch > 0) node.ackIndex = from.take();
  node.acknowledged = from.take();
  if (node.role === adopting) {
    node.target = from.take();
    node.donor = from.take();
  }
  if (node.health !== whole) node.healsAt = from.take() - 1;
  return node;
}

function encodeTerm(term: Term, to: StateWriter): void {
  to.put(term.opened);
  if (term.opened === 0) return;
  to.put(term.log + 1);
  to.put(term.commit);
  to.put(term.shown);
  for (let i = 0; i < term.acks.length; i++) {
    to.put((term.promises[i] as number) + 1);
    to.put(term.clocks[i] as number);
    to.put(term.acks[i] as number);
    to.put(term.told[i] as number);
  }
}

function decodeTerm(from: StateReader, empty: Term): Term {
  const opened = from.take();
  if (opened === 0) return empty;
  const log = from.take() - 1;
  const commit = from.take();
  const shown = from.take();
  const [promises, clocks, acks, told]: [number[], number[], number[], number[]] = [[], [], [], []];
  for (let i = 0; i < empty.acks.length; i++) {
    promises.push(from.take() - 1);
    clocks.push(from.take());
    acks.push(from.take());
    told.push(from.take());
  }
  const term = new Term(promises, clocks, acks);
  term.opened = opened;
  term.log = log;
  term.commit = commit;
  term.shown = shown;
  term.told = told;
  return term;
}

// --------------------------------------------------------------------------------------------------------- formatting

const healthNames = ['', ', damaged', ', refused'];

export function showWorld(world: World, logs: Logs): string[] {
  const nodes = world.nodes.map((node, i) => {
    const disk = node.disk === node.log ? '' : ` (disk ${logs.show(node.disk)})`;
    const promise = node.saved === node.promised ? '' : ` (saved ${showEpoch(node.saved)})`;
    const office = `${roleNames[node.role]}${healthNames[node.health]}, committed ${node.commit}`;
    return `n${i + 1} promised ${showEpoch(node.promised)}${promise}, ${office}, log ${logs.show(node.log)}${disk}`;
  });
  return [...nodes, `committed anywhere: ${logs.show(world.committed)}`];
}
