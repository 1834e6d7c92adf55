/** The link's context, guards and actions. The statechart that uses them is in link.ts. */
import { assign, setup } from 'xstate-pinned';
import type { NodeId } from '../../protocol/epoch.ts';
import { encodeFrame } from '../../protocol/formats/frameCodec.ts';
import type { Greeted, Hello } from '../../protocol/formats/frames.ts';
import type { Connection, ConnectionHandlers, Links, LogLines, RandomSource } from '../ports.ts';
import type { ConnectionKey, LinkEvent } from '../runtime/events.ts';
import { type Scope, tell, tellLink, tellWire } from '../runtime/system.ts';
import type { DuplicateNode } from '../status.ts';

export interface LinkInput {
  readonly self: NodeId;
  readonly peer: NodeId;
  /** Whether to dial immediately even if this node has the lower id, because the peer may not know this node. */
  readonly callsFirst: boolean;
  readonly links: Links;
  /** Returns the address to dial after this many failures. It is empty if only PEERS can supply one. */
  readonly addressOf: (peer: NodeId, failures: number) => string;
  readonly random: RandomSource;
  readonly log: LogLines;
  /** Returns the next connection key of this boot. */
  readonly nextKey: () => ConnectionKey;
  readonly handshakeTimeoutMs: number;
}

/** A connection that a peer dialled. */
export interface Call {
  readonly key: ConnectionKey;
  readonly connection: Connection;
}

/**
 * A connection from another process, made while the current one may still be alive. If the current process answers a later
 * ping, the rival is a duplicate, even if its connection has closed by then.
 */
interface Rival extends Call {
  readonly hasEnded: boolean;
}

export interface LinkContext extends LinkInput {
  readonly key: ConnectionKey;
  readonly connection: Connection | null;
  readonly rival: Rival | null;
  /** The most recently detected duplicates, by process id. */
  readonly copies: ReadonlyMap<string, DuplicateNode>;
  readonly hello: Hello | null;
  /** The number of consecutive failed connections. */
  readonly failures: number;
}

/** The least time that the lower id waits to be dialled before it dials itself. */
const patienceMs = 3000;
const backoffMsMin = 20;
const backoffMsMax = 1000;

/** Returns the transport handlers for one connection. Each callback becomes an event that carries the connection's key. */
export function handlersFor(scope: Scope, peer: NodeId, key: ConnectionKey): ConnectionHandlers {
  return {
    frame: (bytes) => tellWire(scope, peer, { type: 'bytes.arrived', key, bytes }),
    closed: (reason) => tellLink(scope, peer, { type: 'connection.closed', key, reason }),
  };
}

const maxCopies = 8;
const placeOf = (connection: Connection | undefined | null): string =>
  connection?.caller?.place ?? 'an unknown address';
const duplicateOf = ({ peer, connection, rival }: LinkContext): DuplicateNode => ({
  node: peer,
  first: placeOf(connection),
  second: placeOf(rival?.connection),
});

/** After several failures in a row, further ones are logged only at debug level. */
const isUsual = ({ failures }: LinkContext): boolean => failures > 3;

const isCurrent = ({ context, event }: { context: LinkContext; event: LinkEvent }): boolean =>
  'key' in event && event.key === context.key;

