/** Which node a client asks, and how. The clock is the test's own, so no answer is ever late by chance. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connectIn } from '../../../client/full.ts';
import { standardRuntime } from '../../../client/runtime/runtime.ts';

const Choice = suite("a client's choice");
const turn = (): Promise<void> => new Promise(setImmediate);

/** `a` follows, and answers its health check at once. `b` leads, and answers when `leaderAnswers` is called. */
function cluster() {
  const world = { now: 0, asked: [] as string[], leaderAnswers: () => {} };
  const answer = (body: object) => Response.json(body, { headers: { 'Lamport-Time': '1' } });
  const fetch = async (input: unknown): Promise<Response> => {
    const { hostname, pathname, searchParams } = new URL(`${input}`);
    if (pathname === '/health') {
      if (hostname === 'b') await new Promise<void>((resolve) => (world.leaderAnswers = resolve));
      return answer({ is_leader: hostname === 'b' });
    }
    if (pathname.endsWith('/outcomes')) world.asked.push(`${hostname} ${searchParams.get('consistency')}`);
    return answer({
      queue: 'q',
      offsets: ['0000000000000001_0000000000000000'],
      outcomes: [{ id: 'job', state: 'done' }],
    });
  };
  const connect = connectIn({ ...standardRuntime, monotonicNow: () => world.now }, () => 'worker');
  return Object.assign(world, { log: connect(['http://a', 'http://b'], { fetch }) });
}

for (const [laterMs, chosen] of [
  [15, 'b'],
  [50, 'a'],
] as const)
  Choice(`is ${chosen} if the leader b is ${laterMs} ms farther away than a`, async () => {
    const world = cluster();
    const job = world.log.queue('q').job('job');
    await job.result();
    world.now += laterMs;
    world.leaderAnswers();
    for (let i = 0; i < 20; i++) await turn();
    await job.result();
    await world.log.close();
    assert.equal(world.asked, ['a linearizable', `${chosen} linearizable`]);
  });

Choice('is a session read only for a result that directly follows its add', async () => {
  const world = cluster();
  const job = await world.log.queue('q').add(1, { id: 'job' });
  await job.result();
  world.now += 100;
  await job.result();
  world.leaderAnswers();
  await world.log.close();
  assert.equal(world.asked, ['a session', 'a linearizable']);
});

Choice.run();
