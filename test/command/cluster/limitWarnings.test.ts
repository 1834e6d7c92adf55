/** `status`, /health and the metrics near the limits on streams and timers. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { streamLimits } from '../../../database/schema/limits.ts';
import { readConfig } from '../../../server/config.ts';
import { hasMetrics } from '../../http/jobCalls.ts';
import { withLocalNode } from '../localNode.ts';
import { run } from '../running.ts';

const Limits = suite('the limits on streams and timers');

Limits('come from the environment, and a healthy node warns at 80 % of each', async () => {
  const config = readConfig(
    { NODE_ID: '8001', PEERS: '8001@127.0.0.1:9001', MAX_STREAMS: '5', MAX_TIMERS: '10' },
    () => '',
  );
  assert.ok('ok' in config);
  await withLocalNode(
    async (node) => {
      const append = (...appends: object[]) => node.call('POST', '/v1/append', { appends });
      await append(...['a', 'b', 'c'].map((stream) => ({ stream, values: [1] })));
      assert.not.match(`${await node.call('GET', '/health')}`, 'LIMIT_NEARLY_REACHED');
      const timers = Object.fromEntries([...'12345678'].map((name) => [name, { after_ms: 1e6, value: 1 }]));
      await append({ stream: 'd', values: [1], timers });
      assert.match(`${await node.call('GET', '/health')}`, /"status":"healthy".*LIMIT_NEARLY_REACHED/);
      const { err } = await run([node.url], ['status']);
      assert.match(
        err,
        /has 4 streams, .* limit of 5\. .*MAX_STREAMS.*\n.* has 8 timers, .* limit of 10\. .*MAX_TIMERS/,
      );
      await hasMetrics(node.cluster.node(1), 'limit{limit="streams"} 5', 'limit_used_ratio{limit="timers"} 0.8');
    },
    { node: { streamLimits: config.ok.streamLimits } },
  );
});

Limits('speak of jobs if those use them up', () =>
  withLocalNode(
    async (node) => {
      for (const value of [1, 2, 3, 4]) await node.call('POST', '/v1/queues/q/jobs', { value, after_ms: 1e6 });
      const { err } = await run([node.url], ['status']);
      assert.match(
        err,
        /holds 4 jobs, .* room for at most 1 more.*--clean.*\n.* holds 4 delayed jobs, .* room for 1 more/,
      );
    },
    { node: { streamLimits: { ...streamLimits, streams: 5, timers: 5 } } },
  ),
);

Limits.run();
