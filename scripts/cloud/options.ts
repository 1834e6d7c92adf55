/**
 * Parses the arguments and environment of `npm run cloud` into options, or into a list of all errors. Pure.
 *
 * A cluster is never public by accident: `deploy` requires --api-token, --allow-cidr or an explicit --open. A token
 * requires --domain or an explicit --plain-http.
 */
import { isIP } from 'node:net';
import { type Arguments, type Parsed, parse } from '../../command/shared/arguments.ts';
import { type Environment, faultLines, readConfig } from '../../server/config.ts';
import { nodeEnvironment } from './cloudInit.ts';
import { placesOf, zoneIn, zonesByDefault } from './layout.ts';
import { type CommandName, commands, rows } from './optionTable.ts';

/** The options that a later deploy must either repeat, or lift with `--no-NAME`. */
export const restrictions = ['api-token', 'tokens', 'allow-cidr', 'domain'] as const;
export type Restriction = (typeof restrictions)[number];

export interface Access {
  /** Whether every request except health checks needs the API token. */
  readonly token: boolean;
  /** The file that holds the token. If null, the token is prompted for or generated. */
  readonly tokenFile: string | null;
  /** A file with additional named tokens. */
  readonly tokensFile: string | null;
  /** The addresses that the load balancer admits. If empty, it admits all. */
  readonly cidrs: readonly string[];
  readonly domain: string | null;
  readonly lifted: readonly Restriction[];
}

export const isChosen = ({ token, tokensFile, cidrs, domain }: Access, name: Restriction): boolean =>
  ({ 'api-token': token, tokens: tokensFile !== null, 'allow-cidr': cidrs.length > 0, domain: domain !== null })[name];

export interface Options {
  readonly command: CommandName;
  readonly project: string;
  /** If null, the deployed zones are used, or the default ones for a new cluster. */
  readonly zones: readonly string[] | null;
  readonly machineType: string;
  readonly diskGb: number;
  readonly diskType: string;
  readonly registry: string;
  /** If null, an image is built and pushed. */
  readonly image: string | null;
  readonly access: Access;
  /** The preferred leader: a name, an id or a zone prefix. Null means the first node, and 'highest' the highest id. */
  readonly leader: string | null;
  /** Additional environment variables for the nodes. */
  readonly set: Readonly<Record<string, string>>;
  readonly collector: boolean;
  /** Whether the nodes archive to the project's bucket. If null, an existing log keeps its setting, and a new one has no archive. */
  readonly archive: boolean | null;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly deleteData: boolean;
  readonly deleteArchive: boolean;
  readonly force: boolean;
  /** For `update`: only restart the VMs, even if there is a newer operating system. */
  readonly keepSystem: boolean;
  readonly wait: boolean;
  /** For `logs`, `ssh` and `tunnel`: the node to use. */
  readonly node: string | null;
  readonly follow: boolean;
  readonly since: string;
  readonly severity: string;
  readonly port: number;
  /** For `tunnel`: use ssh, so that the tunnel ends on the VM's loopback interface. */
  readonly bySsh: boolean;
  /** The arguments after `--`, which are a command for ssh. */
  readonly rest: readonly string[];
}

const projectPattern = /^[a-z][a-z0-9-]{4,28}[a-z0-9]$/;
const zonePattern = /^[a-z]+-[a-z]+\d+-[a-z]$/;
const regionPattern = /^[a-z]+-[a-z]+\d+$/;
const domainPattern = /^(?=.{4,63}$)(?:[a-z0-9](?:[a-z0-9-]*[a-z0-9])?\.)+[a-z]{2,}$/;
/** A VM without an external address can only pull images from Google's own registries. */
const registryPattern =
  /^(?:(?:us|eu|asia)\.)?gcr\.io\/[a-z0-9-]+$|^[a-z0-9-]+-docker\.pkg\.dev\/[a-z0-9-]+\/[a-z0-9-]+$/;
const imagePattern = /^(?:[\w.-]+|sha256:[0-9a-f]{64})$|^[\w./-]+\/[\w.-]+(?::[\w.-]+|@sha256:[0-9a-f]{64})$/;
/** Zones that look plausible but do not exist. */
const noZones: readonly string[] = ['europe-west1-a', 'us-east1-a'];

function isCidr(text: string): boolean {
  const [address = '', bits, ...more] = text.split('/');
  const version = isIP(address);
  if (version === 0 || more.length > 0) return false;
  return bits === undefined || (/^\d{1,3}$/.test(bits) && Number(bits) <= (version === 4 ? 32 : 128));
}

