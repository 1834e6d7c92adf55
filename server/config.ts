/**
 * A node's configuration, read once from the environment.
 *
 * Pure: the caller supplies the environment and a function that reads secret files. All errors are reported together, each with
 * the variable, its value and what is accepted. Secrets are never shown. config/variables.ts lists the variables, and
 * config/reader.ts parses single values.
 *
 *   readConfig(process.env, readText)  ->  { ok: Config } | { faults: [...] }
 *
 * A configuration is only returned if every value is in range and the values are consistent with each other.
 */

import type { TokenFor } from '../api/rights.ts';
import { type StreamLimits, streamLimits } from '../database/schema/limits.ts';
import { defaultLimits } from '../http/load/limits.ts';
import { defaultTiming, type TimingConfig } from '../protocol/election/timing.ts';
import {
  type ArchiveConfig,
  type ConfigFault,
  type Environment,
  isLoopback,
  type PeerAddress,
  Reader,
  type ReadText,
} from './config/reader.ts';
import {
  formats,
  type Inspection,
  inspections,
  type LogFormat,
  type LogLevel,
  levels,
  type PeerTls,
  peersAccepted,
  secretAccepted,
  tlsUses,
  tokenAccepted,
  tokenLengthMax,
  tokenUses,
  votersMax,
} from './config/variables.ts';

export type { ConfigFault, Environment } from './config/reader.ts';
export type { Inspection, LogFormat, LogLevel, PeerTls } from './config/variables.ts';

export interface Config {
  readonly nodeId: number;
  /** Whether this is a cluster of one that has no port for peers, because neither `NODE_ID` nor `PEERS` is set. */
  readonly isSingle?: boolean;
  /** The address for clients. */
  readonly host: string;
  readonly port: number;
  /** The address for peers. */
  readonly peerHost: string;
  readonly peerPort: number;
  /** All voters except this node, in ascending order of id. */
  readonly peers: readonly PeerAddress[];
  /** The ids of all voters, including this node, in ascending order. */
  readonly voters: readonly number[];
  readonly dataDir: string;
  /** Whether `dataDir` follows from the node's id, because nobody has named a folder. */
  readonly isDataDirDefault?: boolean;
  /** A file that must exist in `dataDir` for the node to start, or null if none is required. */
  readonly dataMarker: string | null;
  /** Null if the node logs only to stdout. */
  readonly logDir: string | null;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  /** The address at which other nodes reach this one: `host:port`, or `:port` if the host is unknown. */
  readonly peerAddress: string;
  /** Null only if all peer addresses are loopback, and the node has no token or no peer. During rotation it holds two secrets, separated by a space. */
  readonly clusterSecret: string | null;
  readonly peerTls: PeerTls;
  /** The token that has all rights, or null if there is none. */
  readonly apiToken: string | null;
  readonly tokenFor: TokenFor;
  /** The named tokens of the variable `TOKENS`, as the lines of a token file. */
  readonly tokens?: string | null;
  /** The path of the file of named tokens. */
  readonly tokensFile: string | null;
  /** The paths of the certificate and its key, or null for plain HTTP. */
  readonly tls: { readonly cert: string; readonly key: string } | null;
  readonly priority: number;
  readonly autoVote: boolean;
  readonly chaos: boolean;
  readonly inspect: Inspection;
  readonly memory: boolean;
  /** Default: true. */
  readonly compaction?: boolean;
  readonly archive: ArchiveConfig | null;
  readonly timing: TimingConfig;
  readonly segmentBytes: number;
  readonly streamLimits: StreamLimits;
  readonly maxConnections: number;
  readonly keepAliveMs: number;
  readonly longPollMs: number;
  readonly allowedOrigins: readonly string[];
  /**
   * The host names that the node responds to, in lower case. One with a leading dot covers a domain and its subdomains. Without
   * any, the node checks names only on loopback.
   */
  readonly allowedHosts?: readonly string[];
  /** The public HTTP URLs of the nodes, as far as they are configured. */
  readonly nodeUrls: ReadonlyMap<number, string>;
}

export type ConfigOutcome = { readonly ok: Config } | { readonly faults: readonly ConfigFault[] };

/** Formats each configuration error as one readable line. */
export const faultLines = (faults: readonly ConfigFault[]): string[] =>
  faults.map(({ variable, value, accepted }) => `${variable}: ${value}; accepted: ${accepted}`);

/** The secret of nodes that have neither a token nor a secret of their own. It is public, so it only keeps out accidental connections. */
export const loopbackSecret = 'peers-on-loopback-only';

export const hasToken = ({
  apiToken,
  tokens,
  tokensFile,
}: Pick<Config, 'apiToken' | 'tokens' | 'tokensFile'>): boolean => Boolean(apiToken ?? tokens ?? tokensFile);

