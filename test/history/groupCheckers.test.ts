/** H24 to H26 accept a correct history of a consumer group, and reject it after any one thing has been made wrong. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Consumption, judgeGroups, type KeyedCall, type Poison, type Trace } from './groupCheckers.ts';

const Checkers = suite('history checkers for consumer groups');

const result = (offset: number): Trace => ({ kind: 'result', offset });
const dead = (offset: number): Trace => ({ kind: 'dead', offset });
const lost = (count: number, start = 25): Trace => ({ kind: 'lost', count, start });
const crashes = (count: number) => Array.from({ length: count }, () => ({ group: 'billing', offset: 40 }));
const done = (at: number) => ({ at, isRefused: false });
const refused = (at: number) => ({ at, isRefused: true });

interface Change extends Partial<Consumption>, Partial<Pick<KeyedCall, 'answers'>> {
  readonly poison?: Partial<Poison>;
}
const judged = ({ poison, answers = [refused(55), done(60), done(60)], ...consumption }: Change): string[] =>
  judgeGroups({
    consumptions: [
      {
        group: 'billing',
        stream: 'orders/1',
        offsets: [10, 20, 30, 40, 50],
        position: 50,
        traces: [lost(2), result(30), dead(40), result(50)],
        ...consumption,
      },
    ],
    keyedCalls: [{ key: 'k', answers }],
    poison: { offsets: [40], crashes: crashes(3), tries: 2, isOnlyFault: true, ...poison },
  }).map(({ invariant, words }) => `${invariant} ${words}`);

const behind = { position: 30, traces: [lost(2), result(30)] };

const correct: readonly (readonly [what: string, change: Change])[] = [
  ['a correct history', {}],
  ['a lag in a deleted stream', { ...behind, ending: 'deleted' }],
  ['a stream that expired without a lag', { ending: 'expired' }],
  ['a healthy dead letter after other faults', { poison: { offsets: [], isOnlyFault: false } }],
  ['many crashes if tries are unlimited', { poison: { crashes: crashes(9), tries: 0 } }],
];
for (const [what, change] of correct) Checkers(`they accept ${what}`, () => assert.equal(judged(change), []));

const violations: readonly (readonly [what: string, change: Change, found: RegExp])[] = [
  ['a doubled result', { traces: [lost(2), result(30), result(30), dead(40)] }, /H24 .* of 30 .* 40 is due/],
  ['a missing result', { traces: [lost(2), dead(40), result(50)] }, /H24 .* of 40 .* 30 is due/],
  ['a missing last result', { traces: [lost(2), result(30), dead(40)] }, /H24 .* 5 .* but 4 are covered/],
  ['swapped results', { traces: [result(20), result(10)], position: 20 }, /H24 .* of 20 .* 10 is due/],
  ['a result without its acknowledgement', { position: 40 }, /H24 .* 4 .* but 5 are covered/],
  ['a gap without a note', { traces: [result(30), dead(40), result(50)] }, /H24 .* 10 is due/],
  ['a loss note with a wrong count', { traces: [lost(1), result(30), dead(40), result(50)] }, /H24 .* 20 is due/],
  ['a done acknowledgement that is then refused', { answers: [done(60), refused(70)] }, /H24 .* its key/],
  ['a key that took effect twice', { answers: [done(60), done(70)] }, /H24 .* its key/],
  ['a loss after the start', { traces: [lost(2, 20), result(30), dead(40), result(50)] }, /H25 .* starts at 20/],
  ['an expiry with a lag', { ...behind, ending: 'expired' }, /H25 .* expired/],
  ['a group that does not catch up', behind, /H26 .* lag of 2/],
  ['a healthy dead letter', { poison: { offsets: [] } }, /H26 .* healthy 40/],
  ['a message that crashes too many workers', { poison: { crashes: crashes(4) } }, /H26 .* crashed 4 workers/],
];
for (const [what, change, found] of violations)
  Checkers(`they find ${what}`, () => assert.match(judged(change).join('\n'), found));

Checkers('a lag counts only the messages that came before the workers were stopped', () => {
  const consumptions = [{ group: 'g', stream: 's', offsets: [10, 20], position: 10, traces: [result(10)] }];
  const found = (stoppedAt: number) => judgeGroups({ consumptions, stoppedAt }).map(({ invariant }) => invariant);
  assert.equal([19, 20].map(found), [[], ['H26']]);
});

Checkers.run();
