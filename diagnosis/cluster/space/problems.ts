/** What /health says about disk space. */
import type { ClusterStatus, NodeStatus } from '../../../actors/status.ts';
import type { SpaceAdvice } from '../../../api/spaceShapes.ts';
import { heldBackByArchive } from '../archiveProblems.ts';
import { named } from '../clusterAdvice.ts';
import { reasonFor, stepsFor } from '../clusterSteps.ts';
import { viewOf } from '../clusterView.ts';
import { nearlyFullShare } from './advice.ts';
import { shrinksToFit } from './compaction.ts';
import { english, holdText, keptLines, type Line, letterLines, roomLines } from './words.ts';

export interface SpaceProblem {
  readonly code: 'DISK_FULL' | 'DISK_NEARLY_FULL' | 'DISK_TOO_SMALL' | 'TRIM_BLOCKED' | 'KEPT_DATA_TOO_LARGE';
  readonly nodes?: readonly number[];
  readonly stream_id?: number;
  readonly needed_bytes?: number;
  readonly hint: string;
}
export interface Situation {
  readonly status: NodeStatus;
  readonly cluster: ClusterStatus;
  readonly advice: SpaceAdvice;
}

const hintOf = (lines: readonly Line[]): string =>
  lines.map(({ text, command }) => (command ? `${text}: distributed-log ${command}.` : text)).join(' ');

function wayOut({ status, cluster, advice }: Situation): string {
  const { room, kept, compaction } = advice;
  const letters = advice.finished_letters ? letterLines(advice.finished_letters) : [];
  const hold = compaction?.held_back ? [{ text: holdText(compaction.held_back) }] : [];
  const cause = kept?.fills_disks ? 'Some kept data must go too: see KEPT_DATA_TOO_LARGE. ' : '';
  return heldBackByArchive(status, cluster) + cause + hintOf([...hold, ...letters, ...(room ? roomLines(room) : [])]);
}

/** Includes the peers' disks, because no node accepts writes while a majority is out of space. */
export function fullDisks(situation: Situation): readonly SpaceProblem[] {
  const { full_nodes: nodes } = situation.advice;
  if (nodes.length === 0) return [];
  const hint = `There is no space left on the disk of ${named(nodes)}. ${wayOut(situation)} Writes resume automatically.`;
  return [{ code: 'DISK_FULL', nodes, hint }];
}

/** Warns while there is still time to act. */
function nearlyFullDisk(situation: Situation): readonly SpaceProblem[] {
  const { diskFull, diskUsed } = situation.status;
  if (diskFull || diskUsed === null || diskUsed < nearlyFullShare) return [];
  const percent = Math.floor(diskUsed * 100);
  const hint = `The disk of this node is ${percent} % full, and the node stops accepting writes when it runs out of space. ${wayOut(situation)}`;
  return [{ code: 'DISK_NEARLY_FULL', hint }];
}

/** Reports voters whose disks would fill up before retention removes anything. */
function smallDisks({ status, cluster, advice: { room, compaction } }: Situation): readonly SpaceProblem[] {
  const view = viewOf(cluster);
  return stepsFor(view, shrinksToFit(view, status.nodeId, compaction)).flatMap((usual) => {
    if (usual.kind !== 'keepLess') return [];
    // Two hints must not name different limits.
    const step = room?.limit ? { ...usual, command: room.limit.command, gb: room.limit.bytes / 1e9 } : usual;
    const hint = `${reasonFor(step)}: distributed-log ${step.command}. Or move the data folder to a larger disk.`;
    return [{ code: 'DISK_TOO_SMALL', nodes: step.nodes, hint }];
  });
}

function blockedTrim({
  status: { blockedTrim: blocked },
  advice: { needed_bytes },
}: Situation): readonly SpaceProblem[] {
  if (blocked === null) return [];
  const { cause, streamId } = blocked;
  const words = {
    noRoom: english.noRoom(needed_bytes),
    smallLog:
      'Retention keeps old messages longer than asked: it waits until the log is about twice as large as the kept streams, which it must copy, or until the disks get short of room. It copies them again only when that would free enough. To see those streams: distributed-log streams.',
  }[cause];
  const hint = streamId > 0 ? `${words} The largest stream to copy has the id ${streamId}.` : words;
  return [
    {
      code: 'TRIM_BLOCKED',
      ...(streamId > 0 && { stream_id: streamId }),
      ...(needed_bytes > 0 && { needed_bytes }),
      hint,
    },
  ];
}

const largeKeptData = ({ advice: { kept } }: Situation): readonly SpaceProblem[] =>
  kept ? [{ code: 'KEPT_DATA_TOO_LARGE', hint: hintOf(keptLines(kept)) }] : [];

/** The problems that are less serious than a full disk. */
export const spaceWarnings = (situation: Situation): readonly SpaceProblem[] =>
  [nearlyFullDisk, smallDisks, blockedTrim, largeKeptData].flatMap((kind) => kind(situation));
