/**
 * The state of the forwarding model, and its encoding for the checker. State is copy-on-write: a step copies the world, and then
 * copies each part before changing it. Lists are replaced, never mutated.
 */
import { type Epoch, epochOf, nextEpoch, ownerOf, roundOf } from '../../../protocol/epoch.ts';
import { emptyLogId, type LogId, type Logs, showEpoch } from '../logs.ts';
import type { StateReader, StateWriter } from '../stateStore.ts';

export const following = 0;
export const leading = 1;
export const draining = 2;
const roleNames = ['follows', 'leads', 'drains'];

/** A write on its way into a leader's log. Connection 0 means that it comes from the leader's own clients. */
export interface Submission {
  readonly epoch: Epoch;
  readonly connection: number;
  readonly boot: number;
  readonly n: number;
  readonly write: number;
}

export class NodeState {
  promised: Epoch = 0;
  role = following;
  log: LogId = emptyLogId;
  commit = 0;
  match: readonly number[] = [0, 0, 0];
  queue: readonly Submission[] = [];
  /** The highest send number that this node has appended for the gateway in its epoch, and the gateway's boot for that send. */
  appended = 0;
  appendedBoot = 0;

  copy(): NodeState {
    const copy = new NodeState();
    copy.promised = this.promised;
    copy.role = this.role;
    copy.log = this.log;
    copy.commit = this.commit;
    copy.match = this.match;
    copy.queue = this.queue;
    copy.appended = this.appended;
    copy.appendedBoot = this.appendedBoot;
    return copy;
  }
}

/** HELLO or FORWARD. */
export interface ToLeader extends Submission {
  readonly kind: 'hello' | 'forward';
}
/** GREETED, FORWARD_OK, or a FORWARD_NO that reports either a definite refusal or an expired key. */
export interface ToGateway {
  readonly kind: 'greeted' | 'ok' | 'no' | 'expired';
  readonly connection: number;
  readonly epoch: Epoch;
  readonly appended: number;
  readonly last: number;
  readonly n: number;
  readonly id: number;
}

/** The successive connections between the gateway and one other node. */
export class Line {
  /** The connection that the gateway considers open, or 0, and whether its handshake is complete. */
  near = 1;
  greeted = true;
  /** The connection that the other end considers open, and the gateway's boot number from its HELLO. */
  far = 1;
  farBoot = 1;
  opened = 1;
  /** The per-connection send counter. It is used only if the rule `numbersSpanPeers` is disabled. */
  n = 0;
  toLeader: readonly ToLeader[] = [];
  toGateway: readonly ToGateway[] = [];

  copy(): Line {
    const copy = new Line();
    copy.near = this.near;
    copy.greeted = this.greeted;
    copy.far = this.far;
    copy.farBoot = this.farBoot;
    copy.opened = this.opened;
    copy.n = this.n;
    copy.toLeader = this.toLeader;
    copy.toGateway = this.toGateway;
    return copy;
  }
}

export const pending = 0;
export const done = 1;
export const notDone = 2;
export const unknown = 3;
/** The gateway crashed, so no client is waiting for a response. */
export const forgotten = 4;
const outcomes = ['pending', 'done', 'not done', 'unknown', 'forgotten'];

export interface Send {
  readonly n: number;
  readonly epoch: Epoch;
  /** The index of the recipient. 0 is the gateway itself. */
  readonly to: number;
  readonly connection: number;
  /** The end of the leader's log according to a later handshake, or 0 if there has been none. */
  readonly provenAt: number;
}

export interface ClientWrite {
  readonly outcome: number;
  readonly id: number;
  readonly lastN: number;
  /** The unresolved sends. If all rules are enabled, there is at most one. */
  readonly sends: readonly Send[];
}

export interface Counts {
  readonly sends: number;
  readonly closes: number;
  readonly crashes: number;
  readonly refusals: number;
  readonly drains: number;
  readonly resignations: number;
  readonly others: number;
  readonly otherKeys: number;
  readonly waits: number;
}
const nothingCounted: Counts = {
  sends: 0,
  closes: 0,
  crashes: 0,
  refusals: 0,
  drains: 0,
  resignations: 0,
  others: 0,
  otherKeys: 0,
  waits: 0,
};

export class World {
  /** The epochs so far, in order. This model has one election per round. */
  epochs: readonly Epoch[] = [];
  nodes: NodeState[] = [];
  /** The connections to n2 and n3. The gateway is n1. */
  lines: Line[] = [];
  writes: readonly ClientWrite[] = [];
  /** The gateway's boot number and its last send number. */
  boot = 1;
  n = 0;
  /** The gateway's commit index when the write that may be retried was first attempted. */
  firstTry = 0;
  committed: LogId = emptyLogId;
  counts = nothingCounted;
  broken = '';

