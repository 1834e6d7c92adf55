/**
 * The root actor of a node. It starts all other actors and gives the HTTP layer a facade to call. Start reading here.
 *
 *   recovering --store.recovered--> serving --node.stop--> leaving --done or timeout--> closing --> stopped
 *
 * While leaving, the node transfers its leadership, waits for pending writes, and archives the last of them. The actor tree is:
 *
 *   node            statechart  node.ts                      startup and shutdown
 *   |- store        statechart  store/store.ts               log recovery, and whether the disk has space
 *   |  `- writer    service     store/writer.ts              writes batches and promises to disk, with group commit
 *   |- clock        service     clock.ts                     the Lamport clock
 *   |- formation    statechart  membership/formation.ts      bootstraps the cluster and checks handshakes
 *   |- doubles      service     peers/duplicateNodes.ts      handles two processes that run as the same node
 *   |- election     statechart  election/election.ts         leader election, fitness and the agreed time
 *   |- replicator   statechart  replication/replicator.ts    the pipeline's current role
 *   |- pipeline     service     replication/pipeline.ts      log replication: batches, acknowledgements, the commit index
 *   |- gateway      statechart  ingress/gateway.ts           admission control: whether writes are accepted
 *   |- ingress      service     ingress/ingress.ts           client writes
 *   |- sessions     service     reads/reads.ts               client reads
 *   |- council      service     membership/adminRequests.ts  admin requests, such as membership changes
 *   |- autoVote     statechart  membership/autoVote.ts       asks for this node's vote, with AUTO_VOTE=1
 *   |- directory    service     peers/directory.ts           the addresses of other nodes
 *   |- archive      service     archive/archive.ts           uploads to an object store and reads from it, with ARCHIVE_URL
 *   |- metrics      service     observer/metrics.ts          counters and latencies
 *   |- observer     service     observer/observer.ts         live views of the nodes, for the dashboard
 *   |- link:<peer>  statechart  peers/link.ts                the lifecycle of the connection to one peer
 *   `- wire:<peer>  service     peers/wire.ts                encodes and decodes that connection's frames
 *
 * A statechart is an XState machine, used where states decide which events make sense. A service is a plain class that runs as
 * an actor (system.ts), which makes an event far cheaper. A client write passes only through services.
 *
 * - Only the store and the read-only observer exist before the log is recovered, so no actor has to handle half-loaded state.
 * - An exception in any actor is fatal (R-D2). `failed` is called once and must end the process, because XState leaves the
 *   other actors running.
 */
import { type ActorRefFrom, assign, createActor, enqueueActions, setup, stopChild } from 'xstate-pinned';
import { streamLimits, streamSizes } from '../database/schema/limits.ts';
import { archiveSizes } from '../protocol/archive/sizes.ts';
import type { KeyMemory } from '../protocol/dedup/keyTable.ts';
import { defaultTiming } from '../protocol/election/timing.ts';
import type { NodeId } from '../protocol/epoch.ts';
import { hasJoined } from '../protocol/formats/identityRecord.ts';
import { newestFormat } from '../protocol/formats/logFormats.ts';
import { archive } from './archive/archive.ts';
import { clock } from './clock.ts';
import { election } from './election/election.ts';
import type { NodeFacade } from './facade.ts';
import { gateway } from './ingress/gateway.ts';
import { ingress } from './ingress/ingress.ts';
import { adminRequests } from './membership/adminRequests.ts';
import { autoVote } from './membership/autoVote.ts';
import { formation } from './membership/formation.ts';
import { makeFacade } from './nodeFacade.ts';
import {
  autoVoteInput,
  directoryInput,
  duplicateNodesInput,
  electionInput,
  formationInput,
  ingressInput,
  logOf,
  metricsInput,
  type NodeContext,
  type NodeOptions,
  pipelineInput,
  recoveredOf,
  type Settings,
  sessionsInput,
} from './nodeInputs.ts';
import { metrics } from './observer/metrics.ts';
import { observer } from './observer/observer.ts';
import { makeRecord } from './observer/record.ts';
import { StateReader } from './observer/stateReader.ts';
import { addressAt, directory } from './peers/directory.ts';
import { duplicateNodes } from './peers/duplicateNodes.ts';
import { handlersFor, link } from './peers/link.ts';
import { wire } from './peers/wire.ts';
import type { Connection } from './ports.ts';
import { sessions } from './reads/reads.ts';
import { pipeline } from './replication/pipeline.ts';
import { replicator } from './replication/replicator.ts';
import { AgreedClock } from './runtime/agreedClock.ts';
import type { ConnectionKey, NodeEvent, Recovered } from './runtime/events.ts';
import { describeFailure, NodeFailure } from './runtime/nodeFailure.ts';
import { deliverInOrder, tell, tellLink } from './runtime/system.ts';
import { TimedDisk } from './runtime/timedDisk.ts';
import { store } from './store/store.ts';

