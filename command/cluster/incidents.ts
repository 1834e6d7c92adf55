/** `distributed-log incidents`: what happened, and why. */

import type { IncidentsView, NodePast } from '../../api/incidentShapes.ts';
import { lengthIn, momentAccepted, momentIn, spanAccepted } from '../../api/parsing/span.ts';
import type { RouteQuery } from '../../client/wire.ts';
import { remedies } from '../../diagnosis/cluster/sickness.ts';
import { judge } from '../../diagnosis/incidents/judge.ts';
import { byHarm } from '../../diagnosis/incidents/outages.ts';
import { causeWords, duration, factsOf, sentence } from '../../diagnosis/incidents/words.ts';
import type { Arguments } from '../shared/arguments.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { refuseOldNodes } from '../shared/clusterCalls.ts';
import { ExitError } from '../shared/exitError.ts';
import { callNode } from '../shared/nodeCall.ts';
import { askNodes, knowsLeader, withoutLeader } from '../shared/nodes.ts';
import { aligned } from '../shared/table.ts';

/** The node itself waits this long for the others. */
const recallMs = 2_000;

export const incidents = clientCommand({
  word: 'incidents',
  summary: 'explain slowdowns and periods without a leader',
  usage: '[--since 3h]',
  help: `Shows the outages, worst first, and the administrative changes. Times are in this machine's time zone.

  --since LENGTH        how far to look back: ${spanAccepted} (default: 1h)
  --from, --to TIME     a time range instead: ${momentAccepted}
  --details             list the events of each outage
  --json                print the response of GET /incidents`,
  flags: ['details'],
  values: ['since', 'from', 'to'],
  plan: (given) => {
    const query = queryOf(given);
    return async ({ target, isJson, out }) => {
      const view = await ask(target, query);
      await out.say(isJson ? `${JSON.stringify(view)}\n` : tableOf(view, given.has('details')));
      await out.flush();
    };
  },
});

type Query = RouteQuery<'GET /incidents'>;

function queryOf(given: Arguments): Query {
  const checks = {
    since: [lengthIn, spanAccepted],
    from: [momentIn, momentAccepted],
    to: [momentIn, momentAccepted],
  } as const;
  const query: Record<string, string> = {};
  for (const [name, [read, accepted]] of Object.entries(checks)) {
    const text = given.text(name);
    if (text === undefined) continue;
    if (read(text) === null) given.faults.push(`--${name}: ${text}; accepted: ${accepted}`);
    query[name] = text;
  }
  given.exclude('since', 'from');
  given.exclude('since', 'to');
  return query;
}

/** A node without a leader may be cut off from the others, so it is asked last. The first response will do. */
async function ask(target: CommandContext['target'], query: Query): Promise<IncidentsView> {
  const { auth, fetch, timeoutMs } = target;
  const nodes = await askNodes(target);
  const running = nodes.filter(({ health }) => health !== undefined);
  let failure: string | undefined;
  for (const { url } of running.sort((a, b) => +knowsLeader(b) - +knowsLeader(a))) {
    const reply = await callNode(url, 'GET /incidents', {
      query,
      auth,
      fetch,
      timeoutMs: timeoutMs + recallMs,
      isResult: (body, status) => status === 200 && [body.incidents, body.leaders, body.nodes].every(Array.isArray),
    });
    if (reply.kind === 'result') return reply.body;
    failure ??= `Cannot read the incidents from ${url}: ${reply.words}`;
  }
  await refuseOldNodes(target);
  throw failure === undefined ? withoutLeader(nodes) : new ExitError('failed', failure);
}

function tableOf({ nodes, from, to, known_until }: IncidentsView, hasDetails: boolean): string {
  // Like the dashboard, we judge the histories ourselves, because the node may run another release.
  const { incidents: found, outages, leaders } = judge(nodes, from, known_until);
  const grouped = new Set(outages.flatMap(({ details }) => details));
  const rows = [
    ...[...outages]
      .sort(byHarm)
      .flatMap((outage) => [
        [timeOf(outage.from), outage.severity, `${causeWords(outage.cause)} (${factsOf(outage)})`],
        ...(hasDetails ? outage.details.map((one) => [timeOf(one.from), '', `  ${sentence(one)}`]) : []),
      ]),
    ...found.filter((one) => !grouped.has(one)).map((one) => [timeOf(one.from), 'change', sentence(one)]),
  ];
  const led = new Map<number, number>();
  for (const { leader, ...term } of leaders)
    if (leader !== null) led.set(leader, (led.get(leader) ?? 0) + term.to - term.from);
  const shares = [...led].map(([id, ms]) => `${id} for ${duration(ms)}`).join(', ');
  const sick = found.flatMap(({ kind, goes_on, cause }) =>
    kind === 'node_sick' && goes_on && cause.kind === 'sick'
      ? `Node ${cause.node} is still sick. ${remedies[cause.sickness]}`
      : [],
  );
  const silent = nodes.flatMap((node) => missing(node, from));
  return [
    rows.length === 0
      ? `Nothing happened in the ${duration(to - from)} up to ${timeOf(known_until)}.\n`
      : aligned(rows),
    shares === '' ? '' : `Leaders: ${shares}.\n`,
    ...[...sick, ...silent].map((line) => `${line}\n`),
  ].join('');
}

/** Explains which part of a node's history is missing from the response. */
function missing({ id, heard, since }: NodePast, from: number): readonly string[] {
  if (heard === 'unreachable') return [`Node ${id} is unreachable; its history will be available when it is back.`];
  return since !== null && since > from ? [`Node ${id} has history only since ${timeOf(since)}.`] : [];
}

/** Formats a time in the local time zone, as in `2026-03-01 15:00:00.250`. */
function timeOf(at: number): string {
  const here = new Date(at - new Date(at).getTimezoneOffset() * 60_000);
  return here.toISOString().slice(0, -1).replace('T', ' ');
}
