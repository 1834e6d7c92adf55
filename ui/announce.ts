/**
 * Announcements for screen readers (the ARIA live region): changes of leader, nodes, violations and the connection, but never
 * metrics. Pure: it compares two snapshots of the cluster.
 */
import type { NodeId } from '../protocol/epoch.ts';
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

/** What is unknown for the moment, as after a reconnect, stays as it was in `before`: there is nothing to announce. */
export function pictureOf(
  connection: Connection,
  members: readonly Member[],
  leader: Picture['leader'],
  before?: Picture,
): Picture {
  const isUnheard = ({ node, standing }: Member): boolean =>
    standing === 'unheard' || (standing === 'unknown' && before?.unheard.includes(node) === true);
  return {
    connection: connection.kind,
    leader: leader === undefined ? before?.leader : leader,
    unheard: members.filter(isUnheard).map(({ node }) => node),
    violations: members.reduce(
      (most, { view }) => Math.max(most, view?.metrics.violations ?? before?.violations ?? 0),
      0,
    ),
  };
}

export const leaderSentence = (leader: Picture['leader'], words: Words): string =>
  leader ? words.saidLeader(leader) : words.saidNoLeader;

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
  if (after.leader !== undefined && after.leader !== before.leader) said.push(leaderSentence(after.leader, words));
  for (const node of after.unheard) if (!before.unheard.includes(node)) said.push(words.saidUnheard(node));
  for (const node of before.unheard) if (!after.unheard.includes(node)) said.push(words.saidHeard(node));
  if (after.violations > before.violations) said.push(words.saidViolations(after.violations));
  return said;
}