function zonesFrom(words: Arguments): readonly string[] | null {
  const list = (name: string, pattern: RegExp, example: string): readonly string[] | null => {
    const test = (text: string): boolean => text.split(',').every((one) => pattern.test(one));
    return words.matching(name, `a list like ${example}`, { test })?.split(',') ?? null;
  };
  const zones = list('zones', zonePattern, zonesByDefault.join(','));
  const regions = list('regions', regionPattern, 'us-central1,europe-west1,asia-east1');
  if (zones !== null && regions !== null) words.faults.push('--zones: cannot be combined with --regions');
  const chosen = zones ?? regions?.map(zoneIn) ?? null;
  if (chosen === null) return null;
  if (chosen.length % 2 === 0 || chosen.length > 7)
    words.faults.push(`--${zones ? 'zones' : 'regions'}: ${chosen.length} given; accepted: 1, 3, 5 or 7 nodes`);
  for (const zone of chosen.filter((one) => noZones.includes(one)))
    words.faults.push(`--zones: ${zone} does not exist; ${zone.slice(0, -1)}b does`);
  return chosen;
}

function accessFrom(words: Arguments, command: CommandName): Access {
  const tokenFile = words.matching('api-token-file', 'a file') ?? null;
  const cidrs = words.all('allow-cidr').flatMap((text) => text.split(','));
  for (const cidr of cidrs)
    if (!isCidr(cidr)) words.refuse('allow-cidr', 'an address or a range like 203.0.113.0/24', cidr);
  const token = words.has('api-token') || tokenFile !== null;
  const tokensFile = words.matching('tokens', 'a file') ?? null;
  if (tokensFile !== null && !token)
    words.faults.push('--tokens: requires --api-token, which the VMs use to query their nodes');
  if (command === 'deploy' && !token && cidrs.length === 0 && !words.has('open')) {
    words.faults.push(
      [
        'deploy: the load balancer has a public address, so choose who may use it:',
        '    --api-token              anyone with the token (it is generated and stored in Secret Manager)',
        '    --allow-cidr RANGE       anyone connecting from these addresses, e.g. --allow-cidr 203.0.113.7',
        '    --open                   everybody: the whole internet may read and write',
      ].join('\n'),
    );
  }
  if (words.has('open') && (token || cidrs.length > 0))
    words.faults.push('--open: cannot be combined with --api-token or --allow-cidr, which restrict access');
  const domain = words.matching('domain', 'a name like log.example.org', domainPattern) ?? null;
  const isInClear = token && !words.has('domain');
  if (command === 'deploy' && isInClear && !words.has('plain-http'))
    words.faults.push(
      '--api-token: the token would cross the internet unencrypted. Add --domain NAME for HTTPS, or accept that with --plain-http',
    );
  if (words.has('plain-http') && !isInClear)
    words.faults.push('--plain-http: is only for --api-token without --domain');
  const lifted = restrictions.filter((name) => words.has(`no-${name}`));
  const access = { token, tokenFile, tokensFile, cidrs, domain, lifted };
  for (const name of lifted)
    if (isChosen(access, name)) words.faults.push(`--${name}: cannot be combined with --no-${name}`);
  return access;
}

function setFrom(words: Arguments, zones: readonly string[]): Readonly<Record<string, string>> {
  const set: Record<string, string> = {};
  for (const pair of words.all('set')) {
    const [, name, value] = /^([A-Z][A-Z_]*)=([\x20-\x7e]*)$/.exec(pair) ?? [];
    if (name === undefined || value === undefined) words.refuse('set', 'NAME=VALUE', pair);
    else if (/SECRET|TOKEN/.test(name))
      words.faults.push(`--set: ${name} would be readable by anyone who can view the VM`);
    else set[name] = value;
  }
  const places = placesOf(zones);
  const [first] = places;
  if (first === undefined || Object.keys(set).length === 0) return set;
  const planned = nodeEnvironment({
    places,
    place: first,
    leader: null,
    token: false,
    heapMb: null,
    archiveUrl: null,
    set: {},
  });
  for (const name of Object.keys(set)) if (name in planned) words.faults.push(`--set: ${name} is set by this script`);
  // Validate the variables as the node itself will.
  const outcome = readConfig({ ...planned, ...set }, () => 'x'.repeat(32));
  if ('faults' in outcome) for (const line of faultLines(outcome.faults)) words.faults.push(`--set: ${line}`);
  return set;
}

function archiveFrom(words: Arguments): boolean | null {
  const [on, off] = [words.has('archive'), words.has('no-archive')];
  if (on && off) words.faults.push('--archive: cannot be combined with --no-archive');
  return on || off ? on : null;
}

export function parseOptions([word = 'help', ...args]: readonly string[], env: Environment): Parsed<Options> {
  // Everything after `--` belongs to the remote command, including its -h.
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const own = args.slice(0, end);
  if (word === 'help' || [word, ...own].some((one) => one === '--help' || one === '-h')) return { help: true };
  const command = commands.find((one) => one === word);
  if (command === undefined) return { faults: [`${word}: unknown command; the commands are ${commands.join(', ')}`] };
  const names = (takeValue: boolean): string[] =>
    rows.filter(({ value }) => (value !== undefined) === takeValue).map(({ name }) => name.slice(2));
  return parse(own, { flags: names(false), values: names(true), files: [0, Infinity] }, (words) =>
    optionsFrom(words, command, args.slice(end + 1), env),
  );
}