/** The id of a single node is that of an embedded one, so each can take over the other's folder. */
const singleNodeId = 1;

const mib = 1024 * 1024;
const addressOf = (host: string, port: number): string => `${host.includes(':') ? `[${host}]` : host}:${port}`;
const isWildcard = (host: string): boolean => host === '0.0.0.0' || host === '::';
const inPortRange = (port: number, min: number): number | undefined =>
  port >= min && port <= 65_535 ? port : undefined;

/** Reads the log format on its own, for logging before the configuration is read or when it is invalid. */
export const logFormatOf = (env: Environment): LogFormat =>
  formats.find((format) => format === env.LOG_FORMAT?.trim().toLowerCase()) ?? 'bunyan';

export function readConfig(env: Environment, readText: ReadText): ConfigOutcome {
  const reader = new Reader(env, readText);
  const isSingle = reader.text('NODE_ID') === undefined && reader.text('PEERS') === undefined;
  const nodeId = isSingle ? singleNodeId : reader.integer('NODE_ID', undefined);
  const idKnown = reader.faults.length === 0;
  const port = reader.integer('PORT', idKnown ? inPortRange(nodeId, 1024) : 1);
  const listed = isSingle ? [] : reader.peers();
  const own = listed?.find(({ id }) => id === nodeId);
  const peerPort = isSingle ? 0 : reader.integer('PEER_PORT', own?.port ?? inPortRange(port + 1000, 1));
  const peers = (listed ?? []).filter(({ id }) => id !== nodeId).sort((a, b) => a.id - b.id);
  const voters = [...peers.map(({ id }) => id), nodeId].sort((a, b) => a - b);
  const remote = (listed ?? []).some(({ host }) => !isLoopback(host));
  const clusterSecret = reader.clusterSecret();
  const access = {
    apiToken: reader.secret('API_TOKEN', tokenAccepted, 1, tokenLengthMax),
    tokenFor: reader.word('API_TOKEN_FOR', tokenUses, 'all'),
    tokens: reader.namedTokens(),
    tokensFile: reader.text('TOKENS_FILE') ?? null,
  };
  const servesOtherMachines = isSingle && hasToken(access) && access.tokenFor === 'all';
  const host = reader.host('HOST', servesOtherMachines ? '0.0.0.0' : '127.0.0.1');
  const peerHost = reader.host('PEER_HOST', remote ? '0.0.0.0' : '127.0.0.1');
  const timing: TimingConfig = {
    heartbeatMs: reader.integer('HEARTBEAT_MS', defaultTiming.heartbeatMs),
    suspectMs: reader.integer('SUSPECT_MS', defaultTiming.suspectMs),
    staggerMs: reader.integer('STAGGER_MS', defaultTiming.staggerMs),
    handoverMs: reader.integer('HANDOVER_MS', defaultTiming.handoverMs),
    stableMs: reader.integer('STABLE_MS', defaultTiming.stableMs),
  };
  const config: Config = {
    nodeId,
    isSingle,
    host,
    port,
    peerHost,
    peerPort,
    peerAddress: isSingle ? '' : addressOf(own?.host ?? (isWildcard(peerHost) ? '' : peerHost), own?.port ?? peerPort),
    peers: Object.freeze(peers.map((peer) => Object.freeze(peer))),
    voters: Object.freeze(voters),
    dataDir: reader.text('DATA_DIR') ?? `data/${nodeId}`,
    isDataDirDefault: reader.text('DATA_DIR') === undefined,
    dataMarker: reader.text('DATA_MARKER') ?? null,
    logDir: reader.text('LOG_DIR') ?? (isSingle ? null : 'logs'),
    logLevel: reader.word('LOG_LEVEL', levels, 'info'),
    logFormat: reader.word('LOG_FORMAT', formats, 'bunyan'),
    clusterSecret,
    peerTls: reader.word('PEER_TLS', tlsUses, 'preferred'),
    ...access,
    tls: reader.pair('TLS_CERT', 'TLS_KEY'),
    priority: reader.integer('NODE_PRIORITY', 0),
    autoVote: reader.flag('AUTO_VOTE'),
    chaos: reader.flag('CHAOS'),
    inspect: reader.word('INSPECT', inspections, 'off'),
    memory: reader.flag('MEMORY'),
    compaction: reader.flag('COMPACTION', true),
    archive: reader.archive(),
    timing: Object.freeze(timing),
    segmentBytes: reader.integer('SEGMENT_MB', 32) * mib,
    streamLimits: Object.freeze({
      ...streamLimits,
      streams: reader.integer('MAX_STREAMS', streamLimits.streams),
      timers: reader.integer('MAX_TIMERS', streamLimits.timers),
    }),
    maxConnections: reader.integer('MAX_CONNECTIONS', defaultLimits.maxConnections),
    keepAliveMs: reader.integer('KEEP_ALIVE_MS', defaultLimits.keepAliveMs),
    longPollMs: reader.integer('LONG_POLL_MS', defaultLimits.longPollMs),
    allowedOrigins: Object.freeze(reader.origins()),
    allowedHosts: Object.freeze(reader.allowedHosts(host)),
    nodeUrls: reader.nodeUrls(),
  };

  // A node that is missing from an odd-sized list of peers joins their cluster.
  const isJoining = own === undefined && peers.length % 2 === 1 && peers.length <= votersMax;
  if (listed !== undefined && idKnown && !isJoining && (voters.length % 2 === 0 || voters.length > votersMax)) {
    reader.fault('PEERS', `${peersAccepted} (there are ${voters.length}, including this node)`);
  }
  if (isSingle) noteNeedsOfSingleNode(reader);
  noteRelations(config, reader);
  noteOpenPorts(config, remote, reader);
  return reader.faults.length > 0 ? { faults: reader.faults } : { ok: Object.freeze(config) };
}

