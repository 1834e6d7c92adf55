/**
 * Decides what an operator should do about disk space. Pure: /health, `status`, `retention` and the dashboard only show the result.
 *
 * Every node knows the stream table and the disks of its peers, so any of them can give this advice.
 */

import type { StreamsView } from '../../../actors/facade.ts';
import type { NodeStatus } from '../../../actors/status.ts';
import type { ClusterView, MemberView } from '../../../api/cluster.ts';
import type {
  CompactionView,
  DeletedAdvice,
  FinishedLetters,
  KeptAdvice,
  LimitStep,
  RoomAdvice,
  SpaceAdvice,
} from '../../../api/spaceShapes.ts';
import { liveBytesOf, roomToResumeOf, steadyLogBytesOf } from '../../../database/table/space.ts';
import { compactionViewOf, goesOnByItself, isTurnedOff, settledBytesOf } from './compaction.ts';
import { largestFinishedLetters } from './finishedLetters.ts';
import { largestPrefixes, type MayRead } from './keptPrefixes.ts';
import {
  advisedLimitOf,
  isVoter,
  maxLimitOf,
  minLimitOf,
  retentionCommand,
  rounded,
  voterDisksOf,
} from './sizeLimit.ts';
import type { Survey } from './survey.ts';

export interface SpaceFacts {
  readonly status: Pick<
    NodeStatus,
    'nodeId' | 'peers' | 'diskFull' | 'diskUsed' | 'logBytes' | 'lastId' | 'blockedTrim' | 'compaction'
  >;
  readonly cluster: ClusterView;
  /** Null while this node does not know all streams. */
  readonly streams: (Pick<StreamsView, 'table' | 'commitIndex' | 'localStartIndex'> & { survey(): Survey }) | null;
  readonly mayRead: MayRead;
  /** How much of the log is deleted data, if that has been estimated (deletedBytes.ts). */
  readonly deletedBytes?: number;
}

export const nearlyFullShare = 0.9;
/** In a smaller log, deleted data is not worth an operator's attention, unless the disk is small too. */
const largeLogBytes = 1024 ** 3;
/** Less garbage than this share of the log is not worth a mention. */
const notableShare = 0.1;
/** While the disks have room, fewer finished dead letters than this are not worth a mention either. */
const notableLetterBytes = 64 * 1024 ** 2;
/** The limit that we suggest for a log of which little is in use. */
const modestLimitBytes = 5e8;
/** Where the disks allow it, a suggested limit lets the kept data grow by this factor. */
const roomToGrow = 1.25;

export function spaceAdviceOf(facts: SpaceFacts): SpaceAdvice {
  const { nodeId, diskFull, diskUsed, peers, blockedTrim } = facts.status;
  const nodes = [{ id: nodeId, diskFull }, ...peers];
  const full = nodes.flatMap((node) => (node.diskFull ? node.id : [])).sort((a, b) => a - b);
  const isShort = full.length > 0 || (diskUsed ?? 0) >= nearlyFullShare;
  const compaction = compactionViewOf(facts.status);
  const stalled = compaction && !isTurnedOff(compaction.held_back) ? stalledNodesOf(facts.cluster, full) : [];
  // The table of a stalled node may have streams that were deleted long ago.
  const kept = stalled.includes(nodeId) ? null : keptAdviceOf(facts, isShort);
  const letters = stalled.includes(nodeId) ? undefined : finishedLettersOf(facts, isShort, compaction);
  return {
    full_nodes: full,
    room: isShort ? roomAdviceOf(facts, { full, stalled }, kept, compaction) : null,
    needed_bytes: blockedTrim?.neededBytes ?? 0,
    kept,
    deleted: isShort ? null : deletedAdviceOf(facts),
    ...(letters && { finished_letters: letters }),
    ...(compaction && { compaction }),
  };
}

/** A limit frees finished letters by itself (R78). Without a limit or compaction, deleting them would free nothing. */
function finishedLettersOf(
  { status, cluster: { keep }, streams, mayRead }: SpaceFacts,
  isShort: boolean,
  compaction: CompactionView | null,
): FinishedLetters | undefined {
  if (!streams || !compaction || isTurnedOff(compaction.held_back) || keep.bytes + keep.seconds > 0) return undefined;
  const letters = largestFinishedLetters(streams.table, mayRead);
  const minBytes = Math.max(notableShare * (status.logBytes ?? 0), isShort ? 0 : notableLetterBytes);
  return letters && letters.bytes > minBytes ? letters : undefined;
}

