/**
 * What one run of a handler emits (R173). The values wait in a queue, and one write at a time takes them to the nodes, so they keep their
 * order. The queue needs no backpressure, because the limit of a job's output bounds it.
 */
import { outputLimits } from '../../../database/schema/outputEntries.ts';
import { errorCode } from '../../../protocol/unknown.ts';
import { byteLength } from '../../messages/write.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { Stop, sleep } from '../../runtime/waiting.ts';
import { storable } from '../../values/storable.ts';
import type { LeaseControl } from '../../workers/plan.ts';
import { asJobError } from '../failures.ts';

/** A job writes at most 100 times a second, unless an outcome waits for its values. */
const writeEveryMs = 10;

export class Output {
  readonly #queue: string;
  readonly #lease: LeaseControl;
  readonly #runtime: Runtime;
  /** The entries that no write has taken yet, as JSON. */
  #unsent: string[] = [];
  /** The steps that have emitted in this run or in an earlier one. */
  #emitters: Set<string> | undefined;
  /** The entries that have been accepted, and those among them that are stored or dropped. */
  #accepted = 0;
  #settled = 0;
  #values = 0;
  #valueBytes = 0;
  #isWriting = false;
  #nextWriteAt = 0;
  #pause: Stop | undefined;
  /** Each waits until `count` entries have settled. */
  #flushes: { readonly count: number; resolve(): void }[] = [];
  /** It is set once the nodes take only resets. */
  #isFull = false;
  /** It is set once the nodes take nothing more, because they have refused a write or the lease has ended. */
  #isClosed = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(queue: string, lease: LeaseControl, runtime: Runtime) {
    this.#queue = queue;
    this.#lease = lease;
    this.#runtime = runtime;
  }

  /** Whether `flush` has anything to wait for or to report. */
  get needsFlush(): boolean {
    return this.#settled < this.#accepted || this.#failure !== undefined;
  }

  /** Throws if the value cannot be stored, or if an earlier one could not. */
  emit(value: unknown, step?: string): void {
    if (this.#failure) throw this.#failure.error;
    const json: string | undefined = JSON.stringify(storable(value, 'the emitted value'));
    if (json === undefined) throw new TypeError('emit takes a value, and JSON cannot store undefined');
    const bytes = byteLength(json);
    if (bytes > outputLimits.valueBytes)
      throw new TypeError(
        `an emitted value has at most 256 KiB as JSON, but this has ${bytes} bytes. Emit it in parts`,
      );
    // The values so far have made the nodes truncate the output, or will.
    if (this.#isFull || this.#values >= outputLimits.entries || this.#valueBytes >= outputLimits.bytes) return;
    this.#values++;
    this.#valueBytes += bytes;
    if (step === undefined) return this.#add(`{"value":${json}}`);
    const first = this.#emitters?.has(step) ? '' : ',"first":true';
    this.noteEmitter(step);
    this.#add(`{"value":${json},"step":${JSON.stringify(step)}${first}}`);
  }

  noteEmitter(step: string): void {
    this.#emitters ??= new Set();
    this.#emitters.add(step);
  }

  /** Voids what a step has emitted, if it is known to have done so. */
  reset(step: string): void {
    if (this.#emitters?.has(step)) this.#add(JSON.stringify({ reset: true, step }));
  }

  /** Resolves once all that has been emitted so far is stored, or the lease has ended. Rejects if the nodes have refused some. */
  async flush(): Promise<void> {
    if (this.#settled < this.#accepted) {
      this.#pause?.abort();
      await new Promise<void>((resolve) => this.#flushes.push({ count: this.#accepted, resolve }));
    }
    if (this.#failure) throw this.#failure.error;
  }

  #add(entry: string): void {
    if (this.#isClosed || this.#lease.interruption.aborted) return;
    this.#unsent.push(entry);
    this.#accepted++;
    if (!this.#isWriting) void this.#writeAll();
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    // The values of one tick share a write.
    await new Promise<void>((resolve) => this.#runtime.soon(resolve));
    while (this.#unsent.length > 0) {
      const waitMs = this.#nextWriteAt - this.#runtime.monotonicNow();
      if (waitMs > 0 && this.#flushes.length === 0) {
        this.#pause = new Stop();
        await sleep(this.#runtime, Math.ceil(waitMs), this.#pause);
      }
      this.#nextWriteAt = this.#runtime.monotonicNow() + writeEveryMs;
      await this.#write(this.#unsent.splice(0, countForWrite(this.#unsent)));
      if (this.#isClosed) this.#unsent = [];
      this.#settled = this.#accepted - this.#unsent.length;
      while (this.#flushes[0] && this.#flushes[0].count <= this.#settled) this.#flushes.shift()?.resolve();
    }
    this.#isWriting = false;
  }

  async #write(entries: readonly string[]): Promise<void> {
    try {
      const response = this.#lease.interruption.aborted ? undefined : await this.#lease.storeOutput(entries);
      this.#isClosed = !response;
      this.#isFull ||= response?.truncated === true;
    } catch (error) {
      this.#isClosed = true;
      // Without the lease, the nodes refuse the outcome too.
      if (errorCode(error) !== 'LEASE_LOST') this.#failure = { error: asJobError(this.#queue, error) };
    }
  }
}

/** The first entry always fits. */
function countForWrite(entries: readonly string[]): number {
  let bytes = 0;
  const count = entries.findIndex((entry, i) => {
    bytes += byteLength(entry);
    return i > 0 && (i === outputLimits.writeEntries || bytes > outputLimits.valueBytes);
  });
  return count < 0 ? entries.length : count;
}
