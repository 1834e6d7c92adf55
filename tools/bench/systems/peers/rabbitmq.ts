/**
 * RabbitMQ: a cluster of three nodes, for the rows of the application, of jobs and of failover. Its leader is that of the quorum queue
 * to which the load generator writes.
 *
 * Erlang nodes find each other through epmd, which normally becomes a daemon that listens on every interface. Here it is a child
 * process with a port of its own, so that it can be ended by its pid. Every listener is bound to loopback.
 */
import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type ChannelModel, type ConfirmChannel, connect } from 'amqplib';
import { freePort } from '../../../harness/ports.ts';
import { endChild, tracked } from '../../engine/children.ts';
import {
  type Client,
  type ClientCallbacks,
  type Endpoint,
  type Running,
  type Shape,
  type System,
  textOf,
  type WritePath,
} from '../systems.ts';
import { commandPath, missing, type PeerNode, type PeerStatus, runPeer, untilDone } from './servers.ts';

const command = 'rabbitmq-server';
const host = '127.0.0.1';
const names = ['n1', 'n2', 'n3'];
/** The script that Debian puts on the PATH switches to another user, which would hide the server's pid. Its own folder comes first. */
const path = (): string => `/usr/lib/rabbitmq/bin:${process.env.PATH ?? ''}`;

const settings = {
  'tcp_listen_options.nodelay': 'true',
  'distribution.listener.interface': host,
  // A queue's leader is the node that its client is connected to, so no message takes an extra hop.
  queue_leader_locator: 'client-local',
  'log.console': 'true',
  'log.console.level': 'warning',
  'log.file': 'false',
};
/** By default, a channel is throttled once 32 of its messages wait for a quorum queue, which is fewer than the callers. */
const commandsSoftLimit = 512;

const queue = 'log';
export const quorumQueue = { durable: true, arguments: { 'x-queue-type': 'quorum', 'x-quorum-initial-group-size': 3 } };

/** Aborting the signal destroys the connection's socket. */
export async function connectTo({ host, port }: Endpoint, signal?: AbortSignal): Promise<ChannelModel> {
  const connection = await connect({ hostname: host, port }, { noDelay: true, ...(signal && { signal }) });
  // The calls that are in flight fail too, and report the reason.
  return connection.on('error', () => undefined);
}

/** Writes one node's configuration. `home` holds the cookie that the nodes share. */
async function planNode(home: string, name: string, epmdPort: number): Promise<PeerNode> {
  const folder = join(home, name);
  const at = { host, port: await freePort() };
  const config = {
    ...settings,
    'listeners.tcp.1': `${host}:${at.port}`,
    'cluster_formation.peer_discovery_backend': 'classic_config',
    ...Object.fromEntries(names.map((each) => [`cluster_formation.classic_config.nodes.${each}`, `${each}@localhost`])),
  };
  const lines = Object.entries(config).map(([key, value]) => `${key} = ${value}\n`);
  mkdirSync(folder);
  writeFileSync(join(folder, 'rabbitmq.conf'), lines.join(''));
  writeFileSync(join(folder, 'plugins'), '[].\n');
  const env = {
    HOME: home,
    ERL_EPMD_ADDRESS: host,
    ERL_EPMD_PORT: `${epmdPort}`,
    // These flags also reach the short-lived Erlang nodes that RabbitMQ starts while it boots.
    ERL_AFLAGS: '-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}',
    ERL_CRASH_DUMP_SECONDS: '0',
    RABBITMQ_NODENAME: `${name}@localhost`,
    RABBITMQ_DIST_PORT: `${await freePort()}`,
    RABBITMQ_CONF_ENV_FILE: join(folder, 'rabbitmq-env.conf'),
    RABBITMQ_CONFIG_FILE: join(folder, 'rabbitmq.conf'),
    RABBITMQ_ADVANCED_CONFIG_FILE: join(folder, 'advanced.config'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, 'plugins'),
    RABBITMQ_MNESIA_BASE: join(folder, 'data'),
    RABBITMQ_LOG_BASE: join(folder, 'logs'),
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: `-rabbit quorum_commands_soft_limit ${commandsSoftLimit}`,
    // The nodes share the cores, so their schedulers must be free to move between them.
    RABBITMQ_SCHEDULER_BIND_TYPE: 'u',
    // The start script then replaces itself with the server, so the child's pid is the server's.
    RUNNING_UNDER_SYSTEMD: 'true',
  };
  return { name, folder, args: [], env, at };
}

/** Uses a connection to a node, and closes it. */
async function asking<T>(at: Endpoint, ask: (connection: ChannelModel) => Promise<T>): Promise<T> {
  const connection = await connectTo(at);
  try {
    return await ask(connection);
  } finally {
    await connection.close();
  }
}