export const base = setup({
  types: { input: {} as LinkInput, context: {} as LinkContext, events: {} as LinkEvent },
  delays: {
    greeting: ({ context }) => context.handshakeTimeoutMs,
    patience: ({ context }) => patienceMs * (1 + context.random.next()),
    // The jitter keeps two nodes that lost their connection from redialling in lockstep.
    backoff: ({ context }) =>
      (0.5 + context.random.next()) * Math.min(backoffMsMax, backoffMsMin * 2 ** Math.min(10, context.failures)),
  },
  guards: {
    dials: ({ context }) => context.self > context.peer || context.callsFirst,
    /** If both sides dial at once, the connection from the higher id wins. */
    isCrossing: ({ context }) => context.self > context.peer,
    isCurrent,
    isOfRival: ({ context, event }) => {
      const [present, next] = [context.connection?.caller, 'connection' in event && event.connection.caller];
      return !!present && !!next && present.process !== next.process;
    },
    isOfCopy: ({ context, event }) =>
      'connection' in event && context.copies.has(event.connection.caller?.process ?? ''),
    hasRival: ({ context }) => context.rival?.hasEnded === false,
    isRivalsEnd: ({ context, event }) => event.type === 'connection.closed' && event.key === context.rival?.key,
    isAboutRival: ({ context, event }) => event.type === 'peer.lives' && event.rival === context.rival?.key,
    isGreeted: ({ context, event }) => isCurrent({ context, event }) && context.hello !== null,
  },
  actions: {
    takeKey: assign({ key: ({ context }) => context.nextKey(), connection: null, hello: null }),
    dial: ({ context: { key, links, peer, addressOf, failures }, self, system }) => {
      const opened = (connection: Connection): void => self.send({ type: 'dial.opened', key, connection });
      links.dial(peer, { ...handlersFor({ self, system }, peer, key), opened }, addressOf(peer, failures));
    },
    declineCall: (_, connection: Connection | undefined) =>
      connection?.close('the node with the higher id opens the connection'),
    /** The side that had to dial this time also dials next time. */
    takeConnection: assign((_, { key, connection }: Call) => ({
      key,
      connection,
      hello: null,
      callsFirst: connection.dialled,
    })),
    /** Only one rival is held, because a process that redials has abandoned its previous connection. */
    holdRival: assign((_, { key, connection }: Call) => ({ rival: { key, connection, hasEnded: false } })),
    askWhoLives: ({ context, self, system }, { key }: Call) =>
      tellWire({ self, system }, context.peer, { type: 'rival.came', key }),
    noteCopy: assign(({ context }) => {
      const process = context.rival?.connection.caller?.process ?? '';
      return { copies: new Map([...context.copies, [process, duplicateOf(context)] as const].slice(-maxCopies)) };
    }),
    refuseCopy: ({ context, self, system }, connection: Connection | undefined) => {
      const duplicate = context.copies.get(connection?.caller?.process ?? '');
      if (!connection || !duplicate) return;
      connection.send(encodeFrame({ kind: 'doubled', ...duplicate, toSecond: true }, 0));
      connection.close('another process runs as this node');
      tell({ self, system }, 'doubles', { type: 'double.found', duplicate });
    },
    dropRival: ({ context: { rival } }, reason: string) => rival?.connection.close(reason),
    admitRival: assign(({ context: { rival } }) => ({
      ...(rival && { key: rival.key, connection: rival.connection }),
      hello: null,
      rival: null,
    })),
    noteRivalsEnd: assign(({ context: { rival } }) => ({ rival: rival && { ...rival, hasEnded: true } })),
    forgetRival: assign({ rival: null }),
    attachWire: ({ context, self, system }) => {
      if (!context.connection) return;
      const scope = { self, system };
      tellWire(scope, context.peer, { type: 'wire.attach', key: context.key, connection: context.connection });
      tell(scope, 'formation', { type: 'hello.wanted', peer: context.peer, connection: context.key });
    },
    // The wire closes the connection, so that earlier frames still go out. A refused peer must receive the proposal (R25).
    drop: ({ context, self, system }, reason: string) =>
      tellWire({ self, system }, context.peer, { type: 'wire.detach', close: reason }),
    detachWire: ({ context, self, system }) => tellWire({ self, system }, context.peer, { type: 'wire.detach' }),
    noteHello: assign((_, hello: Hello) => ({ hello })),
    announceConnected: ({ context, self, system }) => {
      const { hello, peer, key } = context;
      if (!hello) return;
      tellWire({ self, system }, peer, { type: 'wire.accept', key });
      for (const name of ['pipeline', 'election', 'directory'] as const)
        tell({ self, system }, name, { type: 'peer.connected', peer, key, hello });
    },
    announceGreeted: ({ context, self, system }, greeted: Greeted) => {
      tell({ self, system }, 'ingress', { type: 'peer.greeted', peer: context.peer, key: context.key, greeted });
    },
    announceGone: ({ context, self, system }, byThisSide: boolean) => {
      const event = { type: 'peer.disconnected', peer: context.peer, byThisSide } as const;
      for (const name of ['formation', 'pipeline', 'election', 'directory', 'ingress', 'sessions'] as const)
        tell({ self, system }, name, event);
    },
    forget: assign({ connection: null, hello: null }),
    countFailure: assign({ failures: ({ context }) => context.failures + 1 }),
    resetFailures: assign({ failures: 0 }),
    logUp: ({ context: { peer, connection, log } }) => {
      const { encrypted } = connection ?? {};
      const how = encrypted === undefined ? '' : encrypted ? ' with TLS' : ' without TLS';
      log.write('info', 'peer_connected', `peer ${peer} is connected${how}`, {
        peer,
        ...(encrypted !== undefined && { encrypted }),
      });
    },
    logGone: ({ context }, reason: string) =>
      context.log.write(isUsual(context) ? 'debug' : 'info', 'peer_disconnected', `peer ${context.peer}: ${reason}`, {
        peer: context.peer,
        reason,
      }),
    /** This is not a failure: the connection is reopened right away. */
    logRenewed: ({ context }, reason: string) =>
      context.log.write('info', 'peer_renewed', `peer ${context.peer}: ${reason}`, { peer: context.peer, reason }),
    logRefused: ({ context }, reason: string) =>
      context.log.write(
        isUsual(context) ? 'debug' : 'warn',
        'peer_refused',
        `peer ${context.peer} was refused: ${reason}`,
        {
          peer: context.peer,
          reason,
        },
      ),
  },
});

export const replaced = 'a newer connection replaced it';

export const refusingCopy = {
  guard: 'isOfCopy',
  actions: {
    type: 'refuseCopy',
    params: ({ event }: { event: LinkEvent }) => ('connection' in event ? event.connection : undefined),
  },
} as const;

export const refusingCrossing = {
  guard: 'isCrossing',
  actions: {
    type: 'declineCall',
    params: ({ event }: { event: LinkEvent }) => ('connection' in event ? event.connection : undefined),
  },
} as const;

/** The actions that close the connection from this side, log the reason, and notify the other actors. */
export const giveUp = <E extends LinkEvent>(reason: (args: { event: E }) => string) =>
  [
    { type: 'drop', params: reason },
    { type: 'logGone', params: reason },
    { type: 'announceGone', params: true },
  ] as const;
