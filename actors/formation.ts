/**
 * Formation: who the voters of this cluster are (R25), and whether a peer that greets is one of them.
 *
 *   virgin --roster persisted--> bound
 *
 * Three empty disks become one cluster when the lowest id has heard all of them; whoever holds the roster repeats it to
 * those that missed it. An empty folder that meets a cluster joins it, and copies its log; it does not vote until the
 * configuration in the log names it (R31), also when the cluster knows its id with another disk.
 *
 * A1. The drawer makes {clusterId, roster} durable before it proposes them; the first that a virgin node accepts binds
 *     it for ever.
 * A2. Whoever belongs to the same cluster is taken; who votes is counted elsewhere (R27). Nodes before version 3 of the
 *     connections count by ids: with them nobody speaks whose disk the roster does not name.
 * A3. A node whose log in memory is gone says so in each HELLO until it may vote again AND knows a leader: not only until
 *     it has met all the others that lost theirs. Else one that met them first, and then lost its connections, would never
 *     be believed again, and no majority could vote. Without a leader its log is still empty: nobody can miss anything.
 */
import { assign, enqueueActions, setup } from 'xstate';
import type { ConnectionKey, FormationEvent } from './events.ts';
import type { Clock, Dice, LogLines } from './ports.ts';
import { send } from './post.ts';
import { type Configuration, newestFormat, type Roster } from './protocol/configuration.ts';
import type { NodeId } from './protocol/epoch.ts';
import { type About, formatOf, type Hello, maxFrameBytes, protocolVersion } from './protocol/frames.ts';
import { drawId, type Identity, sameMembers } from './protocol/identityRecord.ts';
import { formedAs } from './protocol/rescue.ts';
import type { RefusedPeer } from './status.ts';
import { tell, tellLink } from './system.ts';

export type IdentityTrouble = 'TWO_PROCESSES' | 'IDENTITY_LOST' | 'NOT_A_VOTER' | 'CONFIG_MISMATCH';

export interface FormationInput {
  readonly identity: Identity;
  /** The newest in this node's log (R26). */
  readonly configuration: Configuration;
  readonly about: About;
  readonly priority: number;
  readonly memoryLost: boolean;
  readonly clock: Pick<Clock, 'now'>;
  readonly dice: Dice;
  readonly log: LogLines;
}

interface Greeting {
  readonly hello: Hello;
  readonly key: ConnectionKey;
}

export interface FormationContext extends FormationInput {
  /** Until it agrees with a leader, or all logs in memory are lost (R-D3). */
  readonly damaged: boolean;
  readonly hasLeader: boolean;
  readonly clusterId: string | null;
  readonly roster: Roster | null;
  readonly greetings: ReadonlyMap<NodeId, Greeting>;
  /** Peers whose configuration or cluster is another, by their last HELLO. */
  readonly mismatched: ReadonlySet<NodeId>;
  /** Why and when each peer's last HELLO was refused. It is only reported, and decides nothing. */
  readonly refused: ReadonlyMap<NodeId, RefusedPeer & { readonly at: number }>;
  /** Another process runs as this node, and was there first: this one greets nobody (doubles.ts). */
  readonly isSecond: boolean;
  /** What the log has been told already. */
  readonly told: IdentityTrouble | null;
}

export function identityTrouble({
  isSecond,
  roster,
  identity: { nodeId, incarnation },
  configuration,
  mismatched,
}: Pick<
  FormationContext,
  'mismatched' | 'roster' | 'identity' | 'configuration' | 'isSecond'
>): IdentityTrouble | null {
  if (isSecond) return 'TWO_PROCESSES';
  if (roster !== null && configuration.ids.length > 0 && !configuration.hasVoter(nodeId, incarnation))
    return configuration.ids.includes(nodeId) ? 'IDENTITY_LOST' : 'NOT_A_VOTER';
  return mismatched.size > 0 ? 'CONFIG_MISMATCH' : null;
}

type Because = 'version' | 'mismatch' | 'incarnation';
export type Judgement =
  | { readonly kind: 'accept' }
  /** Not yet: one of the two belongs to no cluster. */
  | { readonly kind: 'wait' }
  | { readonly kind: 'refuse'; readonly reason: string; readonly because: Because };

/** Who this node thinks votes: the roster, or, before there is one, its configuration file. */
const membersOf = ({ roster, membership }: Pick<Identity, 'roster' | 'membership'>): readonly NodeId[] =>
  roster === null ? membership : [...roster.keys()].sort((a, b) => a - b);