  copy(): World {
    const copy = new World();
    copy.epochs = this.epochs;
    copy.writes = this.writes;
    copy.boot = this.boot;
    copy.n = this.n;
    copy.firstTry = this.firstTry;
    copy.committed = this.committed;
    copy.counts = this.counts;
    copy.broken = this.broken;
    copy.nodes = this.nodes.slice();
    copy.lines = this.lines.slice();
    return copy;
  }
  node(i: number): NodeState {
    return this.nodes[i] as NodeState;
  }
  changeNode(i: number): NodeState {
    const node = this.node(i).copy();
    this.nodes[i] = node;
    return node;
  }
  line(i: number): Line {
    return this.lines[i - 1] as Line;
  }
  changeLine(i: number): Line {
    const line = this.line(i).copy();
    this.lines[i - 1] = line;
    return line;
  }
  changeWrite(w: number, change: Partial<ClientWrite>): void {
    this.writes = this.writes.map((write, at) => (at === w ? { ...write, ...change } : write));
  }
  count(what: keyof Counts): void {
    this.counts = { ...this.counts, [what]: this.counts[what] + 1 };
  }
  get newest(): Epoch {
    return this.epochs[this.epochs.length - 1] as Epoch;
  }
}

export function firstWorld(logs: Logs, leader: number, writes: number): World {
  const world = new World();
  const epoch = nextEpoch(leader + 1, 0);
  const log = logs.append(emptyLogId, { epoch, lamport: 1, value: 0 });
  world.epochs = [epoch];
  world.committed = log;
  world.writes = Array.from({ length: writes }, () => ({ outcome: pending, id: 0, lastN: 0, sends: [] }));
  world.lines = [new Line(), new Line()];
  world.nodes = [0, 1, 2].map((i) => {
    const node = new NodeState();
    node.promised = epoch;
    node.role = i === leader ? leading : following;
    node.log = log;
    node.commit = 1;
    if (i === leader) node.match = [1, 1, 1];
    return node;
  });
  return world;
}

// -------------------------------------------------------------------------------------------------- tags as log values

/** Packs a send's tag (the gateway's boot and send number) into an entry's value, with the write's index for the invariants. */
export const taggedValue = (boot: number, n: number, write: number): number => (boot * 16 + n) * 8 + write + 1;
export const bootOf = (value: number): number => value >> 7;
export const nOf = (value: number): number => (value >> 3) & 15;
export const writeOf = (value: number): number => (value & 7) - 1;

// ----------------------------------------------------------------------------------------------------------- encoding

const packed = (epoch: Epoch): number => roundOf(epoch) * 4 + ownerOf(epoch);
const unpacked = (number: number): Epoch => (number === 0 ? 0 : epochOf(number >> 2, number & 3));

function putList<T>(items: readonly T[], to: StateWriter, put: (item: T) => void): void {
  to.put(items.length);
  for (const item of items) put(item);
}
function takeList<T>(from: StateReader, take: () => T): T[] {
  const items: T[] = [];
  for (let left = from.take(); left > 0; left--) items.push(take());
  return items;
}

export function encodeWorld(world: World, to: StateWriter): void {
  putList(world.epochs, to, (epoch) => to.put(ownerOf(epoch)));
  for (const node of world.nodes) {
    to.put(packed(node.promised) * 3 + node.role);
    to.put(node.log);
    to.put(node.commit);
    for (const match of node.match) to.put(match);
    putList(node.queue, to, (submission) => putSubmission(submission, to));
    to.put(node.appended);
    to.put(node.appendedBoot);
  }
  for (const line of world.lines) encodeLine(line, to);
  for (const { outcome, id, lastN, sends } of world.writes) {
    to.put(outcome);
    to.put(id);
    to.put(lastN);
    putList(sends, to, ({ n, epoch, to: peer, connection, provenAt }) => {
      for (const number of [n, packed(epoch), peer, connection, provenAt]) to.put(number);
    });
  }
  to.put(world.boot);
  to.put(world.n);
  to.put(world.firstTry);
  to.put(world.committed);
  putCounts(world.counts, to);
  to.put(world.broken === '' ? 0 : 1);
}

