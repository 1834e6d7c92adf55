/**
 * Formation: bootstraps the cluster (R25), and decides during each handshake whether the peer belongs to it.
 *
 *   virgin --roster drawn or received--> binding --roster persisted--> bound
 *
 * Nodes with empty disks form a cluster once the lowest id has heard from all of them. That node generates the cluster id and
 * the roster, which lists the founders and their disks. Any node that has the roster passes it on to nodes that missed it. A
 * node with an empty data directory that meets an existing cluster joins as a learner. It does not vote until the configuration
 * in the log names its disk (R31), even if its id is already a voter with another disk.
 *
 * This is an actor of its own because it elects nothing, and because its one decision spans all links.
 *
 * - The lowest id persists the cluster id and roster before it proposes them. The first proposal that a node accepts binds it
 *   permanently.
 * - Every member of the same cluster is accepted, voter or not; quorums are counted elsewhere (R27). But its release must know the
 *   floor format, and the format that the cluster has agreed on (R39).
 * - A node that has lost its in-memory log says so in every HELLO until it may vote again AND knows a leader. Meeting all the
 *   other nodes that lost their logs is not enough. If a node met them first and then lost its connections, the others would
 *   never learn of its loss, and no majority could vote. The claim is safe, because without a leader its log is still empty.
 *
 * The roster is stored together with the newest log format that all founders know. So any majority of them can agree on that format,
 * even after a restart (R40).
 */

import { assign, enqueueActions, setup } from 'xstate-pinned';
import type { NodeId } from '../../protocol/epoch.ts';
import { type About, type Hello, maxFrameBytes, protocolVersion } from '../../protocol/formats/frames.ts';
import { drawId, type Identity, sameMembers } from '../../protocol/formats/identityRecord.ts';
import { floorFormat, floorRelease, newestFormat } from '../../protocol/formats/logFormats.ts';
import type { Configuration, Founding, Roster } from '../../protocol/membership/configuration.ts';
import { isLostEverywhere } from '../../protocol/membership/lostLog.ts';
import { originalClusterId } from '../../protocol/membership/rescue.ts';
import type { Clock, LogLines, RandomSource } from '../ports.ts';
import type { ConnectionKey, FormationEvent } from '../runtime/events.ts';
import { send } from '../runtime/post.ts';
import { tell, tellLink } from '../runtime/system.ts';
import type { RefusedPeer } from '../status.ts';

export type IdentityProblem = 'TWO_PROCESSES' | 'IDENTITY_LOST' | 'NOT_A_VOTER' | 'CONFIG_MISMATCH';

export interface FormationInput {
  readonly identity: Identity;
  /** The newest configuration in this node's log (R26). */
  readonly configuration: Configuration;
  readonly about: About;
  readonly foundingFormat: number;
  readonly objectionToFounding?: string | null;
  readonly priority: number;
  readonly memoryLost: boolean;
  readonly clock: Pick<Clock, 'now'>;
  readonly random: RandomSource;
  readonly log: LogLines;
}

interface Handshake {
  readonly hello: Hello;
  readonly key: ConnectionKey;
}

export interface FormationContext extends FormationInput {
  /**
   * True until this node's log matches a leader's again, or until all voters turn out to have lost their in-memory logs (R-D3).
   */
  readonly damaged: boolean;
  readonly hasLeader: boolean;
  readonly clusterId: string | null;
  readonly roster: Roster | null;
  readonly foundersFormat: Founding['foundersFormat'];
  readonly handshakes: ReadonlyMap<NodeId, Handshake>;
  /** Peers whose last HELLO named different voters or a different cluster. */
  readonly mismatched: ReadonlySet<NodeId>;
  /** Why and when each peer's last HELLO was refused. It is only reported, and decides nothing. */
  readonly refused: ReadonlyMap<NodeId, RefusedPeer & { readonly at: number }>;
  /** Another process was already running as this node, so this one refuses all handshakes (duplicateNodes.ts). */
  readonly isSecond: boolean;
  /** The problem that was logged last, so that it is not logged repeatedly. */
  readonly told: IdentityProblem | null;
}

export function identityProblem({
  isSecond,
  roster,
  identity: { nodeId, incarnation },
  configuration,
  mismatched,
}: Pick<
  FormationContext,
  'mismatched' | 'roster' | 'identity' | 'configuration' | 'isSecond'
>): IdentityProblem | null {
  if (isSecond) return 'TWO_PROCESSES';
  if (roster !== null && configuration.ids.length > 0 && !configuration.hasVoter(nodeId, incarnation))
    return configuration.ids.includes(nodeId) ? 'IDENTITY_LOST' : 'NOT_A_VOTER';
  return mismatched.size > 0 ? 'CONFIG_MISMATCH' : null;
}

