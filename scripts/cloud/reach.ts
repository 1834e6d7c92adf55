/** Reaches VMs that have no public address, with ssh and tunnels through Identity-Aware Proxy. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { machineNamed, someMachines } from './discover.ts';
import { type Place, ports } from './layout.ts';
import { lastWordsOf, parseReportedStatus, type ReportedStatus } from './nodeWords.ts';
import type { Options } from './options.ts';
import { shellLine } from './step.ts';
import { Stop, type World } from './world.ts';

/** `command` is passed to the remote shell as one string. Without it, ssh opens an interactive shell. */
export const sshCommand = (project: string, { name, zone }: Place, command?: string): readonly string[] => [
  ...['gcloud', 'compute', 'ssh', name, `--zone=${zone}`, '--tunnel-through-iap'],
  ...(command === undefined ? [] : [`--command=${command}`]),
  ...[`--project=${project}`, '--quiet'],
];

export const tunnelCommand = (project: string, { name, zone }: Place, port: number): readonly string[] => [
  ...['gcloud', 'compute', 'start-iap-tunnel', name, `${ports.node}`],
  ...[`--zone=${zone}`, `--local-host-port=localhost:${port}`, `--project=${project}`],
];

/** A tunnel that ends on the VM's loopback interface. A node accepts fault injection only from there. */
export const loopbackCommand = (project: string, place: Place, port: number): readonly string[] => [
  ...sshCommand(project, place),
  ...['--ssh-flag=-N', `--ssh-flag=-L ${port}:127.0.0.1:${ports.node}`],
];

/** gcloud creates this key on the first ssh. Concurrent first calls would each create one, and only the last would work. */
export const sshKey = join(homedir(), '.ssh', 'google_compute_engine.pub');
export async function ensureKey(world: World, project: string, place: Place): Promise<void> {
  try {
    world.read(sshKey);
  } catch {
    await world.run(sshCommand(project, place, 'true'));
  }
}

const askNode = 'sudo /bin/bash /etc/distributed-log/ask-node.sh';

/** Returns the node's status. If there is none, returns a line with the reason, followed by the node's last output. */
export async function queryNode(world: World, project: string, place: Place): Promise<ReportedStatus | string> {
  const { code, stdout, stderr } = await world.run(sshCommand(project, place, askNode));
  const words = parseReportedStatus(stdout);
  if (words) return words;
  const reason = stderr.trim().split('\n').at(-1) ?? '';
  const silence = code === 0 ? 'the node does not answer' : reason || `ssh ended with ${code}`;
  return [silence, ...lastWordsOf(stdout)].join('\n');
}

export async function ssh(world: World, { project, node, rest }: Options): Promise<number> {
  const { place } = machineNamed(await someMachines(world, project), node ?? '');
  return world.attach(sshCommand(project, place, rest.length > 0 ? rest.join(' ') : undefined));
}

// ---------------------------------------------------------------------------------------------------------- tunnel

/** Keeps the tunnels open until one of them ends or the user presses Ctrl-C. */
export async function tunnel(world: World, { project, node, port, bySsh }: Options): Promise<number> {
  const all = await someMachines(world, project);
  const chosen = node === null ? all : [machineNamed(all, node)];
  const tunnels = chosen.map(({ place }, i) => ({
    place,
    port: port + i,
    argv: (bySsh ? loopbackCommand : tunnelCommand)(project, place, port + i),
  }));
  if (bySsh && chosen[0]) await ensureKey(world, project, chosen[0].place);
  world.say('Through IAP, until Ctrl-C:');
  for (const one of tunnels)
    world.say(`  ${one.place.id}  ${one.place.zone.padEnd(16)}  http://localhost:${one.port}/dashboard`);
  const ended = tunnels.map(async ({ argv }) => ({ argv, code: await world.attach(argv) }));
  const { argv, code } = await Promise.race(ended);
  // Ctrl-C reaches all tunnels. If one ends by itself, the others end when this process exits.
  if (code !== 0 && code !== 130) throw new Stop(`a tunnel ended (${code}): ${shellLine({ argv })}`);
  return code;
}
