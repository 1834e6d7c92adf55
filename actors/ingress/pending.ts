/** Pending: a client's write that has no answer yet, and the one send of it that is unresolved, if there is one. */
import type { Appended, AppendRequest, RunOutcomes, Trouble } from '../facade.ts';
import type { Index, Lamport } from '../protocol/epoch.ts';
import type { FirstTry } from '../protocol/frames.ts';
import { bodyHashOf, type KeyRun, keyIn } from '../protocol/keys.ts';
import type { Lane, Way } from './lane.ts';

export interface Send extends Way {
  readonly n: number;
  readonly bytes: number;
  /** R10a (c): where the leader's log ended when it greeted anew; once that is committed here, absence is proof. */
  provenAt: Index | null;
  /** R36: that it is not in this node's log proves nothing. */
  isMissed: boolean;
}

export interface PendingRun {
  readonly keys: KeyRun;
  readonly settleParts: (outcomes: RunOutcomes) => void;
}

export interface Pending {
  readonly request: AppendRequest;
  readonly run: PendingRun | null;
  readonly lane: Lane | null;
  /** Its place among all that came. */
  readonly arrival: number;
  readonly settle: (outcome: Appended | Trouble) => void;
  readonly deadlineAt: number;
  /** Of its content. */
  readonly bytes: number;
  seen: number;
  readonly physicalSeconds: number;
  readonly firstTry: FirstTry;
  /** Of a session token that this node has not reached yet. */
  waitsFor: Lamport;
  send: Send | null;
  sentAt: number;
  /** R36: an earlier send may be in the log after all. */
  isDoubtful: boolean;
  notBefore: number;
}

/** Of arrivals, and of sends: those behind a run's own are kept for its parts. */
export const numbersFor = ({ run }: Pick<Pending, 'run'>): number => 1 + (run?.keys.count ?? 0);

/** The writes that a run stands for (R10e), without sends. Its client hears when the last one is settled. */
export function partsOf(whole: Pending, { keys, settleParts }: PendingRun): readonly Pending[] {
  const { contents: all, timeoutMs } = whole.request;
  const outcomes: (Appended | Trouble)[] = Array(keys.count);
  let open = keys.count;
  return all.map((content, i) => {
    const contents = [content];
    return {
      ...whole,
      request: { contents, timeoutMs, key: { key: keyIn(keys, i), bodyHash: bodyHashOf(contents) } },
      run: null,
      arrival: whole.arrival + 1 + i,
      bytes: content.length,
      send: null,
      settle: (outcome) => {
        outcomes[i] = outcome;
        if (--open === 0) settleParts(outcomes);
      },
    };
  });
}
