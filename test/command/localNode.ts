/** Node 1 of a cluster in this process, by default the only one, with shortcuts for what tests of commands write and check. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { openFolder } from '../../command/rescue/folder.ts';
import type { Change } from '../../protocol/membership/changes.ts';
import type { TestCluster, TestClusterOptions, TestNode, TestNodeOptions } from '../../testing/cluster.ts';
import { aTestCluster } from '../support/testCluster.ts';

/** Small segments are quick to copy, and a trim soon deletes one. */
const segmentBytes = 1024 * 1024;

/** For tests whose writes do not fit into those. */
export const largeSegments = { node: { segmentBytes: 16 * segmentBytes } };

export type Files = TestNode['files'];

export class LocalNode {
  readonly cluster: TestCluster;

  private constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }
  static async start(options: TestClusterOptions = {}): Promise<LocalNode> {
    return new LocalNode(await aTestCluster({ nodes: 1, node: { segmentBytes }, ...options }));
  }

  get url(): string {
    return this.cluster.node(1).url;
  }

  /** Makes a call that must succeed, and returns the response's body. An object or array is sent as JSON. */
  async call(method: string, path: string, content?: unknown, headers = {}): Promise<Buffer> {
    const body = typeof content === 'string' || content instanceof Buffer ? content : JSON.stringify(content);
    const answer = await fetch(this.url + path, {
      method,
      ...(content === undefined ? { headers } : { body, headers: { 'Content-Type': 'application/json', ...headers } }),
    });
    const bytes = Buffer.from(await answer.arrayBuffer());
    assert.ok(answer.ok, `${method} ${path}: ${bytes.subarray(0, 300)}`);
    return bytes;
  }
  async json<T>(...call: Parameters<LocalNode['call']>): Promise<T> {
    return JSON.parse(`${await this.call(...call)}`);
  }

  /** Returns the id of the first message. */
  async append(texts: readonly string[]): Promise<number> {
    return (await this.json<{ first_id: number }>('POST', '/messages', texts)).first_id;
  }
  /** The ids and texts of all messages. */
  async messages(): Promise<[number, string][]> {
    const list = await this.json<{ id: number; content: string }[]>('GET', '/messages');
    return list.map(({ id, content }) => [id, content]);
  }
  async texts(): Promise<string[]> {
    return (await this.messages()).map(([, text]) => text);
  }
  /** All messages, as the node lists them in NDJSON. */
  list(query = ''): Promise<Buffer> {
    return this.call('GET', `/messages${query}`, undefined, { Accept: 'application/x-ndjson' });
  }
  firstId(): number {
    return this.cluster.node(1).parts.facade.idsAfter(0).first;
  }
  async change(change: Change): Promise<void> {
    await this.call('PATCH', '/cluster', change);
  }

  /** Lets time pass until retention has removed every message. */
  async expireAll(): Promise<void> {
    const [lastId = 0] = (await this.messages()).at(-1) ?? [];
    await this.change({ keep: { bytes: 0, seconds: 10 } });
    await advanceUntil(this.cluster, 'retention to remove all messages', () => this.firstId() > lastId);
    await this.change({ keep: { bytes: 0, seconds: 0 } });
  }

  /** A copy of the node's disk. */
  files(): Files {
    return new Map([...this.cluster.node(1).files].map(([name, content]) => [name, Buffer.from(content)]));
  }
  /** Kills the node, and starts it on another port, with these files on its disk. */
  async restart(files = this.files(), options: TestNodeOptions = {}): Promise<void> {
    const node = this.cluster.node(1);
    await node.kill();
    await Object.assign(node, { files, port: 0 }).start(options);
    await this.cluster.settle();
  }
  stop(): Promise<void> {
    return this.cluster.close();
  }
}

export async function withLocalNode<T>(use: (node: LocalNode) => Promise<T>, options?: TestClusterOptions): Promise<T> {
  const node = await LocalNode.start(options);
  return use(node).finally(() => node.stop());
}

export async function advanceUntil(
  cluster: TestCluster,
  what: string,
  isDone: () => boolean | Promise<boolean>,
): Promise<void> {
  for (let seconds = 0; !(await isDone()); seconds++) {
    assert.ok(seconds < 600, `ten minutes have passed without this: ${what}`);
    await cluster.advance(1_000);
  }
}

export function filesIn(folder: string): Files {
  const names = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isFile());
  return new Map(names.map(({ name }) => [name, readFileSync(join(folder, name))]));
}

/** Does to these files what `distributed-log rescue` does, in a new folder. */
export async function rescued(files: Files, folder: string): Promise<Files> {
  mkdirSync(folder);
  for (const [name, content] of files) writeFileSync(join(folder, name), content);
  const stopped = await openFolder(folder, segmentBytes);
  await stopped.rescue(stopped.nextId).finally(() => stopped.close());
  return filesIn(folder);
}
