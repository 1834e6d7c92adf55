/** Runs at the desk for client writes: R10e, A4 of ingress.ts. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { aDesk, e1, e2, textsOf, type WriteDesk } from '../../support/writeDesk.ts';

const Runs = suite('ingress, runs of keys (R10e)');

/** Is filled with ids and troubles. */
function askRun(desk: WriteDesk, first: number, texts: string, lane = {}): (number | string)[] {
  const said: (number | string)[] = [];
  const contents = [...texts].map((text) => Buffer.from(text));
  desk.receive({
    type: 'run.requested',
    request: { session: 's', first, contents, lane, timeoutMs: 1000 },
    settle: (outcomes) =>
      said.push(...outcomes.map((one) => (one.kind === 'done' ? one.firstId : `${one.code} ${one.outcome}`))),
  });
  desk.advance(0);
  return said;
}

Runs('one is one send, and keeps the numbers behind its own', () => {
  const desk = aDesk();
  const said = askRun(desk, 1, 'abc');
  desk.ask();
  assert.equal(desk.sends, [1, 5]);
  desk.ok(1, 10);
  desk.ok(3, 77);
  assert.equal([said, desk.ingress.waiting], [[10], 1]);
});

Runs('in an older format of the log its messages go one by one, with their keys', () => {
  const desk = aDesk(3);
  const said = askRun(desk, 9, 'ab');
  const writes = desk.ear.framesOf('forward').flatMap((frame) => frame.writes);
  assert.equal(
    writes.map(({ write }) => write.key?.key),
    ['s:9', 's:10'],
  );
  desk.commit(e1, [{ n: 1 }, { n: 2 }]);
  assert.equal(said, [1, 2]);
});

Runs('where the leader has divided it, each message has its own outcome', () => {
  const desk = aDesk();
  const said = askRun(desk, 1, 'abcd');
  desk.commit(e1, [{ n: 3 }]);
  desk.ok(2, 50);
  desk.no(4, true, 'overloaded');
  assert.equal(said, []);
  desk.advance(1000);
  assert.equal(said, [50, 1, 'OVERLOADED not_done', 'OUTCOME_UNKNOWN unknown']);
  assert.is(desk.ingress.waiting, 0);
});

Runs('the next leader gets what is left of it, before the next run', () => {
  const desk = aDesk();
  const lane = {};
  askRun(desk, 1, 'abc', lane);
  askRun(desk, 4, 'de', lane);
  desk.commit(e1, [{ n: 2 }]);
  desk.greet(2, 6);
  desk.lead(2, e2);
  desk.commit(e2, 'barrier');
  assert.equal(textsOf(desk), ['a,b,c', 'd,e', 'b', 'c', 'd,e']);
});

Runs('what a newer connection has said of it holds for its parts (R10a)', () => {
  const desk = aDesk();
  askRun(desk, 1, 'ab');
  desk.gone(3);
  desk.greet(3, 6, e1, 2, 1);
  assert.equal(textsOf(desk), ['a,b']);
  desk.commit(e1, [{ n: 2 }]);
  assert.equal(textsOf(desk), ['a,b', 'b']);
});

Runs.run();
