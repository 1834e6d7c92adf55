/**
 * Parses the arguments of `npm start` and plans the cluster. Pure.
 *
 *   argumentsOf(['--nodes', '5'])  ->  { ok: options } | { faults: [...] }
 *   planOf(options)                ->  which node runs where
 *
 * A node's restart command is also built here, so that a test can feed it back into `argumentsOf`.
 */
import { join } from 'node:path';
import type { Environment } from '../../server/config.ts';
import { folderLocation } from '../../storage/archive/location.ts';
import { type Arguments, type Parsed, parse } from '../shared/arguments.ts';
import { printText, type Say } from './say.ts';
import { quoted } from './shell.ts';

export interface ClusterOptions {
  readonly nodes: number;
  /** The id and HTTP port of the first node. The other nodes count up from it. */
  readonly firstPort: number;
  /** The peer port of the first node. If null, it is `peerPortOffset` above `firstPort`. */
  readonly firstPeerPort: number | null;
  readonly dataDir: string;
  /** The folder for the archive. If null, the nodes inherit ARCHIVE_URL. */
  readonly archiveDir: string | null;
  readonly fresh: boolean;
  readonly memory: boolean;
  /** If true, the nodes inherit COMPACTION. */
  readonly compaction: boolean;
  readonly chaos: boolean;
  readonly inspect: boolean;
  /** The preferred leader. If null, the node with the highest id is preferred. */
  readonly leader: number | null;
  /** Start only this node, next to others that are already running. */
  readonly only: number | null;
}

export const defaultOptions: ClusterOptions = {
  nodes: 3,
  firstPort: 8001,
  firstPeerPort: null,
  dataDir: 'data',
  archiveDir: null,
  fresh: false,
  memory: false,
  compaction: true,
  chaos: false,
  inspect: false,
  leader: null,
  only: null,
};

/** The command that starts a cluster: `npm start`, or another command with its own plan. */
export interface Launcher {
  readonly command: string;
  /** npm consumes options itself unless `--` comes before them. */
  readonly byNpm: boolean;
  readonly defaults: ClusterOptions;
  /** The launcher's own options, as the user gave them. */
  readonly words: readonly string[];
  /** The value of `--leader` that selects this node. */
  leaderWord(id: number): string;
  readonly say: Say;
  /** True if the data directory is inside the user's project, and so needs a .gitignore. */
  readonly ignoredByGit: boolean;
}
export const npmStart: Launcher = {
  command: 'npm start',
  byNpm: true,
  defaults: defaultOptions,
  words: [],
  leaderWord: (id) => `${id}`,
  say: printText,
  ignoredByGit: false,
};

const peerPortOffset = 1000;
const portMin = 1024;
const portMax = 65_535;

/** The command line as a user would type it. */
export const commandLine = ({ command, byNpm }: Launcher, words: readonly string[]): string =>
  words.length === 0 ? command : [command, ...(byNpm ? ['--'] : []), ...words].join(' ');

export function helpOf(launcher: Launcher): string {
  const rows: readonly (readonly [words: string, meaning: string])[] = [
    ['', 'three nodes: 8001, 8002, 8003'],
    ['--nodes 5', 'number of nodes: 1, 3, 5 or 7'],
    ['--port 8101', 'first port: nodes 8101, 8102, 8103'],
    ['--peer-port 7001', `first port for traffic between the nodes (default: the first port + ${peerPortOffset})`],
    ['--data FOLDER', `where logs and identities are stored (${launcher.defaults.dataDir})`],
    ['--archive FOLDER', 'archives the log in this folder'],
    ['--fresh', "deletes this cluster's data before starting, but not its archive"],
    ['--memory', 'keeps the log in memory only'],
    ['--no-compaction', 'leaves deleted data on the disk'],
    ['--chaos', 'lets you kill, pause and disconnect nodes from the dashboard, or with POST /kill and /chaos/…'],
    ['--inspect', 'streams every actor event, with its contents, to inspectors at /inspect'],
    ['--leader 8001', 'the preferred leader (default: the node with the highest id)'],
    ['--only 8002', 'starts only this node, while the others are already running'],
    ['--help', ''],
  ];
  const typed = rows.map(([words]) => commandLine(launcher, words === '' ? [] : [words]));
  const width = Math.max(...typed.map(({ length }) => length)) + 4;
  const lines = rows.map(([, meaning], row) => `  ${(typed[row] ?? '').padEnd(width)}${meaning}`.trimEnd());
  return `Starts the nodes of a cluster on this machine, and stops them on Ctrl-C.\n\n${lines.join('\n')}`;
}