type Because = 'version' | 'mismatch' | 'incarnation';
export type Judgement =
  | { readonly kind: 'accept' }
  /** Too early to decide, because one of the two nodes does not belong to a cluster yet. */
  | { readonly kind: 'wait' }
  | { readonly kind: 'refuse'; readonly reason: string; readonly because: Because };

/** The founding members: those in the roster or, before there is a roster, those that this node was configured with. */
const membersOf = ({ roster, membership }: Pick<Identity, 'roster' | 'membership'>): readonly NodeId[] =>
  roster === null ? membership : [...roster.keys()].sort((a, b) => a - b);

/** Decides whether to accept a peer's HELLO. */
export function judge(
  mine: Pick<Identity, 'clusterId' | 'roster' | 'membership'>,
  hello: Hello,
  format = floorFormat,
): Judgement {
  const { clusterId, roster } = mine;
  const membership = membersOf(mine);
  if (hello.version !== protocolVersion)
    return refuse(
      'version',
      `it speaks protocol version ${hello.version}, but this node speaks ${protocolVersion}: run the same release on all nodes`,
    );
  if (hello.about.format < floorFormat) return refuse('version', releaseTooOld(hello.about.release));
  if (hello.about.format < format)
    return refuse(
      'version',
      `this cluster has agreed on format ${format}, which its release does not support: upgrade it`,
    );
  const isFree = clusterId === null && hello.clusterId === null;
  if (isFree && !sameMembers(hello.membership, membership))
    return refuse(
      'mismatch',
      `it is configured for voters ${hello.membership.join(', ')}, but this node for ${membership.join(', ')}; ` +
        'give all nodes the same PEERS',
    );
  if (clusterId === null || roster === null) return { kind: 'wait' };
  if (hello.clusterId !== null && hello.clusterId !== clusterId)
    return originalClusterId(hello.clusterId) === originalClusterId(clusterId)
      ? refuse('incarnation', rescueMessage(clusterId, hello.clusterId))
      : refuse('mismatch', `it belongs to cluster ${hello.clusterId}, but this node to ${clusterId}`);
  return { kind: hello.clusterId === null ? 'wait' : 'accept' };
}
const releaseTooOld = (release: string): string =>
  `it runs ${release}: restart each node with ${floorRelease} first, or stop all nodes and start this release`;
/** Explains a refusal after a rescue (R42). A node that was left behind is not a configuration mismatch. */
const rescueMessage = (ours: string, theirs: string): string =>
  ours === originalClusterId(ours)
    ? `the cluster was rescued without this node, and has a new id (${theirs}): to join it, start in an empty folder`
    : `the cluster was rescued without it, and has a new id (${ours}): it can join in an empty folder`;
const refuse = (because: Because, reason: string): Judgement => ({
  kind: 'refuse',
  because,
  reason,
});

const judgeIn = (
  { clusterId, roster, identity: { membership }, configuration }: FormationContext,
  hello: Hello,
): Judgement => judge({ clusterId, roster, membership }, hello, configuration.format);

function causeOfRefusal(because: Because, ours: string | null, { clusterId: theirs }: Hello): RefusedPeer['cause'] {
  if (because === 'version') return 'release';
  if (ours === null || theirs === null) return 'otherPeers';
  if (originalClusterId(ours) !== originalClusterId(theirs)) return 'otherCluster';
  if (ours === originalClusterId(ours)) return 'rescuedThere';
  return theirs === originalClusterId(theirs) ? 'rescuedHere' : 'rescuedTwice';
}

/** A refused peer calls again every few seconds. After this long without a call, it has been stopped. */
const refusalMs = 15_000;
/** A rescue cannot be undone, so a node that was left behind by one says so for as long as it runs. */
export const refusedLately = ({ refused, clock }: FormationContext): readonly RefusedPeer[] =>
  [...refused.values()]
    .filter(({ cause, at }) => cause === 'rescuedThere' || clock.now() - at < refusalMs)
    .map(({ id, cause }) => ({ id, cause }))
    .sort((a, b) => a.id - b.id);

const secondReason = 'another process was already running as this node';
const problemMessages: Readonly<Record<IdentityProblem, string>> = {
  TWO_PROCESSES: secondReason,
  IDENTITY_LOST:
    'the cluster knows this node with another disk, so it copies the log and does not vote. If that disk still exists, start the node with its old data folder. Otherwise make it a voter with the new disk',
  NOT_A_VOTER: 'this node copies the log and does not vote',
  CONFIG_MISMATCH:
    'another node has other voters or belongs to another cluster. Give all nodes the same PEERS, and give each its own data folder',
};

