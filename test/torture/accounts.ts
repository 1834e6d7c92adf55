/** Pure checks that run at the end of a torture run, in addition to the history checkers (T1 and T4 to T9 in run.ts). */
import { unavailability } from '../history/checkers.ts';
import type { FinalLogs, History, Violation } from '../history/history.ts';
import { seconds } from './fault.ts';
import { type AcknowledgedTexts, type CallRecord, streamCallKinds } from './recorder.ts';

/** T1: a restart must not lose or change messages. The recorder interns equal messages, so comparing by identity is enough. */
export function judgeRestart(before: FinalLogs, after: FinalLogs): Violation[] {
  return [...before].flatMap(([id, shown]) => {
    const place = shown.findIndex((message, i) => after.get(id)?.[i] !== message);
    return place < 0 ? [] : [{ invariant: 'T1', words: `node ${id} has lost or changed message ${place + 1}` }];
  });
}

/** T4: no node may have counted a causality violation. */
export const judgeCounters = (causalityViolations: number): Violation[] =>
  causalityViolations === 0
    ? []
    : [{ invariant: 'T4', words: `a node counted ${causalityViolations} causality violations` }];

const mostComplaints = 10;

/** T5: every response must be one that the API allows. */
export const judgeAnswers = (complaints: readonly string[]): Violation[] =>
  complaints.slice(0, mostComplaints).map((words) => ({ invariant: 'T5', words }));

/** How long a fault still counts as active after its repair, to allow for a restart and an election. */
export const graceMs = 3_000;
/** The longest allowed gap between acknowledged writes. A few seconds are normal; the rest is margin for a busy machine. */
export const silentMsMax = 45_000;

/**
 * T6: writes must be acknowledged outside of faults. A fault's window ends with its repair, after which a majority is available.
 */
export function judgeSilence(history: History, from: number, to: number): Violation[] {
  const { ms, at } = unavailability(history, from, to, graceMs).outside;
  if (ms <= silentMsMax) return [];
  const words = `no write was acknowledged for ${seconds(ms)}, starting at ${seconds(at - from)}, although no fault was active`;
  return [{ invariant: 'T6', words }];
}

/** T7: every message that the library acknowledged without an id must be in the log, and in order unless a write failed. */
export function judgePromises(promises: readonly AcknowledgedTexts[], logs: FinalLogs): Violation[] {
  const [log = []] = logs.values();
  const idOf = new Map(log.map(({ text, id }) => [text, id]));
  return promises.flatMap(({ by, texts, mayBeReordered }) => {
    const ids = texts.map((text) => idOf.get(text) ?? 0);
    const place = ids.findIndex((id, i) => id === 0 || (!mayBeReordered && id <= (ids[i - 1] ?? 0)));
    if (place < 0) return [];
    const problem = ids[place] === 0 ? 'is not in the log' : `comes before ${texts[place - 1]}, which was sent first`;
    return [{ invariant: 'T7', words: `${texts[place]} was acknowledged to ${by}, but ${problem}` }];
  });
}

/** How far a call may overrun its deadline on a busy machine. */
export const lateMsMax = 10_000;

/** T8: every call that has a deadline must end on time. */
export const judgeDeadlines = (calls: readonly CallRecord[]): Violation[] =>
  calls
    .filter(({ ms, withinMs }) => withinMs !== undefined && ms > withinMs + lateMsMax)
    .slice(0, mostComplaints)
    .map(({ kind, ms, withinMs = 0, outcome, code }) => ({
      invariant: 'T8',
      words: `${kind} had a deadline of ${seconds(withinMs)} but took ${seconds(ms)}: ${outcome} ${code}`.trim(),
    }));

/** T9: a history without stream calls satisfies every checker, so each kind must have succeeded, and a race must have been lost. */
export function judgeStreamUse(calls: readonly CallRecord[]): Violation[] {
  const missing = streamCallKinds
    .filter((wanted) => !calls.some(({ kind, outcome }) => kind === wanted && outcome === 'acknowledged'))
    .map((kind) => `no call of the kind ${kind} succeeded`);
  if (!calls.some(({ kind, code }) => kind !== 'transfer' && code === 'OFFSET_CONFLICT'))
    missing.push('no conditional append lost a race');
  return missing.map((words) => ({ invariant: 'T9', words }));
}