export const help = `${helpOf(npmStart)}

Timers, LOG_LEVEL and LOG_DIR come from the environment: see docs/configuration.md.`;

export const clusterArguments = {
  flags: ['fresh', 'memory', 'no-compaction', 'chaos', 'inspect'],
  values: ['nodes', 'port', 'peer-port', 'data', 'archive', 'leader', 'only'],
} as const;

export const argumentsOf = (args: readonly string[]): Parsed<ClusterOptions> =>
  parse(args, clusterArguments, (given) => readCluster(given, defaultOptions));

/** `readLeader` is for a launcher whose `--leader` is not a node id. */
export function readCluster(
  given: Arguments,
  defaults: ClusterOptions,
  readLeader?: (firstPort: number) => number,
): ClusterOptions {
  const nodes = given.number('nodes', '1, 3, 5 or 7', (count) => [1, 3, 5, 7].includes(count)) ?? defaults.nodes;
  const max = portMax - nodes + 1;
  const port = given.integer('port', { min: portMin, max: given.has('peer-port') ? max : max - peerPortOffset });
  const firstPort = port ?? defaults.firstPort;
  const firstPeerPort = given.integer('peer-port', { min: portMin, max }) ?? null;
  const isPortKnown = port !== undefined || !given.has('port');
  if (isPortKnown) refusePeerPortsAt(given, firstPeerPort, { first: firstPort, count: nodes, usedBy: 'clients' });
  const member = (name: string): number | null =>
    given.integer(name, { min: firstPort, max: firstPort + nodes - 1 }) ?? null;
  if (given.has('only') && given.has('fresh'))
    given.faults.push(
      '--fresh: cannot be combined with --only, because a node that loses its identity can no longer vote',
    );
  if (given.has('archive') && given.has('memory'))
    given.faults.push('--archive: cannot be combined with --memory, because an archive needs a log on disk');
  const archiveDir = given.matching('archive', 'a folder') ?? null;
  if (archiveDir?.includes('://'))
    given.faults.push('--archive: takes a folder. For a URL, set the variable ARCHIVE_URL');
  return {
    nodes,
    firstPort,
    firstPeerPort,
    dataDir: given.matching('data', 'a folder') ?? defaults.dataDir,
    archiveDir,
    fresh: given.has('fresh'),
    memory: given.has('memory'),
    compaction: !given.has('no-compaction'),
    chaos: given.has('chaos'),
    inspect: given.has('inspect'),
    leader: readLeader?.(firstPort) ?? member('leader'),
    only: member('only'),
  };
}

/** Reports an error if the peer ports overlap another range that has one port for each node. */
export function refusePeerPortsAt(
  given: Arguments,
  firstPeerPort: number | null,
  { first, count, usedBy }: { readonly first: number; readonly count: number; readonly usedBy: string },
): void {
  if (firstPeerPort === null || Math.abs(firstPeerPort - first) >= count) return;
  const accepted = `a port at least ${count} away from ${first}, so that the peer ports do not overlap those for ${usedBy}`;
  given.refuse('peer-port', accepted);
}

// ----------------------------------------------------------------------------------------------------------- plan

export interface PlannedNode {
  readonly id: number;
  readonly port: number;
  readonly peerPort: number;
  readonly dataDir: string;
  /** A label for the node's location. */
  readonly place?: string;
  /** The peer port on which this node reaches each node, including itself. */
  readonly finds: ReadonlyMap<number, number>;
}

export interface Plan {
  readonly launcher: Launcher;
  /** Extra lines to print after the list of nodes. */
  readonly about: readonly string[];
  /** All nodes of the cluster, sorted by id. */
  readonly nodes: readonly PlannedNode[];
  /** The nodes that this process starts. */
  readonly started: readonly PlannedNode[];
  readonly secretFile: string;
  /** The file that records which nodes have their data here. */
  readonly recordFile: string;
  readonly logDir: string;
}

