/**
 * Parses the arguments of `npm run wan` and plans the cluster. Pure.
 *
 *   wanArgumentsOf(['--leader', 'eu'])  ->  { ok: options } | { faults: [...] }
 *   wanPlanOf(options)                  ->  the nodes, and the links between them
 *
 * In each pair of nodes the higher id dials, so each pair has one link, on its own port.
 */

import {
  type ClusterOptions,
  clusterArguments,
  defaultOptions,
  type Launcher,
  npmStart,
  type Plan,
  planOf,
  readCluster,
  refusePeerPortsAt,
} from '../../command/localCluster/plan.ts';
import { type Parsed, parse } from '../../command/shared/arguments.ts';
import { commitLatencies } from './commitLatency.ts';
import { type Link, publishedLinks, type Region, regions, rttMs } from './regions.ts';

export interface WanOptions {
  readonly cluster: ClusterOptions;
  readonly links: readonly Link[];
  readonly jitterMs: number;
  readonly lossPercent: number;
  readonly seed: string;
  /** The WAN options as the user gave them, for use in restart commands. */
  readonly words: readonly string[];
}

const linkPortOffset = 2000;
const portMax = 65_535;
const rttMsMax = 2000;
const jitterMsMax = 1000;
const byDefault = { leader: 'us', jitterMs: 2, lossPercent: 0.01, seed: '1' } as const;
const defaults: ClusterOptions = { ...defaultOptions, dataDir: 'data/wan' };

const linkWords = (links: readonly Link[]): string =>
  links.map(({ from, to, rttMs: ms }) => `${from}-${to}=${ms}`).join();

export const wanHelp = `Starts three nodes (8001, 8002, 8003) on this machine, with simulated delays between the regions ${regions.join(', ')}.

  npm run wan                          ${linkWords(publishedLinks)} ms round trip
  npm run wan -- --leader asia         the region of the preferred leader (${byDefault.leader})
  npm run wan -- --rtt us-eu=80        round-trip times in ms, separated by commas
  npm run wan -- --jitter MS           maximum extra delay for each chunk of data (${byDefault.jitterMs})
  npm run wan -- --loss PERCENT        share of chunks lost; each delays itself and later data by 200 to 600 ms (${byDefault.lossPercent})
  npm run wan -- --seed WORD           makes jitter and losses repeatable (${byDefault.seed})
  npm run wan -- --help

It also takes these options of npm start: --port, --peer-port, --data (${defaults.dataDir}), --archive, --fresh, --memory, --no-compaction, --chaos, --inspect and --only.`;

const ownNames = ['rtt', 'jitter', 'loss', 'seed'];

export const wanArgumentsOf = (args: readonly string[]): Parsed<WanOptions> =>
  parse(args, { ...clusterArguments, values: [...clusterArguments.values, ...ownNames] }, (given) => {
    const leader = given.oneOf('leader', regions) ?? byDefault.leader;
    const cluster = readCluster(given, defaults, (firstPort) => firstPort + regions.indexOf(leader));
    if (cluster.nodes !== regions.length)
      given.refuse('nodes', '3, because there are three regions with one node each');
    const firstPortMax = portMax - linkPortOffset - regions.length + 1;
    if (cluster.firstPort > firstPortMax) given.refuse('port', `up to ${firstPortMax}, to leave ports for the links`);
    const linkPorts = { first: cluster.firstPort + linkPortOffset, count: regions.length, usedBy: 'the links' };
    refusePeerPortsAt(given, cluster.firstPeerPort, linkPorts);
    const links = linksOf(given.text('rtt'));
    if (links === undefined) given.refuse('rtt', `us-eu=MS,us-asia=MS,eu-asia=MS, some or all, 0 to ${rttMsMax} ms`);
    const upTo = (name: string, max: number) => given.number(name, `0 to ${max}`, (n) => n >= 0 && n <= max);
    return {
      cluster,
      links: links ?? publishedLinks,
      jitterMs: upTo('jitter', jitterMsMax) ?? byDefault.jitterMs,
      lossPercent: upTo('loss', 100) ?? byDefault.lossPercent,
      seed: given.matching('seed', 'a word') ?? byDefault.seed,
      words: ownNames.flatMap((name) => given.all(name).flatMap((value) => [`--${name}`, value])),
    };
  });

/** The published round trip times, overridden by those in `text`. Returns undefined if `text` is invalid. */
function linksOf(text: string | undefined): readonly Link[] | undefined {
  if (text === undefined) return publishedLinks;
  const given = text.split(',').map((part) => /^(\w+)-(\w+)=(\d+(?:\.\d+)?)$/.exec(part.trim()));
  const names = given.map((match) => [match?.[1], match?.[2]].sort().join('-'));
  const named = ({ from, to }: Link): number => names.indexOf([from, to].sort().join('-'));
  const isKnown = names.every((_, i) => publishedLinks.some((link) => named(link) === i));
  const isShort = given.every((match) => match !== null && Number(match[3]) <= rttMsMax);
  if (!isKnown || !isShort) return undefined;
  return publishedLinks.map((link) => {
    const found = given[named(link)];
    return found ? { ...link, rttMs: Number(found[3]) } : link;
  });
}

// ----------------------------------------------------------------------------------------------------------- plan

export interface PlannedCable {
  readonly from: number;
  readonly to: number;
  /** The port that the dialling node connects to. */
  readonly port: number;
  readonly target: number;
  readonly rttMs: number;
}
export interface WanPlan extends Plan {
  readonly cables: readonly PlannedCable[];
}

export function wanPlanOf(options: WanOptions, logDir: string): WanPlan {
  const { cluster, links } = options;
  const plan = planOf(cluster, logDir);
  const { firstPort } = cluster;
  const regionOf = (id: number): Region => regions[id - firstPort] as Region;
  const cables: PlannedCable[] = [];
  for (const { id: from } of plan.nodes)
    for (const { id: to, peerPort } of plan.nodes.filter(({ id }) => id < from)) // The higher id dials.
      cables.push({
        from,
        to,
        port: firstPort + linkPortOffset + cables.length,
        target: peerPort,
        rttMs: rttMs(links, regionOf(from), regionOf(to)),
      });
  const nodes = plan.nodes.map((node) => ({
    ...node,
    place: regionOf(node.id).padEnd(4),
    finds: new Map(
      [...node.finds].map(([to, port]) => [
        to,
        cables.find((cable) => cable.from === node.id && cable.to === to)?.port ?? port,
      ]),
    ),
  }));
  const launcher: Launcher = {
    ...npmStart,
    command: 'npm run wan',
    defaults,
    words: options.words,
    leaderWord: regionOf,
  };
  const started = nodes.filter(({ id }) => plan.started.some((one) => one.id === id));
  return { ...plan, launcher, nodes, started, cables, about: aboutOf(options) };
}

function aboutOf({ cluster, links, jitterMs, lossPercent, seed }: WanOptions): readonly string[] {
  if (cluster.only !== null) return [];
  const far = links.map(({ from, to, rttMs: ms }) => `${from}-${to} ${ms} ms`).join(', ');
  const rtts = new Map(regions.map((a, i) => [i, new Map(regions.map((b, j) => [j, rttMs(links, a, b)]))]));
  const floors = commitLatencies([...regions.keys()], rtts).map(({ leader, ms }) => `${regions[leader]} ${ms} ms`);
  return [
    `links (simulated), round trip: ${far}; up to ${jitterMs} ms of jitter each way, ${lossPercent} % lost, seed ${seed}`,
    `minimum commit latency, by leader: ${floors.join(', ')}`,
  ];
}
