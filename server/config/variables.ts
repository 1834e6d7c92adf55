/**
 * The environment variables of a node, with their accepted values, defaults and meanings. server/configTable.ts generates
 * the table in docs/configuration.md from them.
 */

import type { TokenFor } from '../../api/rights.ts';
import { streamLimits } from '../../database/schema/limits.ts';
import { defaultLimits } from '../../http/load/limits.ts';
import { defaultTiming } from '../../protocol/election/timing.ts';
import { archiveUrlForms } from '../../storage/archive/location.ts';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';
/** The format of the log on stdout: bunyan's own, or that of Google Cloud Logging. */
export type LogFormat = 'bunyan' | 'gcp';
/** Whether traffic between nodes is encrypted. */
export type PeerTls = 'off' | 'preferred' | 'required';
/** How much of the actors' internal state is exposed. */
export type Inspection = 'off' | 'actors' | 'all';

interface Variable {
  readonly name: string;
  readonly accepted: string;
  readonly byDefault: string;
  readonly meaning: string;
}

export const secretLengthMin = 16;
export const tokenLengthMax = 512;
export const votersMax = 7;

export interface Range {
  readonly min: number;
  readonly max: number;
}
export const ranges = {
  NODE_ID: { min: 1, max: 65_535 },
  PORT: { min: 1, max: 65_535 },
  PEER_PORT: { min: 1, max: 65_535 },
  NODE_PRIORITY: { min: -1000, max: 1000 },
  HEARTBEAT_MS: { min: 5, max: 10_000 },
  SUSPECT_MS: { min: 15, max: 60_000 },
  STAGGER_MS: { min: 1, max: 10_000 },
  HANDOVER_MS: { min: 10, max: 60_000 },
  STABLE_MS: { min: 0, max: 600_000 },
  SEGMENT_MB: { min: 16, max: 1024 },
  MAX_STREAMS: { min: 1, max: 100_000_000 },
  MAX_TIMERS: { min: 1, max: 100_000_000 },
  MAX_CONNECTIONS: { min: 1, max: 65_536 },
  KEEP_ALIVE_MS: { min: 1000, max: 3_600_000 },
  LONG_POLL_MS: { min: 100, max: 600_000 },
} as const satisfies Record<string, Range>;
export type IntegerName = keyof typeof ranges;

export const integers = ({ min, max }: Range): string => `integer ${min}..${max}`;
export const flag = '1, true, yes, on or 0, false, no, off';
export const peersAccepted = `id@host:port,… : an odd number of voters from 1 to ${votersMax}, each id and each address once; IPv6 in brackets`;
export const secretAccepted = `at least ${secretLengthMin} printable characters, no spaces; during rotation, two secrets separated by a space or newline`;
export const tokenAccepted = `1 to ${tokenLengthMax} printable characters, no spaces`;
export const tokensAccepted = 'the lines of a token file, separated by semicolons or line breaks';
export const originsAccepted = 'https://name or http://name:port, …';
export const hostsAccepted = 'name or .domain, … ; a list with `*` counts as unset';
export const nodeUrlsAccepted = 'id@https://name or id@http://name:port/prefix, … ; each id once';
export const tlsUses: readonly PeerTls[] = ['off', 'preferred', 'required'];
export const tokenUses: readonly TokenFor[] = ['all', 'writes', 'nothing'];
export const levels: readonly LogLevel[] = ['debug', 'info', 'warn', 'error'];
export const formats: readonly LogFormat[] = ['bunyan', 'gcp'];
export const inspections: readonly Inspection[] = ['off', 'actors', 'all'];

const integerRow = (name: IntegerName, byDefault: string, meaning: string): Variable => ({
  name,
  accepted: integers(ranges[name]),
  byDefault,
  meaning,
});

