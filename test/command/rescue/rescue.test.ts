/** When a log may be rescued (R42). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { judge } from '../../../command/rescue/judgement.ts';
import type { Answer } from '../../../command/rescue/voters.ts';
import { formedWith } from '../../../protocol/membership/configuration.ts';
import { at, e } from '../../support/actorWorld.ts';

const Judgement = suite('the check before a rescue');

const lost: Answer = { kind: 'lost', why: 'no answer' };
const there = (index: number): Answer => ({ kind: 'there', position: at(e(1, 1), index) });
/** Judges a rescue of node 1, whose log ends at index 10. */
function judgementOf(answers: Readonly<Record<number, Answer>>, damaged = false, sureId = 9): string {
  const ids = [1, ...Object.keys(answers).map(Number)];
  const left = {
    identity: { nodeId: 1, incarnation: 'disk 1', damaged },
    configuration: formedWith(new Map(ids.map((id) => [id, `disk ${id}`]))),
    position: at(e(1, 1), 10),
    lastId: 9,
    sureId,
    nextId: 1000,
  };
  const all = new Map(Object.entries(answers).map(([id, answer]) => [`disk ${id}`, answer]));
  const { mayRescue, words } = judge(left, all);
  return `${mayRescue}: ${words}`;
}

Judgement('refuses while a majority is available', () => {
  assert.match(judgementOf({ 2: there(5), 3: lost }), /^false: There is nothing to rescue: 2 answers, and with node 1/);
  assert.match(judgementOf({ 2: there(5), 3: there(5) }), /^false: There is nothing to rescue: 2 and 3 answer/);
  assert.match(judgementOf({}), /^false: There is nothing to rescue: no other voter is needed/);
});
Judgement('refuses if another node has a newer log', () => {
  assert.match(judgementOf({ 2: there(11), 3: lost, 4: lost, 5: lost }), /^false: Node 2 has a newer log/);
  assert.match(
    judgementOf({ 2: there(11), 3: lost }, true),
    /^false: Node 2 has a newer log/,
    'a damaged node cannot vote',
  );
});
Judgement('refuses while a running node cannot be queried', () => {
  const unclear: Answer = { kind: 'unclear', why: 'refused: wrong cluster secret' };
  assert.match(
    judgementOf({ 2: unclear, 3: lost }),
    /^false: Node 2 may still be running, .*: refused: wrong cluster secret$/,
  );
});
Judgement('otherwise says what will be lost, and which nodes must not come back', () => {
  const words = judgementOf({ 2: there(10), 3: lost, 4: lost, 5: lost });
  assert.match(words, /^true: Node 1 has the messages up to 9\./);
  assert.match(
    words,
    /ids continue at 1000\.\n- Messages after 9 are lost.*\n- The other nodes \(2, 3, 4 and 5\) must never start again/,
  );
});
Judgement('says which messages may not have been committed', () => {
  const words = judgementOf({ 2: lost, 3: lost }, false, 7);
  assert.match(
    words,
    /\n- It is unknown whether the messages after 7 were committed\. If node 1 was cut off .* these ids\.\n- The other/,
  );
  assert.not.match(judgementOf({ 2: lost, 3: lost }), /It is unknown/);
});

Judgement.run();