export function decodeWorld(from: StateReader, first: World): World {
  const world = new World();
  let epoch = 0;
  world.epochs = takeList(from, () => {
    epoch = nextEpoch(from.take(), epoch);
    return epoch;
  });
  world.nodes = first.nodes.map(() => {
    const node = new NodeState();
    const promisedAndRole = from.take();
    node.promised = unpacked(Math.floor(promisedAndRole / 3));
    node.role = promisedAndRole % 3;
    node.log = from.take();
    node.commit = from.take();
    node.match = [from.take(), from.take(), from.take()];
    node.queue = takeList(from, () => takeSubmission(from));
    node.appended = from.take();
    node.appendedBoot = from.take();
    return node;
  });
  world.lines = first.lines.map(() => decodeLine(from));
  world.writes = first.writes.map(() => {
    const [outcome, id, lastN] = [from.take(), from.take(), from.take()];
    const sends = takeList(from, () => {
      const [n, stamp, to, connection, provenAt] = [from.take(), from.take(), from.take(), from.take(), from.take()];
      return { n, epoch: unpacked(stamp), to, connection, provenAt };
    });
    return { outcome, id, lastN, sends };
  });
  world.boot = from.take();
  world.n = from.take();
  world.firstTry = from.take();
  world.committed = from.take();
  world.counts = takeCounts(from);
  world.broken = from.take() === 0 ? '' : 'an earlier step violated an invariant';
  return world;
}

/** The counts are spelled out, because access by a computed name is many times slower. */
function putCounts(counts: Counts, to: StateWriter): void {
  to.put(counts.sends);
  to.put(counts.closes);
  to.put(counts.crashes);
  to.put(counts.refusals);
  to.put(counts.drains);
  to.put(counts.resignations);
  to.put(counts.others);
  to.put(counts.otherKeys);
  to.put(counts.waits);
}
const takeCounts = (from: StateReader): Counts => ({
  sends: from.take(),
  closes: from.take(),
  crashes: from.take(),
  refusals: from.take(),
  drains: from.take(),
  resignations: from.take(),
  others: from.take(),
  otherKeys: from.take(),
  waits: from.take(),
});

function putSubmission({ epoch, connection, boot, n, write }: Submission, to: StateWriter): void {
  to.put(packed(epoch));
  to.put(connection);
  to.put(boot);
  to.put(n);
  to.put(write);
}
function takeSubmission(from: StateReader): Submission {
  return {
    epoch: unpacked(from.take()),
    connection: from.take(),
    boot: from.take(),
    n: from.take(),
    write: from.take(),
  };
}

const replies = ['greeted', 'ok', 'no', 'expired'] as const;

function encodeLine(line: Line, to: StateWriter): void {
  to.put(line.near * 2 + (line.greeted ? 1 : 0));
  to.put(line.far);
  to.put(line.farBoot);
  to.put(line.opened);
  to.put(line.n);
  putList(line.toLeader, to, (frame) => {
    to.put(frame.kind === 'hello' ? 0 : 1);
    putSubmission(frame, to);
  });
  putList(line.toGateway, to, ({ kind, connection, epoch, appended, last, n, id }) => {
    for (const number of [replies.indexOf(kind), connection, packed(epoch), appended, last, n, id]) to.put(number);
  });
}

function decodeLine(from: StateReader): Line {
  const line = new Line();
  const nearAndGreeted = from.take();
  line.near = nearAndGreeted >> 1;
  line.greeted = (nearAndGreeted & 1) === 1;
  line.far = from.take();
  line.farBoot = from.take();
  line.opened = from.take();
  line.n = from.take();
  line.toLeader = takeList(from, () => ({
    kind: from.take() === 0 ? ('hello' as const) : ('forward' as const),
    ...takeSubmission(from),
  }));
  line.toGateway = takeList(from, () => {
    const kind = replies[from.take()] as ToGateway['kind'];
    const [connection, stamp, appended] = [from.take(), from.take(), from.take()];
    const [last, n, id] = [from.take(), from.take(), from.take()];
    return { kind, connection, epoch: unpacked(stamp), appended, last, n, id };
  });
  return line;
}

// --------------------------------------------------------------------------------------------------------- formatting

export function showWorld(world: World, logs: Logs): string[] {
  const value = (v: number): string => `w${writeOf(v) + 1}/boot${bootOf(v)}/n${nOf(v)}`;
  const nodes = world.nodes.map(
    ({ promised, role, commit, log }, i) =>
      `n${i + 1} promised ${showEpoch(promised)}, ${roleNames[role]}, committed ${commit}, log ${logs.show(log, value)}`,
  );
  const writes = world.writes.map(({ outcome, id }, w) => {
    return `write ${w + 1} is ${outcomes[outcome]}${outcome === done ? ` as message ${id}` : ''}`;
  });
  return [...nodes, ...writes, `committed anywhere: ${logs.show(world.committed, value)}`];
}
