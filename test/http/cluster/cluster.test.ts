/** `GET /cluster` and `PATCH /cluster`: the view, who may change it, and the error responses. */
import * as assert from 'uvu/assert';
import type { OrderOutcome } from '../../../actors/facade.ts';
import { call, type HttpAnswer, type HttpCall } from '../../support/httpCall.ts';
import { httpSuite } from '../../support/httpWorld.ts';

const Cluster = httpSuite('http cluster');

const patch = (port: number, body: unknown, headers: HttpCall['headers'] = {}): Promise<HttpAnswer> =>
  call(port, '/cluster', { method: 'PATCH', headers, body: typeof body === 'string' ? body : JSON.stringify(body) });

Cluster('is shown with the field names of the API', async ({ port, node }) => {
  const [one] = node.cluster().nodes;
  assert.ok(one);
  node.clusterPatch = {
    revision: 7,
    format: { agreed: 1, known: 2 },
    isChanging: true,
    nodes: [
      { ...one, role: 'copies', isUp: false, missing: 12, address: '127.0.0.1:9001', space: { log: 1e9, free: 9e9 } },
    ],
  };
  const { status, json } = await call(port, '/cluster');
  assert.is(status, 200);
  assert.equal(json, {
    revision: 7,
    format: { agreed: 1, known: 2 },
    first_id: 1,
    keep: { bytes: 0, seconds: 0 },
    is_changing: true,
    rescue: null,
    nodes: [
      {
        id: 1,
        disk: one.disk,
        role: 'copies',
        release: one.release,
        format: one.format,
        address: '127.0.0.1:9001',
        missing: 12,
        is_leader: true,
        is_up: false,
        log_bytes: 1e9,
        free_bytes: 9e9,
      },
    ],
  });
});

Cluster(
  'is changed by admin requests, which carry the revision if the caller gives one',
  async ({ port, node, lines }) => {
    node.orderOutcome = { kind: 'done', revision: 7 };
    const voters = [1, 2, { id: 3, disk: '9f' }];
    const { status, json } = await patch(port, { voters }, { 'If-Match': '"5"' });
    assert.equal([status, json], [200, { revision: 7 }]);
    await patch(port, { format: 2 });
    await patch(port, { format: 2 }, { 'If-Match': '*' });
    assert.equal(node.orders, [
      { revision: 5, change: { voters: [{ id: 1 }, { id: 2 }, { id: 3, disk: '9f' }] } },
      { revision: null, change: { format: 2 } },
      { revision: null, change: { format: 2 } },
    ]);
    assert.is(lines.filter(({ event }) => event === 'cluster_change_asked').length, 3);
  },
);

Cluster('has an ETag, which a change can send as If-Match', async ({ port, node }) => {
  node.clusterPatch = { revision: 12 };
  const { etag } = (await call(port, '/cluster')).headers;
  assert.is(etag, '"12"');
  await patch(port, { format: 2 }, { 'If-Match': `${etag}` });
  assert.equal(node.orders, [{ revision: 12, change: { format: 2 } }]);
});

Cluster('rejects a request that is not entirely valid', async ({ port, node }) => {
  const bodies = ['', '[]', '{', '{}', { voters: [] }, { voters: ['1'] }, { format: 2, voters: [1] }];
  for (const body of [...bodies, { voters: [1], force: true }, `{"voters": [${'1,'.repeat(2000)}1]}`]) {
    const { status, json } = await patch(port, body);
    assert.ok(status === 400 || status === 413, `${JSON.stringify(body)}: ${status}`);
    assert.is(json.outcome, 'not_done');
  }
  for (const revision of ['5', 'W/"5"', '"x"', '"5", "6"', '""']) {
    const { json } = await patch(port, { format: 2 }, { 'If-Match': revision });
    assert.is(json.code, 'HEADER_INVALID', revision);
  }
  assert.equal(node.orders, []);
});

Cluster('says why a change was refused, or that its outcome is unknown', async ({ port, node }) => {
  const told = async (outcome: OrderOutcome): Promise<unknown[]> => {
    node.orderOutcome = outcome;
    const { status, json, headers } = await patch(port, { format: 2 });
    return [status, json.code, json.outcome, json.detail, headers['retry-after']];
  };
  const refused = (code: 'CLUSTER_REFUSED' | 'CLUSTER_CHANGED'): Promise<unknown[]> =>
    told({ kind: 'refused', code, reason: 'because' });
  assert.equal(await refused('CLUSTER_REFUSED'), [409, 'CLUSTER_REFUSED', 'not_done', 'because', undefined]);
  assert.equal(await refused('CLUSTER_CHANGED'), [412, 'CLUSTER_CHANGED', 'not_done', 'because', undefined]);
  const [status, code, outcome] = await told({ kind: 'unknown' });
  assert.equal([status, code, outcome], [503, 'OUTCOME_UNKNOWN', 'unknown']);
  assert.match(String((await patch(port, { format: 2 })).json.hint), 'Check GET /cluster');
});

Cluster(
  'can be changed only from the same machine if there is no token',
  { tokenFor: 'nothing' },
  async ({ port, node }) => {
    const { status, json } = await patch(port, { format: 2 }, { 'X-Forwarded-For': '192.0.2.7' });
    assert.equal([status, json.code], [401, 'TOKEN_REQUIRED']);
    assert.match(String(json.hint), 'give all nodes an API_TOKEN');
    assert.equal(node.orders, []);
  },
);
Cluster('can be changed from anywhere with the token', { apiToken: 'secret' }, async ({ port, node }) => {
  assert.is((await patch(port, { format: 2 })).status, 401);
  assert.equal(node.orders, []);
  const headers = { Authorization: 'Bearer secret', 'X-Forwarded-For': '192.0.2.7' };
  assert.is((await patch(port, { format: 2 }, headers)).status, 200);
  assert.is((await call(port, '/cluster', { headers })).status, 200);
});
Cluster.run();
