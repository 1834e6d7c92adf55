/** Watches the nodes' folders for compacted files, so that a run in which compaction did nothing cannot pass (T22). */
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { segmentName } from '../../actors/store/segments/segmentFiles.ts';
import { compactedHeaderBytes, decodeSegmentHeader, versionCrcOf } from '../../protocol/formats/record.ts';
import type { Violation } from '../history/history.ts';
import { pause, type RealCluster, type RealNode } from '../support/realCluster.ts';
import { untilTrue } from '../support/waiting.ts';

const lookEveryMs = 500;

/** A node with a disk of its own has it in a private mount namespace, which only its process sees. */
const folderOf = ({ dataDir, process: child }: RealNode): string =>
  process.platform === 'linux' ? `/proc/${child?.pid}/root${dataDir}` : dataDir;

/** Names the version of a file, if that is a compacted segment. */
async function compactedVersionOf(folder: string, name: string): Promise<string | undefined> {
  const segment = Number(/\d+$/.exec(name)?.[0]);
  if (name !== segmentName(segment)) return undefined;
  const file = await open(join(folder, name));
  const { buffer } = await file
    .read(Buffer.alloc(compactedHeaderBytes), 0, compactedHeaderBytes, 0)
    .finally(() => file.close());
  const header = decodeSegmentHeader(buffer, segment);
  return typeof header === 'object' && header.compacted ? `${segment} ${versionCrcOf(header)}` : undefined;
}

export class Rewrites {
  readonly #versions: ReadonlyMap<RealNode, Set<string>>;
  readonly #watching: Promise<void>;
  #isStopped = false;

  constructor({ nodes }: RealCluster) {
    this.#versions = new Map(nodes.map((node) => [node, new Set()]));
    this.#watching = this.#watch();
  }

  /** How many compacted files each node has been seen with. */
  get counts(): readonly number[] {
    return [...this.#versions.values()].map(({ size }) => size);
  }

  /** A short run may end before the first rewrite, so this waits for it while the clients go on. */
  async judge(withinMs: number): Promise<Violation[]> {
    const idle = (): number[] => [...this.#versions].flatMap(([{ id }, { size }]) => (size === 0 ? id : []));
    await untilTrue('a rewrite at every node', () => idle().length === 0, withinMs).catch(() => {});
    return idle().map((id) => ({ invariant: 'T22', words: `node ${id} has not rewritten any file` }));
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#watching;
  }

  async #watch(): Promise<void> {
    for (; !this.#isStopped; await pause(lookEveryMs)) {
      // A fault may take the node or its disk away at any moment, and a rewrite or a trim may take the file.
      for (const [node, versions] of this.#versions) await this.#look(node, versions).catch(() => {});
    }
  }

  async #look(node: RealNode, versions: Set<string>): Promise<void> {
    if (!node.running) return;
    const folder = folderOf(node);
    for (const name of await readdir(folder)) {
      const version = await compactedVersionOf(folder, name);
      if (version) versions.add(version);
    }
  }
}
