/** Pure checks of the job queue and the bank (T10 to T15 in run.ts). */
import type { Envelope } from '../../../client/node.ts';
import { violationsOf } from '../../history/checkers.ts';
import type { Violation } from '../../history/history.ts';
import { seconds } from '../fault.ts';
import {
  type Account,
  type BankHistory,
  emptyAccount,
  groupSettings,
  type JobHistory,
  type JobLog,
  opening,
  type Posting,
  resultsOf,
  type Sent,
  total,
  withPosting,
} from './records.ts';

const timeOf = ({ offset }: Envelope<unknown>): number => Number.parseInt(offset, 10);

/** T15: each key is the complaint for a goal that was not reached. */
const unmet = (goals: Readonly<Record<string, boolean>>): Violation[] =>
  Object.entries(goals).flatMap(([words, isReached]) => (isReached ? [] : [{ invariant: 'T15', words }]));

/** A write is in the log once if it was done, at most once if its outcome is unknown, and otherwise not at all. */
function wrongOutcomes(sent: readonly Sent[], logged: readonly string[]): string[] {
  const copies = Map.groupBy(logged, (id) => id);
  const outcomes = new Map(sent.map(({ id, outcome }) => [id, outcome]));
  return [...new Set([...outcomes.keys(), ...logged])].flatMap((id) => {
    const count = copies.get(id)?.length ?? 0;
    const outcome = outcomes.get(id) ?? 'never sent';
    const isRight = outcome === 'unknown' ? count <= 1 : count === Number(outcome === 'done');
    return isRight ? [] : [`${id} is in the log ${count} times, but its outcome was: ${outcome}`];
  });
}

// ------------------------------------------------------------------------------------------------------------- jobs

/** How long a stream with jobs may wait for a worker. This detects a stream that hangs until some later fault frees it. */
export const waitMsMax = 60_000;

export function judgeJobs(history: JobHistory, log: JobLog): Violation[] {
  const ids = log.jobs.map(({ value }) => value.id);
  const stall = longestStall(history);
  return [
    ...violationsOf('T10', [...wrongOutcomes(history.sent, ids), ...wrongEndings(log)]),
    ...violationsOf(
      'T11',
      log.letters
        .filter(({ value }) => value.failures !== groupSettings.tries)
        .map(({ value }) => `a dead letter does not have ${groupSettings.tries} failures: ${JSON.stringify(value)}`),
    ),
    ...violationsOf('T12', [
      ...(log.lag === 0 ? [] : [`the lag is still ${log.lag} after the faults have ended`]),
      ...(stall.ms <= waitMsMax ? [] : [`${stall.stream} waited ${seconds(stall.ms)} for a worker`]),
    ]),
    ...unmet({
      'no job got a result': log.results.length > 0,
      'no worker was killed': history.kills > 0,
      'no worker was paused': history.pauses > 0,
      'no healthy job was delivered again': redeliveries(history) > 0,
      'no job became a dead letter while other streams went on': hasOvertakenPoison(history, log),
    }),
  ];
}

/** In log order, a stream's results and dead letters must match its jobs one to one. Reports each stream's first mismatch. */
function wrongEndings({ jobs, results, letters }: JobLog): string[] {
  const ending = (stream: string, isDead: boolean, id = 'lost messages') => ({
    stream,
    words: `${isDead ? 'a dead letter' : 'a result'} for ${id}`,
  });
  const due = Map.groupBy(
    jobs.map(({ stream, value }) => ending(resultsOf(stream), value.isPoison, value.id)),
    ({ stream }) => stream,
  );
  const found = Map.groupBy(
    [
      ...results.map((result) => ({ at: timeOf(result), ...ending(result.stream, false, result.value.id) })),
      ...letters.map((letter) => ({
        at: timeOf(letter),
        ...ending(resultsOf(letter.value.stream), true, letter.value.value?.id),
      })),
    ].sort((a, b) => a.at - b.at),
    ({ stream }) => stream,
  );
  return [...new Set([...due.keys(), ...found.keys()])].flatMap((stream) => {
    for (let i = 0; ; i++) {
      const [wanted, got] = [due, found].map((endings) => endings.get(stream)?.[i]?.words ?? 'nothing');
      if (got !== wanted) return [`ending ${i + 1} of ${stream} is ${got}, but should be ${wanted}`];
      if (got === 'nothing') return [];
    }
  });
}

