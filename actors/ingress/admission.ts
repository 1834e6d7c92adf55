/**
 * Admission control: decides whether there is capacity for another write. It reports the size of the backlog to the gateway, and
 * applies the gateway's state as backpressure.
 *
 * The backlog is bounded in bytes and in count, whatever the gateway says. Writes beyond that are refused as not done.
 */

import type { RequestError } from '../facade.ts';
import type { Gate } from '../runtime/events.ts';
import { notDone, shortRetryAfterMs } from './writeErrors.ts';

export type Flow = 'low' | 'high' | 'full';

const highBytes = 8 * 1024 * 1024;
const lowBytes = 4 * 1024 * 1024;
const fullBytes = 32 * 1024 * 1024;
const fullWrites = 100_000;
/** While the node is throttled, writes larger than this are refused. */
const bulkBytes = 64 * 1024;
/** The memory that each waiting write takes in addition to its content. */
const overheadBytes = 512;

export class Admission {
  gate: Gate = 'waiting';
  #bytes = 0;
  #flow: Flow = 'low';
  readonly #changed: (flow: Flow) => void;

  constructor(changed: (flow: Flow) => void) {
    this.#changed = changed;
  }

  /** Returns why a write of this size is refused while `waiting` other writes are pending, or null if it is admitted. */
  refusal(bytes: number, waiting: number, isRemoval = false): RequestError | null {
    if (this.gate === 'diskFull' && !isRemoval)
      return notDone(
        'DISK_FULL',
        'the disk of this node is full, or those of too many other nodes: /health shows which',
      );
    // The gate can be open despite a large backlog, because the gateway forgets the flow level when the disk fills up.
    const isFull = this.gate === 'shedding' || this.#flow === 'full' || waiting >= fullWrites;
    const bulkOnly = this.gate === 'throttled' || this.#flow === 'high';
    if (isFull || (bulkOnly && bytes + overheadBytes > bulkBytes))
      return notDone('OVERLOADED', `${waiting} writes are waiting`, shortRetryAfterMs);
    return null;
  }

  came(bytes: number): void {
    this.#note(bytes + overheadBytes);
  }
  went(bytes: number): void {
    this.#note(-bytes - overheadBytes);
  }

  #note(change: number): void {
    this.#bytes += change;
    const flow = this.#flowNow;
    if (flow === this.#flow) return;
    this.#flow = flow;
    this.#changed(flow);
  }
  /** The level has hysteresis: after `high` or `full`, it does not drop until the backlog is down to `lowBytes`. */
  get #flowNow(): Flow {
    if (this.#bytes >= fullBytes) return 'full';
    if (this.#bytes <= lowBytes) return 'low';
    return this.#flow === 'low' && this.#bytes >= highBytes ? 'high' : this.#flow;
  }
}
