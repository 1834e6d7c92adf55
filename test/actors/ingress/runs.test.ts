/** How the ingress actor handles runs of keys (R10e). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { anIngressWorld, e1, e2, type IngressWorld, textsOf } from '../../support/ingressWorld.ts';

const Runs = suite('ingress, runs of keys (R10e)');

/** Requests a run. The returned array fills up with ids and errors as the outcomes arrive. */
function askRun(desk: IngressWorld, first: number, texts: string, lane = {}): (number | string)[] {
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

Runs('a run is one send, and reserves the send numbers after its own', () => {
  const desk = anIngressWorld();
  const said = askRun(desk, 1, 'abc');
  desk.ask();
  assert.equal(desk.sends, [1, 5]);
  desk.ok(1, 10);
  desk.ok(3, 77);
  assert.equal([said, desk.ingress.waiting], [[10], 1]);
});

Runs('if the leader splits a run, each message gets its own outcome', () => {
  const desk = anIngressWorld();
  const said = askRun(desk, 1, 'abcd');
  desk.commit(e1, [{ n: 3 }]);
  desk.ok(2, 50);
  desk.no(4, true, 'overloaded');
  assert.equal(said, []);
  desk.advance(1000);
  assert.equal(said, [50, 1, 'OVERLOADED not_done', 'OUTCOME_UNKNOWN unknown']);
  assert.is(desk.ingress.waiting, 0);
});

Runs('the next leader gets the rest of a run before the next run', () => {
  const desk = anIngressWorld();
  const lane = {};
  askRun(desk, 1, 'abc', lane);
  askRun(desk, 4, 'de', lane);
  desk.commit(e1, [{ n: 2 }]);
  desk.greet(2, 6);
  desk.lead(2, e2);
  desk.commit(e2, 'barrier');
  assert.equal(textsOf(desk), ['a,b,c', 'd,e', 'b', 'c', 'd,e']);
});

Runs('what a newer connection reports about a run also applies to its parts (R10a)', () => {
  const desk = anIngressWorld();
  askRun(desk, 1, 'ab');
  desk.gone(3);
  desk.greet(3, 6, e1, 2, 1);
  assert.equal(textsOf(desk), ['a,b']);
  desk.commit(e1, [{ n: 2 }]);
  assert.equal(textsOf(desk), ['a,b', 'b']);
});

Runs.run();