export const formation = setup({
  types: { input: {} as FormationInput, context: {} as FormationContext, events: {} as FormationEvent },
  guards: {
    hasRoster: ({ context }) => context.roster !== null,
    isSecond: ({ context }) => context.isSecond,
    /** The lowest id creates the cluster once all other voters are connected and none of them belongs to a cluster. */
    isDrawer: ({ context }) => {
      const { membership, nodeId } = context.identity;
      return (
        membership[0] === nodeId &&
        membership.length % 2 === 1 &&
        membership.every((id) => id === nodeId || context.handshakes.get(id)?.hello.clusterId === null)
      );
    },
  },
  actions: {
    sendHello: ({ context, self, system }, { peer, connection }: { peer: NodeId; connection: number }) => {
      const { identity, clusterId, roster, priority, memoryLost, about } = context;
      send({ self, system }, peer, {
        kind: 'hello',
        version: protocolVersion,
        clusterId,
        from: identity.nodeId,
        incarnation: identity.incarnation,
        boot: identity.boot,
        connection,
        membership: membersOf({ roster, membership: identity.membership }),
        priority,
        maxFrameBytes,
        memoryLost,
        about: { ...about, format: newestFormat },
      });
    },
    declineGreeting: ({ self, system }, { peer, connection }: { peer: NodeId; connection: number }) =>
      tellLink({ self, system }, peer, { type: 'hello.refused', key: connection, reason: secondReason }),
    noteSecond: assign({ isSecond: true }),
    leaveAll: ({ self, system }, peers: readonly NodeId[]) => {
      for (const peer of peers) tellLink({ self, system }, peer, { type: 'link.renew', reason: secondReason });
    },
    noteGreeting: assign(
      ({ context }, { peer, connection, frame }: { peer: NodeId; connection: ConnectionKey; frame: Hello }) => {
        const judgement = judgeIn(context, frame);
        const mismatched = new Set(context.mismatched);
        if (judgement.kind === 'refuse' && judgement.because === 'mismatch') mismatched.add(peer);
        else mismatched.delete(peer);
        const handshakes = new Map(context.handshakes);
        // A refused peer must not count towards forming a cluster.
        if (judgement.kind === 'refuse') handshakes.delete(peer);
        else handshakes.set(peer, { hello: frame, key: connection });
        const refused = new Map(context.refused);
        if (judgement.kind === 'refuse') {
          const cause = causeOfRefusal(judgement.because, context.clusterId, frame);
          refused.set(peer, { id: peer, cause, at: context.clock.now() });
        } else refused.delete(peer);
        return { mismatched, handshakes, refused };
      },
    ),
    /** A peer with different PEERS may join now that the cluster exists. A peer from another cluster will be refused again. */
    forgetMismatches: assign({ mismatched: new Set<NodeId>(), refused: new Map(), told: null }),
    forgetGreeting: assign(({ context }, peer: NodeId) => {
      const handshakes = new Map(context.handshakes);
      handshakes.delete(peer);
      return { handshakes };
    }),
    answerGreeting: (
      { context, self, system },
      {
        peer,
        connection,
        frame,
      }: {
        peer: NodeId;
        connection: ConnectionKey;
        frame: Hello;
      },
    ) => {
      const { clusterId, roster, foundersFormat } = context;
      const judgement = judgeIn(context, frame);
      if (judgement.kind === 'wait' && frame.clusterId === null && clusterId !== null && roster !== null)
        send({ self, system }, peer, { kind: 'proposal', clusterId, roster, foundersFormat });
      if (judgement.kind === 'accept')
        tellLink({ self, system }, peer, { type: 'hello.accepted', key: connection, hello: frame });
      if (judgement.kind === 'refuse')
        tellLink({ self, system }, peer, { type: 'hello.refused', key: connection, reason: judgement.reason });
    },
    draw: enqueueActions(({ context, enqueue, self, system }) => {
      const { identity, random, handshakes, foundingFormat, objectionToFounding } = context;
      if (objectionToFounding)
        return enqueue(() => tell({ self, system }, 'node', { type: 'founding.refused', reason: objectionToFounding }));
      const roster: Roster = new Map(
        identity.membership.map((id) => [id, handshakes.get(id)?.hello.incarnation ?? identity.incarnation]),
      );
      const clusterId = drawId(() => random.next());
      const foundersFormat = Math.min(foundingFormat, ...handshakes.values().map(({ hello }) => hello.about.format));
      enqueue.assign({ clusterId, roster, foundersFormat });
      enqueue(() => tell({ self, system }, 'writer', { type: 'roster.persist', clusterId, roster, foundersFormat }));
    }),
    adopt: enqueueActions(({ enqueue, self, system }, { clusterId, roster, foundersFormat }: Founding) => {
      enqueue.assign({ clusterId, roster, foundersFormat });
      enqueue(() => tell({ self, system }, 'writer', { type: 'roster.persist', clusterId, roster, foundersFormat }));
    }),
    /** Proposes the roster, then reconnects to every peer so that the new handshakes carry the cluster id. */
    proposeAndRenew: ({ context, self, system }) => {
      const { clusterId, roster, foundersFormat } = context;
      if (clusterId === null || roster === null) return;
      for (const peer of context.handshakes.keys()) {
        send({ self, system }, peer, { kind: 'proposal', clusterId, roster, foundersFormat });
        tellLink({ self, system }, peer, { type: 'link.renew', reason: 'the cluster was formed' });
      }
    },
    announceBound: ({ context, self, system }) => {
      const { clusterId, roster, foundersFormat, identity, log } = context;
      log.write('info', 'cluster_joined', `member of cluster ${clusterId}`, {
        cluster_id: clusterId,
        boot: identity.boot,
      });
      if (clusterId === null || roster === null) return;
      for (const name of ['pipeline', 'election', 'directory', 'autoVote', 'archive'] as const)
        tell({ self, system }, name, { type: 'node.bound', clusterId, roster, foundersFormat });
    },
    noteTold: assign({ told: ({ context }) => identityProblem(context) }),
    noteConfiguration: assign((_, configuration: Configuration) => ({ configuration })),
    noteCleared: assign(({ context }) => ({ damaged: false, memoryLost: context.memoryLost && !context.hasLeader })),
    noteLeader: assign(({ context }, leader: NodeId | null) => ({
      hasLeader: leader !== null,
      memoryLost: context.memoryLost && (context.damaged || leader === null),
    })),
    logTrouble: ({ context }) => {
      const code = identityProblem(context);
      if (code && code !== context.told)
        context.log.write('error', code.toLowerCase(), problemMessages[code], { code });
    },
    clearDamageIfLostEverywhere: ({ context, self, system }) => {
      const { damaged, memoryLost, identity, handshakes } = context;
      if (!damaged || !memoryLost) return;
      const hellos = [...handshakes.values()].map(({ hello }) => hello);
      if (!isLostEverywhere(identity, hellos)) return;
      context.log.write(
        'warn',
        'memory_lost_everywhere',
        'all voters kept their log in memory and restarted, so the log starts empty',
      );
      tell({ self, system }, 'writer', { type: 'damage.clear' });
    },
  },
}).createMachine({
  id: 'formation',
  context: ({ input }) => ({
    ...input,
    clusterId: input.identity.clusterId,
    roster: input.identity.roster,
    foundersFormat: input.identity.foundersFormat,
    damaged: input.identity.damaged,
    hasLeader: false,
    handshakes: new Map(),
    mismatched: new Set(),
    refused: new Map(),
    isSecond: false,
    told: null,
  }),
  initial: 'booting',
  on: {
    'hello.wanted': [
      { guard: 'isSecond', actions: { type: 'declineGreeting', params: ({ event }) => event } },
      { actions: { type: 'sendHello', params: ({ event }) => event } },
    ],
    'voice.lost': [
      { guard: 'isSecond' },
      { actions: ['noteSecond', { type: 'leaveAll', params: ({ event }) => event.peers }] },
    ],
    'damage.cleared': { actions: 'noteCleared' },
    'configuration.changed': {
      actions: [{ type: 'noteConfiguration', params: ({ event }) => event.configuration }, 'logTrouble', 'noteTold'],
    },
    'leader.changed': { actions: { type: 'noteLeader', params: ({ event }) => event.leader } },
    'peer.disconnected': { actions: { type: 'forgetGreeting', params: ({ event }) => event.peer } },
  },
  states: {
    booting: { always: [{ guard: 'hasRoster', target: 'bound' }, { target: 'virgin' }] },
    // This node belongs to no cluster yet.
    virgin: {
      always: { guard: 'isDrawer', target: 'binding', actions: 'draw' },
      on: {
        'hello.received': {
          actions: [
            { type: 'noteGreeting', params: ({ event }) => event },
            { type: 'answerGreeting', params: ({ event }) => event },
            'logTrouble',
            'noteTold',
          ],
        },
        'proposal.received': { target: 'binding', actions: { type: 'adopt', params: ({ event }) => event.frame } },
      },
    },
    binding: {
      // HELLOs are recorded but not answered, because their connections are reopened once the roster is on disk.
      on: {
        'hello.received': { actions: { type: 'noteGreeting', params: ({ event }) => event } },
        'roster.persisted': { target: 'bound', actions: ['proposeAndRenew', 'forgetMismatches'] },
      },
    },
    bound: {
      entry: ['announceBound', 'clearDamageIfLostEverywhere'],
      on: {
        'hello.received': {
          actions: [
            { type: 'noteGreeting', params: ({ event }) => event },
            { type: 'answerGreeting', params: ({ event }) => event },
            'logTrouble',
            'noteTold',
            'clearDamageIfLostEverywhere',
          ],
        },
      },
    },
  },
});
