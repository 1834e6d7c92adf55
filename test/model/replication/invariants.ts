/**
 * The invariants of the replication model. The ids refer to the rules and the proof in docs/how-it-works.md.
 *
 * L1. An epoch has at most one leader (election safety).
 * L2. Two logs with the same epoch at an index are equal up to that index (log matching).
 * L3. Every later leader has all earlier committed entries (leader completeness), so all commits agree (L4).
 * R7. No node overwrites an entry that it knows to be committed.
 * R8. Committed entries are on the disks of a majority (unless a disk was damaged or wiped), and no node commits anything else.
 *
 * In addition, Lamport times increase along every log, and a linearizable read returns everything committed before it arrived.
 * L1, L4, R7 and reads are checked by the steps themselves, which record a violation in `broken`.
 */
import { type Epoch, majorityOf } from '../../../protocol/epoch.ts';
import { type LogId, showEpoch } from '../logs.ts';
import { name, type Setting } from './setting.ts';
import { none, type World } from './state.ts';

export function violationOf(setting: Setting, world: World): string | undefined {
  return world.broken || faultOfLogs(setting, world) || lostCommit(setting, world) || wrongCommit(setting, world);
}

function faultOfLogs(setting: Setting, world: World): string | undefined {
  for (let i = 0; i < world.nodes.length; i++) {
    const { log } = world.node(i);
    const fault = setting.logs.fault(log);
    if (fault !== undefined) return `the log of ${name(i)}: ${fault}`;
    for (let j = 0; j < i; j++)
      if (!match(setting, log, world.node(j).log))
        return `L2: the logs of ${name(j)} and ${name(i)} share an entry but not what precedes it`;
  }
  return undefined;
}

function match(setting: Setting, a: LogId, b: LogId): boolean {
  if (a === b) return true;
  for (let index = Math.min(setting.logs.length(a), setting.logs.length(b)); index > 0; index--)
    if (setting.logs.epochAt(a, index) === setting.logs.epochAt(b, index))
      return setting.logs.prefix(a, index) === setting.logs.prefix(b, index);
  return true;
}

function lostCommit(setting: Setting, world: World): string | undefined {
  for (let earlier = 0; earlier < world.terms.length; earlier++) {
    const { log, shown } = world.term(earlier);
    if (shown === 0) continue;
    for (let later = earlier + 1; later < world.terms.length; later++) {
      const its = world.term(later).log;
      if (its === none || setting.logs.startsWith(its, setting.logs.prefix(log, shown))) continue;
      const [first, second] = [earlier, later].map((t) => showEpoch(setting.epochs[t] as Epoch));
      return `L3: the leader of ${second} lacks entries committed in ${first}`;
    }
  }
  return undefined;
}

function wrongCommit(setting: Setting, { nodes, committed }: World): string | undefined {
  let holders = 0;
  for (const { log, disk, commit } of nodes) {
    if (setting.logs.startsWith(disk, committed)) holders++;
    if (commit > setting.logs.length(log)) return 'R8: a commit index is beyond the end of the log';
    if (!setting.logs.startsWith(committed, setting.logs.prefix(log, commit)))
      return 'R8: a node treats an uncommitted entry as committed';
  }
  if (setting.size.damages > 0 || setting.size.wipes > 0 || holders >= majorityOf(nodes.length)) return undefined;
  return 'R8: a committed entry is not on the disks of a majority';
}
