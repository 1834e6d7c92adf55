/**
 * An example response of `GET /incidents`, covering two minutes from three o'clock. The leader pauses for two seconds, comes back
 * and has leadership transferred back to it. Later its link to 8001 is slow, and finally one write is slow for an unknown reason.
 */

import type { IncidentsView, NodePast, PastEvent, Slice, Waits } from '../../api/incidentShapes.ts';
import { outagesIn } from '../../diagnosis/incidents/outages.ts';
import { atOnce } from '../../diagnosis/incidents/steps.ts';
import type { Epoch, NodeId } from '../../protocol/epoch.ts';

export const threeOClock = Date.UTC(2026, 11, 20, 3);
const at = (seconds: number): number => threeOClock + Math.round(seconds * 1000);
const epochOf = (round: number, leader: NodeId): Epoch => round * 65_536 + leader;

const nothing: Waits = { done: 0, failed: 0, waiting: 0, p50_ms: null, p99_ms: null, max_ms: null };
const quick: Waits = { done: 40, failed: 0, waiting: 0, p50_ms: 1.3, p99_ms: 4.2, max_ms: 5.1 };
const slices = (writes: Readonly<Record<number, Waits>>): readonly Slice[] =>
  Array.from({ length: 120 }, (_, second) => ({
    from: at(second),
    ms: 1000,
    writes: writes[second] ?? quick,
    reads: second % 10 === 0 ? quick : nothing,
  }));
const waited = (ms: number, done = 20): Waits => ({ done, failed: 0, waiting: 0, p50_ms: 1.4, p99_ms: ms, max_ms: ms });
const waiting = (ms: number): Waits => ({ done: 0, failed: 0, waiting: 1, p50_ms: ms, p99_ms: ms, max_ms: ms });
const far: Waits = { done: 3, failed: 0, waiting: 0, p50_ms: 303, p99_ms: 310, max_ms: 310 };

const [first, second, third] = [epochOf(7, 8003), epochOf(8, 8002), epochOf(9, 8003)];
const before: readonly PastEvent[] = [
  { at: at(-86_400), kind: 'started', release: '0.6.0' },
  { at: at(-86_390), kind: 'voters', voters: [8001, 8002, 8003] },
];
const past = (id: NodeId, events: readonly PastEvent[], writes: Readonly<Record<number, Waits>>): NodePast => ({
  id,
  heard: id === 8001 ? 'itself' : 'answered',
  clock: id === 8001 ? { ahead_ms: 0, within_ms: 0 } : { ahead_ms: id === 8002 ? 12.4 : -3.1, within_ms: 0.4 },
  since: at(-86_400),
  events: [...before, ...events],
  slices: slices(writes),
  absences: id === 8003 ? [{ from: at(30), to: at(32), kind: 'paused' }] : [],
});

const nodes: readonly NodePast[] = [
  past(
    8001,
    [
      { at: at(-86_389.9), kind: 'follows', epoch: first, leader: 8003 },
      { at: at(30.255), kind: 'lost_leader', epoch: first, leader: 8003, why: 'silent', ms: 270 },
      { at: at(30.264), kind: 'follows', epoch: second, leader: 8002 },
      { at: at(34.2), kind: 'lost_leader', epoch: second, leader: 8002, why: 'handed_over', ms: 0 },
      { at: at(34.209), kind: 'follows', epoch: third, leader: 8003 },
      { at: at(50), kind: 'link_slow', peer: 8003, until: at(60), ms: 302 },
    ],
    { 30: waited(262), ...Object.fromEntries(Array.from({ length: 10 }, (_, i) => [50 + i, far])) },
  ),
  past(
    8002,
    [
      { at: at(-86_389.9), kind: 'follows', epoch: first, leader: 8003 },
      { at: at(30.252), kind: 'lost_leader', epoch: first, leader: 8003, why: 'silent', ms: 265 },
      { at: at(30.254), kind: 'campaigns', epoch: second },
      { at: at(30.263), kind: 'leads', epoch: second, leader: 8002 },
      { at: at(34.199), kind: 'hands_over', epoch: second, peer: 8003 },
      { at: at(34.2), kind: 'steps_down', epoch: second, why: 'handed_over' },
      { at: at(34.208), kind: 'follows', epoch: third, leader: 8003 },
    ],
    { 30: waited(260), 75: waited(912) },
  ),
  past(
    8003,
    [
      { at: at(-86_390), kind: 'leads', epoch: first, leader: 8003 },
      { at: at(32.001), kind: 'steps_down', epoch: first, why: 'superseded' },
      { at: at(32.003), kind: 'follows', epoch: second, leader: 8002 },
      { at: at(34.2), kind: 'campaigns', epoch: third },
      { at: at(34.208), kind: 'leads', epoch: third, leader: 8003 },
      { at: at(50), kind: 'link_slow', peer: 8001, until: at(60), ms: 302 },
    ],
    { 30: waiting(990), 31: waiting(1990), 32: waited(2001) },
  ),
];

