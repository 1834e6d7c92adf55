/** Reports reads of streams that have a time to live to the leader, at most once within each stream's slack (R47). */

import { errorKind, type StreamsFacade } from '../../actors/facade.ts';
import { defaultTimeoutMs } from '../../api/parsing/query.ts';
import { slackMsOf } from '../../database/decide/streams/expiry.ts';
import type { StreamId, StreamRow } from '../../database/schema/rows.ts';

const maxRemembered = 100_000;

export class Touches {
  readonly #streams: StreamsFacade;
  readonly #sentAt = new Map<StreamId, number>();

  constructor(streams: StreamsFacade) {
    this.#streams = streams;
  }

  /** Reports a live reader until the returned function is called, because its stream must not expire while it waits. */
  hold(row: StreamRow): () => void {
    const { ttlSeconds } = row.settings;
    const timer = ttlSeconds ? setInterval(() => this.read(row), slackMsOf(ttlSeconds) / 2) : undefined;
    return () => clearInterval(timer);
  }

  /** The read does not wait for the report. If that fails, the next read tries again. */
  read({ id, settings: { ttlSeconds } }: StreamRow): void {
    const now = performance.now();
    if (ttlSeconds === null || now - (this.#sentAt.get(id) ?? Number.NEGATIVE_INFINITY) < slackMsOf(ttlSeconds)) return;
    if (this.#sentAt.size >= maxRemembered) this.#sentAt.clear();
    this.#sentAt.set(id, now);
    const touch = { head: { kind: 'touch', id }, messages: [] } as const;
    void this.#streams.write([touch], { timeoutMs: defaultTimeoutMs }).then(({ kind }) => {
      if (kind === errorKind) this.#sentAt.delete(id);
    });
  }
}
