/** Formats the output of `deploy` and `status`: addresses, nodes, metrics and commands. Pure. */
import { reasonFor, stepsFor } from '../../diagnosis/cluster/clusterSteps.ts';
import { shrinksToFit } from '../../diagnosis/cluster/space/compaction.ts';
import { commitLatencies, type RoundTrips } from '../wan/commitLatency.ts';
import type { Machine } from './discover.ts';
import { archiveUrlOf, names } from './layout.ts';
import type { ReportedStatus } from './nodeWords.ts';

/** Pads each column to its widest cell. */
export function table(rows: readonly (readonly string[])[]): readonly string[] {
  const widths = rows[0]?.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0))) ?? [];
  return rows.map((row) => `  ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join('  ')}`.trimEnd());
}

const count = (value: number): string => value.toLocaleString('en-US');
const external = (machine: Machine): string => machine.external ?? 'none';

export interface Deployed {
  readonly project: string;
  readonly address: string | null;
  readonly domain: string | null;
  readonly token: boolean;
  readonly archive?: boolean;
  readonly machines: readonly Machine[];
}

export function outputLines({ project, address, domain, token, archive, machines }: Deployed): readonly string[] {
  const base = domain === null ? `http://${address}` : `https://${domain}`;
  const cloud = 'npm run cloud --';
  return [
    '',
    `Load balancer   ${address ?? '(no address yet)'}`,
    `Dashboard       ${base}/dashboard`,
    `API             ${base}/messages`,
    ...(domain === null
      ? []
      : [
          `DNS             ${domain} must be an A record for ${address}; the certificate is issued about 15 to 60 minutes later`,
        ]),
    ...(token
      ? [`API token       gcloud secrets versions access latest --secret=${names.apiToken} --project=${project}`]
      : []),
    ...(token && domain === null
      ? ['                It travels unencrypted to the load balancer: pass --domain for HTTPS, or use the tunnel.']
      : []),
    ...(archive ? [`Archive         ${archiveUrlOf(project)}`] : []),
    '',
    ...table([
      ['node', 'id', 'region', 'zone', 'internal', 'external', 'dashboard, with the tunnel open'],
      ...machines.map((machine, i) => {
        const { name, id, region, zone } = machine.place;
        return [
          name,
          `${id}`,
          region,
          zone,
          machine.internal,
          external(machine),
          `http://localhost:${8001 + i}/dashboard`,
        ];
      }),
    ]),
    '',
    `  ${cloud} tunnel            forwards the addresses above to the nodes, through IAP`,
    `  ${cloud} status            health, leader, lag, and which leader would be nearest`,
    `  ${cloud} logs              the logs of the nodes`,
    `  ${cloud} ssh log-node-1    a shell on a VM`,
    `  ${cloud} update            rolls out a new image, one node at a time`,
    `  ${cloud} destroy           removes everything except data and secrets`,
    '',
    `  curl --json '{"message": "hello"}'${token ? ' --header "authorization: Bearer $API_TOKEN"' : ''} ${base}/`,
  ];
}

export interface Seen {
  readonly machine: Machine;
  /** The node's health as the load balancer sees it. */
  readonly balancer: string;
  /** The node's status, or the reason why there is none. */
  readonly words: ReportedStatus | string;
}

/** The leader that most nodes report. They may disagree for a moment after a leader change. */
export function leaderAmong(seen: readonly Seen[]): number | null {
  const votes = new Map<number, number>();
  for (const { words } of seen)
    if (typeof words !== 'string' && words.leaderId !== null)
      votes.set(words.leaderId, (votes.get(words.leaderId) ?? 0) + 1);
  return [...votes].sort(([, a], [, b]) => b - a)[0]?.[0] ?? null;
}

/** How many entries a node is behind the leader's commit index, or null if either index is unknown. */
export function lagOf(seen: readonly Seen[], words: ReportedStatus): number | null {
  const leader = leaderAmong(seen);
  const of = seen.find(({ machine }) => machine.place.id === leader)?.words;
  if (of === undefined || typeof of === 'string' || of.commitIndex === null || words.lastIndex === null) return null;
  return Math.max(0, of.commitIndex - words.lastIndex);
}

/** The steps that an operator still has to take according to the leader, as `distributed-log` commands. */
export function stepLines(seen: readonly Seen[]): readonly string[] {
  const leader = leaderAmong(seen);
  const words = seen.find(({ machine }) => machine.place.id === leader)?.words;
  if (leader === null || typeof words !== 'object' || !words.cluster) return [];
  const steps = stepsFor(words.cluster, shrinksToFit(words.cluster, leader, words.compaction));
  if (steps.length === 0) return [];
  return [
    ...steps.map((step) => `${reasonFor(step)}: distributed-log ${step.command}`),
    'The command can reach the nodes while this is running: npm run cloud -- tunnel --ssh. It reads the API token from API_TOKEN.',
  ];
}

export function statusLines(seen: readonly Seen[], address: string | null): readonly string[] {
  const leader = leaderAmong(seen);
  const rows = seen.map(({ machine, balancer, words }): readonly string[] => {
    const { name, id, zone } = machine.place;
    const own = [name, `${id}`, zone, machine.internal, external(machine), machine.status, balancer.toLowerCase()];
    if (typeof words === 'string') return [...own, '?', '?', '?', '?'];
    const lag = lagOf(seen, words);
    return [
      ...own,
      words.health,
      id === leader ? 'leader' : (words.role ?? '?'),
      words.lastMessageId === null ? '?' : count(words.lastMessageId),
      id === leader ? '-' : lag === null ? '?' : count(lag),
    ];
  });
  const silent = seen.flatMap(({ machine, words }) =>
    typeof words === 'string' ? [`  ${machine.place.name}: ${words.replaceAll('\n', '\n    ')}`] : [],
  );
  return [
    `load balancer ${address ?? '(none)'}; ${leader === null ? 'no known leader' : `${leader} leads`}`,
    ...table([
      ['node', 'id', 'zone', 'internal', 'external', 'VM', 'balancer', 'health', 'role', 'messages', 'lag'],
      ...rows,
    ]),
    ...(silent.length > 0 ? ['', 'no response from:', ...silent] : []),
    '',
    ...latencyLines(seen, leader),
    ...stepLines(seen),
  ];
}

function latencyLines(seen: readonly Seen[], leader: number | null): readonly string[] {
  const rtts: RoundTrips = new Map(
    seen.flatMap(({ machine, words }) => (typeof words === 'string' ? [] : [[machine.place.id, words.rtts] as const])),
  );
  const ids = seen.map(({ machine }) => machine.place.id);
  const latencies = commitLatencies(ids, rtts);
  const known = latencies.flatMap(({ ms }) => ms ?? []);
  if (known.length === 0) return ['round trips between the nodes are not known yet'];
  const best = Math.min(...known);
  return [
    'minimum commit latency with each node as leader (current round trip to the nearest majority):',
    ...table(
      latencies.map(({ leader: id, ms }) => [
        `${id}`,
        seen.find(({ machine }) => machine.place.id === id)?.machine.place.zone ?? '',
        ms === null ? 'not measured' : `${ms.toFixed(0)} ms`,
        [id === leader ? 'leads now' : '', ms === best ? 'lowest' : ''].filter((word) => word !== '').join(', '),
      ]),
    ),
    'To change the leader: npm run cloud -- deploy … --leader NODE, then update.',
  ];
}
