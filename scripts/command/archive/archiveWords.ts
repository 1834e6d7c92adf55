/** How `archive verify` and `archive restore` describe timelines and points in them. */
import type { Boundary } from '../../../actors/protocol/archive/object.ts';
import { type Before, lastIdAt } from '../../../actors/restore/points.ts';
import { hasCaughtUp, type Outline } from '../../../actors/restore/timelines.ts';
import { sizeOf } from '../shared/size.ts';
import { aligned } from '../shared/table.ts';

export const timeOf = (seconds: number): string => new Date(Math.round(seconds * 1000)).toISOString();

export const wordsOfBefore = (choices: readonly Before[]): string =>
  choices.map((before) => `--before ${'id' in before ? before.id : timeOf(before.seconds)}`).join(' or ');

export function wordsOfPoint(point: Boundary): string {
  const lastId = lastIdAt(point);
  const id = lastId > 0 ? `the last id is ${lastId}` : 'no message has an id';
  return point.seconds > 0 ? `${id}, and the last write was at ${timeOf(point.seconds)}` : id;
}

export const wordsOfProgress = (doing: string, bytes: number, share: number): string =>
  `${doing}: ${Math.floor(100 * share)} %, ${sizeOf(bytes)}`;

/** The newest comes last. */
export function tableOfTimelines(outlines: readonly Outline[]): string {
  const rows = outlines
    .toSorted((a, b) => (a.end?.lamport ?? 0) - (b.end?.lamport ?? 0))
    .map(({ timeline, oldest, end, isCut }) => [
      timeline,
      `${oldest?.nextId ?? '?'}`,
      `${end ? lastIdAt(end) : '?'}`,
      end?.seconds ? timeOf(end.seconds) : '',
      isCut ? 'damaged' : hasCaughtUp(timeline, end) ? '' : 'first upload unfinished',
    ]);
  return aligned([['timeline', 'first id', 'last id', 'last write', 'notes'], ...rows]);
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
