/** A cache for files that rarely change. It opens one file at a time, however many clients ask and however slowly they read. */
import { once } from 'node:events';
import type { ReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';

export class FileCache {
  readonly #kept = new Map<string, { readonly version: string; readonly content: Buffer }>();
  #last: Promise<unknown> = Promise.resolve();

  /** Runs `act` after all earlier ones. Any code that opens a file must go through this. */
  inTurn<T>(act: () => Promise<T>): Promise<T> {
    const done = this.#last.then(act);
    this.#last = done.catch(() => {});
    return done;
  }

  /** Rereads the file only if `version` has changed. The file is closed when this resolves. */
  async contentOf(file: ReadStream, version: string): Promise<Buffer> {
    const path = String(file.path);
    let kept = this.#kept.get(path);
    if (kept?.version === version) file.destroy();
    else {
      kept = { version, content: await buffer(file) };
      this.#kept.set(path, kept);
    }
    if (!file.closed) await once(file, 'close');
    return kept.content;
  }
}
