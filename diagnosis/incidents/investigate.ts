/** Collects the histories of the reachable nodes, and judges what happened to the cluster in a period. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { NodeFacade } from '../../actors/facade.ts';
import type { IncidentsView, NodePast } from '../../api/incidentShapes.ts';
import { contextMs, type IncidentHistory } from './incidentHistory.ts';
import { judging } from './judge.ts';
import { isHeard, pastOf, type Span } from './leaderTerms.ts';
import { hullOf } from './outages.ts';
import { historyRequest, pastIn } from './recalled.ts';
import type { Steps } from './steps.ts';

interface Needs {
  readonly node: NodeFacade;
  readonly incidentHistory: IncidentHistory;
}

/** Noticing a silent leader (PROTOCOL §5, TS) and reporting it takes this long, plus `roundTrips` round trips. */
const noticedMs = 350;
const roundTrips = 3;
/** Each round at least doubles the period, so this many cover the whole history. */
const maxRounds = 16;
const turnMs = 2;

/** Resolves to undefined if the caller has left in the meantime, which `isWanted` tells. */
export async function incidentsIn(
  needs: Needs,
  span: Span,
  isWanted: () => boolean,
): Promise<IncidentsView | undefined> {
  const { nodeId, peers } = needs.node.status();
  const farthestMs = Math.max(0, ...peers.map(({ rttMs }) => rttMs ?? 0));
  const known = needs.incidentHistory.now() - noticedMs - Math.ceil(roundTrips * farthestMs);
  const found = await investigate((period) => historiesOf(needs, period), span, known, isWanted);
  return found && { node: nodeId, ...found };
}

async function historiesOf({ node, incidentHistory }: Needs, { from, to }: Span): Promise<readonly NodePast[]> {
  const replies = await node.recall(historyRequest(from, to, incidentHistory.now()));
  const own: NodePast = {
    id: node.status().nodeId,
    heard: 'itself',
    clock: { ahead_ms: 0, within_ms: 0 },
    ...incidentHistory.past(from, to),
  };
  return [own, ...(await Promise.all(replies.map(pastIn)))].sort((a, b) => a.id - b.id);
}

/**
 * Judges the requested period, of which nothing after `known` is certain yet. If an outage reaches beyond the histories that were
 * collected, it collects them again for a longer period. It gives up once the client has left, so that retries do not pile up on a
 * busy node.
 */
export async function investigate(
  collect: (period: Span) => Promise<readonly NodePast[]>,
  asked: Span,
  known: number,
  isWanted = (): boolean => true,
): Promise<Omit<IncidentsView, 'node'> | undefined> {
  const first = await collect(asked);
  let [period, histories] = [asked, first];
  for (let round = 1; ; round++) {
    const until = Math.min(known, period.to + contextMs);
    const nodes = histories.map((one) =>
      isHeard(one) ? { ...one, slices: pastOf(first, one.id)?.slices ?? [], until } : one,
    );
    const steps = judging(nodes, asked.from, Math.max(asked.from, Math.min(asked.to, known)));
    const judgement = await inTurns(steps, isWanted);
    if (!judgement) return undefined;
    const { from, to } = hullOf([period, ...judgement.outages.map(({ details }) => hullOf(details))]);
    const [earlier, later] = [period.from - from, to - period.to].map((ms) => (ms > contextMs / 2 ? to - from : 0));
    if ((!earlier && !later) || round === maxRounds) return { ...asked, nodes, ...judgement };
    period = { from: from - (earlier ?? 0), to: to + (later ?? 0) };
    histories = await collect(period);
  }
}

/** Lets the node work between steps. A leader that was busy for longer would miss its heartbeats, and cause an election. */
async function inTurns<Result>(steps: Steps<Result>, isWanted: () => boolean): Promise<Result | undefined> {
  for (let began = performance.now(); ;) {
    const { done, value } = steps.next();
    if (done) return value;
    if (performance.now() - began < turnMs) continue;
    await nextTurn();
    if (!isWanted()) return undefined;
    began = performance.now();
  }
}
