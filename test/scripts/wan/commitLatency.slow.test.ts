/** Estimates the commit latency for each choice of leader. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { commitLatencies, type RoundTrips, writeLatency } from '../../../scripts/wan/commitLatency.ts';

const measured = (...links: readonly (readonly [from: number, to: number, ms: number])[]): RoundTrips => {
  const rtts = new Map<number, Map<number, number>>();
  for (const [from, to, ms] of links) rtts.set(from, (rtts.get(from) ?? new Map()).set(to, ms));
  return rtts;
};
const of = (nodes: readonly number[], rtts: RoundTrips): readonly (number | null)[] =>
  commitLatencies(nodes, rtts).map(({ ms }) => ms);

const Latency = suite('commit latency');

Latency('of three nodes is the round trip to the nearest of the others', () => {
  const rtts = measured([1, 2, 100], [1, 3, 154], [2, 3, 252]);
  assert.equal(commitLatencies([1, 2, 3], rtts), [
    { leader: 1, ms: 100 },
    { leader: 2, ms: 100 },
    { leader: 3, ms: 154 },
  ]);
});
Latency('of a write at a follower is the round trip to the leader, plus the wait for one fewer peer', () => {
  const three = measured([1, 2, 100], [1, 3, 154], [2, 3, 252]);
  assert.equal([1, 2, 3].map((node) => writeLatency([1, 2, 3], three, 1, node)), [100, 100, 154]); // biome-ignore format: one line
  const five = measured([1, 2, 10], [1, 3, 20], [1, 4, 30], [1, 5, 40]);
  assert.equal([1, 2, 5].map((node) => writeLatency([1, 2, 3, 4, 5], five, 1, node)), [20, 30, 50]); // biome-ignore format: one line
  assert.is(writeLatency([1, 2, 3], measured(), 1, 2), null);
});
Latency('of five nodes is the round trip to the second nearest', () => {
  const far = measured([1, 2, 10], [1, 3, 20], [1, 4, 30], [1, 5, 40]);
  assert.equal(of([1, 2, 3, 4, 5], far), [20, null, null, null, null]);
});
Latency('of one node is zero', () => {
  assert.equal(of([7], measured()), [0]);
});
Latency("uses the leader's measurement, or the peer's if there is none", () => {
  assert.equal(of([1, 2, 3], measured([1, 2, 90], [2, 1, 110], [3, 1, 80])), [80, 110, 80]);
});
Latency('is not known while too few links have been measured', () => {
  assert.equal(of([1, 2, 3], measured([1, 2, 100])), [100, 100, null]);
});
Latency.run();
