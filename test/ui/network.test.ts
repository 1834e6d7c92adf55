/** What the Network page draws: the heat map's cells and the graph's links. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Member } from '../../ui/cluster.ts';
import { cellOf, edgesOf, pairsOf, warmthOf } from '../../ui/network/links.ts';
import { aView, type ViewParts } from '../support/fakeFeed.ts';

const Links = suite('links');
const member = (node: number, links: ViewParts['links'] = [], standing: Member['standing'] = 'follower'): Member => ({
  node,
  standing,
  view: aView(node, { links }),
  madeAtMs: 0,
  heardBy: [],
  fitness: { state: 'fit' },
});

Links('are all ordered pairs, each as its first node measures it', () => {
  const members = [member(8001, [{ peer: 8002, rttMs: 3 }]), member(8002, [{ peer: 8001, rttMs: 5 }]), member(8003)];
  const pairs = pairsOf(members);
  assert.is(pairs.length, 9);
  const rttOf = (from: number, to: number): unknown => {
    const cell = pairs.find((pair) => pair.from === from && pair.to === to)?.cell;
    return cell?.kind === 'up' ? cell.rttMs : cell?.kind;
  };
  assert.equal([rttOf(8001, 8002), rttOf(8002, 8001), rttOf(8002, 8002)], [3, 5, 'self']);
});

Links('are shown as cut with their error, or as unknown without data', () => {
  const cut = member(8001, [{ peer: 8002, up: false, error: 'connection refused' }]);
  assert.equal(cellOf(cut, 8002), { kind: 'cut', error: 'connection refused' });
  assert.equal(cellOf(member(8001, [], 'unheard'), 8002), { kind: 'unknown' });
  assert.equal(cellOf(member(8001, [{ peer: 8002, rttMs: null }]), 8002), { kind: 'unknown' });
  assert.equal(cellOf({ ...member(8001, [], 'unknown'), view: null }, 8002), { kind: 'unknown' });
});

Links('are one line for both directions, cut if either side reports it', () => {
  const edges = edgesOf([
    member(8001, [
      { peer: 8002, rttMs: 2 },
      { peer: 8003, up: false },
    ]),
    member(8002, [{ peer: 8001, rttMs: 4 }]),
    member(8003, [{ peer: 8001, rttMs: 1 }]),
  ]);
  assert.equal(
    edges.map(({ a, b, kind }) => `${a}-${b} ${kind}`),
    ['8001-8002 up', '8001-8003 cut', '8002-8003 up'],
  );
  assert.is(edges[0]?.rttMs, 3);
});

Links('get warmer colours as the round trip grows', () => {
  assert.equal([0.3, 1, 20, 60, 250].map(warmthOf), [0, 1, 2, 3, 4]);
});

Links.run();