export interface Node {
  readonly facade: NodeFacade;
  start(): void;
  /** Transfers leadership, lets pending writes finish, and shuts down. Resolves when the store is closed. */
  stop(): Promise<void>;
  /** The time on which the nodes agree (R101). */
  readonly agreedClock: AgreedClock;
  /** The root actor, for tests and inspection. */
  readonly root: ActorRefFrom<typeof nodeMachine>;
}

interface FoundPeers {
  readonly peers: readonly NodeId[];
  readonly callsFirst?: boolean;
}

/** The event that XState sends when a child actor fails. */
type ChildFailed = { readonly type: `xstate.error.actor.${string}`; readonly actorId: string; readonly error: unknown };

/**
 * The default key table takes at most 256 MiB. It remembers each key for ten minutes, plus one minute for a retry in transit.
 * That allows a sustained 14,000 key digests per second, and a burst of 1.3 million more.
 */
export const keyMemory: KeyMemory = { volumes: 16, marks: 720_000, lastMs: 660_000 };

const handshakeTimeoutMs = 2000;
const silentMs = 5000;
/** How long a stopping node waits for a successor and for pending writes, and then how long it waits for its disk. */
const leavingMs = 3000;
const closingMs = 3000;
/** How long it waits for its last upload. The disks have those messages, so the next leader uploads them otherwise. */
const archivingMs = 2000;

