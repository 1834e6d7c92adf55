/** Checks for one node of three that is left alone: it serves committed messages and refuses writes. */
import * as assert from 'uvu/assert';
import { startLoad } from './loadClient.ts';
import { printNote, type RealCluster, type RealNode, untilTrue } from './realCluster.ts';

/** Writes some messages that reach all nodes, and returns their number. */
export async function written(cluster: RealCluster): Promise<number> {
  const load = startLoad({ targets: cluster.targets, connections: 8 });
  await load.progress(100);
  assert.equal(await cluster.faults(await load.stop()), []);
  return linesIn(await cluster.node(1).messages());
}
const linesIn = (ndjson: Buffer): number => ndjson.toString().trimEnd().split('\n').length;

/** Checks that the node serves all these messages but refuses a write and a linearizable read. Returns the write's outcome. */
export async function refusesAndReads(alone: RealNode, messages: number): Promise<unknown> {
  const beganAt = performance.now();
  const [write, read, linearizable] = await Promise.all([
    alone.post('nobody hears this', { timeoutMs: 500 }),
    alone.call('/messages', { headers: { Accept: 'application/x-ndjson' } }),
    alone.call('/messages?consistency=linearizable&timeout=500'),
  ]);
  const tookMs = performance.now() - beganAt;
  assert.is(write.status, 503);
  assert.ok(['not_done', 'unknown'].includes(write.json.outcome as string), JSON.stringify(write.json));
  assert.type(write.json.code, 'string');
  assert.type(write.json.error, 'string');
  assert.is(write.headers['retry-after'] !== undefined, write.json.outcome === 'not_done');
  assert.is(read.status, 200);
  assert.is(linesIn(read.body), messages);
  assert.is(linearizable.status, 503);
  assert.type(linearizable.json.code, 'string');
  // The default timeout is ten seconds, so this shows that the shorter one was used.
  assert.ok(tookMs < 9_000, `${tookMs} ms for time-outs of 500 ms`);
  printNote(`refused with ${write.json.code} (${write.json.outcome}) and ${linearizable.json.code}`);
  return write.json.outcome;
}

export const unhealthy = async (node: RealNode): Promise<void> =>
  untilTrue(`${node.id} to be unhealthy`, async () => (await node.health())?.status === 503);
