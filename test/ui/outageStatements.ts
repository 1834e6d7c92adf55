/**
 * Records every rendering of a page during an outage, and checks what it said against what really happened.
 *
 * A busy machine can stall a node for real. So besides the faults that the test caused, the stalls and losses of contact that the
 * nodes themselves recorded count as true.
 */
import type { Page } from 'playwright-core';
import type { IncidentsView } from '../../http/incidents/view.ts';

/** The faults that a test causes. */
export interface Faults {
  /** Nodes that are killed, stopped or paused. */
  readonly down?: readonly number[];
  /** Links that are cut or slow, while both ends keep running. */
  readonly links?: readonly (readonly [number, number])[];
  readonly disks?: readonly number[];
}
export interface Rendering {
  readonly health: string;
  /** Every node that the page presents as the leader, in any place. */
  readonly leaders: readonly number[];
  readonly unreachable: readonly number[];
  /** The Cluster page's advice. */
  readonly advice: string;
}

const recorder = `(() => {
  window.renderings = [];
  const texts = (place) => [...document.querySelectorAll(place)].map(({ textContent }) => textContent);
  const idsIn = (all, pattern) => all.flatMap((text) => [...text.matchAll(pattern)].map(([, id]) => Number(id)));
  let last;
  new MutationObserver(() => {
    const rows = texts('.nodes li, .vertex, [aria-labelledby=nodes-table] tbody tr, .membership tbody tr');
    const spoken = texts('[aria-live]');
    const rendering = {
      health: texts('.health').join(''),
      leaders: [...new Set([
        ...idsIn([...texts('header .identity'), document.title], /★ (\\d)/g),
        ...idsIn(rows, /^(\\d)★/g),
        ...idsIn(spoken, /Node (\\d) is the leader/g),
      ])],
      unreachable: [...new Set(idsIn(rows, /^(\\d)✕ ?unreachable/g))],
      advice: texts('.waits').join(' '),
    };
    const text = JSON.stringify(rendering);
    if (text !== last) renderings.push(rendering);
    last = text;
  }).observe(document, { subtree: true, childList: true, characterData: true });
})()`;

export const recordRenderings = (page: Page): Promise<void> => page.evaluate(recorder);
/** Returns the renderings since the previous call. */
export const takeRenderings = (page: Page): Promise<readonly Rendering[]> => page.evaluate('renderings.splice(0)');

/**
 * The statements of node `self`'s page that nothing supports. A sentence that this function does not know counts as false.
 * `winners` won an election. The view lacks those that were replaced before their first commit.
 */
export function falseStatements(
  self: number,
  renderings: readonly Rendering[],
  { down = [], links = [], disks = [] }: Faults,
  { nodes, leaders, incidents }: IncidentsView,
  winners: readonly number[],
): readonly string[] {
  const pastOf = (id: number) => nodes.find((node) => node.id === id);
  const wasAway = (id: number): boolean => down.includes(id) || (pastOf(id)?.absences.length ?? 0) > 0;
  const wasCut = (a: number, b: number): boolean => links.some((link) => link.includes(a) && link.includes(b));
  const lost = (a: number, b: number): boolean =>
    incidents.some((one) => one.kind === 'link_lost' && [one.node, one.peer].every((id) => id === a || id === b));
  const wereApart = (a: number, b: number): boolean => wasAway(a) || wasAway(b) || wasCut(a, b) || lost(a, b);
  const peers = nodes.map(({ id }) => id).filter((id) => id !== self);
  const apart = peers.filter((id) => wereApart(self, id));
  const led = (id: number): boolean => winners.includes(id) || leaders.some(({ leader }) => leader === id);
  const leaderChanged = leaders.length > 1;
  const wasLeaderless = leaderChanged || apart.some(led);

  const claims: readonly (readonly [RegExp, (...ids: number[]) => boolean])[] = [
    [
      /^✓ Healthy The cluster has a leader, and all nodes are reachable\.$|^◌ Checking…|^⚠ Degraded(?= \w)/g,
      () => true,
    ],
    [
      /^✕ No majority Node \d lacks the votes of (\d), (\d) \(there are 3 voters\)\./g,
      (...ids) => ids.every((id) => apart.includes(id)),
    ],
    [/^◔ Electing a leader/g, () => leaderChanged || wasAway(self) || apart.length > 1],
    [/^◌ Health unknown Node (\d) is not responding\. Showing its data as of [\d:]+\./g, wasAway],
    [/Node (\d) cannot reach (\d)[\w :,]*, but [\d, ]+ can: the node is up, so check the link\./g, wasCut],
    [/Node (\d) cannot reach (\d)(?:, last update [\d:]+)?\./g, wereApart],
    [/, but \d reports (\d) as the leader/g, led],
    [/Node \d has had no leader for [\d.]+ \w+\./g, () => wasLeaderless],
    [
      /Writes to this node wait for a leader \(ten seconds by default\) and are then rejected\./g,
      () => wasLeaderless || apart.length > 1,
    ],
    [/The disk on node (\d) is full: writes are rejected\./g, (id) => disks.includes(id)],
    [/Node (\d) is [\d.]+ \w+ behind the leader\./g, (id) => disks.includes(id) || id === self || apart.includes(id)],
  ];
  const found = new Set<string>();
  for (const { health, leaders: shown, unreachable, advice } of renderings) {
    let rest = health;
    for (const [pattern, isTrue] of claims) {
      for (const [said, ...ids] of rest.matchAll(pattern)) if (!isTrue(...ids.map(Number))) found.add(said);
      rest = rest.replace(pattern, '');
    }
    if (rest.trim() !== '') found.add(health);
    if (shown.length > 1) found.add(`${shown.join(' and ')} lead`);
    for (const id of shown) if (!led(id)) found.add(`${id} leads`);
    for (const id of unreachable) if (!wereApart(self, id)) found.add(`${id} is unreachable`);
    if (health.includes('Healthy') && unreachable.length > 0) found.add(`healthy without ${unreachable}`);
    if (health.includes('No majority') && shown.some((id) => id !== self))
      found.add(`${shown} leads without a majority`);
    for (const [said, a, b] of advice.matchAll(/Check the link between (\d) and (\d)/g))
      if (!wasCut(Number(a), Number(b))) found.add(said);
  }
  return [...found];
}