function noteNeedsOfSingleNode(reader: Reader): void {
  // A default would put the data on a container's own disk, which the next deploy throws away.
  if (reader.text('DATA_DIR') === undefined)
    reader.fault('DATA_DIR', 'a folder on a lasting disk; required for a single node, which has no NODE_ID and PEERS');
  // Nodes that were meant to form one cluster must not each begin a log of their own.
  const forPeers = ['CLUSTER_SECRET', 'CLUSTER_SECRET_FILE', 'PEER_PORT', 'PEER_HOST'].find((name) =>
    reader.text(name),
  );
  if (forPeers) reader.fault('PEERS', `${peersAccepted}; required with NODE_ID, because ${forPeers} is set`);
}

/** Reports values that are valid on their own but inconsistent with each other. */
function noteRelations(config: Config, reader: Reader): void {
  const { timing, port, peerPort } = config;
  if (timing.suspectMs < 3 * timing.heartbeatMs && reader.isSound('SUSPECT_MS', 'HEARTBEAT_MS')) {
    const accepted = `at least 3 × HEARTBEAT_MS, so ${3 * timing.heartbeatMs} or more`;
    reader.fault('SUSPECT_MS', accepted, `${timing.suspectMs}`);
  }
  if (config.archive !== null && config.memory && reader.isSound('MEMORY')) {
    reader.fault('ARCHIVE_URL', 'only without MEMORY, because an archive needs a log on disk');
  }
  if (config.tokens && config.tokensFile) reader.fault('TOKENS_FILE', 'only one of TOKENS and TOKENS_FILE');
  if (port === peerPort && reader.isSound('PORT', 'PEER_PORT')) {
    reader.fault('PEER_PORT', 'a port other than PORT', `${peerPort}`);
  }
}

/** Reports settings that would let in callers or peers whom the operator has not chosen to let in. */
function noteOpenPorts(config: Config, remote: boolean, reader: Reader): void {
  const { host, peerHost, peers, tokenFor } = config;
  if (reader.isSound('API_TOKEN', 'API_TOKEN_FILE', 'API_TOKEN_FOR', 'TOKENS', 'HOST')) {
    const tokens = 'API_TOKEN, API_TOKEN_FILE, TOKENS or TOKENS_FILE';
    if (hasToken(config)) {
      if (tokenFor === 'nothing') reader.fault('API_TOKEN_FOR', `nothing only without ${tokens}`);
    } else if (tokenFor !== 'nothing' && reader.text('API_TOKEN_FOR') !== undefined) {
      reader.fault('API_TOKEN_FOR', `${tokenFor} only together with ${tokens}`);
    } else if (tokenFor !== 'nothing' && !isLoopback(host)) {
      const why = `required (or API_TOKEN_FILE, TOKENS or TOKENS_FILE) because other machines can reach HOST=${host}`;
      reader.fault('API_TOKEN', `${tokenAccepted}; ${why}. To let everybody read and write, set API_TOKEN_FOR=nothing`);
    }
  }
  if (config.clusterSecret !== null || !reader.isSound('CLUSTER_SECRET', 'CLUSTER_SECRET_FILE')) return;
  const required = `${secretAccepted}; required (or its file) because`;
  if (remote || !isLoopback(peerHost)) {
    reader.fault('CLUSTER_SECRET', `${required} some peers are on other machines`);
  } else if (hasToken(config) && peers.length > 0) {
    reader.fault('CLUSTER_SECRET', `${required} any local user could otherwise join as a peer, which needs no token`);
  }
}
