/**
 * A step of a call on many jobs keeps every node busy. If other groups are at work, the call pauses after each step, so
 * that they keep half their rate.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Table } from '../../database/reading/jobState.ts';
import type { Group } from '../../database/table/groups/group.ts';

/** Followers are still applying a step when it is answered, so the pause is longer than the step. */
const pausePerStep = 2;
/** A longer step has been waiting for the network, which holds up nobody else. */
const maxPauseMs = 150;

/** Call this before a step. Call the result after it, and wait for that before the next. */
export function beginStep({ groups }: Table, own: Group): () => Promise<void> | undefined {
  const beganAt = performance.now();
  const { shortlists } = groups;
  const handledByOthers = (): number => shortlists.handled - own.handled;
  const handledBefore = handledByOthers();
  return () => {
    const leasing = shortlists.get('leasing');
    const areAtWork = leasing.size > Number(leasing.has(own)) || handledByOthers() !== handledBefore;
    return areAtWork ? sleep(Math.min(maxPauseMs, pausePerStep * (performance.now() - beganAt))) : undefined;
  };
}