function optionsFrom(words: Arguments, command: CommandName, rest: readonly string[], env: Environment): Options {
  for (const { name, of } of rows)
    if (words.has(name.slice(2)) && !of.includes(command))
      words.faults.push(`${name}: not for ${command}, only for ${of.join(', ')}`);
  const project = words.text('project') ?? env.GCP_PROJECT_ID?.trim() ?? '';
  if (project === '') {
    words.faults.push('GCP_PROJECT_ID is not set: export GCP_PROJECT_ID=my-project, or pass --project my-project');
  } else if (!projectPattern.test(project)) {
    words.faults.push(`--project (GCP_PROJECT_ID): ${project}; accepted: the id of a project, not its name or number`);
  }
  const zones = zonesFrom(words);
  const takesNode = command === 'logs' || command === 'ssh' || command === 'tunnel';
  for (const word of words.files.slice(takesNode ? 1 : 0)) words.faults.push(`${word}: unexpected argument`);
  if (rest.length > 0 && command !== 'ssh') words.faults.push('--: only ssh takes a command');
  const image = words.matching('image', 'a tag, a digest, or a full image name with either', imagePattern) ?? null;
  const registry =
    words.matching('registry', 'gcr.io/PROJECT or REGION-docker.pkg.dev/PROJECT/REPOSITORY', registryPattern) ??
    (image?.includes('/') ? image.slice(0, image.lastIndexOf('/')) : `gcr.io/${project}`);
  if (image?.includes('/') && !(registryPattern.test(registry) && image.startsWith(`${registry}/`)))
    words.refuse('image', 'an image in a Google registry, which must match --registry if that is given');
  const options: Options = {
    command,
    project,
    zones,
    machineType: words.matching('machine-type', 'a type like e2-small', /^[a-z][a-z0-9-]+$/) ?? 'e2-micro',
    diskGb: words.integer('disk-gb', { min: 10, max: 65_536 }) ?? 20,
    diskType: words.matching('disk-type', 'a type like pd-ssd', /^(pd|hyperdisk)-[a-z]+$/) ?? 'pd-balanced',
    registry,
    image,
    access: accessFrom(words, command),
    leader: words.matching('leader', 'a node') ?? null,
    set: setFrom(words, zones ?? zonesByDefault),
    collector: words.has('metrics'),
    archive: archiveFrom(words),
    dryRun: words.has('dry-run'),
    yes: words.has('yes'),
    deleteData: words.has('delete-data'),
    deleteArchive: words.has('delete-archive'),
    force: words.has('force'),
    keepSystem: words.has('keep-system'),
    wait: !words.has('no-wait'),
    node: words.matching('node', 'a node') ?? (takesNode ? words.files[0] : undefined) ?? null,
    follow: words.has('follow'),
    since: words.matching('since', '30m, 6h, 2d', /^\d{1,4}[smhd]$/) ?? '1h',
    severity:
      words.matching('severity', 'DEBUG, INFO, WARNING or ERROR', /^(DEBUG|INFO|WARNING|ERROR|CRITICAL)$/) ?? 'INFO',
    port: words.integer('port', { min: 1024, max: 65_500 }) ?? 8001,
    bySsh: words.has('ssh'),
    rest,
  };
  if (command === 'ssh' && options.node === null)
    words.faults.push('ssh: requires a node, as in npm run cloud -- ssh log-node-1');
  if (options.archive && 'ARCHIVE_URL' in options.set)
    words.faults.push('--archive: cannot be combined with --set ARCHIVE_URL, which names another bucket');
  if (options.deleteArchive && !options.deleteData)
    words.faults.push('--delete-archive: requires --delete-data, because the log on the disks depends on its archive');
  if (options.follow && options.node === null) words.faults.push('--follow: requires a node, such as --node 8001');
  if (options.leader !== null && zones !== null && leaderOf(options.leader, zones) === undefined)
    words.refuse('leader', [...placesOf(zones).map(({ name }) => name), 'or highest'].join(', '));
  return options;
}

/** The preferred leader's id. Returns null for no preference, and undefined if `who` matches no node or several. */
export function leaderOf(who: string | null, zones: readonly string[]): number | null | undefined {
  const places = placesOf(zones);
  if (who === 'highest') return null;
  if (who === null) return places[0]?.id;
  const fitting = places.filter(({ name, id, zone }) => name === who || `${id}` === who || zone.startsWith(who));
  return fitting.length === 1 ? fitting[0]?.id : undefined;
}
