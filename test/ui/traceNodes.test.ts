/** What the diagram shows about nodes: leader terms, downtime, and how far all nodes have reported. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { EventView } from '../../actors/observation.ts';
import { absencesOf } from '../../ui/trace/absence.ts';
import { patienceMs, reportedByAll } from '../../ui/trace/edge.ts';
import { leaderTermsOf } from '../../ui/trace/leadership.ts';
import { lanesOf, startMs, traced } from './traceWorld.ts';

const Reigns = suite('leader terms');
const local = (seq: number, what: string, rest = {}) => traced(1, seq, { what, group: 'election', epoch: 9, ...rest });
const bounds = (events: Parameters<typeof lanesOf>[0], leader: number | null = null) =>
  leaderTermsOf(lanesOf(events), leader).map(({ from, to }) => [from?.lamport ?? null, to?.lamport ?? null]);

Reigns('last from when a node starts leading until it stops or restarts', () => {
  assert.equal(bounds([local(1, 'campaigns'), local(2, 'leads'), local(5, 'steps down')]), [[2, 5]]);
  assert.equal(bounds([local(2, 'leads'), local(4, 'hands over'), local(5, 'follows'), local(7, 'leads')], 1), [
    [2, 5],
    [7, null],
  ]);
  assert.equal(bounds([local(2, 'leads'), local(1, 'starts', { boot: 2 })]), [[2, 2]], 'a restart ends it');
});

Reigns('extend back before the record if nothing else explains the events', () => {
  assert.equal(bounds([local(4, 'steps down')]), [[null, 4]]);
  assert.equal(bounds([local(4, 'hands over'), local(6, 'follows')]), [[null, 6]]);
  assert.equal(bounds([local(4, 'note')], 1), [[null, null]], 'it leads now and nothing was said');
  assert.equal(bounds([local(4, 'note')], 2), []);
  assert.equal(bounds([local(4, 'follows')], null), []);
});

Reigns('whose start was evicted are recovered from the event history, and end where the node was last heard', () => {
  const told = (wallMs: number, lamport: number, event: string): EventView => ({
    wallMs: startMs + wallMs,
    lamport,
    event,
    words: '',
    epoch: 9,
    leader: 1,
  });
  const lane = lanesOf([traced(1, 400, { kind: 'send' }), traced(1, 420, { kind: 'send' })]);
  const story = [told(5, 5, 'follows'), told(9, 9, 'leads')];
  const spans = (leader: number | null, more: readonly EventView[] = [], heardAt = 430) =>
    leaderTermsOf(
      lane,
      leader,
      new Map([[1, { history: [...story, ...more], heard: { lamport: heardAt, wallMs: startMs + heardAt } }]]),
    ).map(({ from, to, epoch }) => [from?.lamport ?? null, to?.lamport ?? null, epoch]);
  assert.equal(spans(1), [[9, null, 9]], 'it leads still');
  assert.equal(spans(2), [[9, 430, 9]], 'another one leads');
  assert.equal(spans(null), [[9, 430, 9]], 'nobody leads');
  assert.equal(spans(2, [], 410), [[9, 420, 9]], 'its last event is newer than its view');
  assert.equal(spans(2, [told(415, 415, 'steps down')]), [[9, 415, 9]]);
  assert.equal(spans(2, [told(700, 700, 'started')], 800), [[9, 420, 9]], 'a new life without an event');
  const both = [local(9, 'leads'), local(15, 'steps down')];
  assert.is(
    leaderTermsOf(lanesOf(both), 2, new Map([[1, { history: story, heard: null }]])).length,
    1,
    'what both tell counts once',
  );
});
Reigns.run();

const Away = suite('absence');
const awayOf = (...given: Parameters<typeof absencesOf>): unknown =>
  absencesOf(...given).map(({ node, from, to }) => [node, from?.lamport ?? null, to?.lamport ?? null]);

Away("lasts from a node's last sign of life until its restart, or until now", () => {
  const lanes = lanesOf([traced(1, 3), traced(1, 7), traced(1, 20, { boot: 2 }), traced(2, 9)]);
  assert.equal(awayOf(lanes, new Set()), [[1, 7, 20]]);
  assert.equal(awayOf(lanes, new Set([2])), [
    [1, 7, 20],
    [2, 9, null],
  ]);
  const heard = { lamport: 30, wallMs: startMs + 30 };
  assert.equal(awayOf(lanesOf([traced(2, 9)]), new Set([2]), new Map([[2, { history: [], heard }]])), [[2, 30, null]]);
  assert.equal(awayOf(new Map(), new Set([3])), [[3, null, null]], 'never heard');
});
Away('is also found in the event history, if the restarted node has no trace event yet', () => {
  const started = { event: 'started', words: '', epoch: 9, leader: null, lamport: 30, wallMs: startMs + 30 };
  const known = new Map([[1, { history: [started], heard: null }]]);
  assert.equal(awayOf(lanesOf([traced(1, 7)]), new Set(), known), [[1, 7, 30]]);
});
Away("ends in Lamport time when the restarted node's clock advances, and in wall time when it starts", () => {
  const tell = (event: string, at: number, lamport: number): EventView => {
    return { event, words: '', epoch: 9, leader: null, lamport, wallMs: startMs + at };
  };
  const story = [tell('leads', 2, 2), tell('started', 500, 0), tell('joined', 510, 7)];
  const known = new Map([[1, { history: story, heard: null }]]);
  const seen = traced(1, 3, { boot: 2, lamport: 60, wallMs: startMs + 520 });
  for (const events of [[traced(1, 7), seen], [seen]]) {
    const [away, ...others] = absencesOf(lanesOf(events), new Set(), known);
    assert.equal(others, []);
    assert.equal([away?.from?.lamport, away?.to?.lamport, away?.to?.wallMs], [7, 60, startMs + 500]);
  }
});
Away.run();

const Edge = suite('the newest edge');
const ids = (lanes: ReturnType<typeof reportedByAll>): unknown => [...lanes.values()].flat().map(({ id }) => id);

Edge('is how far all nodes have reported, each by its own clock, ignoring silent nodes', () => {
  const lanes = lanesOf([traced(1, 10), traced(1, 50), traced(2, 1010), traced(2, 1060)]);
  // The clock of node 2 is a second ahead.
  const tellings = (first: number, second: number) =>
    new Map([
      [1, { madeAtMs: first, wallMs: startMs + first }],
      [2, { madeAtMs: second, wallMs: startMs + 1000 + second }],
    ]);
  assert.equal(ids(reportedByAll(lanes, tellings(100, 100))), ['1:1:10', '1:1:50', '2:1:1010', '2:1:1060']);
  assert.equal(ids(reportedByAll(lanes, tellings(55, 100))), ['1:1:10', '1:1:50', '2:1:1010']);
  assert.equal(ids(reportedByAll(lanes, tellings(100, 20))), ['1:1:10', '2:1:1010', '2:1:1060']);
  assert.is((ids(reportedByAll(lanes, tellings(20, 21 + patienceMs))) as unknown[]).length, 4);
  assert.is((ids(reportedByAll(lanes, new Map())) as unknown[]).length, 4);
});
Edge.run();