function roomAdviceOf(
  facts: SpaceFacts,
  { full, stalled }: Record<'full' | 'stalled', readonly number[]>,
  kept: KeptAdvice | null,
  compaction: CompactionView | null,
): RoomAdvice {
  const { cluster } = facts;
  const { keep, nodes } = cluster;
  const limit = fittingLimitOf(facts);
  // Retention measures the leader's log, which may have shrunk since a follower stalled.
  const measured = nodes.filter((node) => (stalled.length > 0 ? node.is_leader : isVoter(node)));
  const logBytes = Math.max(0, ...measured.map((node) => node.log_bytes ?? 0));
  // If other files have filled a disk, its log may be smaller than any limit.
  const helps = (bytes: number): boolean => full.length === 0 || bytes < logBytes;
  const fits = keep.bytes > 0 && keep.bytes <= Math.max(maxLimitOf(cluster), minLimitOf(cluster));
  const step = limit !== null && !fits && helps(limit) ? limitStepOf(facts, limit) : null;
  const isUseless = step && keep.bytes === 0 && stalled.length === 0 && freesNothing(step, facts);
  const waitingHelps = compaction && stalled.length === 0 && gainOfWaiting(facts, full, compaction);
  return {
    needs_upgrade: false,
    limit: isUseless ? null : step,
    limit_fits: fits && helps(keep.bytes) && !kept?.fills_disks && !facts.status.blockedTrim?.neededBytes,
    trim: trimCommandOf(facts),
    missing_bytes: Math.max(0, ...nodes.filter(({ id }) => full.includes(id)).map(missingBytesOf)),
    ...(waitingHelps && { waiting_helps: waitingHelps }),
    ...(stalled.length > 0 && { stalled_nodes: stalled }),
  };
}

/**
 * Whether the log has next to no deleted data, and nothing else that a limit would remove. This goes by the table, because a trim also
 * frees what compaction has to count as live.
 */
function freesNothing(limit: LimitStep, { status, streams }: SpaceFacts): boolean {
  if (!streams || limit.plain_messages > 0 || limit.has_unkept_streams) return false;
  return liveBytesOf(streams.table) > (1 - notableShare) * (status.logBytes ?? 0);
}

/** A node judges by its own table (R132). So a follower that can store nothing keeps all that is deleted from then on. */
function stalledNodesOf({ nodes }: ClusterView, full: readonly number[]): readonly number[] {
  if (!nodes.some(({ id, is_leader }) => is_leader && !full.includes(id))) return [];
  return full.filter((id) => nodes.some((node) => node.id === id && node.room?.bytes === 0));
}

/** Compares what compaction will free with what each full disk needs, or else this node's nearly full one. */
function gainOfWaiting(
  { status, cluster }: SpaceFacts,
  full: readonly number[],
  compaction: CompactionView,
): RoomAdvice['waiting_helps'] {
  if (!goesOnByItself(compaction)) return undefined;
  const short = cluster.nodes.filter(({ id }) => (full.length > 0 ? full.includes(id) : id === status.nodeId));
  const gains = short.map((node) => ({
    freed: (node.log_bytes ?? 0) - settledBytesOf(status, compaction),
    needed: full.length > 0 ? missingBytesOf(node) : bytesOverNearlyFull(node, status.diskUsed ?? 1),
  }));
  if (gains.length > 0 && gains.every(({ freed, needed }) => needed > 0 && freed >= needed)) return 'enough';
  return (compaction.reclaimable_bytes ?? 0) > notableShare * (status.logBytes ?? 0) ? 'partly' : undefined;
}

/** 0 if that is unknown. */
const bytesOverNearlyFull = ({ free_bytes }: MemberView, used: number): number =>
  used < 1 ? ((free_bytes ?? 0) * (used - nearlyFullShare)) / (1 - used) : 0;

/** The log grows by whole segments. */
function missingBytesOf({ room }: MemberView): number {
  if (!room) return 0;
  const missing = roomToResumeOf(room.reserve_bytes, room.segment_bytes) - room.bytes;
  return (1 + Math.ceil(Math.max(0, missing) / room.segment_bytes)) * room.segment_bytes;
}

