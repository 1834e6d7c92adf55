/** Fixtures for the Actors page: real statecharts with made-up states and events. */

import { nodeMachine } from '../../actors/node.ts';
import type { ActorView, ChartView } from '../../actors/observation.ts';
import { chartsOf } from '../../actors/observer/chart.ts';
import type { Hello } from '../../api/live/protocol.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { aHello, aView, seen, voters } from '../support/fakeFeed.ts';

export const charts: readonly ChartView[] = chartsOf(nodeMachine);
const wallMs = 1_790_000_000_000;

export const anActor = (id: string, parts: Partial<ActorView> = {}): ActorView => ({
  id,
  parent: 'node',
  figures: {},
  events: 1200,
  perSecond: 12.5,
  last: [
    { event: 'ping.received', from: 'replicator', wallMs, times: 1, number: 1195 },
    { event: 'wake.due', from: null, wallMs: wallMs + 40, times: 1, number: 1199 },
  ],
  ...parts,
});

const change = (from: string, to: string, event: string, at: number, number: number) => ({
  from: `election.${from}`,
  to: `election.${to}`,
  event,
  wallMs: wallMs + at,
  times: 1,
  number,
});
const elected = [
  change('follower', 'probing', 'peer.disconnected', 0, 1196),
  change('probing', 'candidate', 'probeOk.received', 9, 1197),
  change('candidate', 'inOffice.establishing', 'promise.received', 30, 1198),
  change('inOffice.establishing', 'inOffice.leading', 'barrier.committed', 45, 1200),
];

function actorsOf(node: NodeId): readonly ActorView[] {
  const leads = node === voters[2];
  const office = leads
    ? ['election', 'election.inOffice', 'election.inOffice.leading']
    : ['election', 'election.follower'];
  const links = voters.filter((peer) => peer !== node);
  return [
    anActor('node', {
      parent: null,
      states: ['node', 'node.working', 'node.working.serving'],
      figures: { children: 11 },
    }),
    anActor('election', {
      states: office,
      ...(leads && { changes: elected }),
      figures: { promised: 327_683, leader: voters[2] ?? null, electable: true },
    }),
    anActor('pipeline', { figures: { waiting: 3, 'open appends': 2 }, perSecond: 31_415 }),
    anActor('metrics', { last: [] }),
    anActor('gateway', { states: ['gateway', 'gateway.flowing', 'gateway.flowing.open'] }),
    anActor('store', { states: ['store', 'store.ready', 'store.ready.open'] }),
    ...links.map((peer, at) =>
      anActor(`link:${peer}`, {
        parent: 'gateway',
        states: at === 0 ? ['link', 'link.connected', 'link.connected.up'] : ['link', 'link.waiting'],
      }),
    ),
  ];
}

export function anActorsHello(): Hello {
  // Like a real node, list only its own links.
  const links = Object.fromEntries(voters.slice(1).map((node) => [`link:${node}`, 'link']));
  return aHello({
    inspect: true,
    charts,
    chartOf: links,
    views: voters.map((node) => seen(aView(node, { rest: { actors: actorsOf(node) } }))),
  });
}