/** Whether any job was leased and finished between the first delivery of a poison job and its dead letter. */
const hasOvertakenPoison = ({ deliveries }: JobHistory, { results, letters }: JobLog): boolean =>
  letters.some((letter) => {
    const first = deliveries.find(({ job }) => job.id === letter.value.value?.id);
    return first && results.some((result) => result.value.lease > first.lease && timeOf(result) < timeOf(letter));
  });

/** Counts the deliveries of healthy jobs after their first. */
export function redeliveries({ deliveries }: Pick<JobHistory, 'deliveries'>): number {
  const ids = deliveries.filter(({ job }) => !job.isPoison).map(({ job }) => job.id);
  return ids.length - new Set(ids).size;
}

/** The longest time for which a stream had a job but no delivery. A long queue that keeps moving does not count. */
export function longestStall({ sent, deliveries }: JobHistory): { readonly stream: string; readonly ms: number } {
  const sentAt = new Map(sent.map(({ id, endedAt }) => [id, endedAt]));
  const deliveredAt = new Map<string, number>();
  let longest = { stream: '', ms: 0 };
  for (const { stream, job, at } of deliveries) {
    const ms = at - Math.max(sentAt.get(job.id) ?? at, deliveredAt.get(stream) ?? 0);
    if (ms > longest.ms) longest = { stream, ms };
    deliveredAt.set(stream, at);
  }
  return longest;
}

// ------------------------------------------------------------------------------------------------------------- bank

/** `postings` holds the messages of all accounts in log order. */
export function judgeBank(history: BankHistory, postings: readonly Envelope<Posting>[]): Violation[] {
  const writes = writesOf(postings);
  const transfers = writes.map(({ id }) => id).filter((id) => id !== opening);
  const states = statesOf(postings);
  let sum = 0;
  const wrongSum = writes.find(({ change }) => {
    sum += change;
    return sum !== total;
  });
  return [
    ...violationsOf('T13', [
      ...(wrongSum ? [`the accounts sum to ${sum} instead of ${total} after ${wrongSum.id} at ${wrongSum.at}`] : []),
      ...history.audits.filter((seen) => seen !== total).map((seen) => `a reader saw the sum ${seen}, not ${total}`),
      ...[...states].flatMap(([stream, all]) => {
        const overdrawn = all.find(({ balance }) => balance < 0);
        return overdrawn ? [`${stream} has the balance ${overdrawn.balance} after ${overdrawn.postings} postings`] : [];
      }),
      ...wrongOutcomes(history.sent, transfers),
    ]),
    ...violationsOf(
      'T14',
      history.states.flatMap(({ stream, balance, postings: count }) => {
        const due = (states.get(stream) ?? [emptyAccount])[count]?.balance;
        const words = `a replica of ${stream} showed ${balance} after ${count} postings, but the log gives ${due ?? 'fewer'}`;
        return balance === due ? [] : [words];
      }),
    ),
    ...unmet({
      'no transfer succeeded': history.sent.some(({ outcome }) => outcome === 'done'),
      'no overdraft was refused': history.overdrafts > 0,
      'no reader summed the accounts': history.audits.length > 0,
    }),
  ];
}

/**
 * Joins postings into the writes that made them. Each append takes one Lamport time and its message another, so the postings of
 * one write are exactly two apart. If anything else in the log lies between them, they count as separate writes.
 */
function writesOf(postings: readonly Envelope<Posting>[]): { id: string; at: number; change: number }[] {
  const writes: ReturnType<typeof writesOf> = [];
  for (const posting of postings) {
    const { id, amount } = posting.value;
    const at = timeOf(posting);
    const last = writes.at(-1);
    // A transfer that is already balanced has ended, so a copy right after it counts as another write.
    if (last?.id === id && at === last.at + 2 && last.change !== 0)
      Object.assign(last, { at, change: last.change + amount });
    else writes.push({ id, at, change: amount });
  }
  return writes;
}

/** Returns every state that each account has had, indexed by its number of postings. */
function statesOf(postings: readonly Envelope<Posting>[]): Map<string, Account[]> {
  const states = new Map<string, Account[]>();
  for (const { stream, value } of postings) {
    const all = states.get(stream) ?? [emptyAccount];
    all.push(withPosting(all.at(-1) as Account, value));
    states.set(stream, all);
  }
  return states;
}
