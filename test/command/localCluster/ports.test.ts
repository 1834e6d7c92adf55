/** What `npm start` reports about ports that are in use. */
import { createServer } from 'node:http';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { defaultOptions, planOf } from '../../../command/localCluster/plan.ts';
import { takenPorts } from '../../../command/localCluster/ports.ts';
import { portAdvice } from '../../../server/portAdvice.ts';
import { freePort } from '../../support/clusterScript.ts';
import { slow } from '../../support/seeds.ts';

const Ports = suite('cluster ports');

slow(Ports)('held by a node are reported as such, even if it is slow to respond', async () => {
  const firstPort = await freePort();
  const options = { ...defaultOptions, nodes: 1, firstPort };
  const node = createServer((_, response) => {
    setTimeout(() => response.end(JSON.stringify({ node_id: firstPort })), 1_000);
  });
  await new Promise<void>((resolve) => node.listen(firstPort, '127.0.0.1', resolve));
  const [line = '', advice = ''] = await takenPorts(planOf(options, ''), options, []);
  node.close();
  assert.is(
    line,
    `port ${firstPort} (clients of node ${firstPort}) is taken: node ${firstPort} is already running there`,
  );
  assert.match(advice, 'Stop that cluster');
});

Ports('reserved by Windows are distinguished from privileged ports', () => {
  const denied = Object.assign(new Error('listen EACCES'), { code: 'EACCES' });
  assert.match(portAdvice(denied, '127.0.0.1', 8001) ?? '', /reserved by the system.*excludedportrange.*another PORT/);
  assert.match(portAdvice(denied, '127.0.0.1', 80) ?? '', 'set a PORT of 1024 or more');
});

Ports.run();
