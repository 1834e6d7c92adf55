/**
 * Reads at random places of the history, and compares each response with the committed log (I34). The other clients mostly stay near
 * the end of the log, so they seldom reach the bucket, and they never scan the log or read a stream backwards.
 */

import type { RequestError } from '../../../actors/facade.ts';
import type { HistoryRead } from '../../../actors/runtime/archiveEvents.ts';
import { messagesIn } from '../../../database/reading/reading.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Committed } from '../../support/invariants.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { rowsOf } from '../../support/streamRows.ts';
import { originalSumsOf, placeOf } from '../../support/twin/originals.ts';
import type { StreamCalls, Surroundings } from '../streams/calls.ts';

export class HistoryReaders {
  readonly counts = { historyReads: 0, readsUnavailable: 0 };
  readonly #surroundings: Surroundings;
  readonly #random: SeededRandom;
  readonly #streams: StreamCalls | undefined;

  constructor(surroundings: Surroundings, random: SeededRandom, streams: StreamCalls | undefined) {
    this.#surroundings = surroundings;
    this.#random = random;
    this.#streams = streams;
  }

  /** Makes one read at a node that is serving. */
  read(node: NodeId): void {
    if (this.#streams && this.#random.chance(0.5)) this.#readStream(node, this.#streams);
    else this.#readBatches(node);
  }

  #readBatches(node: NodeId): void {
    const { cluster } = this.#surroundings;
    const { committedLog } = cluster.invariants;
    const { facade } = cluster.node(node);
    const random = this.#random;
    const at = random.int(committedLog.length);
    const batch = committedLog[at];
    if (!batch || batch.endIndex > facade.status().commitIndex) return;
    const maxBytes = random.pick([1, 3000, 64 * 1024]);
    const id = batch.firstId + random.int(batch.nextId - batch.firstId);
    const isById = id < batch.nextId && random.chance(0.7);
    const what = isById ? `message ${id}` : `entry ${batch.baseIndex}`;
    const isTrimmed = (): boolean =>
      isById
        ? id < cluster.invariants.historyStart('firstId')
        : batch.baseIndex < cluster.invariants.historyStart('index');
    if (isById && facade.idsAfter(id - 1).first > id)
      return this.#check(isTrimmed(), `node ${node} says that ${what} is gone`);
    const place = isById
      ? ({ type: 'messages.read', afterId: id - 1 } as const)
      : ({ type: 'log.read', after: batch.baseIndex - 1 } as const);
    this.#ask<Batch>(
      node,
      (reply) => ({ ...place, maxBytes, reply }),
      (found) => {
        if (found.length === 0) return this.#check(isTrimmed(), `node ${node} lacks ${what}`);
        const matters = ({ firstId, nextId }: Committed): boolean => !isById || nextId > Math.max(firstId, id);
        const shown = originalSumsOf(committedLog, found.filter(matters));
        // A read returns the whole batch that holds the entry, and a compacted one may begin earlier.
        const { baseIndex, endIndex } = found[0] as Batch;
        const holdsEntry = baseIndex <= batch.baseIndex && batch.baseIndex <= endIndex;
        const due = committedLog.slice(holdsEntry ? placeOf(committedLog, baseIndex) : at).filter(matters);
        const isRight = shown.every((crc, i) => crc === due[i]?.crc);
        this.#check(isRight || isTrimmed(), `node ${node} returns other batches from ${what} on than were committed`);
      },
    );
  }

  /** Reads a stream's own messages after a random offset, or backwards from one. */
  #readStream(node: NodeId, streams: StreamCalls): void {
    const random = this.#random;
    const view = streams.view(node);
    const rows = (view ? rowsOf(view.table) : []).filter(({ count }) => count > 0);
    if (!view || rows.length === 0) return;
    const row = random.pick(rows);
    const { id, tail } = row;
    const offset = id + random.int(tail - id);
    const backFrom = random.chance(0.6) ? { last: offset + 1, count: random.pick([1, 5, 50]) } : undefined;
    const after = Math.max(view.start - 1, row.cut.offset, backFrom ? 0 : offset);
    const last = backFrom?.last ?? tail;
    if (last <= after) return;
    const range = { id, after, tail, maxBytes: backFrom ? 1024 * 1024 : random.pick([1, 2000]) };
    this.#ask<StreamChunk>(
      node,
      (reply) => ({ type: 'stream.read', range: { ...range, ...(backFrom && { backFrom }) }, reply }),
      (chunks) => {
        const now = streams.view(node);
        // After a trim, a deletion or a truncation, the HTTP layer would read again or report it (R144).
        if (now?.start !== view.start || now.table.get(id)?.cut.offset !== row.cut.offset) return;
        const written = streams.ledger.committed.messages.get(id) ?? [];
        const all = written.filter((one) => one.offset > Math.max(id, after) && one.offset <= last);
        const found = messagesIn(row, chunks, after, last).map((one) => ({ offset: one.offset, text: `${one.value}` }));
        const [shown, due] = backFrom
          ? [found.slice(-backFrom.count), all.slice(-backFrom.count)]
          : [found, all.slice(0, Math.max(1, found.length))];
        const where = backFrom ? `the last ${backFrom.count} up to ${last}` : `those after ${after}`;
        const [has, needs] = [shown, due].map((messages) => messages.map((one) => one.offset).join() || 'nothing');
        this.#check(
          JSON.stringify(shown) === JSON.stringify(due),
          `asked for ${where} in stream ${id}, node ${node} returns ${has} instead of ${needs}`,
        );
      },
    );
  }

  /** Calls `then` unless the response is 503, or the node has stopped serving. */
  #ask<T>(
    node: NodeId,
    read: (reply: (found: readonly T[] | RequestError) => void) => HistoryRead,
    then: (found: readonly T[]) => void,
  ): void {
    const { cluster, requests } = this.#surroundings;
    requests.ask<readonly T[] | RequestError>(
      node,
      'a read of the history',
      10_000,
      (reply) => cluster.readHistory(node, read(reply)),
      (found) => {
        if (!found || !cluster.serves(node)) return;
        this.counts['kind' in found ? 'readsUnavailable' : 'historyReads']++;
        if (!('kind' in found)) then(found);
      },
    );
  }

  #check(holds: boolean, words: string): void {
    this.#surroundings.cluster.invariants.check(holds, 'I34', () => words);
  }
}