/** Every variable that a node reads, in the order of the table in docs/configuration.md. */
export const variables: readonly Variable[] = [
  integerRow(
    'NODE_ID',
    'required with `PEERS`; otherwise 1',
    "this node's id; the fit node with the highest `NODE_PRIORITY`, then the highest id, is the leader",
  ),
  integerRow('PORT', '`NODE_ID`, if that is 1024 or more', 'HTTP port for clients'),
  {
    name: 'HOST',
    accepted: 'address or name',
    byDefault: '127.0.0.1; 0.0.0.0 for a single node whose calls all need a token',
    meaning: 'address to listen on for clients',
  },
  integerRow('PEER_PORT', 'the port of this node in `PEERS`, or `PORT` + 1000', 'port for the other nodes'),
  {
    name: 'PEER_HOST',
    accepted: 'address or name',
    byDefault: '127.0.0.1; 0.0.0.0 if a peer is on another machine',
    meaning: 'address to listen on for the other nodes',
  },
  {
    name: 'PEERS',
    accepted: peersAccepted,
    byDefault: 'required with `NODE_ID`',
    meaning:
      'the voters of a new cluster; the same on every node. An [additional node](operations.md#a-machine-is-lost) need not be listed, and joins through any that is running',
  },
  {
    name: 'DATA_DIR',
    accepted: 'folder',
    byDefault: 'data/`NODE_ID`; required for a single node',
    meaning: 'holds the log and identity; each node needs its own',
  },
  {
    name: 'DATA_MARKER',
    accepted: 'file name',
    byDefault: 'none',
    meaning:
      'the node starts only if `DATA_DIR` contains this file. Create it once on the data disk, so that the node never runs on an empty mount point',
  },
  {
    name: 'LOG_DIR',
    accepted: 'folder',
    byDefault: 'logs; none for a single node, which then logs only to stdout',
    meaning: 'holds `node_<id>.log`',
  },
  {
    name: 'LOG_LEVEL',
    accepted: levels.join(', '),
    byDefault: 'info',
    meaning: '`debug` logs a line for each message',
  },
  {
    name: 'LOG_FORMAT',
    accepted: formats.join(', '),
    byDefault: 'bunyan',
    meaning: 'log format on stdout; `gcp` uses the `severity`, `message` and `time` fields of Google Cloud Logging',
  },
  {
    name: 'CLUSTER_SECRET',
    accepted: secretAccepted,
    byDefault: 'none; required if a peer is on another machine, or with both peers and tokens',
    meaning: 'shared secret that authenticates the nodes and encrypts their traffic; the same on every node',
  },
  { name: 'CLUSTER_SECRET_FILE', accepted: 'file', byDefault: 'none', meaning: 'reads the secret from a file' },
  {
    name: 'PEER_TLS',
    accepted: tlsUses.join(', '),
    byDefault: 'preferred',
    meaning:
      'TLS between nodes. `preferred`: use it with every peer that supports it; `required`: refuse other peers; `off`: for networks that already encrypt',
  },
  {
    name: 'API_TOKEN',
    accepted: tokenAccepted,
    byDefault: 'none; a token is required if `HOST` is not loopback',
    meaning: 'bearer token that requests must then carry; grants full access',
  },
  { name: 'API_TOKEN_FILE', accepted: 'file', byDefault: 'none', meaning: 'reads the token from a file' },
  {
    name: 'API_TOKEN_FOR',
    accepted: tokenUses.join(', '),
    byDefault: 'all',
    meaning:
      'which requests need a token; health checks never do. `nothing` [opens a node](security.md#open-nodes) that has no token',
  },
  {
    name: 'TOKENS',
    accepted: tokensAccepted,
    byDefault: 'none',
    meaning: '[additional tokens](security.md#tokens), each with a name and permissions',
  },
  {
    name: 'TOKENS_FILE',
    accepted: 'file',
    byDefault: 'none',
    meaning: 'reads those tokens from a file, and reloads it when it changes',
  },
  {
    name: 'TLS_CERT',
    accepted: 'file',
    byDefault: 'none',
    meaning: 'certificate (PEM) that enables [HTTPS](security.md#https) for clients; reloaded when the file changes',
  },
  { name: 'TLS_KEY', accepted: 'file', byDefault: 'none', meaning: 'private key for `TLS_CERT`' },
  integerRow('NODE_PRIORITY', '0', 'leader preference: a higher priority wins over a higher id'),
  {
    name: 'AUTO_VOTE',
    accepted: flag,
    byDefault: 'off',
    meaning:
      'a learner that has caught up asks for a vote: it replaces the lost disk of its id, or adds all of `PEERS` to the voters',
  },
  {
    name: 'CHAOS',
    accepted: flag,
    byDefault: 'off',
    meaning: 'allows `POST /kill`, `POST /chaos/…` and `POST /metrics/reset`, from this machine',
  },
  {
    name: 'INSPECT',
    accepted: inspections.join(', '),
    byDefault: 'off; `npm start`: actors',
    meaning:
      '`actors`: the dashboard shows actor activity, without message contents; `all`: also streams every event with its ' +
      'contents, at `/inspect` from this machine',
  },
  {
    name: 'MEMORY',
    accepted: flag,
    byDefault: 'off',
    meaning:
      'keeps the log in memory only; it is lost if a majority of the nodes stops, and begins empty once all have restarted',
  },
  {
    name: 'COMPACTION',
    accepted: flag,
    byDefault: 'on',
    meaning: '[frees the space of deleted data](operations.md#disk-space); the same on every node',
  },
  {
    name: 'ARCHIVE_URL',
    accepted: archiveUrlForms,
    byDefault: 'none',
    meaning: 'where the leader archives the log; the same on every node',
  },
  integerRow('HEARTBEAT_MS', `${defaultTiming.heartbeatMs}`, 'how often busy nodes ping each other'),
  integerRow(
    'SUSPECT_MS',
    `${defaultTiming.suspectMs}`,
    'how long the leader may be silent before it is suspected; at least 3 × `HEARTBEAT_MS`',
  ),
  integerRow(
    'STAGGER_MS',
    `${defaultTiming.staggerMs}`,
    'how long each lower id waits for the next higher one to start an election',
  ),
  integerRow(
    'HANDOVER_MS',
    `${defaultTiming.handoverMs}`,
    'how long a leadership transfer may take before the leader resumes',
  ),
  integerRow(
    'STABLE_MS',
    `${defaultTiming.stableMs}`,
    'how long a returning higher-ranked node must stay up before it takes over as leader',
  ),
  integerRow('SEGMENT_MB', '32', 'size of a segment file, in MiB'),
  integerRow(
    'MAX_STREAMS',
    `${streamLimits.streams}`,
    '[maximum number](operations.md#limits) of streams; the same on every node',
  ),
  integerRow('MAX_TIMERS', `${streamLimits.timers}`, 'maximum number of pending timers; the same on every node'),
  integerRow(
    'MAX_CONNECTIONS',
    `${defaultLimits.maxConnections}`,
    'maximum number of client connections; lowered if the open file limit (`ulimit -n`) is too small',
  ),
  integerRow(
    'KEEP_ALIVE_MS',
    `${defaultLimits.keepAliveMs}`,
    'idle timeout for client connections; set it higher than that of your load balancer',
  ),
  integerRow('LONG_POLL_MS', `${defaultLimits.longPollMs}`, 'how long a long-poll of a stream waits for messages'),
  {
    name: 'ALLOWED_ORIGINS',
    accepted: originsAccepted,
    byDefault: 'none',
    meaning: 'other origins whose pages may call this API (CORS)',
  },
  {
    name: 'ALLOWED_HOSTS',
    accepted: hostsAccepted,
    byDefault: 'any name, except on loopback',
    meaning:
      'the only [host names](security.md#host-names) that the node answers to, besides IP addresses and `localhost`',
  },
  {
    name: 'NODE_URLS',
    accepted: nodeUrlsAccepted,
    byDefault: 'none',
    meaning: 'URLs at which users reach the nodes; the dashboard uses them to link to the other nodes',
  },
];

/** The table of variables, as Markdown. */
export function configTable(): string {
  const row = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [
    row(['variable', 'accepted', 'default', 'meaning']),
    row(['---', '---', '---', '---']),
    ...variables.map(({ name, accepted, byDefault, meaning }) => row([`\`${name}\``, accepted, byDefault, meaning])),
  ].join('\n');
}
