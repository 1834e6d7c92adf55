/** The advice that the command makes of the nodes' health reports. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { adviceFor, type Health } from '../../command/shared/nodes.ts';

const Advice = suite('advice of the command');

Advice("passes on an old learner's hint to change the voters only if there is a leader to do that", () => {
  const troubles = [{ code: 'IDENTITY_LOST', hint: 'To let it vote: distributed-log voters LIST' }] as const;
  const adviceWith = (leaderId: number | null): string => {
    const health: Health = {
      status: 'unhealthy',
      reason: 'no_id',
      role: 'follower',
      lamport_time: 1,
      node_id: 2,
      leader_id: leaderId,
      is_leader: false,
      uptime: 1,
      troubles,
    };
    return adviceFor([{ url: 'http://127.0.0.1:1', health }]).join('\n');
  };
  assert.is(adviceWith(3), 'IDENTITY_LOST: [node 2] To let it vote: distributed-log voters LIST');
  assert.match(adviceWith(null), /\nIDENTITY_LOST: \[node 2\] .*another data folder.* until it reaches a leader\.$/);
  assert.not.match(adviceWith(null), 'voters LIST');
});

Advice.run();
