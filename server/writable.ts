/** Waits until a node that is alone in its cluster takes writes. Such a node depends on nobody else, so the wait is short. */

import { setTimeout as sleep } from 'node:timers/promises';
import { isError, type NodeFacade } from '../actors/facade.ts';
import { floorFormat } from '../protocol/formats/logFormats.ts';

/** The longest waits. They are in real time, because the node's own clock may be one that stands still. */
export interface WaitLimits {
  /** For reading the log, which takes longer the larger it is. */
  readonly recoveryMs: number;
  /** For the election, and again for the first commits, which only the disk delays. Each takes several writes (R110). */
  readonly electionMs: number;
}
const defaultLimits: WaitLimits = { recoveryMs: 300_000, electionMs: 60_000 };
const pollMs = 2;

/**
 * - `hasPeers`: the node's log names other voters, whatever its configuration says.
 * - `refuses`: only an operator can make the node writable, for example by freeing disk space.
 */
export type WaitOutcome = 'writable' | 'hasPeers' | 'refuses' | 'failed' | 'late';

/** Returns undefined while the node is on its way to becoming writable. */
function outcomeNow(facade: NodeFacade): WaitOutcome | undefined {
  const { nodeId, role, diskFull, identityTrouble } = facade.status();
  const { nodes, format, isChanging } = facade.cluster();
  if (nodes.some((node) => node.id !== nodeId && node.role !== 'copies')) return 'hasPeers';
  if (diskFull || identityTrouble !== null) return 'refuses';
  const isRaised = !isChanging && format.agreed >= floorFormat;
  const takesWrites = role === 'leading' && facade.writeRefusal() === null && !isError(facade.streams.view());
  return isRaised && takesWrites ? 'writable' : undefined;
}

/** Resolves with undefined once the node leads, or else with the reason why it will not. */
export async function untilLeading(
  facade: NodeFacade,
  hasFailed = (): boolean => false,
  limits: WaitLimits = defaultLimits,
): Promise<WaitOutcome | undefined> {
  const isLeading = (): boolean => facade.status().role === 'leading';
  const ending =
    (await waitWhile(() => facade.status().logBytes === null, hasFailed, limits.recoveryMs)) ??
    (await waitWhile(() => !isLeading() && outcomeNow(facade) === undefined, hasFailed, limits.electionMs));
  return ending ?? (isLeading() ? undefined : outcomeNow(facade));
}

export async function untilWritable(
  facade: NodeFacade,
  hasFailed: () => boolean,
  limits: WaitLimits = defaultLimits,
): Promise<WaitOutcome> {
  return (
    (await untilLeading(facade, hasFailed, limits)) ??
    (await waitWhile(() => outcomeNow(facade) === undefined, hasFailed, limits.electionMs)) ??
    outcomeNow(facade) ??
    'late'
  );
}

async function waitWhile(
  isInPhase: () => boolean,
  hasFailed: () => boolean,
  limitMs: number,
): Promise<WaitOutcome | undefined> {
  // Polls are counted instead of the time that passes, so that a stalled process does not use up the limit.
  for (let waitedMs = 0; waitedMs < limitMs; waitedMs += pollMs) {
    if (hasFailed()) return 'failed';
    if (!isInPhase()) return undefined;
    await sleep(pollMs);
  }
  return 'late';
}
