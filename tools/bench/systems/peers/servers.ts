/**
 * Runs three servers of a peer system on this machine. Each peer supplies its nodes' command lines and a way to find the leader.
 *
 * The commands are only looked up, never installed. Every server started here is killed by its pid, at the latest when this
 * process exits.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { accessSync, constants, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pause } from '../../../../command/localCluster/waiting.ts';
import { until } from '../../../harness/waiting.ts';
import { endChild, tracked } from '../../engine/children.ts';
import type { Endpoint, Running, WritePath } from '../systems.ts';

// ------------------------------------------------------------------------------------------------------- installed

/** Finds a command. It also searches /usr/sbin, where Debian installs some servers and which may not be in the user's PATH. */
export function commandPath(command: string, path = process.env.PATH ?? ''): string | undefined {
  for (const folder of [...path.split(':').filter((name) => name !== ''), '/usr/sbin']) {
    const file = join(folder, command);
    try {
      accessSync(file, constants.X_OK);
      return file;
    } catch {} // Not in this folder.
  }
  return undefined;
}

export const missing = (command: string, debianPackage: string, path?: string): string | null =>
  commandPath(command, path) === undefined ? `${command} is not installed (apt-get install ${debianPackage})` : null;

// --------------------------------------------------------------------------------------------------------- running

export interface PeerNode {
  readonly name: string;
  readonly folder: string;
  readonly args: readonly string[];
  /** Environment variables in addition to those of this process. */
  readonly env?: Readonly<Record<string, string>>;
  readonly at: Endpoint;
}

export interface PeerStatus {
  /** Index of the leader. */
  readonly leader: number;
  /** Whether all the queried nodes are up and have caught up with the leader. */
  readonly isInStep: boolean;
}

export interface Peer {
  readonly command: string;
  /** Where to look for the command. Default: the PATH. */
  readonly path?: string;
  readonly settings: Readonly<Record<string, string>>;
  readonly nodes: readonly PeerNode[];
  /** The write path used to probe whether the cluster accepts writes. A peer without one cannot be reopened. */
  readonly way?: WritePath;
  /** Whether another node takes over when the leader crashes. */
  readonly isFailingOver: boolean;
  /** Queries the nodes with these indices. Rejects or resolves with undefined while there is no leader. */
  status(alive: readonly number[]): Promise<PeerStatus | undefined>;
  /** Called once, after all nodes have been started. */
  prepare?(): Promise<void>;
  /** Called once the nodes are in sync. Default: what the command prints for `--version`. */
  version?(): Promise<string>;
}

class Server {
  readonly node: PeerNode;
  readonly #command: string;
  #child: ChildProcess | undefined;

  constructor(command: string, node: PeerNode) {
    this.#command = command;
    this.node = node;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  start(): void {
    mkdirSync(this.node.folder, { recursive: true });
    const log = openSync(`${this.node.folder}.log`, 'a');
    const env = { ...process.env, ...this.node.env };
    const child = spawn(this.#command, this.node.args, { stdio: ['ignore', log, log], cwd: this.node.folder, env });
    this.#child = tracked(child);
    const forget = (): void => {
      if (this.#child === child) this.#child = undefined;
    };
    child.once('exit', forget).once('error', forget);
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    const late = setTimeout(() => child.kill('SIGKILL'), 20_000);
    await endChild(child, signal);
    clearTimeout(late);
  }

  /** The last lines of the server's output. */
  get said(): string {
    return readFileSync(`${this.node.folder}.log`, 'utf8').trim().split('\n').slice(-5).join('\n');
  }
}

const writeMs = 500;
/** Resolves when one message has been acknowledged. */
export function writeOnce(way: WritePath, at: Endpoint): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = (error?: Error): void => {
      clearTimeout(late);
      client.close();
      if (error) reject(error);
      else resolve();
    };
    const late = setTimeout(() => end(new Error(`no answer within ${writeMs} ms`)), writeMs);
    const client = way.connect(
      at,
      { bytes: 100, batch: 1, numbered: false },
      {
        ready: () => client.send(0),
        done: () => end(),
        refused: (_requests, why) => end(new Error(why)),
        closed: (why) => end(new Error(why)),
      },
    );
  });
}

