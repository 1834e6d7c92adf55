/**
 * The history checkers for consumer groups, and the plain data that they judge. They continue the numbers of streamCheckers.ts.
 *
 * A message is identified by its offset. Workers must write one result for each message, together with its acknowledgement.
 */
import { violationsOf } from './checkers.ts';
import type { Violation } from './history.ts';

export const groupInvariants = {
  H24: 'results, dead letters and loss notes cover every message up to the position once and in order',
  H25: 'a group loses only messages that were truncated, or trimmed while not kept, and no stream expires while a group lags on it',
  H26: 'after healing every group catches up; a bad message crashes few workers, and takes no healthy one with it',
} as const;

/** What the log says about messages that a group is done with. When a loss was noted, the messages before `start` could be gone. */
export type Trace =
  | { readonly kind: 'result' | 'dead'; readonly offset: number }
  | { readonly kind: 'lost'; readonly count: number; readonly start: number }
  /** A restore or a finish has moved the position past so many messages. */
  | { readonly kind: 'restored' | 'finished'; readonly count: number };

/** What one group did with one stream. */
export interface Consumption {
  readonly group: string;
  readonly stream: string;
  /** The messages that the group has to handle: not those that a fork inherits, or that precede a group created `from: "now"`. */
  readonly offsets: readonly number[];
  /** The offset up to which the group has acknowledged in the end. */
  readonly position: number;
  /** In the order of the log. */
  readonly traces: readonly Trace[];
  /** Set if the group or the stream was deleted, or if the stream's time to live ran out. */
  readonly ending?: 'deleted' | 'expired';
}

/** All responses to one `ack`, `fail` or `renew` with an Idempotency-Key. `at` is the Lamport time of a response. */
export interface KeyedCall {
  readonly key: string;
  readonly answers: readonly { readonly at: number; readonly isRefused: boolean }[];
}

/** Messages that no worker can handle. */
export interface Poison {
  readonly offsets: readonly number[];
  /** One entry for each time that a message crashed a worker. */
  readonly crashes: readonly { readonly group: string; readonly offset: number }[];
  /** The setting of all groups. */
  readonly tries: number;
  /** Whether these messages were the only faults of the run. Otherwise, lost leases may use up a healthy message's tries (R56). */
  readonly isOnlyFault: boolean;
}

export interface GroupHistory {
  readonly consumptions: readonly Consumption[];
  readonly keyedCalls?: readonly KeyedCall[];
  readonly poison?: Poison;
  /** The end of the log when the workers were stopped. A timer may add a message after that, which nobody is left to handle. */
  readonly stoppedAt?: number;
}

/** Returns the first few violations of H24 to H26, and a count of the rest. */
export function judgeGroups(history: GroupHistory): readonly Violation[] {
  const { consumptions, keyedCalls = [], poison, stoppedAt = Infinity } = history;
  const each = (check: (consumption: Consumption) => string[]): string[] =>
    consumptions.flatMap((one) => check(one).map((words) => `group ${one.group} in ${one.stream}: ${words}`));
  return [
    ...violationsOf('H24', [...each(wrongCover), ...keyedCalls.flatMap(refusedRepeats)]),
    ...violationsOf('H25', each(wrongLosses)),
    ...violationsOf('H26', [
      ...each((one) => remainingLag(one, stoppedAt)),
      ...(poison ? excessCrashes(poison) : []),
      ...(poison?.isOnlyFault ? each((one) => healthyDeadLetters(one, poison)) : []),
    ]),
  ];
}

const sizeOf = (trace: Trace): number => ('count' in trace ? trace.count : 1);
const acknowledgedIn = ({ offsets, position }: Consumption): number =>
  offsets.filter((offset) => offset <= position).length;

function wrongCover(consumption: Consumption): string[] {
  const { offsets, traces } = consumption;
  let covered = 0;
  for (const trace of traces) {
    if ('offset' in trace && trace.offset !== offsets[covered]) {
      const what = trace.kind === 'dead' ? 'dead letter' : 'result';
      return [`the ${what} of ${trace.offset} stands where ${offsets[covered] ?? 'nothing'} is due`];
    }
    covered += sizeOf(trace);
  }
  const acknowledged = acknowledgedIn(consumption);
  return covered === acknowledged ? [] : [`${acknowledged} messages are acknowledged, but ${covered} are covered`];
}

/** A worker that receives `LEASE_LOST` believes that its results were dropped (R54). */
function refusedRepeats({ key, answers }: KeyedCall): string[] {
  const done = answers.find(({ isRefused }) => !isRefused);
  const isContradicted = done && answers.some(({ at, isRefused }) => (isRefused ? at > done.at : at !== done.at));
  return isContradicted ? [`"${key}" was done at ${done.at}, but a repeat of its key got another answer`] : [];
}

function wrongLosses(consumption: Consumption): string[] {
  const { offsets, traces, ending } = consumption;
  const wrong: string[] = [];
  let covered = 0;
  for (const trace of traces) {
    covered += sizeOf(trace);
    if (trace.kind !== 'lost') continue;
    const last = offsets[covered - 1] ?? 0;
    if (last >= trace.start) wrong.push(`${last} is reported lost, but the stream starts at ${trace.start}`);
  }
  if (ending === 'expired' && acknowledgedIn(consumption) < offsets.length) wrong.push('the stream expired with a lag');
  return wrong;
}

function remainingLag(consumption: Consumption, stoppedAt: number): string[] {
  const lag = consumption.offsets.filter((offset) => offset <= stoppedAt).length - acknowledgedIn(consumption);
  return lag > 0 && !consumption.ending ? [`a lag of ${lag} remains`] : [];
}

const healthyDeadLetters = ({ traces }: Consumption, { offsets }: Poison): string[] =>
  traces.flatMap((trace) =>
    trace.kind === 'dead' && !offsets.includes(trace.offset) ? [`the healthy ${trace.offset} is a dead letter`] : [],
  );

/** The first crash may count against another message of the same lease (R55). */
function excessCrashes({ crashes, tries }: Poison): string[] {
  const counts = new Map<string, number>();
  for (const { group, offset } of crashes) {
    const name = `group ${group}: ${offset}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return [...counts]
    .filter(([, count]) => tries > 0 && count > tries + 1)
    .map(([name, count]) => `${name} crashed ${count} workers, with ${tries} tries`);
}
