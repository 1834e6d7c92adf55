/**
 * A whole cluster in one process: the production actor trees on simulated disks, links and time (deterministic simulation). The
 * same seed and the same calls give the same run.
 *
 * Clients use callbacks too, because promises settle outside the virtual clock's control. Tests therefore call `append` and
 * `readPoint` here, which send the same events as the facade.
 */
import { crc32 } from 'node:zlib';
import type { EventObject } from 'xstate-pinned';
import type { Appended, AppendRequest, ReadPoint, ReadRequest, RequestError } from '../../actors/facade.ts';
import { createNode, type Node, keyMemory as realKeyMemory } from '../../actors/node.ts';
import { readHistory } from '../../actors/nodeFacade.ts';
import { StateReader } from '../../actors/observer/stateReader.ts';
import type { Disk, FailpointName, LeaseHolders, LogFields, Past } from '../../actors/ports.ts';
import type { HistoryRead } from '../../actors/runtime/archiveEvents.ts';
import type { CommitAdvanced, Mailboxes } from '../../actors/runtime/events.ts';
import { tell } from '../../actors/runtime/system.ts';
import { openSurvivor } from '../../actors/store/survivor.ts';
import {
  streamSizes as realStreamSizes,
  type StreamLimits,
  type StreamSizes,
  streamLimits,
} from '../../database/schema/limits.ts';
import type { ArchiveSizes } from '../../protocol/archive/sizes.ts';
import type { KeyMemory } from '../../protocol/dedup/keyTable.ts';
import { maxCooldownMs } from '../../protocol/election/fitness.ts';
import { defaultTiming, type TimingConfig } from '../../protocol/election/timing.ts';
import type { Epoch, NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { newestFormat } from '../../protocol/formats/logFormats.ts';
import { run } from '../../protocol/task.ts';
import { logInMemory } from '../../storage/memoryDisk.ts';
import { VirtualClock } from '../../testing/virtualClock.ts';
import type { ShownMessage } from '../history/history.ts';
import { CrashDisk, type Tampering } from './crashDisk.ts';
import { type BindingFrameKind, type Broken, Invariants } from './invariants.ts';
import { PlatterAudit } from './platterAudit.ts';
import { SeededRandom } from './seededRandom.ts';
import { SimulatedBucket, smallArchiveSizes } from './simulatedBucket.ts';
import { addressOf, peerPort, SimulatedNetwork, type WireShape } from './simulatedNetwork.ts';
import { diskSeenBy, SimulatedProcess } from './simulatedProcess.ts';
import { bindingFrameIn } from './speech.ts';
import { CompactionAudit } from './twin/compactionAudit.ts';
import { TwinLog } from './twin/twinLog.ts';

export interface ClusterOptions extends WireShape {
  readonly voters?: readonly NodeId[];
  readonly seed?: number | string;
  readonly timing?: TimingConfig;
  /** Per-node overrides of `timing`. */
  readonly timings?: ReadonlyMap<NodeId, TimingConfig>;
  readonly segmentBytes?: number;
  readonly tailBytes?: number;
  readonly keyMemory?: KeyMemory;
  readonly streamSizes?: Partial<StreamSizes>;
  readonly streamLimits?: Partial<StreamLimits>;
  /** Gives the nodes an ARCHIVE_URL. `objects` are the bucket's contents, which another cluster may share. */
  readonly archive?: { readonly sizes?: Partial<ArchiveSizes>; readonly objects?: Map<string, Buffer> };
  /** The log format in which the cluster begins. Default: the newest. */
  readonly format?: number;
  readonly memory?: boolean;
  readonly autoVote?: boolean;
  /** These nodes run with COMPACTION=0. */
  readonly withoutCompaction?: readonly NodeId[];
  readonly priorities?: ReadonlyMap<NodeId, number>;
  readonly writeMs?: readonly [number, number];
  /** The size of each disk in bytes. Unlimited by default. */
  readonly totalBytes?: number;
  /** Per-node overrides of `totalBytes`. */
  readonly diskSizes?: ReadonlyMap<NodeId, number>;
  /** Nodes that are configured with a different voter list from the rest. */
  readonly membership?: ReadonlyMap<NodeId, readonly NodeId[]>;
  /** The rate of each node's monotonic clock. Default: 1. */
  readonly clockRates?: ReadonlyMap<NodeId, number>;
  /** The rate of each node's wall clock. Default: 1. */
  readonly wallRates?: ReadonlyMap<NodeId, number>;
  readonly watch?: ClusterWatch;
  readonly past?: (id: NodeId) => Past;
  /** Makes each node that starts an embedded one (R105). */
  readonly leaseHolders?: () => LeaseHolders;
}

/** Hooks for observing the cluster. They must not change anything. */
export interface ClusterWatch {
  event?(id: NodeId, target: string, event: EventObject): void;
  line?(line: LogLine): void;
  /** Called when a node sends PREPARE, PROMISE, APPEND, or an ACK that counts towards a quorum. */
  spoke?(id: NodeId, to: NodeId, what: BindingFrameKind, epoch: Epoch): void;
  began?(id: NodeId): void;
  ended?(id: NodeId, how: Ending): void;
  violated?(broken: Broken): void;
}
/** How a process ended. `power` and `failpoint` both cut the power, so data that was not durable may be lost. */
export type Ending = 'kill' | 'power' | 'failpoint' | 'failure' | 'stop';

export interface LogLine {
  readonly at: number;
  readonly node: NodeId;
  readonly level: string;
  readonly event: string;
  readonly message: string;
  readonly fields: LogFields;
}

const wallOrigin = 1.7e12;
/** Until a test makes them jump, the wall clocks are this close to each other. */
const maxWallSkewMs = 400;

const sums = new Map<string, number>(); // Caches the checksum of each text.
function sumOf(text: string): number {
  let sum = sums.get(text);
  if (sum === undefined) {
    sum = crc32(text);
    sums.set(text, sum);
  }
  return sum;
}

interface Machine {
  /** The node that runs on this machine. The machine has the same number, unless it holds a copy of the node. */
  readonly nodeId: NodeId;
  readonly disk: CrashDisk;
  audit: PlatterAudit;
  /** How the platter was tampered with since the last start. */
  readonly tampered: Set<Tampering>;
  /** Whether it ever was. */
  wasTampered: boolean;
  process: SimulatedProcess;
  node: Node | null;
  /** The node process that was asked to stop. */
  stopping: Node | null;
  /** The failpoints at which the node will die, once each, and how many more hits that takes. */
  readonly doomed: Map<FailpointName, number>;
  /** The offset of its wall clock from the true time. */
  wallSkewMs: number;
  wallRate: number;
}

const decoded = new WeakMap<Batch, readonly ShownMessage[]>();
/** Returns a batch's messages as clients see them. The result is cached for each batch object. */
export function messagesIn(batch: Batch): readonly ShownMessage[] {
  let messages = decoded.get(batch);
  if (!messages) {
    messages = (batch.type === 'data' ? [...batch.writes()] : []).flatMap(({ write, firstId, firstLamport }) =>
      write.contents.map((content, i) => ({
        id: firstId + i,
        text: content.toString(),
        lamport: firstLamport + i,
        origin: write.tag.origin,
        seen: write.seen,
      })),
    );
    decoded.set(batch, messages);
  }
  return messages;
}

export class SimulatedCluster {
  readonly clock = new VirtualClock();
  readonly network: SimulatedNetwork;
  readonly bucket: SimulatedBucket;
  /** The machines that start without ARCHIVE_URL, although the cluster has the `archive` option. */
  readonly withoutArchive = new Set<NodeId>();
  /** The machines that keep their log in memory from their next start on, although the cluster lacks the `memory` option. */
  readonly inMemory = new Set<NodeId>();
  readonly voters: readonly NodeId[];
  /** All nodes that have their own machine: the initial voters and those that joined later. */
  readonly nodes: NodeId[];
  readonly lines: LogLine[] = [];
  readonly failures: { readonly node: NodeId; readonly reason: string }[] = [];
  /** The node, epoch and start time of every leader term. */
  readonly leaderships: { readonly at: number; readonly id: NodeId; readonly epoch: number }[] = [];
  readonly random: SeededRandom;
  /** Descriptions of invariant violations, plus any that a test adds. */
  readonly violations: string[] = [];
  readonly invariants: Invariants;
  readonly twin: TwinLog;
  readonly compaction: CompactionAudit;
  /** A hash of every event between actors, including its time and target. The same seed must give the same hash. */
  trace = 0;
  /** All messages that were ever committed, in order. */
  #history: ShownMessage[] = [];
  /** How often a node died at each failpoint. */
  readonly reached = new Map<FailpointName, number>();
  /** How often a node started without noticing a rotten segment, because it read only that segment's summary. */
  startsOverRot = 0;
  readonly #options: ClusterOptions;
  readonly #machines = new Map<NodeId, Machine>();

  constructor(options: ClusterOptions = {}) {
    this.#options = options;
    this.voters = options.voters ?? [1, 2, 3];
    this.nodes = [...this.voters];
    this.random = new SeededRandom(options.seed ?? 1);
    this.bucket = new SimulatedBucket(this.clock, this.random.fork('bucket'), options.archive?.objects);
    this.invariants = new Invariants(
      this.voters,
      (broken) => {
        this.violations.push(`${broken.invariant}: ${broken.words}`);
        options.watch?.violated?.(broken);
      },
      (id) => this.#machine(id).audit.disk,
      () => this.clock.now(),
    );
    this.twin = new TwinLog(this.invariants);
    this.compaction = new CompactionAudit(this.twin, this.invariants, options.keyMemory ?? realKeyMemory);
    this.network = new SimulatedNetwork({
      ...options,
      clock: this.clock,
      random: this.random.fork('network'),
      onSend: (from, to, frame) => this.#sent(from, to, frame),
    });
    for (const id of this.voters) this.#install(id, id);
  }

  #install(id: NodeId, nodeId: NodeId): void {
    const { writeMs, diskSizes, memory } = this.#options;
    const totalBytes = diskSizes?.get(id) ?? this.#options.totalBytes;
    const random = this.random.fork(`disk ${id}`);
    const disk: CrashDisk = new CrashDisk({
      clock: this.clock,
      random: () => random.next(),
      writeMs: writeMs ?? [0.2, 0.5],
      ...(totalBytes !== undefined && { totalBytes }),
      onDurable: (name) => {
        if (!memory && name.startsWith('segment')) this.#machine(id).audit.look();
      },
      onRemoved: (name) => this.invariants.removed(id, name, this.#machine(id).audit.needs(name)),
      onReplaced: (name) => this.#replaced(id, disk, name),
      onTampered: (what) => {
        const machine = this.#machine(id);
        machine.tampered.add(what);
        machine.wasTampered ||= what !== 'all';
      },
    });
    const process = new SimulatedProcess(this.clock);
    const wallSkewMs = this.random.fork(`wall ${id}`).next() * maxWallSkewMs;
    const audit = this.#audit(id, disk, disk);
    this.#machines.set(id, {
      nodeId,
      disk,
      audit,
      tampered: new Set(),
      wasTampered: id !== nodeId,
      process,
      node: null,
      stopping: null,
      doomed: new Map(),
      wallSkewMs,
      wallRate: this.#options.wallRates?.get(id) ?? 1,
    });
  }

  /**
   * Adds a machine with a copy of this node's current disk. Starting it creates a duplicate node, at an address that no peer
   * dials. Returns the machine's number: 1000 + id for the node's first copy, 2000 + id for its second, and so on.
   */
  copy(id: NodeId): NodeId {
    let machine = 1000 + id;
    while (this.#machines.has(machine)) machine += 1000;
    this.invariants.join(machine, id);
    this.#install(machine, id);
    this.disk(machine).copyFrom(this.disk(id));
    return machine;
  }

  /**
   * Treats this node as lost and gives it an empty disk. Its old disk moves to a new machine, whose number is returned. Starting
   * that machine simulates the lost node coming back.
   */
  replace(id: NodeId): NodeId {
    this.kill(id);
    const first = this.copy(id);
    this.disk(id).wipe();
    return first;
  }

  /** Empties the disk of a stopped machine. The invariants learn of it at once, instead of at the next start. */
  wipe(id: NodeId): void {
    const { disk, audit, tampered } = this.#machine(id);
    this.invariants.identityLost(id);
    disk.wipe();
    audit.startAnew();
    tampered.clear();
  }

  /** Adds a machine with an empty disk, without starting it. Its node knows the initial voters. */
  join(id: NodeId): void {
    this.invariants.join(id, id, true);
    this.#install(id, id);
    this.nodes.push(id);
  }

  /** Rescues the log of this stopped machine, as an operator would (R42). Returns whether the rescue finished within `ms`. */
  rescue(id: NodeId, ms = 10_000): boolean {
    const { disk, audit, wasTampered } = this.#machine(id);
    const process = new SimulatedProcess(this.clock);
    const random = this.random.fork(`rescue at ${this.clock.now()}`);
    if (wasTampered || !this.hasWholeTable(id)) this.compaction.excuseLosses();
    const input = {
      disk: diskSeenBy(process, disk.restart()),
      random,
      segmentBytes: this.#options.segmentBytes ?? 1024 * 1024,
      streamSizes: { ...realStreamSizes, ...this.#options.streamSizes },
    };
    let isDone = false;
    run(openSurvivor(input), (survivor) => {
      if ('reason' in survivor) throw new Error(survivor.reason);
      run(survivor.rescue({ nextId: survivor.nextId, wallTime: Math.floor(this.clock.now()), random }), (failure) => {
        isDone = failure === null;
      });
    });
    this.runUntil(() => isDone, ms);
    process.kill();
    disk.crash(isDone ? 'kill' : 'power');
    audit.look();
    return isDone;
  }

  /** Whether the node's log reaches every `asOf` in it, so that it has the deletions of all that it lacks (R135). */
  hasWholeTable(id: NodeId): boolean {
    return this.invariants.durableEnd(id) >= this.compaction.asOfAt(id);
  }
  get streamLimits(): StreamLimits {
    return { ...streamLimits, ...this.#options.streamLimits };
  }
  get segmentBytes(): number {
    return this.#options.segmentBytes ?? 1024 * 1024;
  }

  /** Audits the node's platter again, for example after a power cut. */
  look(id: NodeId): void {
    this.#machine(id).audit.look();
  }
  /** Makes this node's log the committed history from now on, as after a rescue. */
  remember(id: NodeId): void {
    const { facade } = this.node(id);
    const lowest = Math.max(facade.idsAfter(0).first, facade.cluster().firstId); // The bucket may be down.
    const { gaps } = this.invariants;
    const isLost = (message: ShownMessage): boolean =>
      gaps.some(({ firstId, nextId }) => message.id >= firstId && message.id < nextId);
    this.#history = this.#history.filter((message) => message.id < lowest && !isLost(message));
    const left = this.messages(id, lowest);
    const lastId = left.at(-1)?.id ?? 0;
    // More messages may have been committed while we were reading.
    this.#history = [...left, ...this.#history.filter((message) => message.id > lastId)];
  }

  #audit(id: NodeId, log: CrashDisk, identity: CrashDisk): PlatterAudit {
    return new PlatterAudit(log, identity, {
      wrote: (batch) => this.invariants.wrote(id, batch),
      began: (index) => this.invariants.logStartsAfter(id, index),
      lost: () => this.invariants.logLost(id),
    });
  }

  #replaced(id: NodeId, disk: CrashDisk, name: string): void {
    if (/^segment-\d{10}$/.test(name)) this.compaction.exchanged(id, name, disk.content(name));
  }
  #appended(id: NodeId, batch: Batch): void {
    this.invariants.appended(batch);
    if (batch.type === 'compacted') this.compaction.received(id, batch);
    else this.twin.appended(batch);
  }

  #sent(from: NodeId, to: NodeId, frame: Buffer): void {
    const speech = bindingFrameIn(frame);
    if (!speech) return;
    const { what, epoch, match } = speech;
    if (match !== undefined) this.invariants.acknowledged(from, match);
    this.invariants.spoke(from, what, epoch, () => this.#machine(from).audit.promised);
    this.#options.watch?.spoke?.(from, to, what, epoch);
  }

  // ------------------------------------------------------------------------------------------------ node lifecycle

  start(...ids: readonly NodeId[]): void {
    for (const id of ids.length > 0 ? ids : this.voters) this.#boot(id);
  }

  #boot(id: NodeId): void {
    const machine = this.#machine(id);
    const { priorities, segmentBytes, tailBytes, keyMemory, streamSizes, archive, watch } = this.#options;
    const memory = this.#options.memory || this.inMemory.has(id);
    const process = new SimulatedProcess(this.clock, { rate: this.#options.clockRates?.get(id) ?? 1 });
    const random = this.random.fork(`node ${id} at ${this.clock.now()}`);
    this.#auditStart(id, machine);
    const real = diskSeenBy(process, machine.disk.restart());
    const { nodeId } = machine;
    const peers = this.#options.membership?.get(id) ?? [...new Set([...this.voters, nodeId])];
    const node = createNode({
      nodeId,
      voters: peers,
      priority: priorities?.get(id) ?? 0,
      timing: this.#options.timings?.get(id) ?? this.#options.timing ?? defaultTiming,
      segmentBytes: segmentBytes ?? 1024 * 1024,
      // As in production, the log of a node without peers starts small.
      firstSegmentBytes: peers.length === 1 ? (segmentBytes ?? 1024 * 1024) / 64 : undefined,
      tailBytes: tailBytes ?? 256 * 1024,
      ...(keyMemory && { keyMemory }),
      streamSizes: {
        ...realStreamSizes,
        recentBytes: 1024, // Most reads of streams go to the disk.
        keyEntryBytes: Math.min(realStreamSizes.keyEntryBytes, (segmentBytes ?? Infinity) / 2),
        ...streamSizes,
      },
      streamLimits: this.streamLimits,
      archiveSizes: { ...smallArchiveSizes, ...archive?.sizes },
      foundingFormat: this.#options.format ?? newestFormat,
      memory,
      autoVote: this.#options.autoVote ?? false,
      compacts: !this.#options.withoutCompaction?.includes(id),
      past: this.#options.past?.(id) ?? null,
      // A node that joined later is not listed in its own PEERS.
      about: { release: 'simulated', address: this.voters.includes(nodeId) ? addressOf(nodeId) : peerPort },
      onEvent: (target, event) => {
        const time = (this.clock.now() * 1000) | 0;
        this.trace = (Math.imul(this.trace ^ time ^ sumOf(target), 0x01000193) + sumOf(event.type) + id) | 0;
        if (target === 'ingress' && event.type === 'commit.advanced' && process.alive)
          this.#committed(id, (event as unknown as CommitAdvanced).batches);
        if (target === 'writer' && event.type === 'log.write' && process.alive)
          this.#appended(id, (event as unknown as { readonly batch: Batch }).batch);
        watch?.event?.(id, target, event);
      },
      failed: (reason) => {
        if (!process.alive) return; // Ignore errors from a process that was already killed.
        this.failures.push({ node: id, reason });
        this.#end(id, 'failure', false);
      },
      ports: {
        clock: process.clock,
        wallClock: { now: () => wallOrigin + this.clock.now() * machine.wallRate + machine.wallSkewMs },
        random,
        failpoints: {
          reach: (name) => {
            if (machine.process !== process || !machine.doomed.has(name)) return;
            const left = (machine.doomed.get(name) ?? 1) - 1;
            if (left > 0) machine.doomed.set(name, left);
            else {
              machine.doomed.delete(name);
              this.reached.set(name, (this.reached.get(name) ?? 0) + 1);
              this.#end(id, 'failpoint', true);
            }
          },
        },
        // Disk callbacks go through the process, so they are held back while it is paused.
        disk: memory ? logInMemory(real, diskSeenBy(process, this.#memory(id, machine))) : real,
        links: this.network.linksFor(nodeId, process, id, peers),
        archive: archive && !this.withoutArchive.has(id) ? this.bucket.seenBy(process) : undefined,
        leaseHolders: this.#options.leaseHolders?.(),
        log: {
          write: (level, event, message, fields = {}) => {
            if (!process.alive) return;
            const line = { at: this.clock.now(), node: id, level, event, message, fields };
            this.lines.push(line);
            watch?.line?.(line);
            if (event === 'log_recovered' && machine.audit.hasRot) this.startsOverRot++;
            if (typeof fields.last_index === 'number' && /^log_(recovered|damaged)$/.test(event))
              this.#recovered(id, fields.last_index);
            if (event !== 'leader_elected' || fields.leader !== id) return;
            const epoch = fields.epoch as Epoch;
            this.leaderships.push({ at: this.clock.now(), id, epoch });
            this.invariants.established(id, epoch);
          },
        },
      },
    });
    machine.process = process;
    machine.node = node;
    node.start();
    watch?.began?.(id);
  }

  /** The audit cannot tell how much a node sets aside because of rot. */
  #recovered(id: NodeId, lastIndex: number): void {
    if (!this.#machine(id).wasTampered) this.invariants.recovered(id, lastIndex);
  }

  /**
   * Tampering shows when the node starts, so the audit then reads the platter again. It does so at every start while a segment is
   * rotten, because the summary that hid the rot last time may be gone now.
   */
  #auditStart(id: NodeId, machine: Machine): void {
    const { audit, tampered } = machine;
    if (tampered.size > 0 || audit.hasRot) {
      if (tampered.has('foreign')) this.invariants.becameStranger(id);
      else if (tampered.has('all') && this.invariants.highestEpochSent(id) > 0) this.invariants.identityLost(id);
      else this.invariants.logLost(id);
      audit.startAnew();
      tampered.clear();
    }
    audit.look();
    this.invariants.began(id);
  }

  /** A disk for a log that is kept in memory. Its contents are lost when the process ends. */
  #memory(id: NodeId, machine: Machine): Disk {
    const instantly = [0, 0] as const;
    const times = { readMs: instantly, writeMs: instantly, createMs: instantly };
    const onDurable = (): void => audit.look();
    const onReplaced = (name: string): void => this.#replaced(id, disk, name);
    const disk: CrashDisk = new CrashDisk({ clock: this.clock, random: () => 0, ...times, onDurable, onReplaced });
    const audit = this.#audit(id, disk, machine.disk);
    this.invariants.logLost(id);
    machine.audit = audit;
    return disk.disk;
  }

  /** kill -9: the page cache survives, peers see a reset. */
  kill(id: NodeId): void {
    this.#end(id, 'kill', false);
  }
  /** Cuts the power of one machine. Unsynced sectors may be lost, and by default peers see no reset. */
  crash(id: NodeId, { silent = true } = {}): void {
    this.#end(id, 'power', silent);
  }
  #end(id: NodeId, how: Ending, silent: boolean): void {
    const machine = this.#machine(id);
    if (!machine.node) return;
    machine.process.kill();
    machine.disk.crash(how === 'power' || how === 'failpoint' ? 'power' : 'kill');
    this.network.crash(id, { silent, isOrderly: how === 'stop' });
    machine.node = null;
    this.#options.watch?.ended?.(id, how);
  }
  /** SIGTERM: the node shuts down gracefully, and its process ends once the node reports that it has stopped. */
  stop(id: NodeId): void {
    const machine = this.#machine(id);
    const { process, node } = machine;
    machine.stopping = node;
    process.deliver(() => {
      const stopped = (): void => {
        if (this.#machine(id).node === node) this.#end(id, 'stop', false);
      };
      if (node?.root.getSnapshot().status === 'active') node.root.send({ type: 'node.stop', stopped });
    });
  }
  /** Cuts the power the next time, or the n-th time from now, that the node reaches this failpoint. */
  crashAtFailpoint(id: NodeId, at: FailpointName, passage = 1): void {
    this.#machine(id).doomed.set(at, passage);
  }
  clearFailpoints(): void {
    for (const { doomed } of this.#machines.values()) doomed.clear();
  }
  pause(id: NodeId): void {
    this.network.pause(id);
  }
  resume(id: NodeId): void {
    this.network.resume(id);
  }
  /** What a right wall clock shows. */
  get trueTime(): number {
    return wallOrigin + this.clock.now();
  }
  wallSkewOf(id: NodeId): number {
    return this.#machine(id).wallSkewMs;
  }
  /** Makes one machine's wall clock jump. */
  jumpWall(id: NodeId, ms: number): void {
    this.#machine(id).wallSkewMs += ms;
  }
  /** Ends the drift of all wall clocks, and takes back what they have drifted. A clock that has jumped stays wrong. */
  endWallDrift(): void {
    for (const machine of this.#machines.values()) machine.wallRate = 1;
  }
  /** Whether the node was asked to stop and is still running. */
  isStopping(id: NodeId): boolean {
    const { node, stopping } = this.#machine(id);
    return node !== null && stopping === node;
  }
  isPaused(id: NodeId): boolean {
    return this.#machine(id).process.paused;
  }
  /** Whether the node accepts requests: it has recovered its log and is not shutting down. */
  serves(id: NodeId): boolean {
    return this.#machine(id).node?.root.system.get('ingress') !== undefined;
  }
  /** The contents of each identity slot on the node's platter. */
  slots(id: NodeId): PlatterAudit['slots'] {
    return this.#machine(id).audit.slots;
  }
  slotsAgree(id: NodeId): boolean {
    return this.#machine(id).audit.slotsAgree;
  }
  processOf(id: NodeId): SimulatedProcess {
    return this.#machine(id).process;
  }
  disk(id: NodeId): CrashDisk {
    return this.#machine(id).disk;
  }
  isUp(id: NodeId): boolean {
    return this.#machine(id).node !== null;
  }
  node(id: NodeId): Node {
    const { node } = this.#machine(id);
    if (!node) throw new Error(`node ${id} is not running`);
    return node;
  }
  #machine(id: NodeId): Machine {
    const machine = this.#machines.get(id);
    if (!machine) throw new Error(`no machine ${id}`);
    return machine;
  }

  // ---------------------------------------------------------------------------------------------------------- time

  run(ms: number): void {
    this.clock.runUntil(this.clock.now() + ms);
  }
  /** Runs until the condition holds, for at most `ms`. Returns whether it holds. */
  runUntil(holds: () => boolean, ms = 10_000): boolean {
    const end = this.clock.now() + ms;
    while (!holds()) {
      if (this.clock.now() >= end || !this.clock.runNext()) return holds();
    }
    return true;
  }

  // ------------------------------------------------------------------------------------------------------- clients

  /** Sends an event to a node from outside. A paused node receives it when it resumes. */
  ask<Name extends keyof Mailboxes>(id: NodeId, name: Name, event: Mailboxes[Name]): void {
    const { root } = this.node(id);
    this.#machine(id).process.deliver(() => tell({ self: root, system: root.system }, name, event));
  }
  append(
    id: NodeId,
    text: string | readonly string[],
    done?: (o: Appended | RequestError) => void,
    more?: Partial<AppendRequest>,
  ): void {
    const contents = (typeof text === 'string' ? [text] : text).map((one) => Buffer.from(one));
    const request = { contents, timeoutMs: 10_000, ...more };
    this.ask(id, 'ingress', { type: 'write.requested', request, settle: done ?? (() => undefined) });
  }
  readPoint(id: NodeId, request: Partial<ReadRequest>, done: (o: ReadPoint | RequestError) => void): void {
    this.ask(id, 'sessions', { type: 'read.requested', request: { timeoutMs: 10_000, ...request }, settle: done });
  }
  /** Reads as the facade does, from the node's disk or from the archive. */
  readHistory(id: NodeId, read: HistoryRead): void {
    const { root } = this.node(id);
    const look = new StateReader(root.system, { nodeId: id, voters: this.voters, ports: { clock: this.clock } });
    this.#machine(id).process.deliver(() => readHistory({ self: root, system: root.system }, look, read));
  }

  /**
   * The node that considers itself leader and has committed its barrier. If there are several, the one with the highest epoch.
   */
  get leader(): NodeId | null {
    let best: { id: NodeId; epoch: number } | null = null;
    for (const [id, { node, nodeId }] of this.#machines) {
      const snapshot = id === nodeId ? node?.root.system.get('election')?.getSnapshot() : undefined;
      if (!snapshot?.matches({ inOffice: 'leading' })) continue;
      const epoch: number = snapshot.context.ballot.promised;
      if (!best || epoch > best.epoch) best = { id, epoch };
    }
    return best?.id ?? null;
  }
  /** If the wanted node must rest first (R100), that time comes on top of `ms`. */
  settleLeader(wanted?: NodeId, ms = 15_000): NodeId | null {
    const leads = (): boolean => this.leader !== null && (wanted === undefined || this.leader === wanted);
    if (!this.runUntil(leads, ms) && wanted !== undefined && this.isUp(wanted)) {
      const rests = (): boolean => this.isUp(wanted) && this.node(wanted).facade.status().fitness.state !== 'fit';
      const hadToRest = rests();
      for (let restedMs = 0; restedMs < maxCooldownMs && rests() && !leads(); restedMs += 1000) this.run(1000);
      if (hadToRest) this.runUntil(leads, ms);
    }
    return this.leader;
  }

  #committed(id: NodeId, batches: readonly Batch[]): void {
    this.invariants.committed(id, batches);
    this.compaction.committed();
    for (const batch of batches)
      if (batch.nextId > (this.#history.at(-1)?.id ?? 0) + 1) this.#history.push(...messagesIn(batch));
  }

  /** A node's committed messages as its clients would read them, preceded by the messages that were trimmed. */
  messages(id: NodeId, lowest = this.node(id).facade.idsAfter(0).first): readonly ShownMessage[] {
    const { facade } = this.node(id);
    const before = lowest - 1;
    const found = this.#history.filter((message) => message.id <= before);
    const upTo = facade.status().lastId;
    for (let after = before; after < upTo;) {
      let batches: readonly Batch[] | null = null;
      const reply = (read: readonly Batch[] | RequestError): void => {
        batches = 'kind' in read ? [] : read;
      };
      this.readHistory(id, { type: 'messages.read', afterId: after, maxBytes: 1024 * 1024, reply });
      this.runUntil(() => batches !== null || !this.isUp(id), 5000);
      const read = (batches ?? []) as readonly Batch[];
      if (read.length === 0 || !this.isUp(id)) break;
      for (const batch of read) {
        for (const message of messagesIn(batch)) if (message.id > after) found.push(message);
        after = Math.max(after, batch.nextId - 1);
      }
    }
    return found;
  }

  /** The last log lines of all nodes, for diagnosing a failed test. */
  story(last = 60): string {
    return this.lines
      .slice(-last)
      .map(({ at, node, event, message }) => `${at.toFixed(1).padStart(9)} ${node} ${event}: ${message}`)
      .join('\n');
  }
}
