/**
 * Makes an unbroken log of the batches that have survived. Pure.
 *
 * - Empty compacted batches fill the holes. No table applies those, so a node that copies the log starts from the checkpoint that
 *   the rescue writes (R134).
 * - The stream writes after the last complete table are left out, because no row names them.
 * - Once a plain message is missing, all later ones are left out too. A gap in the ids must be wide, and only the last one can be.
 */
import type { Epoch, Index } from '../../../protocol/epoch.ts';
import {
  type Batch,
  type BatchHeader,
  encodeBatch,
  encodeCompactedBatch,
  expectedFirstId,
  withFirstId,
} from '../../../protocol/formats/batch.ts';
import { type LogBoundary, markAfter } from '../../../protocol/logicalLog.ts';
import { Configuration } from '../../../protocol/membership/configuration.ts';
import type { Gap } from '../../../protocol/membership/rescue.ts';
import type { LogItem } from '../segments/group.ts';

const maxFillerEntries = 2 ** 30;
const noFloor = { index: 0, lamport: 0 };

/** The keys of the missing entries are lost. Its floor makes a late retry of a short-lived key fail, instead of writing twice (R153). */
function fillerOf(header: Omit<BatchHeader, 'type'>, asOf: Index): Batch {
  const end = { index: header.baseIndex + header.count - 1, lamport: header.baseLamport + header.count - 1 };
  const keyFloors = { all: noFloor, shortLived: end };
  return encodeCompactedBatch(header, { endLamport: end.lamport, asOf, firstTime: 0, lastTime: 0, keyFloors });
}

export interface MendingPlan {
  readonly firstIndex: Index;
  /** The id that the log should begin with, if that is known. */
  readonly firstId: number | undefined;
  /** The last entry that the table has applied. */
  readonly tableEnd: Index;
  /** The `asOf` of the empty batches. */
  readonly asOf: Index;
}

export class Mending {
  readonly #plan: MendingPlan;
  /** The end of the mended log. It is null before the first batch has been seen. */
  #end: LogBoundary | null = null;
  #gap: Gap = { firstId: 0, nextId: 0, wallTime: 0 };
  /** The mended log's first batch. */
  first: LogItem | null = null;
  #hasLostMessages = false;

  constructor(plan: MendingPlan) {
    this.#plan = plan;
  }

  get nextId(): number {
    return this.#end?.nextId ?? this.#plan.firstId ?? 1;
  }
  /** The newest gap in the ids of the mended log. */
  get gap(): Gap {
    return this.#gap;
  }

  /** Takes the next surviving batch, and returns what to write. */
  add(batch: Batch, previousEpoch: Epoch): LogItem[] {
    const { firstIndex, firstId = batch.firstId, tableEnd } = this.#plan;
    this.#end ??= {
      position: { epoch: firstIndex === 1 ? 0 : previousEpoch, index: firstIndex - 1 },
      lamport: 0,
      nextId: batch.baseIndex === firstIndex ? batch.firstId : firstId,
    };
    this.#hasLostMessages ||= batch.firstId !== expectedFirstId(this.nextId, batch);
    const holdsStreams = batch.type === 'streams' || batch.type === 'compacted';
    if (holdsStreams ? batch.baseIndex > tableEnd : batch.type === 'data' && this.#hasLostMessages) return [];
    const kept = this.#hasLostMessages ? this.#renumbered(batch) : batch;
    this.#gap = kept.configuration?.gap ?? this.#gap;
    return this.append(kept, previousEpoch);
  }

  /** Returns the batch, after whatever fills the hole before it. */
  append(batch: Batch, previousEpoch: Epoch): LogItem[] {
    const items: LogItem[] = [];
    const missing = batch.baseIndex - (this.#end as LogBoundary).position.index - 1;
    for (let left = missing; left > 0; left -= maxFillerEntries) {
      // Every entry takes a Lamport time, so those just before the batch are free.
      const baseLamport = batch.baseLamport - left;
      const count = Math.min(left, maxFillerEntries);
      const header = {
        epoch: previousEpoch,
        baseIndex: batch.baseIndex - left,
        baseLamport,
        count,
        firstId: this.nextId,
      };
      items.push(this.#itemOf(fillerOf(header, this.#plan.asOf)));
    }
    return [...items, this.#itemOf(batch)];
  }

  #itemOf(batch: Batch): LogItem {
    const previous = (this.#end as LogBoundary).position;
    const item: LogItem = this.first || previous.index === 0 ? { previous, batch } : { previous, batch, begins: true };
    this.first ??= item;
    this.#end = markAfter(batch);
    return item;
  }

  /** The batch for a log in which the ids have stopped. */
  #renumbered(batch: Batch): Batch {
    const { configuration, epoch, baseIndex, baseLamport } = batch;
    if (!configuration) return withFirstId(batch, this.nextId);
    const header = { epoch, type: 'config', baseIndex, baseLamport, count: 1, firstId: this.nextId } as const;
    return encodeBatch(header, [], new Configuration({ ...configuration, gap: this.#gap }));
  }
}