/** What a node makes of a peer's HELLO (A2). */
export function judge(
  mine: Pick<Identity, 'clusterId' | 'roster' | 'membership'>,
  hello: Hello,
  format = 1,
): Judgement {
  const { clusterId, roster } = mine;
  const membership = membersOf(mine);
  if (hello.version !== protocolVersion)
    return refuse(
      'version',
      `it speaks protocol version ${hello.version}, this node ${protocolVersion}; run one release`,
    );
  if (formatOf(hello) < format)
    return refuse(
      'version',
      `this cluster has agreed on format ${format}, which its release does not know: run a newer one`,
    );
  const isFree = clusterId === null && hello.clusterId === null;
  if ((isFree || hello.about === null) && !sameMembers(hello.membership, membership))
    return refuse(
      'mismatch',
      `it is configured for voters ${hello.membership.join(', ')}, this node for ${membership.join(', ')}; ` +
        'give all nodes the same PEERS',
    );
  if (clusterId === null || roster === null) return { kind: 'wait' };
  if (hello.clusterId !== null && hello.clusterId !== clusterId)
    return formedAs(hello.clusterId) === formedAs(clusterId)
      ? refuse('incarnation', wordsOfRescue(clusterId, hello.clusterId))
      : refuse('mismatch', `it belongs to cluster ${hello.clusterId}, this node to ${clusterId}`);
  if (hello.about === null && roster.get(hello.from) !== hello.incarnation)
    return refuse(
      'incarnation',
      'the cluster knows it with another disk: bring back its data folder; an emptied voter cannot come back as itself',
    );
  return { kind: hello.clusterId === null ? 'wait' : 'accept' };
}
/** R42: whoever was given up is no fault of this node's configuration. */
const wordsOfRescue = (ours: string, theirs: string): string =>
  ours === formedAs(ours)
    ? `the cluster was rescued without this node, and is another one now (${theirs}): to join it, start in an empty folder`
    : `the cluster was rescued without it, and is another one now (${ours}): it may join in an empty folder`;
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
  if (ours === null || theirs === null || ours === theirs) return because === 'mismatch' ? 'otherPeers' : 'release';
  if (formedAs(ours) !== formedAs(theirs)) return 'otherCluster';
  if (ours === formedAs(ours)) return 'rescuedThere';
  return theirs === formedAs(theirs) ? 'rescuedHere' : 'rescuedTwice';
}

/** A refused peer calls again every few seconds. After this long without a call, it has been stopped. */
const refusalMs = 15_000;
/** A rescue cannot be undone, so a node that was left behind by one says so for as long as it runs. */
export const refusedLately = ({ refused, clock }: FormationContext): readonly RefusedPeer[] =>
  [...refused.values()]
    .filter(({ cause, at }) => cause === 'rescuedThere' || clock.now() - at < refusalMs)
    .map(({ id, cause }) => ({ id, cause }))
    .sort((a, b) => a.id - b.id);

/** Every voter kept its log in memory, and all of them are gone: there is nothing left to agree with. */
const isLostEverywhere = ({
  identity: { nodeId },
  configuration: { voters },
  damaged,
  memoryLost,
  greetings,
}: FormationContext): boolean =>
  damaged &&
  memoryLost &&
  voters.every(({ id, disk }) => {
    const hello = greetings.get(id)?.hello;
    return id === nodeId || (hello?.memoryLost === true && hello.incarnation === disk);
  });

const secondReason = 'this process is the second one that runs as this node';
const troubleWords: Readonly<Record<IdentityTrouble, string>> = {
  TWO_PROCESSES: secondReason,
  IDENTITY_LOST:
    'the cluster knows this node with another disk: it copies the log and does not vote. If that disk is there, start it with its data folder; else let it vote on this one',
  NOT_A_VOTER: 'this node copies the log and does not vote',
  CONFIG_MISMATCH:
    'another node has other voters or belongs to another cluster. Give all nodes the same PEERS, and each its own data folder',
};

