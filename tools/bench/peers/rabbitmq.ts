/**
 * RabbitMQ: a cluster of three nodes, for the application's rows. It has no write path for the load generator.
 *
 * Erlang nodes find each other through epmd, which normally becomes a daemon that listens on every interface. Here it is a child
 * process with a port of its own, so that it can be ended by its pid. Every listener is bound to loopback.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ChannelModel, connect } from 'amqplib';
import { freePort } from '../../../test/support/realCluster.ts';
import { endChild, tracked } from '../children.ts';
import type { Endpoint, Running, System } from '../systems.ts';
import { commandPath, missing, type PeerNode, type PeerStatus, runPeer } from './servers.ts';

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

export async function connectTo({ host, port }: Endpoint): Promise<ChannelModel> {
  const connection = await connect({ hostname: host, port }, { noDelay: true });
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
async function statusOf(nodes: readonly PeerNode[]): Promise<PeerStatus> {
  for (const [index, { at }] of nodes.entries())
    await asking(at, async (connection) => {
      const channel = (await connection.createChannel()).on('error', () => undefined);
      await (index === 0 ? channel.assertExchange('probe', 'direct') : channel.checkExchange('probe'));
    });
  return { leader: 0, isInStep: true };
}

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
      isFailingOver: false,
      status: () => statusOf(nodes),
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
  ways: [],
  missing: () => missing(command, 'rabbitmq-server', path()) ?? missing('epmd', 'erlang-base'),
  start,
};
