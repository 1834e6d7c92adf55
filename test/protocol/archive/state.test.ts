import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { covers, withGaps, withStart, withTimeline } from '../../../protocol/archive/state.ts';
import { changeIn, judgeAdminRequest } from '../../../protocol/membership/changes.ts';
import { Configuration, formedWith } from '../../../protocol/membership/configuration.ts';

const State = suite("the archive's state in the log");

const at = (index: number, firstId = index) => ({ index, firstId, lamport: index });
const first = withTimeline(null, { name: 'first', start: at(1) });
const namesOf = ({ timelines }: typeof first): string[] => timelines.map(({ name }) => name);

State('a new timeline replaces those that have nothing earlier', () => {
  const two = withTimeline(first, { name: 'second', start: at(50) });
  assert.equal(namesOf(two), ['first', 'second']);
  assert.equal(two.start, at(1));
  assert.equal(namesOf(withTimeline(two, { name: 'third', start: at(50) })), ['first', 'third']);
});

State('a timeline is forgotten once the start has passed all its messages', () => {
  const two = withTimeline(first, { name: 'second', start: at(50, 53) });
  assert.equal(namesOf(withStart(two, at(49))), ['first', 'second']);
  assert.equal(namesOf(withStart(two, at(50, 51))), ['first', 'second']);
  assert.equal(namesOf(withStart(two, at(50, 53))), ['second']);
});

State('each id gap is kept once, until the start passes it', () => {
  const [early, late] = [10, 90].map((firstId) => ({ firstId, nextId: firstId + 10, wallTime: 1 }));
  const both = withGaps(withGaps(first, [late!]), [early!, late!]);
  assert.equal(both.gaps, [early, late]);
  assert.equal(withGaps(withStart(both, at(20)), [early!]).gaps, [late]);
});

State('a trim needs the batch at which the log would start to be archived too', () => {
  const end = { index: 10, nextId: 7 };
  assert.equal([covers(end, { id: 6 }), covers(end, { id: 7 })], [true, false]);
  assert.equal([covers(end, { index: 10 }), covers(end, { index: 11 })], [true, false]);
});

State('an operator can set its retention, and end it only under a leader that would not reopen it', () => {
  const judge = (archive: typeof first | null, change: unknown, archives = false) => {
    const configuration = new Configuration({ ...formedWith(new Map([[1, 'disk']])), format: 5, archive });
    const leader = { id: 1, disk: 'disk', address: '', format: 5, isNear: true, archives };
    const verdict = judgeAdminRequest({ revision: null, change: changeIn({ archive: change })! }, configuration, [
      leader,
    ]);
    return verdict.kind === 'append' ? verdict.configuration(9)?.archive : verdict.kind;
  };
  assert.equal(judge(first, { seconds: 60 }), { ...first, seconds: 60 });
  assert.equal([judge(first, { seconds: 0 }), judge(first, { seconds: 1 })], ['done', 'refused']);
  assert.is(judge(null, { seconds: 60 }), 'refused');
  assert.equal([judge(first, 'off'), judge(null, 'off'), judge(first, 'off', true)], [null, 'done', 'refused']);
  for (const archive of ['on', null, {}, { seconds: -1 }, { seconds: 60, more: 1 }])
    assert.is(changeIn({ archive }), null);
});

State.run();
