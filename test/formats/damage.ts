/** Damages a data folder, and rescues it as an operator would. */
import { writeFileSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { run } from '../command/running.ts';
import { urlsOf } from '../support/operator.ts';
import type { RealCluster, RealNode } from '../support/realCluster.ts';
import { segmentsIn } from '../support/storedLog.ts';

/** Rescues and starts a node. Returns what the command has said before it was confirmed. */
export async function rescue(cluster: RealCluster, node: RealNode): Promise<string> {
  const { PEERS = '', CLUSTER_SECRET = '' } = node.env;
  const command = (...flags: string[]) =>
    run(urlsOf([node]), ['rescue', node.dataDir, ...flags], { env: { PEERS, CLUSTER_SECRET } });
  const asked = await command();
  const { code, err } = await command('--last-id', /--last-id (\d+)/.exec(asked.err)?.[1] ?? '');
  assert.is(code, 0, asked.err + err);
  node.start();
  await cluster.ready(node.id);
  return asked.err;
}

/** Overwrites the first write to a stream, and so loses the whole batch of that write. */
export function damage({ dataDir }: RealNode, stream: string): void {
  const file = [...segmentsIn(dataDir)].find(({ bytes }) => bytes.includes(stream));
  assert.ok(file, `no segment has ${stream}`);
  const at = file.bytes.indexOf(stream);
  writeFileSync(file.path, file.bytes.fill(0, at, at + stream.length));
}
