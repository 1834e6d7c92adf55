/** Writes a run's steps, one write at a time, and says what a refusal means for the run. */
import { type EndEntry, failFastRemedy } from '../../database/schema/stepEntries.ts';
import type { LogError } from '../common/errors.ts';
import { PermanentFailure } from '../common/handlerErrors.ts';
import { asJobError } from '../queues/failures.ts';
import type { Output } from '../queues/working/output.ts';
import { storedErrorOf } from '../workers/reasons.ts';
import { refusalOf } from '../workers/refusals.ts';
import { quoted } from './checks.ts';
import type { StepFunction } from './functions.ts';
import type { RefusedWrite, StepStream } from './stepStream.ts';

export const streamFull =
  "the job's steps have reached their limit of 25,000 messages or 32 MiB. Let a long job return restart(value)";

export interface WriterOwner {
  /** A call could not add its children. If the entry has its `error`, that must be stored at once. */
  refusedCall(entry: EndEntry, thrown: unknown): void;
  /** The result of a function, or what it has attached, was refused. */
  threw(step: StepFunction, thrown: unknown): void;
  /** Something that the handler has begun is not stored, so the job's try must fail. */
  abandon(error: unknown): void;
  written(): void;
}

export class StepWriter {
  isWriting = false;
  /** Whether a final failure is on its way into the stream. No function may start until it is there (R169). */
  isStoringFailure = false;
  /** Whether a write has found that the job is cancelled or its lease is lost. */
  isWithdrawn = false;
  readonly #stream: StepStream;
  readonly #output: Output;
  readonly #queue: string;
  readonly #owner: WriterOwner;

  constructor(stream: StepStream, output: Output, queue: string, owner: WriterOwner) {
    this.#output = output;
    this.#stream = stream;
    this.#queue = queue;
    this.#owner = owner;
  }

  /** Voids what a step has emitted, in this run or in an earlier one. */
  resetOutput(name: string): void {
    if (this.#stream.fold.emitters.has(name)) this.#output.noteEmitter(name);
    this.#output.reset(name);
  }

  /** The handler goes on without these steps, so their output no longer counts. */
  storeFailures(entries: readonly EndEntry[]): void {
    for (const entry of entries) {
      this.resetOutput(entry.step);
      this.#stream.unwritten.push({ name: entry.step, entry });
    }
    this.isStoringFailure ||= entries.length > 0;
  }

  async write(): Promise<void> {
    this.isWriting = true;
    try {
      // What a step has emitted is stored before its outcome. The steps that end meanwhile must wait for the next write.
      const count = this.#stream.unwritten.length;
      if (this.#output.needsFlush) await this.#output.flush();
      const refused = await this.#stream.writeNext(count);
      if (refused) this.#noteRefusal(refused);
    } catch (error) {
      this.#noteError(error as LogError);
    }
    this.isWriting = false;
    this.isStoringFailure &&= this.#stream.unwritten.some(({ entry }) => 'error' in entry && entry.step !== null);
    this.#owner.written();
  }

  #noteRefusal({ write: { name, entry, step }, error: refusal, isConflict }: RefusedWrite): void {
    const error = asJobError(this.#queue, refusal);
    if ('call' in entry) {
      const thrown = error.code === 'OFFSET_CONFLICT' ? idTaken(error.stream) : error;
      const end: EndEntry = { step: name, kind: entry.of === undefined ? 'call' : 'callAll' };
      // The leader cancels the children of the earlier writes when it sees the failure (R165).
      const failure = { name: thrown.name, message: `${storedErrorOf(thrown).message}. ${failFastRemedy}` };
      this.#owner.refusedCall(entry.fail_fast && entry.from ? { ...end, error: failure } : end, thrown);
    } else if (step) this.#owner.threw(step, isConflict ? error : asPermanent(error));
    else this.#owner.abandon(new PermanentFailure(`the step ${quoted(name)} cannot be stored`, { cause: refusal }));
  }

  #noteError(error: LogError): void {
    if (refusalOf(error) === 'over') this.isWithdrawn = true;
    else if (this.#stream.isFull(error)) this.#owner.abandon(new PermanentFailure(streamFull));
    else this.#owner.abandon(asJobError(this.#queue, error));
  }
}

export const asPermanent = (error: unknown): unknown =>
  error instanceof PermanentFailure ? error : new PermanentFailure(storedErrorOf(error).message, { cause: error });

const idTaken = (record: string | undefined): Error =>
  Object.assign(new Error(`${record} exists already, so the child was not added. Give it another id, or none`), {
    name: 'JobExists',
  });
