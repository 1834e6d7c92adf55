/**
 * Announcements for screen readers (the ARIA live region): changes of leader, nodes, violations and the connection, but never
 * metrics. Pure: it compares two snapshots of the cluster.
 */
import type { NodeId } from '../actors/protocol/epoch.ts';
import type { Member } from './cluster.ts';
import type { Connection } from './feed.ts';
import type { Words } from './words.ts';

export interface Picture {
  readonly connection: Connection['kind'];
  /** Undefined until the node has reported. */
  readonly leader: NodeId | null | undefined;
  readonly unheard: readonly NodeId[];
  readonly violations: number;
}

export function pictureOf(connection: Connection, members: readonly Member[], self: NodeId): Picture {
  return {
    connection: connection.kind,
    leader: members.find(({ node }) => node === self)?.view?.status.leader,
    unheard: members.filter(({ standing }) => standing === 'unheard').map(({ node }) => node),
    violations: members.reduce((most, { view }) => Math.max(most, view?.metrics.violations ?? 0), 0),
  };
}

export function announcements(before: Picture, after: Picture, words: Words): readonly string[] {
  const said: string[] = [];
  const isLost = (kind: Connection['kind']): boolean => kind === 'reconnecting';
  if (after.connection !== before.connection) {
    if (isLost(after.connection) && !isLost(before.connection)) said.push(words.saidLost);
    else if (after.connection === 'stale') said.push(words.saidStale);
    else if (after.connection === 'live' && (isLost(before.connection) || before.connection === 'stale')) {
      said.push(words.saidBack);
    }
  }
  if (after.leader !== undefined && after.leader !== before.leader) {
    said.push(after.leader === null ? words.saidNoLeader : words.saidLeader(after.leader));
  }
  for (const node of after.unheard) if (!before.unheard.includes(node)) said.push(words.saidUnheard(node));
  for (const node of before.unheard) if (!after.unheard.includes(node)) said.push(words.saidHeard(node));
  if (after.violations > before.violations) said.push(words.saidViolations(after.violations));
  return said;
}
