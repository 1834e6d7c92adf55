/** What the client of an embedded node does while it is idle. The node is real, and the client's clock is the test's own. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeRuntime } from '../../../client/runtime/nodeRuntime.ts';
import { connectIn } from '../../../client/session/full.ts';
import { TestCluster } from '../../../testing/cluster.ts';
import { VirtualClock } from '../../../testing/virtualClock.ts';
import { pause } from '../../support/waiting.ts';

const Idle = suite('an idle client of an embedded node');

Idle('makes no HTTP request', async () => {
  const cluster = await TestCluster.start({ nodes: 1 });
  const clock = new VirtualClock();
  const setTimer = (ms: number, callback: () => void) => {
    const id = clock.setTimeout(callback, ms);
    return () => clock.clearTimeout(id);
  };
  const startedAt = Date.now();
  const runtime = { ...nodeRuntime, now: () => startedAt + clock.now(), monotonicNow: () => clock.now(), setTimer };
  const requests: string[] = [];
  const send: typeof fetch = (url, init) => {
    requests.push(`${url}`);
    return fetch(url, init);
  };
  const log = connectIn(runtime, () => 'worker', undefined, { send, isEmbedded: true })(cluster.node(1).url);
  try {
    const mails = log.queue('mails');
    mails.work(() => 'sent');
    await (await mails.add('ann')).result();
    const requestsBefore = requests.length;
    for (let second = 0; second < 22; second++) {
      await pause(5);
      clock.advance(1_000);
    }
    assert.equal(requests.slice(requestsBefore), []);
  } finally {
    const ticking = setInterval(() => clock.advance(10), 1);
    await log.close().finally(() => clearInterval(ticking));
    await cluster.close();
  }
});

Idle.run();
