/** Each check of the applications (T10 to T15, and T21) flags a record that violates it, and accepts one that does not. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Envelope } from '../../../client/types.ts';
import type { Violation } from '../../history/history.ts';
import { judgeBank, judgeJobs, waitMsMax } from './checks.ts';
import { judgeChurn } from './churn.ts';
import {
  accounts,
  type BankHistory,
  groupSettings,
  type Job,
  type JobHistory,
  type JobLog,
  opening,
  type Posting,
  type Sent,
} from './records.ts';

const at = <V>(time: number, stream: string, value: V): Envelope<V> => ({
  stream,
  offset: `${String(time).padStart(16, '0')}_0000000000000000`,
  value,
});
const sent = (id: string, outcome: Sent['outcome'] = 'done'): Sent => ({ id, outcome, endedAt: 0 });

function flags(violations: readonly Violation[], invariant: string, words: RegExp): void {
  const isFound = violations.some((each) => each.invariant === invariant && words.test(each.words));
  assert.ok(isFound, `expected ${invariant} ${words}, but got ${JSON.stringify(violations)}`);
}

const Jobs = suite('the checks of the job queue');

// The stream jobs/0 has a, poison and b. The stream jobs/1 has c, which is done while the poison job is failing.
const job = (id: string): Job => ({ id, workMs: 0, isPoison: id === 'poison' });
const streamOf = (id: string): string => (id === 'c' ? 'jobs/1' : 'jobs/0');
const result = (time: number, id: string, stream = 'results/0') => at(time, stream, { id, lease: time - 2 });
const letter = (time: number, id: string, failures: number = groupSettings.tries) =>
  at(time, 'dead/workers', { stream: 'jobs/0', value: job(id), failures });
const delivery = (id: string, lease: number, time = 0) => ({ stream: streamOf(id), job: job(id), lease, at: time });
const [a, c, b] = [result(20, 'a'), result(40, 'c', 'results/1'), result(60, 'b')];
const jobHistory: JobHistory = {
  sent: ['a', 'poison', 'b', 'c'].map((id) => sent(id)),
  deliveries: [delivery('a', 10), delivery('a', 18), delivery('poison', 30), delivery('c', 38), delivery('b', 58)],
  kills: 1,
  pauses: 1,
};
const jobLog: JobLog = {
  jobs: ['a', 'poison', 'b', 'c'].map((id, i) => at(2 + 2 * i, streamOf(id), job(id))),
  results: [a, c, b],
  letters: [letter(50, 'poison')],
  lag: 0,
};
const jobsWith = (change: Partial<JobHistory & JobLog>) =>
  judgeJobs({ ...jobHistory, ...change }, { ...jobLog, ...change });

Jobs('accept a correct run', () => {
  assert.equal(jobsWith({}), []);
  assert.equal(jobsWith({ sent: [...jobHistory.sent, sent('d', 'unknown'), sent('e', 'not_done')] }), []);
});
Jobs('T10: flag a result that is missing, doubled, out of order or without a job', () => {
  flags(jobsWith({ results: [a, c] }), 'T10', /3 of results\/0 is nothing, but should be a result for b/);
  flags(jobsWith({ results: [a, b] }), 'T10', /1 of results\/1 is nothing/);
  flags(jobsWith({ results: [a, c, b, result(70, 'b')] }), 'T10', /is a result for b, but should be nothing/);
  flags(jobsWith({ results: [result(20, 'b'), c, result(60, 'a')] }), 'T10', /for b, but should be a result for a/);
  flags(jobsWith({ results: [a, c, b, result(70, 'x', 'results/9')] }), 'T10', /results\/9 is a result for x/);
});
Jobs('T10: flag a dead letter that is missing, doubled, late, or for a healthy job', () => {
  flags(jobsWith({ letters: [] }), 'T10', /should be a dead letter for poison/);
  flags(jobsWith({ letters: [letter(50, 'poison'), letter(52, 'poison')] }), 'T10', /3 of .* is a dead letter/);
  flags(jobsWith({ letters: [letter(70, 'poison')] }), 'T10', /is a result for b, but should be a dead letter/);
  flags(jobsWith({ results: [a, c], letters: [...jobLog.letters, letter(60, 'b')] }), 'T10', /dead letter for b/);
  flags(jobsWith({ letters: [at(50, 'dead/workers', { stream: 'jobs/0' })] }), 'T10', /lost messages/);
});
Jobs('T10: flag an acknowledged job that is not in the log', () => {
  flags(jobsWith({ sent: [...jobHistory.sent, sent('d')] }), 'T10', /d is in the log 0 times/);
});
Jobs('T11: flag a dead letter before the last try', () => {
  flags(jobsWith({ letters: [letter(50, 'poison', 9)] }), 'T11', /"failures":9/);
});
Jobs('T12: flag lag that stays, and a stream that stalls, but not one that moves slowly', () => {
  const waiting = (...times: number[]) =>
    jobsWith({ deliveries: [...jobHistory.deliveries, ...times.map((ms) => delivery('b', 59, ms))] });
  flags(jobsWith({ lag: 1 }), 'T12', /the lag is still 1/);
  flags(waiting(waitMsMax + 1), 'T12', /jobs\/0 waited/);
  assert.equal(waiting(waitMsMax, 2 * waitMsMax), []);
});
Jobs('T15: flag a run that achieved nothing, or in which a poison job held up other streams', () => {
  const idle = jobsWith({ sent: [], deliveries: [], kills: 0, pauses: 0, jobs: [], results: [], letters: [] });
  for (const words of [/result/, /killed/, /paused/, /delivered again/, /dead letter/]) flags(idle, 'T15', words);
  flags(jobsWith({ results: [a, b, result(70, 'c', 'results/1')] }), 'T15', /while other streams went on/);
  flags(jobsWith({ deliveries: [delivery('poison', 30), delivery('poison', 32)] }), 'T15', /delivered again/);
});

Jobs.run();

const Bank = suite('the checks of the bank');

const posting = (time: number, account: string, id: string, amount: number) =>
  at(time, `accounts/${account}`, { id, amount });
const transfer = (time: number, id: string, amount: number, from = 'a', to = 'b') => [
  posting(time, from, id, -amount),
  posting(time + 2, to, id, amount),
];
const opened = accounts.map((stream, i) => at(2 + 2 * i, stream, { id: opening, amount: 100 }));
const bankHistory: BankHistory = {
  sent: [sent('t1')],
  overdrafts: 1,
  states: [{ stream: 'accounts/a', balance: 0, postings: 2 }],
  audits: [400],
};
const t1 = transfer(10, 't1', 100);
const bankWith = (change: Partial<BankHistory>, postings: readonly Envelope<Posting>[] = t1) =>
  judgeBank({ ...bankHistory, ...change }, [...opened, ...postings]);

Bank('accept a correct run, whether or not a transfer with an unknown outcome took place', () => {
  const unknown = { sent: [sent('t1'), sent('t2', 'unknown')] };
  assert.equal(bankWith({}), []);
  assert.equal(bankWith(unknown), []);
  assert.equal(bankWith(unknown, [...t1, ...transfer(14, 't2', 5, 'b', 'c')]), []);
});
Bank('T13: flag a sum that changes, even if it is right again at the end', () => {
  flags(bankWith({}, t1.slice(0, 1)), 'T13', /sum to 300 instead of 400 after t1 at 10/);
  flags(bankWith({}, [posting(10, 'a', 't1', -100), posting(13, 'b', 't1', 100)]), 'T13', /sum to 300/);
  flags(bankWith({}, [posting(10, 'a', 't1', -100), posting(12, 'b', 't2', 100)]), 'T13', /sum to 300/);
  flags(bankWith({ audits: [400, 300, 400] }), 'T13', /a reader saw the sum 300/);
});
Bank('T13: flag a negative balance, even if it is repaid', () => {
  const postings = [...t1, ...transfer(20, 't2', 1), ...transfer(30, 't3', 1, 'b', 'a')];
  assert.equal(bankWith({ sent: ['t1', 't2', 't3'].map((id) => sent(id)) }, postings), [
    { invariant: 'T13', words: 'accounts/a has the balance -1 after 3 postings' },
  ]);
});
Bank('T13: flag a transfer that is lost, doubled, or in the log although it was refused', () => {
  const twice = [...transfer(10, 't1', 1), ...transfer(20, 't1', 1)];
  flags(bankWith({}, []), 'T13', /t1 is in the log 0 times/);
  flags(bankWith({}, twice), 'T13', /t1 is in the log 2 times/);
  flags(bankWith({}, [...transfer(10, 't1', 1), ...transfer(14, 't1', 1)]), 'T13', /t1 is in the log 2 times/);
  flags(bankWith({ sent: [sent('t1', 'unknown')] }, twice), 'T13', /t1 is in the log 2 times/);
  flags(bankWith({ sent: [sent('t1', 'not_done')] }), 'T13', /its outcome was: not_done/);
  flags(bankWith({ sent: [] }), 'T13', /never sent/);
});
Bank('T14: flag a replica whose state is not in the log', () => {
  flags(bankWith({ states: [{ stream: 'accounts/a', balance: 100, postings: 2 }] }), 'T14', /the log gives 0/);
  flags(bankWith({ states: [{ stream: 'accounts/a', balance: 0, postings: 3 }] }), 'T14', /the log gives fewer/);
});
Bank('T15: flag a run that achieved nothing', () => {
  const idle = bankWith({ sent: [sent('t1', 'unknown')], overdrafts: 0, states: [], audits: [] }, []);
  for (const words of [/transfer/, /overdraft/, /summed/]) flags(idle, 'T15', words);
});

Bank('T21 flags a lost, repeated or moved message and a stream that is back, but no write without an answer', () => {
  const judged = (even: readonly number[], revived: readonly number[] = []): Violation[] =>
    judgeChurn(1, { written: [0, 1, 4], deleted: [0] }, { lasting: [even, [1]], revived });
  assert.equal([judged([0, 4]), judged([0, 4, 2])], [[], []]);
  for (const even of [[0], [0, 4, 4], [4, 0]]) flags(judged(even), 'T21', /lasting\/0/);
  flags(judged([0, 4], [0]), 'T21', /are back/);
});

Bank.run();
