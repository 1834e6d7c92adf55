/** What `keep`, `trim` and `status` say about disk space. */
import * as assert from 'uvu/assert';
import { asJson, httpSuite } from '../../support/httpWorld.ts';
import { behindProxy } from '../proxy.ts';
import { Call, run } from '../running.ts';

const Space = httpSuite('commands and disk space');

const write = (url: string, stream: string, keep: boolean): Promise<Response> =>
  fetch(`${url}/v1/append`, asJson({ appends: [{ stream, keep, values: ['x'.repeat(100_000)] }] }));

Space('retention waits on full disks until writes are accepted again', async ({ url, node }) => {
  node.statusPatch = { diskFull: true };
  const call = new Call([url], ['retention', '--gb', '0.3', '--yes']);
  await call.says(/Waiting for retention/);
  node.statusPatch = {};
  const { code, err } = await call.ended;
  assert.equal([code, node.cluster().keep.bytes], [0, 3e8]);
  assert.match(err, /Writes are accepted again\.\n$/);
});

Space('retention fails if the disks stay full, and says that the limit is set', async ({ url, node }) => {
  const nodes = node.cluster().nodes.map((each) => ({ ...each, space: { log: 2e9, free: 0 } }));
  node.statusPatch = { diskFull: true };
  node.clusterPatch = { nodes };
  const { code, err } = await run([url], ['retention', '--gb', '5', '--yes']);
  assert.equal([code, node.cluster().keep.bytes], [1, 5e9]);
  assert.match(err, /The limit stays set, but writes are still refused.*do not remove enough.* retention --gb 1\.6\n/s);
});

Space('retention and status name kept data that is over half of the limit, and succeed', async ({ url, node }) => {
  await write(url, 'ledger', true);
  node.clusterPatch = { keep: { bytes: 150_000, seconds: 0 } };
  for (const words of [['status'], ['retention', '--gb', '0.00015']]) {
    const { code, err } = await run([url], words);
    assert.equal([code, err.match(/ledger holds about 100 KB/g)?.length], [0, 1], err);
  }
});

Space('status reports deleted data in a large log without a limit, if compaction is off', async ({ url, node }) => {
  await write(url, 'gone', true);
  await write(url, 'chat', false);
  await run([url], ['streams', '--yes', '--delete', 'gone']);
  assert.is((await run([url], ['status'])).err, '');
  node.statusPatch = { logBytes: 2e9 };
  const compacting = await run([url], ['status']);
  assert.is(compacting.err, '');
  assert.match(compacting.out, /^the log of node 1: about .* live, .* reclaimable$/m);
  node.statusPatch = { logBytes: 2e9, compaction: { ...node.status().compaction!, heldBackBy: 'setting' } };
  const { code, out, err } = await run([url], ['status']);
  assert.is(code, 0);
  assert.not.match(out, 'reclaimable');
  assert.match(out, /^Compaction is turned off at node 1.*COMPACTION=0/m);
  assert.match(err, /2\.00 GB is deleted data.*\n.* retention --gb 0\.5\n.*streams that are not kept/);
  await run([url], ['retention', '--gb', '0.5', '--yes']);
  assert.is((await run([url], ['status'])).err, '');
});

Space('status says nothing about compaction while the node has not read its log', async ({ url, node }) => {
  node.statusPatch = { compaction: null };
  const { code, out } = await run([url], ['status']);
  assert.equal([code, /compaction|reclaimable/i.test(out)], [0, false]);
});

Space('upgrade says that it begins compaction, before it changes anything', async ({ url, node }) => {
  node.clusterPatch = { format: { agreed: 9, known: 10 } };
  assert.match((await run([url], ['upgrade'])).err, /Format 10 begins compaction.*COMPACTION=0/);
});

Space('trim says what to run if the log has only queues', async ({ url }) => {
  await run([url], ['jobs', 'mails', '--add', '1']);
  const { code, err } = await run([url], ['trim', '100', '--yes']);
  assert.is(code, 1);
  assert.match(err, /^Nothing was changed: .*no plain messages.*\n.* retention --gb 0\.5\n/);
});

Space('a refused trim says how far it has come', async ({ url, node }) => {
  node.fill(['a', 'b', 'c', 'd']);
  const { code, err } = await behindProxy(
    url,
    ({ method }) => method === 'PATCH' && node.change({ first_id: 3 }),
    (proxy) => run([proxy], ['trim', '9', '--yes']),
  );
  assert.is(code, 4, err);
  assert.match(err, 'the log now begins with message 3');
});

Space.run();