export const nodeMachine = setup({
  types: { input: {} as Settings, context: {} as NodeContext, events: {} as NodeEvent | ChildFailed },
  actors: {
    archive,
    autoVote,
    clock,
    council: adminRequests,
    directory,
    doubles: duplicateNodes,
    election,
    formation,
    gateway,
    ingress,
    link,
    metrics,
    observer,
    pipeline,
    replicator,
    sessions,
    store,
    wire,
  },
  delays: { leaving: leavingMs, archiving: archivingMs, closing: closingMs },
  guards: { hasNoArchive: ({ context }) => !context.ports.archive },
  actions: {
    noteStopped: assign((_, stopped: () => void) => ({ stopped })),
    noteRecovered: assign((_, recovered: Recovered) => ({ recovered })),
    logServing: ({ context }) => {
      const { nodeId, ports, recovered } = context;
      const known = logOf(context).configurations.newest.ids;
      const voters = known.length > 0 ? known : context.voters;
      ports.log.write('info', 'node_started', `node ${nodeId} has started`, {
        voters,
        boot: recovered?.identity.boot ?? 0,
      });
    },
    listen: ({ context, self, system }) => {
      const scope = { self, system };
      context.ports.links.listen((connection) => {
        const key = ++context.keys.last;
        tell(scope, 'node', { type: 'peer.called', key, connection });
        return handlersFor(scope, connection.peer, key);
      });
    },
    leave: ({ self, system }) => {
      tell({ self, system }, 'ingress', { type: 'node.stopping' });
      tell({ self, system }, 'archive', { type: 'node.stopping' });
      tell({ self, system }, 'election', { type: 'node.leave' });
    },
    finishArchive: ({ self, system }) =>
      tell({ self, system }, 'archive', {
        type: 'archive.finish',
        finished: () => tell({ self, system }, 'node', { type: 'archive.finished' }),
      }),
    stopArchive: stopChild('archive'),
    closeStore: ({ self, system }) =>
      tell({ self, system }, 'store', {
        type: 'store.close',
        closed: () => tell({ self, system }, 'node', { type: 'store.closed' }),
      }),
    tellStopped: ({ context }) => context.stopped?.(),
    fail: (_, reason: string) => {
      throw new NodeFailure(reason);
    },
    passCall: ({ self, system }, { key, connection }: { key: ConnectionKey; connection: Connection }) =>
      tellLink({ self, system }, connection.peer, { type: 'dial.accepted', key, connection }),
    spawnOptional: enqueueActions(({ context, enqueue }) => {
      const { archive: store, clock, log } = context.ports;
      const input = store && { store, clock, log, sizes: context.archiveSizes };
      if (input) enqueue.spawnChild('archive', { id: 'archive', systemId: 'archive', input });
      if (context.autoVote)
        enqueue.spawnChild('autoVote', { id: 'autoVote', systemId: 'autoVote', input: autoVoteInput(context) });
    }),
    /** Spawns a link and a wire for each new peer. They outlive the `working` state, so that the last frames still get sent. */
    spawnLinks: enqueueActions(({ context, enqueue }, { peers, callsFirst = false }: FoundPeers) => {
      const { nodeId, ports, keys, addresses } = context;
      for (const peer of peers) {
        if (peer === nodeId || context.linked.has(peer)) continue;
        context.linked.add(peer);
        enqueue.spawnChild('wire', {
          id: `wire:${peer}`,
          systemId: `wire:${peer}`,
          input: { peer, clock: ports.clock, log: ports.log, silentMs },
        });
        enqueue.spawnChild('link', {
          id: `link:${peer}`,
          systemId: `link:${peer}`,
          input: {
            self: nodeId,
            peer,
            callsFirst,
            links: ports.links,
            addressOf: (id: NodeId, failures: number) => addressAt(addresses, id, failures),
            random: ports.random,
            log: ports.log,
            nextKey: () => ++keys.last,
            handshakeTimeoutMs,
          },
        });
      }
    }),
  },
}).createMachine({
  id: 'node',
  context: ({ input }) => ({
    ...input,
    recovered: null,
    keys: { last: 0 },
    linked: new Set(),
    addresses: new Map(),
    stopped: null,
  }),
  invoke: [
    {
      id: 'store',
      systemId: 'store',
      src: 'store',
      input: ({ context }) => ({
        ...context.ports,
        nodeId: context.nodeId,
        voters: context.voters,
        segmentBytes: context.segmentBytes,
        firstSegmentBytes: context.firstSegmentBytes,
        restsDisk: context.restsDisk,
        tailBytes: context.tailBytes,
        streamSizes: context.streamSizes,
        keyMemory: context.keyMemory,
        memory: context.memory,
        compacts: context.compacts,
      }),
    },
    {
      id: 'observer',
      systemId: 'observer',
      src: 'observer',
      input: ({ context: { nodeId, voters, ports, agreedClock, record, past } }) => ({
        nodeId,
        voters,
        ports: { clock: ports.clock, wallClock: agreedClock },
        record,
        past,
      }),
    },
  ],
  initial: 'recovering',
  on: {
    'store.failed': { actions: { type: 'fail', params: ({ event }) => event.reason } },
    'founding.refused': { actions: { type: 'fail', params: ({ event }) => event.reason } },
    'xstate.error.actor.*': {
      actions: { type: 'fail', params: ({ event }) => `${event.actorId}: ${describeFailure(event.error)}` },
    },
  },
  states: {
    recovering: {
      on: {
        'store.recovered': {
          target: 'working',
          actions: { type: 'noteRecovered', params: ({ event }) => event.recovered },
        },
        'node.stop': { target: 'closing', actions: { type: 'noteStopped', params: ({ event }) => event.stopped } },
      },
    },
    working: {
      entry: [
        {
          type: 'spawnLinks',
          params: ({ context }) => ({
            peers: [...context.voters, ...logOf(context).configurations.newest.ids],
            callsFirst: hasJoined(recoveredOf(context).identity),
          }),
        },
        'spawnOptional',
        'listen',
        'logServing',
      ],
      exit: 'stopArchive',
      on: {
        'peer.called': {
          actions: [
            { type: 'spawnLinks', params: ({ event }) => ({ peers: [event.connection.peer] }) },
            { type: 'passCall', params: ({ event }) => event },
          ],
        },
        'peers.found': {
          actions: { type: 'spawnLinks', params: ({ event }) => ({ peers: event.peers, callsFirst: true }) },
        },
      },
      invoke: [
        { id: 'metrics', systemId: 'metrics', src: 'metrics', input: ({ context }) => metricsInput(context) },
        {
          id: 'clock',
          systemId: 'clock',
          src: 'clock',
          input: ({ context }) => ({ lamport: logOf(context).lastLamport, trace: context.record.trace }),
        },
        { id: 'gateway', systemId: 'gateway', src: 'gateway' },
        { id: 'ingress', systemId: 'ingress', src: 'ingress', input: ({ context }) => ingressInput(context) },
        {
          id: 'council',
          systemId: 'council',
          src: 'council',
          input: ({ context }) => ({
            self: context.nodeId,
            boot: recoveredOf(context).identity.boot,
            clock: context.ports.clock,
          }),
        },
        { id: 'sessions', systemId: 'sessions', src: 'sessions', input: ({ context }) => sessionsInput(context) },
        { id: 'pipeline', systemId: 'pipeline', src: 'pipeline', input: ({ context }) => pipelineInput(context) },
        { id: 'replicator', systemId: 'replicator', src: 'replicator' },
        { id: 'election', systemId: 'election', src: 'election', input: ({ context }) => electionInput(context) },
        { id: 'directory', systemId: 'directory', src: 'directory', input: ({ context }) => directoryInput(context) },
        { id: 'doubles', systemId: 'doubles', src: 'doubles', input: ({ context }) => duplicateNodesInput(context) },
        { id: 'formation', systemId: 'formation', src: 'formation', input: ({ context }) => formationInput(context) },
      ],
      initial: 'serving',
      states: {
        serving: {
          on: {
            'node.stop': { target: 'leaving', actions: { type: 'noteStopped', params: ({ event }) => event.stopped } },
          },
        },
        leaving: {
          entry: 'leave',
          after: { leaving: 'archiving' },
          initial: 'busy',
          states: {
            busy: { on: { 'office.left': 'settling', 'writes.settled': 'handingOver' } },
            settling: { on: { 'writes.settled': '#node.working.archiving' } },
            handingOver: { on: { 'office.left': '#node.working.archiving' } },
          },
        },
        archiving: {
          entry: 'finishArchive',
          always: { guard: 'hasNoArchive', target: '#node.closing' },
          on: { 'archive.finished': '#node.closing' },
          after: { archiving: '#node.closing' },
        },
      },
    },
    closing: {
      entry: 'closeStore',
      on: { 'store.closed': 'stopped' },
      after: { closing: 'stopped' },
    },
    stopped: { entry: 'tellStopped' },
  },
});

