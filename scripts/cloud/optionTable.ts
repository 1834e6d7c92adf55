/** The commands and options of `npm run cloud`, and the help text generated from them. */
import { zonesByDefault } from './layout.ts';

export const commands = ['deploy', 'status', 'logs', 'ssh', 'update', 'tunnel', 'destroy'] as const;
export type CommandName = (typeof commands)[number];

export interface OptionRow {
  readonly name: string;
  /** Absent for a flag. */
  readonly value?: string;
  readonly of: readonly CommandName[];
  readonly meaning: string;
}
const all = commands;
const made = ['deploy', 'destroy'] as const;

export const rows: readonly OptionRow[] = [
  { name: '--project', value: 'ID', of: all, meaning: 'Google Cloud project (GCP_PROJECT_ID)' },
  {
    name: '--api-token',
    of: ['deploy'],
    meaning:
      'requires a token for every request except health checks; you enter or generate it, and it is stored in Secret Manager',
  },
  { name: '--api-token-file', value: 'FILE', of: ['deploy'], meaning: 'the same, but reads the token from this file' },
  {
    name: '--tokens',
    value: 'FILE',
    of: ['deploy'],
    meaning: 'additional tokens with their own permissions, in a file created by `distributed-log token`',
  },
  {
    name: '--allow-cidr',
    value: 'RANGE',
    of: ['deploy'],
    meaning: 'allows only these addresses through the load balancer; repeatable',
  },
  { name: '--open', of: ['deploy'], meaning: 'the whole internet may read and write' },
  {
    name: '--domain',
    value: 'NAME',
    of: ['deploy'],
    meaning: 'HTTPS for this name, with a certificate that Google renews',
  },
  {
    name: '--plain-http',
    of: ['deploy'],
    meaning: 'accepts that tokens cross the internet unencrypted, without --domain',
  },
  { name: '--no-api-token', of: ['deploy'], meaning: 'no longer requires a token' },
  { name: '--no-tokens', of: ['deploy'], meaning: 'revokes all additional tokens' },
  { name: '--no-allow-cidr', of: ['deploy'], meaning: 'removes the address filter' },
  { name: '--no-domain', of: ['deploy'], meaning: 'removes HTTPS and its certificate' },
  { name: '--regions', value: 'R,R,R', of: made, meaning: 'one node in each (us-central1,europe-west1,asia-east1)' },
  { name: '--zones', value: 'Z,Z,Z', of: made, meaning: `one node in each zone (${zonesByDefault.join(',')})` },
  {
    name: '--leader',
    value: 'WHO',
    of: ['deploy'],
    meaning:
      'the preferred leader: a name, an id, or a zone prefix (us); "highest" for the highest id (the first node)',
  },
  { name: '--machine-type', value: 'TYPE', of: ['deploy'], meaning: 'machine type of the VMs (e2-micro)' },
  { name: '--disk-gb', value: 'N', of: ['deploy'], meaning: 'size of each data disk (20)' },
  { name: '--disk-type', value: 'TYPE', of: ['deploy'], meaning: 'type of the data disks (pd-balanced)' },
  {
    name: '--registry',
    value: 'PATH',
    of: ['deploy', 'update', 'destroy'],
    meaning: 'image registry (gcr.io/PROJECT)',
  },
  {
    name: '--image',
    value: 'IMAGE',
    of: ['deploy', 'update'],
    meaning: 'an existing tag or digest (by default, an image is built and pushed)',
  },
  {
    name: '--set',
    value: 'NAME=VALUE',
    of: ['deploy'],
    meaning: 'sets an environment variable on the nodes, such as LOG_LEVEL=debug; repeatable',
  },
  {
    name: '--metrics',
    of: ['deploy'],
    meaning: 'exports all metrics through a collector on each VM, which uses about 100 MB (a few are sent without it)',
  },
  {
    name: '--archive',
    of: ['deploy'],
    meaning: 'archives the log in a private bucket, gs://PROJECT-distributed-log; later deploys keep it on',
  },
  { name: '--no-archive', of: ['deploy'], meaning: 'stops archiving, and leaves the bucket as it is' },
  { name: '--no-wait', of: ['deploy'], meaning: 'does not wait until the load balancer finds all nodes alive' },
  { name: '--dry-run', of: ['deploy', 'update', 'destroy'], meaning: 'prints every command and runs none' },
  { name: '--yes', of: ['update', 'destroy'], meaning: 'skips the confirmation' },
  { name: '--force', of: ['update'], meaning: 'continues even if a node is unhealthy or not caught up' },
  {
    name: '--keep-system',
    of: ['update'],
    meaning: 'only restarts the VMs, instead of recreating them when there is a newer OS image',
  },
  { name: '--delete-data', of: ['destroy'], meaning: 'removes data disks and secrets too' },
  { name: '--delete-archive', of: ['destroy'], meaning: "with --delete-data, removes the archive's bucket too" },
  {
    name: '--node',
    value: 'WHO',
    of: ['logs', 'ssh', 'tunnel'],
    meaning: 'only this node; can also be given as a plain argument',
  },
  { name: '--follow', of: ['logs'], meaning: 'streams the log of one node over ssh' },
  { name: '--since', value: 'TIME', of: ['logs'], meaning: 'how far back: 30m, 6h, 2d (1h)' },
  { name: '--severity', value: 'LEVEL', of: ['logs'], meaning: 'minimum severity: DEBUG, INFO, WARNING, ERROR (INFO)' },
  { name: '--port', value: 'N', of: ['tunnel'], meaning: 'first local port (8001)' },
  {
    name: '--ssh',
    of: ['tunnel'],
    meaning:
      'ends the tunnel on the VM itself, so that a node deployed with --set CHAOS=1 accepts faults; for experiments',
  },
];

const meanings: Readonly<Record<CommandName, string>> = {
  deploy: 'creates what is missing: image, network, disks, VMs, load balancer; safe to run again',
  status: 'nodes, health, leader, lag, and the commit latency for each choice of leader',
  logs: 'shows the logs of the nodes',
  ssh: 'opens a shell on a VM, or runs the command after --',
  update: 'rolls out a new image and the newest OS, one node at a time, the leader last',
  tunnel: 'forwards a local port to each node, through IAP',
  destroy: 'removes everything that deploy created; keeps disks, secrets and the archive unless told otherwise',
};

export function helpText(): string {
  const left = ({ name, value }: OptionRow): string => (value === undefined ? name : `${name} ${value}`);
  const width = Math.max(...rows.map((row) => left(row).length));
  return [
    'Runs the nodes on Google Cloud, one in each of three regions, behind one address.',
    '',
    '  npm run cloud -- COMMAND [option …]',
    '',
    ...commands.map((name) => `  ${name.padEnd(8)}  ${meanings[name]}`),
    '',
    ...rows.map(
      (row) => `  ${left(row).padEnd(width)}  ${row.of === all ? '' : `${row.of.join(', ')}: `}${row.meaning}`,
    ),
    '',
    'See gcp/README.md for what it creates, what it exposes and what it costs.',
  ].join('\n');
}
