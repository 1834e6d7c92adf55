/** `GET /incidents`: client latencies, the histories of peers, and invalid queries. */
import { deflateRawSync } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { PastOfPeer } from '../../../actors/facade.ts';
import type { IncidentsView, NodePast } from '../../../api/incidentShapes.ts';
import { IncidentHistory } from '../../../diagnosis/incidents/incidentHistory.ts';
import { sentence } from '../../../diagnosis/incidents/words.ts';
import { requestError } from '../../support/faultyFacade.ts';
import { call } from '../../support/httpCall.ts';
import { inWorld } from '../../support/httpWorld.ts';
import { until } from '../../support/waiting.ts';

const Route = suite('http incidents');

const asked = async (port: number, query = ''): Promise<IncidentsView> => {
  const { status, json } = await call(port, `/incidents${query}`);
  assert.is(status, 200);
  return json as unknown as IncidentsView;
};
const aHistory = (): IncidentHistory => new IncidentHistory({ nodeId: 8001, release: '0.6.0', file: null });
const told = (peer: number, text: string): PastOfPeer => ({
  peer,
  kind: 'answered',
  bytes: deflateRawSync(text),
  aheadMs: 5000,
  withinMs: 2,
});

const incidentHistory = aHistory();
Route(
  'reports successful and failed requests, but not client errors',
  inWorld(
    async ({ port, node }) => {
      await call(port, '/', { body: '{"message":"tea"}' });
      await call(port, '/', { body: '{"message":' });
      node.writeError = requestError('DISK_FULL');
      await call(port, '/messages', { body: '["cake"]' });
      await call(port, '/messages');
      await call(port, '/messages?consistency=linearizable');
      incidentHistory.tick();
      const [own] = (await asked(port)).nodes;
      const sum = (calls: 'writes' | 'reads', what: 'done' | 'failed'): number =>
        (own?.slices ?? []).reduce((total, slice) => total + slice[calls][what], 0);
      assert.equal([sum('writes', 'done'), sum('writes', 'failed'), sum('reads', 'done')], [1, 1, 1]);
      // A moment later, the failed write shows up as an incident too.
      const wait = await until('the failed write', async () =>
        (await asked(port)).incidents.find(({ kind }) => kind === 'writes'),
      );
      assert.is(wait.cause.kind, 'unknown');
    },
    { incidentHistory },
  ),
);

Route(
  'converts peer histories to its own clock, and treats an unreadable one as coming from an older release',
  inWorld(async ({ port, node }) => {
    const at = Date.now();
    const past = {
      since: at - 60_000 + 5000,
      events: [{ at: at - 10_000 + 5000, kind: 'disk_full' }],
      slices: [],
      absences: [{ from: at - 30_000 + 5000, to: at - 20_000 + 5000, kind: 'died' }],
    };
    const nonsense = ['', 'null', '[]', '{"since":1}', JSON.stringify({ ...past, events: [{ at: 'now' }] })];
    node.recall = async () => [
      told(8002, JSON.stringify(past)),
      { peer: 8003, kind: 'unreachable' },
      ...nonsense.map((text, i) => told(8004 + i, text)),
    ];
    const { nodes, incidents } = await asked(port);
    const [, second, third, ...others] = nodes as readonly NodePast[];
    assert.equal(second?.clock, { ahead_ms: 5000, within_ms: 2 });
    assert.equal(second?.events, [{ at: at - 10_000, kind: 'disk_full' }]);
    assert.is(third?.heard, 'unreachable');
    assert.equal(new Set(others.map(({ heard }) => heard)), new Set(['unreachable']));
    const away = incidents.find((one) => one.kind === 'node_away');
    assert.equal([away?.from, away?.to, away?.cause], [at - 30_000, at - 20_000, { kind: 'died', node: 8002 }]);
  }),
);

Route(
  'explains what is wrong with an invalid time',
  inWorld(async ({ port }) => {
    const { from, to } = await asked(port, '?since=3h');
    assert.is(to - from, 3 * 3_600_000);
    const day = await asked(port, `?from=${Date.now() - 60_000}`);
    assert.ok(Math.abs(day.to - day.from - 60_000) < 10_000);
    for (const [query, words] of [
      ['since=soon', /^since must be a number with s, min, h or d/],
      ['since=-3h', /^since must be/],
      ['since=3h&to=2026-03-01T15:00:00Z', /^since cannot be combined/],
      ['from=yesterday', /^from must be a time such as/],
      ['from=2026-03-01T15:00', /^from must be a time such as/],
      ['from=2999-03-01T15:00:00Z', /before now/],
      ['last=3h', /not a parameter of this endpoint, which accepts from, to, since/],
    ] as const) {
      const { status, json } = await call(port, `/incidents?${query}`);
      assert.is(status, 400, query);
      assert.match(`${json.detail}`, words);
    }
  }),
);

Route(
  'requires the token, like everything else that reveals anything about the log',
  inWorld(
    async ({ port }) => {
      assert.is((await call(port, '/incidents')).status, 401);
      assert.is((await call(port, '/incidents', { headers: { Authorization: 'Bearer sesame' } })).status, 200);
    },
    { apiToken: 'sesame', tokenFor: 'all' },
  ),
);

Route(
  'lists the calls in the audit log, except those that were refused or changed nothing',
  inWorld(async ({ port, node }) => {
    const patch = (next_id: number) => call(port, '/cluster', { method: 'PATCH', body: JSON.stringify({ next_id }) });
    node.orderOutcome = { kind: 'done', revision: 7 };
    await patch(10);
    node.clusterPatch = { revision: 7 };
    await patch(20);
    node.orderOutcome = { kind: 'refused', code: 'CLUSTER_REFUSED', reason: 'because' };
    await patch(30);
    node.orderOutcome = { kind: 'unknown' };
    await patch(40);
    const listed = await until('the last call', async () => {
      const sentences = (await asked(port)).incidents.map((one) => sentence(one));
      return sentences.at(-1)?.includes('40') ? sentences : undefined;
    });
    assert.equal(listed, [
      `the new cluster chose log format ${node.cluster().format.agreed}`,
      'node 1 carried out PATCH /cluster {"next_id":10}',
      'node 1 may have carried out PATCH /cluster {"next_id":40}',
    ]);
  }),
);

Route(
  'does not move the times of a peer whose clock agrees within the margin of error',
  inWorld(async ({ port, node }) => {
    const events = [{ at: Date.now() - 1000, kind: 'disk_full' }];
    const bytes = deflateRawSync(JSON.stringify({ since: 0, events, slices: [], absences: [] }));
    node.recall = async () => [{ peer: 8002, kind: 'answered', bytes, aheadMs: 7, withinMs: 8 }];
    assert.equal((await asked(port)).nodes[1]?.events, events);
  }),
);

Route.run();
