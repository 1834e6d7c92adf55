/**
 * Restate: a cluster of three nodes, for the workflows' rows. It has no write path for the load generator.
 *
 * An endpoint is a node's ingress, and its `more.admin` is the URL at which services are registered. Every listener is bound to
 * loopback, and telemetry is off. A starting node still asks GitHub for the newest release, which no setting prevents.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../../../harness/ports.ts';
import { pause } from '../../engine/stage.ts';
import type { Running, System } from '../systems.ts';
import { commandPath, type PeerNode, type PeerStatus, runPeer } from './servers.ts';

const command = 'restate-server';
/** The package `@restatedev/restate-server` only wraps this one, and reports each installation to its makers. */
const serverPackage = `@restatedev/restate-server-${process.platform}-${process.arch}`;
const host = '127.0.0.1';
const nodeCount = 3;
/** A new cluster answers its health checks early, but needs about this long to settle. */
const settlingMs = 15_000;

const settings = {
  // Two of the three nodes sync a record before it counts, as in this log.
  'default-replication': '2',
  // One for each node. The default of 24 is meant for far more cores.
  'default-num-partitions': '3',
  'disable-telemetry': 'true',
};

/** Writes one node's configuration. The nodes talk to each other on `peerPorts`. */
async function planNode(home: string, index: number, peerPorts: readonly number[]): Promise<PeerNode> {
  const name = `n${index + 1}`;
  const folder = join(home, name);
  const ingressPort = await freePort();
  const adminPort = await freePort();
  const config = {
    ...settings,
    'node-name': `"${name}"`,
    'auto-provision': index === 0,
    'log-filter': '"warn"',
    'listen-mode': '"tcp"',
    'bind-ip': `"${host}"`,
    'advertised-host': `"${host}"`,
    'bind-port': peerPorts[index],
    'ingress.bind-address': `"${host}:${ingressPort}"`,
    'admin.bind-address': `"${host}:${adminPort}"`,
    'metadata-client.addresses': JSON.stringify(peerPorts.map((port) => `http://${host}:${port}`)),
  };
  const lines = Object.entries(config).map(([key, value]) => `${key} = ${value}\n`);
  const file = join(folder, 'restate.toml');
  mkdirSync(folder);
  writeFileSync(file, lines.join(''));
  const at = { host, port: ingressPort, more: { admin: `http://${host}:${adminPort}` } };
  return { name, folder, args: ['--no-logo', '--config-file', file], at };
}

/** A node opens its ingress once it has joined the cluster. Each partition has its own leader, so the first node stands for them. */
async function statusOf(nodes: readonly PeerNode[]): Promise<PeerStatus> {
  const responses = await Promise.all(nodes.map(({ at }) => fetch(`http://${host}:${at.port}/restate/health`)));
  return { leader: 0, isInStep: responses.every(({ ok }) => ok) };
}

async function start(folder: string): Promise<Running> {
  const peerPorts: number[] = [];
  while (peerPorts.length < nodeCount) peerPorts.push(await freePort());
  const nodes: PeerNode[] = [];
  for (const index of peerPorts.keys()) nodes.push(await planNode(folder, index, peerPorts));
  const running = await runPeer({ command, settings, nodes, isFailingOver: false, status: () => statusOf(nodes) });
  await pause(settlingMs);
  return running;
}

export const restate: System = {
  name: 'restate',
  ackMeans: 'two of three nodes have it on disk (fsync)',
  ways: [],
  missing: () =>
    commandPath(command) === undefined
      ? `${command} is not installed (npm install ${serverPackage} in another folder, and add that package's bin to the PATH)`
      : null,
  start,
};
