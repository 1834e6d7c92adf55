/** How `archive verify` and `archive restore` describe timelines and points in them. */

import { type Before, hasIds, lastIdAt } from '../../actors/restore/points.ts';
import { hasCaughtUp, type Outline } from '../../actors/restore/timelines.ts';
import type { Boundary } from '../../database/reading/archiveObject.ts';
import { sizeOf } from '../../diagnosis/cluster/space/size.ts';
import { aligned } from '../shared/table.ts';

export const timeOf = (seconds: number): string => new Date(Math.round(seconds * 1000)).toISOString();

export const wordsOfBefore = (choices: readonly Before[]): string =>
  choices.map((before) => `--before ${'id' in before ? before.id : timeOf(before.seconds)}`).join(' or ');

const hasStreams = ({ configuration }: Boundary): boolean => (configuration?.tableFrom ?? 0) > 0;

export function wordsOfPoint(point: Boundary): string {
  const withoutIds = hasStreams(point) ? 'the log has only streams' : 'no message has an id';
  const contents = hasIds(point) ? `the last id is ${lastIdAt(point)}` : withoutIds;
  return point.seconds > 0 ? `${contents}, and the last write was at ${timeOf(point.seconds)}` : contents;
}

export const wordsOfProgress = (doing: string, bytes: number, share: number): string =>
  `${doing}: ${Math.floor(100 * share)} %, ${sizeOf(bytes)}`;

export interface ListedTimeline extends Outline {
  /** The time of its oldest write, or 0 if that is unknown. */
  readonly firstWriteSeconds: number;
}

function idCellsOf({ oldest, end }: Outline): string[] {
  if (end && lastIdAt(end) < (oldest?.nextId ?? 1)) return ['-', '-'];
  return [`${oldest?.nextId ?? '?'}`, `${end ? lastIdAt(end) : '?'}`];
}

function rowOf(listed: ListedTimeline): string[] {
  const { timeline, firstWriteSeconds, end, isCut } = listed;
  return [
    timeline,
    ...idCellsOf(listed),
    firstWriteSeconds ? timeOf(firstWriteSeconds) : '',
    end?.seconds ? timeOf(end.seconds) : '',
    end ? (hasStreams(end) ? 'yes' : 'no') : '?',
    isCut ? 'damaged' : hasCaughtUp(timeline, end) ? '' : 'first upload unfinished',
  ];
}

/** The newest comes last. */
export function tableOfTimelines(timelines: readonly ListedTimeline[]): string {
  const rows = timelines.toSorted((a, b) => (a.end?.lamport ?? 0) - (b.end?.lamport ?? 0)).map(rowOf);
  return aligned([['timeline', 'first id', 'last id', 'first write', 'last write', 'streams', 'notes'], ...rows]);
}

/** What makes the end of a timeline doubtful, although nothing in it is damaged. */
export function warningsOf(timeline: string, end: Boundary, foreign: readonly string[]): string[] {
  const warnings: string[] = [];
  if (!hasCaughtUp(timeline, end))
    warnings.push('Warning: the first upload of this timeline has not finished, so its cluster had more than this.');
  if (foreign.length > 0)
    warnings.push(
      `Warning: a second cluster, started from copied disks, wrote to this timeline. Its deltas are ignored, from ${foreign[0]} on.`,
    );
  return warnings;
}
