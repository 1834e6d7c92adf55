/** Finds problems with nodes, links, disks and clocks, and reports each once. Pure, so it runs on nodes and in browsers. */

import type { Incident, OfKind } from '../../api/incidentKinds.ts';
import type { NodePast } from '../../api/incidentShapes.ts';
import { unknown } from './causes.ts';
import { isHeard } from './leaderTerms.ts';
import { cutsOf, linkFailures } from './reach.ts';
import { sickSpellsIn } from './sickSpells.ts';

/** Slow responses within this time of each other count as one incident. */
const mergeWindowMs = 2000;

export function problemsIn(nodes: readonly NodePast[], until: number): readonly Incident[] {
  const heard = nodes.filter(isHeard);
  return [
    ...nodes.flatMap((node) => absencesOf(nodes, node, until)),
    ...lostLinks(nodes, until),
    ...heard.flatMap((node) => [...slowDisks(node, until), ...fullDisks(node, until)]),
    ...slowLinks(heard, until),
    ...sickNodes(nodes, until),
    ...clocksApart(heard, until),
  ];
}

function absencesOf(nodes: readonly NodePast[], node: NodePast, until: number): readonly Incident[] {
  const { id } = node;
  if (!isHeard(node)) {
    const others = nodes.filter((other) => other.id !== id && isHeard(other));
    const cuts = others.flatMap((other) => cutsOf(other, id, until).filter(({ to }) => to >= until));
    if (cuts.length === 0 || cuts.length < others.length) return [];
    const by = others.map((other) => other.id);
    const cause = { kind: 'not_heard', node: id, by } as const;
    const from = Math.max(...cuts.map((cut) => cut.from));
    return [{ kind: 'node_away', node: id, from, to: until, goes_on: true, cause, seen_by: by }];
  }
  return node.absences.map(({ from, to, kind }): Incident => {
    const lasts = { node: id, from, to, goes_on: false };
    const seen = { seen_by: [id] };
    if (kind === 'paused') return { kind: 'node_paused', ...lasts, ...seen, cause: unknown };
    return { kind: 'node_away', ...lasts, ...seen, cause: { kind, node: id } };
  });
}

const sickNodes = (nodes: readonly NodePast[], until: number): readonly Incident[] =>
  sickSpellsIn(nodes)
    .filter(({ from }) => from <= until)
    .map(({ from, to, cause, seenBy }) => ({
      kind: 'node_sick',
      node: cause.node,
      from,
      to: Math.min(to, until),
      goes_on: to > until,
      cause,
      seen_by: seenBy,
    }));

/** Records that overlap make one incident, with the largest difference. */
function clocksApart(heard: readonly NodePast[], until: number): readonly Incident[] {
  const records = heard.flatMap(({ id, events, absences }) =>
    events.flatMap(({ kind, at, ms = 0 }, place) => {
      if (kind !== 'clocks_apart' || at > until) return [];
      const end = events.find((later, i) => i > place && (later.kind === 'clocks_agree' || later.kind === 'started'));
      const exit = absences.find((absence) => absence.kind !== 'paused' && absence.to > at);
      return { id, from: at, to: Math.max(at, Math.min(end?.at ?? until, exit?.from ?? until, until)), ms };
    }),
  );
  const found: (Incident & { readonly cause: OfKind<Incident['cause'], 'clocks_apart'> })[] = [];
  for (const { id, from, to, ms } of records.sort((a, b) => a.from - b.from)) {
    const before = from - (found.at(-1)?.to ?? -Infinity) <= mergeWindowMs ? found.pop() : undefined;
    const ends = Math.max(before?.to ?? to, to);
    found.push({
      kind: 'clocks_apart',
      from: before?.from ?? from,
      to: ends,
      goes_on: ends >= until,
      cause: { kind: 'clocks_apart', apart_ms: Math.max(before?.cause.apart_ms ?? 0, ms) },
      seen_by: [...new Set([...(before?.seen_by ?? []), id])].sort((a, b) => a - b),
    });
  }
  return found;
}

function lostLinks(nodes: readonly NodePast[], until: number): readonly Incident[] {
  return pairsOf(nodes).flatMap(([a, b]) =>
    linkFailures(nodes, a, b, until).map((cut): Incident => {
      const seen_by = [a, b].filter(isHeard).map(({ id }) => id);
      return { kind: 'link_lost', node: a.id, peer: b.id, ...cut, goes_on: cut.to >= until, cause: unknown, seen_by };
    }),
  );
}

const pairsOf = (nodes: readonly NodePast[]): (readonly [NodePast, NodePast])[] =>
  nodes.flatMap((a) => nodes.filter((b) => b.id > a.id).map((b) => [a, b] as const));

function slowDisks({ id, events }: NodePast, until: number): readonly Incident[] {
  return events
    .filter(({ kind }) => kind === 'disk_slow')
    .map(({ at, until: to = at, ms = 0 }) => ({
      kind: 'disk_slow',
      node: id,
      from: at,
      to,
      goes_on: until - to < mergeWindowMs,
      max_ms: ms,
      cause: unknown,
      seen_by: [id],
    }));
}

function fullDisks({ id, events }: NodePast, until: number): readonly Incident[] {
  return events.flatMap(({ kind, at }, i): Incident[] => {
    if (kind !== 'disk_full') return [];
    const end = events.slice(i).find((event) => event.kind === 'disk_has_room' || event.kind === 'started');
    const lasts = { from: at, to: end?.at ?? until, goes_on: end === undefined };
    return [{ kind: 'disk_full', node: id, ...lasts, cause: unknown, seen_by: [id] }];
  });
}

function slowLinks(heard: readonly NodePast[], until: number): readonly Incident[] {
  const reports = heard.flatMap(({ id, events }) =>
    events
      .filter((event) => event.kind === 'link_slow' && event.peer !== undefined)
      .map(({ at, until: to = at, peer = 0, ms = 0 }) => ({
        id,
        from: at,
        to,
        pair: [id, peer].sort((a, b) => a - b),
        ms,
      })),
  );
  const found: Extract<Incident, { kind: 'link_slow' }>[] = [];
  for (const { id, from, to, pair, ms } of reports.sort((a, b) => a.from - b.from)) {
    const [node = id, peer = id] = pair;
    const place = found.findLastIndex(
      (one) => one.node === node && one.peer === peer && from - one.to <= mergeWindowMs,
    );
    const before = found[place];
    const seen_by = [...new Set([...(before?.seen_by ?? []), id])].sort((a, b) => a - b);
    const ends = Math.max(before?.to ?? to, to);
    const one = {
      kind: 'link_slow',
      node,
      peer,
      from: before?.from ?? from,
      to: ends,
      goes_on: until - ends < mergeWindowMs,
      max_ms: Math.max(before?.max_ms ?? 0, ms),
      cause: unknown,
      seen_by,
    } as const;
    if (before) found[place] = one;
    else found.push(one);
  }
  return found;
}
