/**
 * Builds the cloud-init configuration of a node's VM from the files in gcp/ and the node's settings. Pure, except that it reads
 * those files.
 *
 * - It contains no secrets, because anyone who can view the VM can read it. It only names them, and the VM fetches them itself.
 * - It does not name the image. That is a separate metadata key, so changing the image changes a single value.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { YAML } from 'zx';
import { archiveUrlOf, folders, memoryOf, names, type Place, ports, range } from './layout.ts';

const sourceFolder = join(import.meta.dirname, '../../gcp/');

const collectorImage =
  'us-docker.pkg.dev/cloud-ops-agents-artifacts/google-cloud-opentelemetry-collector/otelcol-google:0.143.0';

/** The source addresses of Google's health checks and load balancers. */
export const balancerRanges = ['130.211.0.0/22', '35.191.0.0/16'] as const;
export const iapRange = '35.235.240.0/20';

/** The library's types omit the options. We need them to turn off line folding, which keeps the scripts readable. */
const stringify = YAML.stringify as (value: unknown, options: { lineWidth: number }) => string;

const node = ['mount-data.sh', 'open-ports.sh', 'fetch-secrets.sh', 'pull-image.sh', 'run-node.sh', 'ask-node.sh'];
const metrics = ['send-metrics.sh'];
const collector = ['run-collector.sh', 'collector.yaml'];
const units = {
  node: ['distributed-log.service'],
  metrics: ['distributed-log-metrics.service', 'distributed-log-metrics.timer'],
  collector: ['distributed-log-collector.service'],
} as const;

export interface NodeSettings {
  readonly project: string;
  readonly places: readonly Place[];
  readonly place: Place;
  /** The id of the preferred leader, or null to prefer the highest id. */
  readonly leader: number | null;
  readonly token: boolean;
  /** The contents of the named tokens file. It holds only digests, so it is safe to put in the VM's metadata. */
  readonly tokens?: string | null;
  readonly machineType: string;
  readonly collector: boolean;
  readonly archive?: boolean | null;
  readonly set: Readonly<Record<string, string>>;
}

/** A node's environment variables, as `npm run node` reads them. */
export function nodeEnvironment({
  places,
  place,
  leader,
  token,
  tokens,
  heapMb,
  archiveUrl,
  set,
}: Pick<NodeSettings, 'places' | 'place' | 'leader' | 'token' | 'tokens' | 'set'> & {
  readonly heapMb: number | null;
  readonly archiveUrl: string | null;
}): Readonly<Record<string, string>> {
  return {
    NODE_ID: `${place.id}`,
    NODE_PRIORITY: place.id === leader ? '1' : '0',
    HOST: '0.0.0.0',
    PORT: `${ports.node}`,
    PEER_HOST: '0.0.0.0',
    PEER_PORT: `${ports.peers}`,
    PEERS: places.map(({ id, ip }) => `${id}@${ip}:${ports.peers}`).join(','),
    CLUSTER_SECRET_FILE: `${folders.secrets}/cluster-secret`,
    ...(token && { API_TOKEN_FILE: `${folders.secrets}/api-token` }),
    API_TOKEN_FOR: token ? 'all' : 'nothing',
    ...(tokens && { TOKENS_FILE: `${folders.secrets}/tokens` }),
    DATA_DIR: '/data/node',
    DATA_MARKER: '.data-disk',
    ...(archiveUrl !== null && { ARCHIVE_URL: archiveUrl }),
    LOG_FORMAT: 'gcp',
    // Google's load balancers keep idle connections for 600 s. If we closed one earlier, they might still try to use it.
    KEEP_ALIVE_MS: '620000',
    STABLE_MS: '10000',
    ...(heapMb !== null && { NODE_OPTIONS: `--max-old-space-size=${heapMb}` }),
    ...set,
  };
}

/** The variables that the VM's shell scripts source. Only the lists among them need quoting. */
function shellSettings({ project, place, token, machineType }: NodeSettings): Readonly<Record<string, string>> {
  const clients = [...balancerRanges, iapRange].map((from) => `${from}:${ports.node}`);
  return {
    PROJECT: project,
    NODE_ID: `${place.id}`,
    NODE: `http://127.0.0.1:${ports.node}`,
    DATA_DISK: '/dev/disk/by-id/google-data',
    DATA_FOLDER: folders.data,
    SECRETS_FOLDER: folders.secrets,
    IMAGE_FILE: '/run/distributed-log-image',
    CLUSTER_SECRET_NAME: names.clusterSecret,
    API_TOKEN_NAME: token ? names.apiToken : '',
    OPEN_TO: `${[...clients, `${range}:${ports.peers}`].join(' ')}`,
    MEMORY_LIMIT: memoryOf(machineType).limit,
    DOCKER_CONFIG: '/var/lib/distributed-log',
    COLLECTOR_IMAGE: collectorImage,
    METADATA: 'http://metadata.google.internal',
    SECRET_MANAGER: 'https://secretmanager.googleapis.com',
    MONITORING: 'https://monitoring.googleapis.com',
  };
}

const lines = (values: Readonly<Record<string, string>>, quote = ''): string =>
  Object.entries(values)
    .map(([name, value]) => `${name}=${quote}${value}${quote}\n`)
    .join('');

export type ReadSource = (name: string) => string;
const readSource: ReadSource = (name) => readFileSync(`${sourceFolder}${name}`, 'utf8');

/** Removes the collector's authorization setting, because without a token there is no file for it to read. */
const withoutToken = (yaml: string): string => yaml.replace(/^ *authorization:\n.*credentials_file.*\n/m, '');

export function cloudInitOf(settings: NodeSettings, read: ReadSource = readSource): string {
  const { heapMb } = memoryOf(settings.machineType);
  const archiveUrl = settings.archive ? archiveUrlOf(settings.project) : null;
  const own = [
    { name: 'settings', content: lines(shellSettings(settings), "'") },
    { name: 'node.env', content: lines(nodeEnvironment({ ...settings, heapMb, archiveUrl })) },
    ...(settings.tokens ? [{ name: 'tokens', content: settings.tokens }] : []),
  ];
  const sent = settings.collector ? collector : metrics;
  const copied = [...node, ...sent].map((name) => ({
    name,
    content: name === 'collector.yaml' && !settings.token ? withoutToken(read(name)) : read(name),
  }));
  const systemd = [...units.node, ...(settings.collector ? units.collector : units.metrics)];
  const files = [
    ...[...own, ...copied].map(({ name, content }) => ({ path: `${folders.settings}/${name}`, content })),
    ...systemd.map((name) => ({ path: `/etc/systemd/system/${name}`, content: read(name) })),
  ];
  const started = systemd.filter((name) => name !== 'distributed-log-metrics.service');
  const config = {
    write_files: files.map(({ path, content }) => ({ path, permissions: '0644', owner: 'root:root', content })),
    // Container-Optimized OS resets /etc and reruns this on every boot, so the units are started rather than enabled.
    runcmd: [['systemctl', 'daemon-reload'], ...started.map((name) => ['systemctl', 'start', '--no-block', name])],
  };
  return `#cloud-config\n${stringify(config, { lineWidth: 0 })}`;
}
