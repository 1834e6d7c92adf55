/** `npm run wan` as users run it: three distant nodes, a partition made and healed through the chaos routes, and shutdown. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { freePort, run, type ScriptProcess } from '../support/clusterScript.ts';
import { call, printNote, untilTrue } from '../support/realCluster.ts';

const Wan = suite('npm run wan');

const script = join(import.meta.dirname, '../../scripts/wan/main.ts');

const started = new Set<ScriptProcess>();
Wan.after(() => {
  for (const { child } of started) child.kill('SIGKILL'); // Left over from a failed test. Its nodes exit with it.
});

/** The latency of a write at node `at` while `leader` leads. Takes the best of three. */
async function writeMs(at: number, leader: number): Promise<number> {
  const leads = async (): Promise<boolean> => (await call(at, '/leader')).json === (leader as unknown);
  let shortest = Number.POSITIVE_INFINITY;
  for (let counted = 0; counted < 3;) {
    // On a busy machine, the node may lose leadership for a while.
    await untilTrue(`${leader} to lead`, leads);
    const beganAt = performance.now();
    const { status } = await call(at, '/?timeout=25000', { body: '{"message":"far"}' });
    const tookMs = performance.now() - beganAt;
    assert.is(status, 200);
    if (!(await leads())) continue;
    shortest = Math.min(shortest, tookMs);
    counted++;
  }
  return shortest;
}

Wan('starts three regions with the chosen leader, survives a partition, and stops', async () => {
  const port = await freePort();
  const folder = mkdtempSync(join(tmpdir(), 'wan-'));
  const args = ['--port', `${port}`, '--data', join(folder, 'data'), '--leader', 'eu', '--chaos'];
  const wan = run(script, args, { LOG_DIR: join(folder, 'logs') });
  started.add(wan);
  const [us, eu, asia] = [port, port + 1, port + 2];
  await wan.says(/us-eu 100 ms, us-asia 154 ms, eu-asia 252 ms/);
  await wan.says(/ready in .*: (\d+) leads/);
  await untilTrue('eu to lead', async () => (await call(us, '/leader')).json === (eu as unknown));

  // The simulated latency is a lower bound: a round trip from the leader to its nearest peer, or from a follower to the leader.
  const floors = [
    [eu, 100],
    [us, 100],
    [asia, 252],
  ] as const;
  for (const [at, floorMs] of floors) {
    const tookMs = await writeMs(at, eu);
    printNote(`a write at ${at} took ${tookMs.toFixed(0)} ms, ${floorMs} at least`);
    assert.ok(tookMs >= floorMs - 2, `${tookMs} ms`);
  }

  // When the leader is cut off, another node takes over. After healing, the preferred leader returns and accepts writes.
  for (const peer of [us, asia]) {
    const cut = await call(us, '/chaos/cut', { body: JSON.stringify({ node: eu, peer, ms: 60_000 }) });
    assert.is(cut.status, 200);
  }
  await untilTrue('another to lead', async () => {
    const leader = (await call(us, '/leader')).json as unknown;
    return leader === us || leader === asia;
  });
  assert.is((await call(us, '/chaos/heal', { method: 'POST', body: '{}' })).status, 200);
  await untilTrue('eu to lead again', async () => (await call(us, '/leader')).json === (eu as unknown));
  await writeMs(eu, eu);

  wan.child.kill('SIGINT');
  assert.is(await wan.ends(), 0);
  assert.match(wan.text(), /stopped in \d+\.\d+ s/);
});

Wan.run();