/** The usual limit for these disks, or a higher one if the kept data needs that and it still fits. */
function fittingLimitOf({ cluster, streams }: SpaceFacts): number | null {
  const advised = advisedLimitOf(cluster);
  const needed = streams ? rounded(steadyLogBytesOf(streams.table), Math.ceil) : 0;
  return advised !== null && needed <= maxLimitOf(cluster) ? Math.max(advised, needed) : advised;
}

function limitStepOf(facts: SpaceFacts, bytes: number): LimitStep {
  return {
    command: retentionCommand({ ...facts.cluster.keep, bytes }),
    bytes,
    plain_messages: plainMessagesOf(facts),
    has_unkept_streams: facts.streams?.survey().hasUnkeptStreams ?? true,
  };
}

/** A rescue leaves a gap in the ids. */
export function plainMessagesOf({ status: { lastId }, cluster: { first_id, rescue } }: SpaceFacts): number {
  const gap = rescue ? Math.min(rescue.next_id, lastId + 1) - Math.max(rescue.first_id, first_id) : 0;
  return Math.max(0, lastId + 1 - first_id - Math.max(0, gap));
}

/** A trim ends at a plain message. Where those are rare, it may free next to nothing. */
function trimCommandOf(facts: SpaceFacts): string | null {
  const { streams, status } = facts;
  const count = plainMessagesOf(facts);
  const areRare = streams && streams.table.appliedTo > 0 && 2 * count < streams.commitIndex - streams.localStartIndex;
  return count < 2 || areRare ? null : `trim ${status.lastId + 1 - Math.floor(count / 2)}`;
}

function keptAdviceOf({ cluster, streams, mayRead }: SpaceFacts, isShort: boolean): KeptAdvice | null {
  if (!streams) return null;
  const { table } = streams;
  const { keep } = cluster;
  const bytes = liveBytesOf(table);
  const steadyBytes = steadyLogBytesOf(table);
  const maxLimit = maxLimitOf(cluster);
  const fillsDisks = isShort && bytes > maxLimit && steadyBytes > minLimitOf(cluster);
  if (!fillsDisks && (keep.bytes === 0 || steadyBytes <= keep.bytes)) return null;
  const higher = [roomToGrow, 1]
    .map((factor) => rounded(factor * steadyBytes, Math.ceil))
    .find((limit) => limit <= maxLimit);
  return {
    bytes,
    // Retention stops waiting before the disks are full.
    log_bytes: Math.ceil(Math.min(steadyBytes, Math.max(bytes, maxLimit))),
    fills_disks: fillsDisks,
    raise: higher ? retentionCommand({ ...keep, bytes: higher }) : null,
    largest: largestPrefixes(table, streams.survey().prefixes, mayRead),
  };
}

/**
 * Whether the log is large, and neither compaction nor retention removes its deleted data. On a small disk, a log is large once it
 * takes half of the space that it can have, provided that a limit would shrink it.
 */
export function isLargeAndUnlimited({ status, cluster }: SpaceFacts): boolean {
  if (!isTurnedOff(compactionViewOf(status)?.held_back)) return false;
  if (cluster.keep.bytes + cluster.keep.seconds > 0) return false;
  const halfDisk = Math.min(...voterDisksOf(cluster).map(({ bytes }) => bytes / 2));
  return (status.logBytes ?? 0) > Math.min(largeLogBytes, Math.max(halfDisk, minLimitOf(cluster)));
}

export function deletedAdviceOf(facts: SpaceFacts): DeletedAdvice | null {
  const { deletedBytes = 0, status } = facts;
  const logBytes = status.logBytes ?? 0;
  if (!isLargeAndUnlimited(facts) || 2 * deletedBytes <= logBytes) return null;
  return { bytes: deletedBytes, log_bytes: logBytes, limit: modestLimitOf(facts, logBytes - deletedBytes) };
}

export const insteadOfTrim = (facts: SpaceFacts): LimitStep | null =>
  facts.streams?.table.appliedTo && plainMessagesOf(facts) === 0 ? modestLimitOf(facts, 0) : null;

/** A limit that follows from what is in use, and not from the size of the disks. */
function modestLimitOf(facts: SpaceFacts, usedBytes: number): LimitStep {
  const steadyBytes = facts.streams ? steadyLogBytesOf(facts.streams.table) : 0;
  const wanted = rounded(Math.max(modestLimitBytes, usedBytes, roomToGrow * steadyBytes), Math.ceil);
  return limitStepOf(facts, Math.min(wanted, fittingLimitOf(facts) ?? wanted, facts.cluster.keep.bytes || wanted));
}
