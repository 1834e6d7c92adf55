/** The advice that the command makes of the nodes' health reports. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { fitnessIn } from '../../command/cluster/fitness.ts';
import { adviceFor, type Health } from '../../command/shared/nodes.ts';

const Advice = suite('advice of the command');

Advice("names a sick node once, although the nodes' figures differ, and tells of a recovering one", () => {
  const nodes = [1, 2].map((id) => {
    const health: Health = {
      status: 'healthy',
      lamport_time: 1,
      node_id: id,
      leader_id: 1,
      is_leader: id === 1,
      uptime: 1,
      troubles: [{ code: 'DISK_HUNG', nodes: [3], hint: `It has hung for ${id} s.` }],
      recovering: [{ node: 2, cause: 'clock', rest_seconds: 25 }],
    };
    return { url: `http://127.0.0.1:${id}`, health };
  });
  assert.equal(adviceFor(nodes), ['DISK_HUNG: [nodes 1 and 2] It has hung for 1 s.']);
  assert.equal(
    [1, 2, 3].map((id) => fitnessIn(nodes, id)),
    ['', 'recovering from a wrong clock; may lead in 25 s', 'sick: a hanging disk'],
  );
});

Advice.run();
