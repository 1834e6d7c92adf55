/** A one-node cluster in this process, with an archive in a folder that a test can make fail or hang. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ObjectStore, StoreCallback } from '../../../actors/ports.ts';
import { archiveSizes } from '../../../protocol/archive/sizes.ts';
import { openStore, parseArchiveUrl } from '../../../storage/archive/open.ts';
import { untilTrue } from '../../support/waiting.ts';
import { advanceUntil, LocalNode } from '../localNode.ts';

export class ArchivedNode {
  readonly folder = mkdtempSync(join(tmpdir(), 'dlog-archived-'));
  node!: LocalNode;
  #state: 'up' | 'down' | 'hanging' = 'up';
  readonly #hanging: (() => void)[] = [];
  #creating = 0;

  static async start(): Promise<ArchivedNode> {
    const world = new ArchivedNode();
    const bucket = join(world.folder, 'bucket');
    mkdirSync(bucket);
    const location = parseArchiveUrl(pathToFileURL(bucket).href);
    if ('fault' in location) throw new Error(location.fault);
    world.node = await LocalNode.start();
    // The node caches nothing from the archive, so every read reaches the store.
    const node = { archiveSizes: { ...archiveSizes, cacheBytes: 0 } };
    await world.node.restart(new Map(), { node, ports: { archive: world.#breakable(openStore(location, {})) } });
    await advanceUntil(world.node.cluster, 'the archive to open', async () => 'archive' in (await world.cluster()));
    return world;
  }

  get url(): string {
    return this.node.url;
  }
  async cluster(): Promise<{ readonly first_id: number; readonly archive?: { readonly seconds: number } }> {
    return JSON.parse(await (await fetch(`${this.url}/cluster`)).text());
  }

  /** Calls that were hanging go on in the new state. */
  setBucket(state: 'up' | 'down' | 'hanging'): void {
    this.#state = state;
    for (const resume of this.#hanging.splice(0)) resume();
  }
  async stop(): Promise<void> {
    this.setBucket('up');
    await this.node.stop();
    // The node does not wait for its last upload, which would write into the folder while we remove it.
    await untilTrue('the last upload', () => this.#creating === 0);
    rmSync(this.folder, { recursive: true, force: true });
  }

  #breakable(store: ObjectStore): ObjectStore {
    const call = <T>(done: StoreCallback<T>, go: () => void): void => {
      if (this.#state === 'up') go();
      else if (this.#state === 'hanging') this.#hanging.push(() => call(done, go));
      else setImmediate(done, { ok: false, error: { kind: 'failed', message: 'the bucket is down' } });
    };
    return {
      create: (name, parts, done) =>
        call(done, () => {
          this.#creating++;
          store.create(name, parts, (outcome) => {
            done(outcome);
            this.#creating--;
          });
        }),
      get: (name, offset, length, done) => call(done, () => store.get(name, offset, length, done)),
      list: (prefix, after, done) => call(done, () => store.list(prefix, after, done)),
      remove: (name, done) => call(done, () => store.remove(name, done)),
    };
  }
}