export function createNode(options: NodeOptions): Node {
  const agreedClock = new AgreedClock(options.ports.clock, options.ports.wallClock);
  const timedDisk = new TimedDisk(options.ports.disk, options.ports.clock);
  const record = makeRecord(
    options.nodeId,
    { ...options.ports, wallClock: agreedClock },
    () => look.standing,
    options.showsActors,
  );
  const settings: Settings = {
    priority: 0,
    timing: defaultTiming,
    segmentBytes: 32 * 1024 * 1024,
    firstSegmentBytes: undefined,
    restsDisk: false,
    tailBytes: 8 * 1024 * 1024,
    keyMemory,
    streamSizes,
    streamLimits,
    archiveSizes,
    memory: false,
    compacts: true,
    autoVote: false,
    past: null,
    about: { release: '', address: '' },
    foundingFormat: newestFormat,
    objectionToFounding: null,
    ...options,
    voters: [...options.voters].sort((a, b) => a - b),
    ports: { ...options.ports, disk: timedDisk.port, log: record.log },
    record,
    agreedClock,
    diskTimes: timedDisk,
  };
  const root = createActor(nodeMachine, {
    id: 'node',
    systemId: 'node',
    clock: settings.ports.clock,
    logger: () => undefined,
    input: settings,
  });
  deliverInOrder(root, options.onEvent, record.counts);
  const look = new StateReader(root.system, settings);
  root.subscribe({
    error: (error) => {
      const reason = describeFailure(error);
      settings.ports.log.write('error', 'node_failed', reason);
      if (options.failed) options.failed(reason);
      else throw error;
    },
  });
  return {
    root,
    agreedClock,
    facade: makeFacade({ self: root, system: root.system }, nodeMachine, look),
    start: () => {
      root.start();
    },
    stop: () =>
      new Promise((stopped) => {
        if (root.getSnapshot().status !== 'active') stopped();
        else root.send({ type: 'node.stop', stopped });
      }),
  };
}
