/**
 * Decides when a log that was kept in memory is lost everywhere, so that the cluster may begin an empty one (R113). Pure.
 *
 * A lost log has forgotten every change of the voters. So a node that keeps its log in memory stores the voters in its identity
 * file, before it acknowledges the entry that names them.
 */
import type { NodeId } from '../epoch.ts';
import type { Hello } from '../formats/frames.ts';
import { hasJoined, type Identity } from '../formats/identityRecord.ts';
import type { Configuration, Roster } from './configuration.ts';

/** The voters of both sets. If an id is changing its disk, the new disk counts. */
export const disksOf = ({ voters }: Configuration): Roster =>
  new Map(voters.toSorted((a, b) => Number(a.isNow) - Number(b.isNow)).map(({ id, disk }) => [id, disk]));

export const sameDisks = (a: Roster, b: Roster | undefined): boolean =>
  a.size === b?.size && [...a].every(([id, disk]) => b.get(id) === disk);

/** `hellos` are those of the connected peers. Only a founder can vote in an empty log, so the others just wait for its leader. */
export function isLostEverywhere(identity: Identity, hellos: readonly Hello[]): boolean {
  const { nodeId, incarnation, roster, voters, membership, promisedTo } = identity;
  if (roster === null || hasJoined(identity)) return false;
  const lost = new Map(hellos.filter(({ memoryLost }) => memoryLost).map((hello) => [hello.from, hello.incarnation]));
  lost.set(nodeId, incarnation);
  const haveLost = (disks: Roster): boolean => [...disks].every(([id, disk]) => lost.get(id) === disk);
  if (voters) return haveLost(voters);
  // The identity file names no voters, so any node that we know of may be one.
  const known: readonly NodeId[] = [...membership, ...hellos.map(({ from }) => from)];
  return (
    haveLost(roster) && known.every((id) => lost.has(id)) && [...lost.values()].includes(promisedTo ?? incarnation)
  );
}