/** The nodes are one cluster if all of them know an exchange that was declared at the first. It rejects until then. */
async function checkCluster(nodes: readonly PeerNode[]): Promise<void> {
  for (const [index, { at }] of nodes.entries())
    await asking(at, async (connection) => {
      const channel = (await connection.createChannel()).on('error', () => undefined);
      await (index === 0 ? channel.assertExchange('probe', 'direct') : channel.checkExchange('probe'));
    });
}

/** Declares the load generator's queue, once all the nodes are there to be its members. */
async function declareQueue(nodes: readonly PeerNode[]): Promise<void> {
  await untilDone('forming a cluster of RabbitMQ', () => checkCluster(nodes));
  await asking(nodes[0]!.at, async (connection) => (await connection.createChannel()).assertQueue(queue, quorumQueue));
}

/** Returns the queue's leader as this node knows it. `erl_call` asks in milliseconds, whereas `rabbitmqctl` would disturb the load. */
async function askLeader({ env }: PeerNode): Promise<string | undefined> {
  const args = ['-R', '-address', `${host}:${env!.RABBITMQ_DIST_PORT}`, '-a', `ra members ['%2F_${queue}']`];
  const { stdout } = await promisify(execFile)('erl_call', args, { env: { ...process.env, ...env }, timeout: 5_000 });
  // The reply is `{ok, Members, Leader}`, so the last node in it is the leader.
  return stdout.startsWith('{ok') ? [...stdout.matchAll(/(\w+)@localhost/g)].at(-1)?.[1] : undefined;
}

/** The nodes are in step when they all accept connections and name the same leader. */
async function statusOf(nodes: readonly PeerNode[], alive: readonly number[]): Promise<PeerStatus | undefined> {
  for (const index of alive) await asking(nodes[index]!.at, async () => undefined);
  const leaders = await Promise.all(alive.map((index) => askLeader(nodes[index]!)));
  const leader = nodes.findIndex(({ name }) => name === leaders[0]);
  return alive.includes(leader) ? { leader, isInStep: new Set(leaders).size === 1 } : undefined;
}

/** Publishes persistent messages to the queue, on a connection of its own. A message is done when it is confirmed. */
function publisher(at: Endpoint, { bytes }: Shape, told: ClientCallbacks): Client {
  const content = Buffer.from(textOf(0, bytes));
  const abort = new AbortController();
  let channel: ConfirmChannel | undefined;
  const lose = (why: unknown): void => {
    if (abort.signal.aborted) return;
    abort.abort();
    told.closed(String(why));
  };
  const confirmed = (error: unknown): void => {
    if (abort.signal.aborted) return;
    if (error) told.refused(1, String(error));
    else told.done(1);
  };
  const open = async (): Promise<void> => {
    const connection = await connectTo(at, abort.signal);
    connection.on('close', () => lose('the connection was closed'));
    channel = (await connection.createConfirmChannel()).on('error', lose);
    if (!abort.signal.aborted) told.ready();
  };
  open().catch(lose);
  return {
    send: () => {
      try {
        channel!.sendToQueue(queue, content, { persistent: true }, confirmed);
      } catch (error) {
        lose(error); // The channel is closing.
      }
    },
    // AMQP's own close would wait for a response, which a silent node never gives.
    close: () => abort.abort(),
  };
}

/** persistent messages to a quorum queue, with publisher confirms. */
const confirms: WritePath = {
  name: 'confirms',
  isSingle: true,
  connect: publisher,
};

async function start(folder: string): Promise<Running> {
  const epmdPort = await freePort();
  const nodes: PeerNode[] = [];
  for (const name of names) nodes.push(await planNode(folder, name, epmdPort));
  writeFileSync(join(folder, '.erlang.cookie'), randomBytes(16).toString('hex'), { mode: 0o400 });
  const epmd = tracked(spawn(commandPath('epmd')!, ['-address', host, '-port', `${epmdPort}`], { stdio: 'ignore' }));
  try {
    const running = await runPeer({
      command,
      path: path(),
      settings: { ...settings, quorum_commands_soft_limit: `${commandsSoftLimit}` },
      nodes,
      isFailingOver: true,
      prepare: () => declareQueue(nodes),
      status: (alive) => statusOf(nodes, alive),
      // The start script ignores `--version`, and would start a server.
      version: () => asking(nodes[0]!.at, async ({ connection }) => connection.serverProperties.version),
    });
    return { ...running, stop: () => running.stop().finally(() => endChild(epmd)) };
  } catch (error) {
    await endChild(epmd);
    throw error;
  }
}

export const rabbitmq: System = {
  name: 'rabbitmq',
  ackMeans: 'a majority of a quorum queue has it on disk (fsync); no deduplication',
  ways: [confirms],
  missing: () =>
    missing(command, 'rabbitmq-server', path()) ?? missing('epmd', 'erlang-base') ?? missing('erl_call', 'erlang-base'),
  start,
};