const startLimitMs = 60_000;
const askEveryMs = 50;

export async function runPeer(peer: Peer): Promise<Running> {
  const command = commandPath(peer.command, peer.path);
  if (command === undefined) throw new Error(`${peer.command} is not installed`);
  const servers = peer.nodes.map((node) => new Server(command, node));
  const alive = (): number[] => servers.flatMap(({ pid }, index) => (pid === undefined ? [] : [index]));

  const look = async (): Promise<PeerStatus | undefined> => peer.status(alive()).catch(() => undefined);
  const leading = (): Promise<PeerStatus> => until(`a leader of ${peer.command}`, look, startLimitMs, askEveryMs);
  const inStep = async (): Promise<void> => {
    await until(
      `all nodes of ${peer.command} to be in sync`,
      async () => {
        const dead = servers.find(({ pid }) => pid === undefined);
        if (dead) throw new Error(`${peer.command} exited: ${dead.said}`);
        const status = await look();
        return status?.isInStep ? status : undefined;
      },
      startLimitMs,
      askEveryMs,
    );
  };
  /** Waits until any node accepts a write. A peer system may accept writes before it reports a leader. */
  const writesPass = (way: WritePath): Promise<void> =>
    untilDone(`a write to ${peer.command}`, () => Promise.any(peer.nodes.map(({ at }) => writeOnce(way, at))));
  const stop = async (signal: NodeJS.Signals): Promise<void> => {
    await Promise.all(servers.map((server) => server.end(signal)));
  };

  const { way } = peer;
  const running: Omit<Running, 'version'> = {
    settings: peer.settings,
    folders: peer.nodes.map(({ folder }) => folder),
    async endpoints() {
      const { leader } = await leading();
      const others = alive().filter((index) => index !== leader);
      return { leader: peer.nodes[leader]!.at, others: others.map((index) => peer.nodes[index]!.at) };
    },
    processes: () => servers.flatMap(({ node: { name }, pid }) => (pid === undefined ? [] : [{ name, pid }])),
    ...(peer.isFailingOver && {
      async crashLeader() {
        const { leader } = await leading();
        await servers[leader]!.end('SIGKILL');
      },
      async silenceLeader() {
        const { leader } = await leading();
        servers[leader]!.signal('SIGSTOP');
      },
    }),
    async mend() {
      for (const server of servers) {
        if (server.pid === undefined) server.start();
        else server.signal('SIGCONT');
      }
      await inStep();
    },
    ...(way && {
      async reopen(signal: NodeJS.Signals = 'SIGTERM') {
        await stop(signal);
        const before = performance.now();
        for (const server of servers) server.start();
        await writesPass(way);
        const took = performance.now() - before;
        await inStep();
        return took;
      },
    }),
    stop: () => stop('SIGKILL'),
  };

  try {
    for (const server of servers) server.start();
    if (peer.prepare) await peer.prepare();
    await inStep();
    return { ...running, version: (await peer.version?.()) ?? versionOf(command) };
  } catch (error) {
    await running.stop();
    throw error;
  }
}

/** The first dotted number in the output of `--version`. */
export const versionOf = (command: string): string =>
  /\d+(\.\d+)+/.exec(spawnSync(command, ['--version'], { encoding: 'utf8' }).stdout)?.[0] ?? 'unknown';

/** Retries `attempt` until it resolves, for at most `withinMs`. */
export async function untilDone<T>(what: string, attempt: () => Promise<T>, withinMs = startLimitMs): Promise<T> {
  let reason: unknown;
  for (const deadline = performance.now() + withinMs; performance.now() < deadline; await pause(askEveryMs)) {
    try {
      return await attempt();
    } catch (error) {
      reason = error;
    }
  }
  throw new Error(`${what} took too long: ${String(reason)}`);
}