const example: Omit<IncidentsView, 'outages'> = {
  node: 8001,
  from: at(0),
  to: at(120),
  known_until: at(120),
  nodes,
  leaders: [
    { from: at(0), to: at(30), leader: 8003, epoch: first },
    { from: at(30), to: at(30.263), leader: null, epoch: null },
    { from: at(30.263), to: at(34.2), leader: 8002, epoch: second },
    { from: at(34.2), to: at(34.208), leader: null, epoch: null },
    { from: at(34.208), to: at(120), leader: 8003, epoch: third },
  ],
  incidents: [
    {
      kind: 'no_leader',
      from: at(30),
      to: at(30.263),
      goes_on: false,
      lost: 8003,
      next: 8002,
      unnoticed_ms: 252,
      election_ms: 11,
      cause: { kind: 'paused', node: 8003, ms: 2000 },
      seen_by: [8001, 8002],
    },
    ...([8001, 8002] as const).map(
      (node, i) =>
        ({
          kind: 'writes',
          node,
          from: at(30),
          to: at(31),
          goes_on: false,
          max_ms: i === 0 ? 262 : 260,
          failed: 0,
          cause: { kind: 'no_leader', ms: 263, because: { kind: 'paused', node: 8003, ms: 2000 } },
          seen_by: [node],
        }) as const,
    ),
    {
      kind: 'node_paused',
      node: 8003,
      from: at(30),
      to: at(32),
      goes_on: false,
      cause: { kind: 'unknown' },
      seen_by: [8003],
    },
    {
      kind: 'writes',
      node: 8003,
      from: at(30),
      to: at(33),
      goes_on: false,
      max_ms: 2001,
      failed: 0,
      cause: { kind: 'paused', node: 8003, ms: 2000 },
      seen_by: [8003],
    },
    {
      kind: 'no_leader',
      from: at(34.2),
      to: at(34.208),
      goes_on: false,
      lost: 8002,
      next: 8003,
      unnoticed_ms: 0,
      election_ms: 8,
      cause: { kind: 'handed_over', node: 8002, to: 8003 },
      seen_by: [8001, 8003],
    },
    {
      kind: 'link_slow',
      node: 8001,
      peer: 8003,
      from: at(50),
      to: at(60),
      goes_on: false,
      max_ms: 302,
      cause: { kind: 'unknown' },
      seen_by: [8001, 8003],
    },
    {
      kind: 'writes',
      node: 8001,
      from: at(50),
      to: at(60),
      goes_on: false,
      max_ms: 310,
      failed: 0,
      cause: { kind: 'link_slow', node: 8001, peer: 8003, ms: 302 },
      seen_by: [8001],
    },
    {
      kind: 'writes',
      node: 8002,
      from: at(75),
      to: at(76),
      goes_on: false,
      max_ms: 912,
      failed: 0,
      cause: { kind: 'unknown' },
      seen_by: [8002],
    },
  ],
};
export const exampleIncidents: IncidentsView = { ...example, outages: atOnce(outagesIn(nodes, example.incidents)) };
