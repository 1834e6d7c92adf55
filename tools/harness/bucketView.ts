/** Looks into a real archive from outside the cluster, so that tests need not take a node's word for what is in the bucket. */
import { Bucket } from '../../actors/archive/bucket.ts';
import { ArchiveError, type Task, Tasks } from '../../actors/archive/tasks.ts';
import { nameOfChunk, nameOfDelta } from '../../protocol/archive/names.ts';
import { openStore, parseArchiveUrl } from '../../storage/archive/open.ts';

export class BucketView {
  readonly #store: ReturnType<typeof openStore>;
  readonly #bucket: Bucket;
  readonly #tasks = new Tasks(queueMicrotask);

  constructor(url: string, env: NodeJS.ProcessEnv) {
    const location = parseArchiveUrl(url);
    if ('fault' in location) throw new Error(location.fault);
    this.#store = openStore(location, env);
    this.#bucket = new Bucket(this.#store);
  }

  async chunks(timeline: string): Promise<string[]> {
    return (await this.#run(this.#bucket.chunks(timeline))).map(nameOfChunk);
  }

  /** The id of the newest message in the timeline's chunks and deltas, or 0 if there is none. */
  async lastId(timeline: string): Promise<number> {
    // A delta is deleted only after its chunk exists, so the deltas must be listed first.
    const deltas = await this.#run(this.#bucket.deltas(timeline));
    const newest = [deltas.map(nameOfDelta).at(-1), (await this.chunks(timeline)).at(-1)];
    try {
      const heads = await Promise.all(newest.flatMap((name) => (name ? [this.#run(this.#bucket.head(name))] : [])));
      return Math.max(0, ...heads.map(({ end }) => end.nextId - 1));
    } catch (error) {
      if (error instanceof ArchiveError && error.kind === 'missing') return this.lastId(timeline);
      throw error;
    }
  }

  /** Reads a whole object, which must be smaller than 64 MiB. */
  read(name: string): Promise<Buffer> {
    return this.#run(this.#bucket.range(name, 0, 64 * 1024 * 1024));
  }

  async replace(name: string, bytes: Buffer): Promise<void> {
    await this.#run(this.#bucket.remove(name));
    if (!(await this.#run(this.#bucket.create(name, [bytes])))) throw new Error(`${name} has been created again`);
  }

  close(): void {
    this.#store.close();
  }

  #run<T>(task: Task<T>): Promise<T> {
    return new Promise((resolve, reject) =>
      this.#tasks.run(task, (outcome) => (outcome instanceof ArchiveError ? reject(outcome) : resolve(outcome))),
    );
  }
}
