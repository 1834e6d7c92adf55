/** A client write that has not been answered yet, together with its unresolved send, if it has one. */

import { bodyHashOf, type KeyRun, keyIn } from '../../protocol/dedup/keys.ts';
import type { Index, Lamport } from '../../protocol/epoch.ts';
import type { FirstTry } from '../../protocol/formats/frames.ts';
import type { Appended, AppendRequest, RequestError, RunOutcomes } from '../facade.ts';
import type { Route, WriteOrder } from './writeOrder.ts';

export interface Send extends Route {
  readonly n: number;
  readonly bytes: number;
  /** The leader's last index when it reconnected. If we commit up to it without finding the write, the send failed (R10a). */
  provenAt: Index | null;
  /** This node's log was replaced, so the write's absence from it proves nothing (R36). */
  isMissed: boolean;
}

export interface PendingRun {
  readonly keys: KeyRun;
  readonly settleParts: (outcomes: RunOutcomes) => void;
}

export interface Pending {
  readonly request: AppendRequest;
  readonly run: PendingRun | null;
  readonly order: WriteOrder | null;
  /** The write's sequence number in order of arrival. */
  readonly arrival: number;
  readonly settle: (outcome: Appended | RequestError) => void;
  deadlineAt: number;
  /** The size of its content. */
  readonly bytes: number;
  seen: number;
  readonly physicalSeconds: number;
  readonly firstTry: FirstTry;
  /** The Lamport token that this node must reach before sending the write, or 0. */
  waitsFor: Lamport;
  send: Send | null;
  sentAt: number;
  /** An earlier send may be in the log after all, so any failure must be reported as unknown (R36). */
  isDoubtful: boolean;
  /** The write is a waiting claim that has been taken back, so it is not sent again. */
  isWithdrawn: boolean;
  notBefore: number;
}

/** How many arrival or send numbers a write uses. A run also reserves one per message, in case it is split. */
export const numbersFor = ({ run }: Pick<Pending, 'run'>): number => 1 + (run?.keys.count ?? 0);

/** Collects the outcomes of `count` parts, and reports them once all are in. Returns the function that makes each part's callback. */
export function collector(count: number, report: PendingRun['settleParts']): (part: number) => Pending['settle'] {
  const outcomes: (Appended | RequestError)[] = Array(count);
  let open = count;
  return (part) => (outcome) => {
    outcomes[part] = outcome;
    if (--open === 0) report(outcomes);
  };
}

/** Splits a run into its single writes (R10e), without sends. The client is answered when the last one is settled. */
export function partsOf(whole: Pending, { keys, settleParts }: PendingRun): readonly Pending[] {
  const { contents: all, timeoutMs } = whole.request;
  const settlePart = collector(keys.count, settleParts);
  return all.map((content, i) => {
    const contents = [content];
    return {
      ...whole,
      request: { contents, timeoutMs, key: { key: keyIn(keys, i), bodyHash: bodyHashOf(contents) } },
      run: null,
      arrival: whole.arrival + 1 + i,
      bytes: content.length,
      send: null,
      settle: settlePart(i),
    };
  });
}