export const formation = setup({
  types: { input: {} as FormationInput, context: {} as FormationContext, events: {} as FormationEvent },
  guards: {
    hasRoster: ({ context }) => context.roster !== null,
    isSecond: ({ context }) => context.isSecond,
    /** The lowest id draws the cluster, once it holds virgin HELLOs of all voters on open connections. */
    isDrawer: ({ context }) => {
      const { membership, nodeId } = context.identity;
      return (
        membership[0] === nodeId &&
        membership.length % 2 === 1 &&
        membership.every((id) => id === nodeId || context.greetings.get(id)?.hello.clusterId === null)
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
    leaveAll: ({ context: { identity }, self, system }) => {
      for (const peer of identity.membership)
        if (peer !== identity.nodeId) tellLink({ self, system }, peer, { type: 'link.renew', reason: secondReason });
    },
    noteGreeting: assign(
      ({ context }, { peer, connection, frame }: { peer: NodeId; connection: ConnectionKey; frame: Hello }) => {
        const judgement = judgeIn(context, frame);
        const mismatched = new Set(context.mismatched);
        if (judgement.kind === 'refuse' && judgement.because === 'mismatch') mismatched.add(peer);
        else mismatched.delete(peer);
        const greetings = new Map(context.greetings);
        // One that is refused counts for nothing: no cluster is drawn with it.
        if (judgement.kind === 'refuse') greetings.delete(peer);
        else greetings.set(peer, { hello: frame, key: connection });
        const refused = new Map(context.refused);
        if (judgement.kind === 'refuse') {
          const cause = causeOfRefusal(judgement.because, context.clusterId, frame);
          refused.set(peer, { id: peer, cause, at: context.clock.now() });
        } else refused.delete(peer);
        return { mismatched, greetings, refused };
      },
    ),
    /** Who had other PEERS then may join now; who belongs to another cluster greets again. */
    forgetMismatches: assign({ mismatched: new Set<NodeId>(), refused: new Map(), told: null }),
    forgetGreeting: assign(({ context }, peer: NodeId) => {
      const greetings = new Map(context.greetings);
      greetings.delete(peer);
      return { greetings };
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
      const { clusterId, roster } = context;
      const judgement = judgeIn(context, frame);
      // Also to the one that is refused, so that it learns with which disk the cluster knows it.
      if (frame.clusterId === null && clusterId !== null && roster !== null)
        send({ self, system }, peer, { kind: 'proposal', clusterId, roster });
      if (judgement.kind === 'accept')
        tellLink({ self, system }, peer, { type: 'hello.accepted', key: connection, hello: frame });
      if (judgement.kind === 'refuse')
        tellLink({ self, system }, peer, { type: 'hello.refused', key: connection, reason: judgement.reason });
    },
    draw: enqueueActions(({ context, enqueue, self, system }) => {
      const { identity, dice, greetings } = context;
      const roster: Roster = new Map(
        identity.membership.map((id) => [id, greetings.get(id)?.hello.incarnation ?? identity.incarnation]),
      );
      const clusterId = drawId(() => dice.next());
      enqueue.assign({ clusterId, roster });
      enqueue(() => tell({ self, system }, 'writer', { type: 'roster.persist', clusterId, roster }));
    }),
    adopt: enqueueActions(({ enqueue, self, system }, { clusterId, roster }: { clusterId: string; roster: Roster }) => {
      enqueue.assign({ clusterId, roster });
      enqueue(() => tell({ self, system }, 'writer', { type: 'roster.persist', clusterId, roster }));
    }),
    /** Every connection begins anew, with greetings that name the cluster. */
    proposeAndRenew: ({ context, self, system }) => {
      const { clusterId, roster } = context;
      if (clusterId === null || roster === null) return;
      for (const peer of context.greetings.keys()) {
        send({ self, system }, peer, { kind: 'proposal', clusterId, roster });
        tellLink({ self, system }, peer, { type: 'link.renew', reason: 'the cluster was formed' });
      }
    },
    announceBound: ({ context, self, system }) => {
      const { clusterId, roster, identity, log } = context;
      log.write('info', 'cluster_joined', `member of cluster ${clusterId}`, {
        cluster_id: clusterId,
        boot: identity.boot,
      });
      if (roster === null) return;
      for (const name of ['pipeline', 'election', 'directory'] as const)
        tell({ self, system }, name, { type: 'node.bound', roster });
    },
    noteTold: assign({ told: ({ context }) => identityTrouble(context) }),
    noteConfiguration: assign((_, configuration: Configuration) => ({ configuration })),
    noteCleared: assign(({ context }) => ({ damaged: false, memoryLost: context.memoryLost && !context.hasLeader })),
    noteLeader: assign(({ context }, leader: NodeId | null) => ({
      hasLeader: leader !== null,
      memoryLost: context.memoryLost && (context.damaged || leader === null),
    })),
    logTrouble: ({ context }) => {
      const code = identityTrouble(context);
      if (code && code !== context.told) context.log.write('error', code.toLowerCase(), troubleWords[code], { code });
    },
    clearDamageIfLostEverywhere: ({ context, self, system }) => {
      if (!isLostEverywhere(context)) return;
      context.log.write(
        'warn',
        'memory_lost_everywhere',
        'all voters kept their log in memory and restarted: it begins anew',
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
    damaged: input.identity.damaged,
    hasLeader: false,
    greetings: new Map(),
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
    'voice.lost': [{ guard: 'isSecond' }, { actions: ['noteSecond', 'leaveAll'] }],
    'damage.cleared': { actions: 'noteCleared' },
    'configuration.changed': {
      actions: [{ type: 'noteConfiguration', params: ({ event }) => event.configuration }, 'logTrouble', 'noteTold'],
    },
    'leader.changed': { actions: { type: 'noteLeader', params: ({ event }) => event.leader } },
    'peer.disconnected': { actions: { type: 'forgetGreeting', params: ({ event }) => event.peer } },
  },
  states: {
    booting: { always: [{ guard: 'hasRoster', target: 'bound' }, { target: 'virgin' }] },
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
      // HELLOs are noted, not answered: their connections begin anew once the roster is on disk.
      on: {
        'hello.received': { actions: { type: 'noteGreeting', params: ({ event }) => event } },
        'roster.persisted': { target: 'bound', actions: ['proposeAndRenew', 'forgetMismatches'] },
      },
    },
    bound: {
      entry: 'announceBound',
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
