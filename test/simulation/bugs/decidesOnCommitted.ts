/**
 * The leader decides a stream write against the committed table alone (R43). It overlooks the writes that are still uncommitted,
 * so two conditional appends can both win.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/leader/streams/streamWriter.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import type { Lamport } from '../../../protocol/epoch.ts';
import type { EncodedWrite } from '../../../protocol/formats/write.ts';

export * from '../../../actors/replication/leader/streams/streamWriter.ts';

export class StreamWriter extends real.StreamWriter {
  readonly #core: Core;
  #isDeciding = false;

  constructor(core: Core) {
    super(core);
    this.#core = core;
  }
  override decide(submitted: EncodedWrite, at: Lamport): EncodedWrite {
    const entry = this.entryOf([]);
    if ('writes' in entry) entry.writes(at); // This starts the stream clock, which would otherwise be the first to use the table.
    this.#isDeciding = true;
    return super.decide(submitted, at);
  }
  /** Only the table that the decision reads is replaced. The earlier use tells the time, and the later ones apply the result. */
  override get table(): StreamTable {
    if (!this.#isDeciding) return super.table;
    const committed = this.#core.applier.table;
    return new Proxy(committed, {
      get: (_, key) => {
        if (key !== 'firstTime') this.#isDeciding = false;
        const value = Reflect.get(committed, key);
        return typeof value === 'function' ? value.bind(committed) : value;
      },
    });
  }
}