export function planOf(options: ClusterOptions, logDir: string, launcher: Launcher = npmStart): Plan {
  const { nodes: count, firstPort, dataDir, only } = options;
  const ids = Array.from({ length: count }, (_, n) => firstPort + n);
  const offset = options.firstPeerPort === null ? peerPortOffset : options.firstPeerPort - firstPort;
  const nodes = ids.map((id) => ({
    id,
    port: id,
    peerPort: id + offset,
    dataDir: join(dataDir, `${id}`),
    finds: new Map(ids.map((peer) => [peer, peer + offset])),
  }));
  return {
    launcher,
    about: [],
    nodes,
    started: nodes.filter(({ id }) => only === null || id === only),
    secretFile: join(dataDir, 'cluster-secret'),
    recordFile: join(dataDir, `cluster-${firstPort}.json`),
    logDir,
  };
}

/** A node's URL. With TLS it uses a host name, because certificates rarely list IP addresses. */
export const urlOf = (port: number, env: Environment): string =>
  env.TLS_CERT?.trim() ? `https://localhost:${port}` : `http://127.0.0.1:${port}`;

/** The variables that tell a node where it runs, and where its peers are. */
export const addressesOf = (node: PlannedNode, logDir: string): Environment => ({
  NODE_ID: `${node.id}`,
  HOST: '127.0.0.1',
  PORT: `${node.port}`,
  PEER_HOST: '127.0.0.1',
  PEER_PORT: `${node.peerPort}`,
  PEERS: [...node.finds].map(([id, port]) => `${id}@127.0.0.1:${port}`).join(','),
  DATA_DIR: node.dataDir,
  LOG_DIR: logDir,
});

/** The plan overrides the caller's environment. CLUSTER_SECRET is dropped, because the plan has its own secret file. */
export function environmentOf(plan: Plan, node: PlannedNode, options: ClusterOptions, env: Environment): Environment {
  const { CLUSTER_SECRET: _, ...inherited } = env;
  return {
    ...inherited,
    ...addressesOf(node, plan.logDir),
    NODE_PRIORITY: options.leader === node.id ? '1' : '0',
    NODE_URLS: plan.nodes.map(({ id, port }) => `${id}@${urlOf(port, env)}`).join(','),
    CLUSTER_SECRET_FILE: plan.secretFile,
    ...(options.archiveDir !== null && { ARCHIVE_URL: folderLocation(options.archiveDir).url }),
    MEMORY: options.memory ? '1' : '0',
    ...(!options.compaction && { COMPACTION: '0' }),
    CHAOS: options.chaos ? '1' : '0',
    INSPECT: options.inspect ? 'all' : env.INSPECT?.trim() || 'actors',
  };
}

/** The command that restarts one node from another terminal while the others keep running. */
export const restartCommand = (options: ClusterOptions, id: number, launcher?: Launcher): string =>
  startCommand({ ...options, only: id }, launcher);

/** The command that starts the same cluster again. */
export function startCommand(options: ClusterOptions, launcher = npmStart): string {
  const { defaults } = launcher;
  const words: string[] = [];
  if (options.nodes !== defaults.nodes) words.push('--nodes', `${options.nodes}`);
  if (options.firstPort !== defaults.firstPort) words.push('--port', `${options.firstPort}`);
  if (options.firstPeerPort !== null) words.push('--peer-port', `${options.firstPeerPort}`);
  if (options.dataDir !== defaults.dataDir) words.push('--data', quoted(options.dataDir));
  if (options.archiveDir !== null) words.push('--archive', quoted(options.archiveDir));
  if (options.memory) words.push('--memory');
  if (!options.compaction) words.push('--no-compaction');
  if (options.chaos) words.push('--chaos');
  if (options.inspect) words.push('--inspect');
  if (options.leader !== null) words.push('--leader', launcher.leaderWord(options.leader));
  words.push(...launcher.words.map((word) => quoted(word)));
  if (options.only !== null) words.push('--only', `${options.only}`);
  return commandLine(launcher, words);
}
