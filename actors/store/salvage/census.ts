/**
 * Finds the streams whose rows name messages that the log no longer has. Pure.
 *
 * Each write names the stream's previous tail and count. So a stream is whole from the point where its last unbroken run of writes
 * begins, if that run reaches its tail. Before a kept stream's writes come the parts of its copy (R51).
 */

import { readableWritesOf } from '../../../database/reading/readableWrites.ts';
import { partsOf } from '../../../database/reading/reading.ts';
import { decodeChunks, type StreamChunk } from '../../../database/schema/chunks.ts';
import type { Point } from '../../../database/schema/groupRows.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import type { StreamId, StreamRow } from '../../../database/schema/rows.ts';
import type { Step } from '../../../database/schema/steps.ts';
import { rangeBelow } from '../../../database/table/streams/streamMap.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import type { Lamport } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';

/** Consecutive messages of a stream: those after a point, up to a count. */
interface Run {
  readonly after: Point;
  readonly count: number;
}

/** A stream that must be truncated. */
export interface Cut {
  readonly id: StreamId;
  /** Its last missing message. */
  readonly point: Point;
}

/** A stream that loses messages. */
export interface Loss {
  readonly name: string;
  /** How many of its own it loses, including those before the missing ones. */
  readonly messages: number;
  /** Whether it is a fork that loses messages of its source. */
  readonly losesInherited: boolean;
}

function extend(run: Run | undefined, chunk: Pick<StreamChunk, 'previous' | 'earlier' | 'messages'>): Run {
  const { previous, earlier, messages } = chunk;
  const after = run?.count === earlier ? run.after : { offset: previous, count: earlier };
  return { after, count: earlier + messages.length };
}

export class Census {
  readonly #table: StreamTable;
  /** The last run of each stream after its copy, and the run in each part of a copy. */
  readonly #runs = new Map<StreamId, Run>();
  readonly #parts = new Map<Lamport, Run | undefined>();

  constructor(table: StreamTable) {
    this.#table = table;
  }

  /** Takes the surviving batches in order, as far as the table has applied the log. */
  add(batch: Batch): void {
    for (const { steps, firstAt } of readableWritesOf(batch)) {
      let at = firstAt;
      for (const step of steps) {
        this.#addStep(step, at);
        at += 1 + step.messages.length;
      }
    }
  }
  #addStep({ head, messages }: Step<Operation>, at: Lamport): void {
    if (head.kind === 'copy') {
      const chunks = decodeChunks(messages[0] as Buffer);
      if (chunks !== 'malformed') this.#parts.set(at, chunks.reduce(extend, undefined));
    }
    if (head.kind !== 'append' || messages.length === 0) return;
    const row = this.#table.get(head.id);
    const isCopied = at + messages.length <= (row?.copy?.parts.at(-1)?.last ?? 0);
    if (row && !isCopied) this.#runs.set(row.id, extend(this.#runs.get(row.id), { ...head, messages }));
  }

  /** Messages before the Lamport time `start` have been trimmed. A stream that is not kept does not miss those. */
  cuts(start: Lamport): Cut[] {
    const cuts: Cut[] = [];
    for (const { row } of this.#table.streams.within(rangeBelow(''))) {
      const point = this.#wholeAfter(row);
      if (point.count > row.cut.count && (row.settings.keep || point.offset >= start)) cuts.push({ id: row.id, point });
    }
    return cuts;
  }

  #wholeAfter({ id, tail, count, copy }: StreamRow): Point {
    const runs = copy?.parts.map(({ at }) => this.#parts.get(at)) ?? [];
    if (this.#runs.has(id)) runs.push(this.#runs.get(id));
    let point: Point = { offset: tail, count };
    for (const run of runs.reverse()) {
      if (run?.count !== point.count) break;
      point = run.after;
    }
    return point;
  }
}

/** What these cuts mean for the streams that clients can read, by name. */
export function lossesOf(table: StreamTable, cuts: readonly Cut[]): Loss[] {
  const points = new Map(cuts.map(({ id, point }) => [id, point]));
  const losses: Loss[] = [];
  for (const { row } of table.streams.within(rangeBelow(''))) {
    const messages = (points.get(row.id) ?? row.cut).count - row.cut.count;
    const losesInherited = partsOf(table, row).some(
      ({ row: { id, cut }, upTo }) => id !== row.id && points.has(id) && cut.offset < upTo,
    );
    if (!row.isDeleted && (messages > 0 || losesInherited)) losses.push({ name: row.name, messages, losesInherited });
  }
  return losses;
}
