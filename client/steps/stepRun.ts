/**
 * One run of a handler with steps. It ends when the handler does, or when all that is left is to wait.
 * nextMove.ts decides what it does next, outcomes.ts keeps the outcomes in order, and functions.ts runs the steps' functions.
 *
 * - The handler gets one outcome in each turn of the event loop, in the order of the stream. So each run decides a race alike (R168).
 * - It sees only what is stored, except for a final failure. That is stored before anything that the handler begins afterwards (R169).
 * - A run that ends before its handler leaves the promises pending, so that no `catch` can take that end for a failure (R170).
 */
import { streamOf } from '../../database/schema/jobNames.ts';
import {
  type EndEntry,
  missedWaitOf,
  type Step,
  type StepKind,
  stepLimits,
} from '../../database/schema/stepEntries.ts';
import { errorCode } from '../../protocol/unknown.ts';
import { PermanentFailure } from '../common/handlerErrors.ts';
import type { RunningJob } from '../queues/types.ts';
import type { RunParts } from '../queues/working/run.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { onAbort } from '../runtime/waiting.ts';
import type { LeaseControl, Return } from '../workers/plan.ts';
import { readable, reasonOf, storedErrorOf } from '../workers/reasons.ts';
import { checkName, quoted } from './checks.ts';
import { InvalidChild } from './children.ts';
import { FailedTries } from './failedTries.ts';
import { type FunctionsOwner, type Performed, type StepFunction, StepFunctions } from './functions.ts';
import { isInStepFunction, LostRaces, type OpenWait, RenamedWaits, Stalls } from './mistakes.ts';
import { type Move, nextMove, type RunFacts } from './nextMove.ts';
import { type Outcome, Outcomes } from './outcomes.ts';
import { StepProgress } from './progress.ts';
import { StepFailed } from './stepFailed.ts';
import { StepStream, type StepWrite } from './stepStream.ts';
import { asPermanent, StepWriter, streamFull, type WriterOwner } from './stepWriter.ts';
import { UnreadEvents } from './unreadEvents.ts';

/** How long a job rests if the nodes are still reading its queue, as after a restore. */
const notReadyMs = 500;

/** Unless the handler has thrown it, an error is one of the run itself, such as a mistake that it has found. */
type Ending = { readonly result: unknown } | { readonly error: unknown; readonly isOfHandler?: true };

export class StepRun implements FunctionsOwner, WriterOwner {
  /** The name of the job's record. */
  readonly record: string;
  readonly addedAtMs: number;
  readonly #job: RunningJob<unknown>;
  readonly #parts: RunParts;
  readonly #lease: LeaseControl;
  readonly #runtime: Runtime;
  readonly #stream: StepStream;
  readonly #functions: StepFunctions;
  readonly #tries: FailedTries;
  readonly #writer: StepWriter;
  readonly #stalls: Stalls;
  readonly #lostRaces = new LostRaces();
  readonly #unread = new UnreadEvents(this.#lostRaces);
  /** These three exist once the stored steps have been read. */
  #outcomes!: Outcomes;
  #renamedWaits!: RenamedWaits;
  #progress!: StepProgress;

  /** The names that the handler has used. */
  readonly #called = new Set<string>();
  /** The final failures that the handler would miss if it returned now, because it does not await their steps. */
  readonly #unseenFailures = new Map<string, unknown>();
  /** New waits that may be renamed ones. If those were stored, they would go on taking events after their names are restored. */
  readonly #doubtful: (OpenWait & { readonly write: StepWrite })[] = [];
  #isScheduled = false;
  #hasHandlerEnded = false;
  #following: AbortController | undefined;
  /** How the run is to end. Once this is set, nothing begins. */
  #ending: Ending | undefined;
  #state: 'running' | 'parked' | 'ended' = 'running';
  #resolveEnd = (): void => {};

  constructor(job: RunningJob<unknown>, parts: RunParts) {
    const { context, lease, facts } = parts;
    this.record = context.layout.streamOf(facts.recordId);
    this.addedAtMs = job.addedAt.getTime();
    this.#job = job;
    this.#parts = parts;
    this.#lease = lease;
    this.#runtime = context.source().runtime;
    this.#functions = new StepFunctions(job, parts, this.#runtime, this);
    this.#stalls = new Stalls(this.#runtime);
    this.#stream = new StepStream(
      streamOf(context.layout.name, facts.recordId, 'steps'),
      context,
      lease,
      () => job.signal,
    );
    this.#tries = new FailedTries(this.#functions, this.#stream, lease, this.#runtime);
    this.#writer = new StepWriter(this.#stream, parts.needOutput(), context.layout.name, this);
  }

  get streamName(): string {
    return this.#stream.name;
  }

  /** The failed tries of the steps that have no outcome yet, or the job's own failures if those are more. */
  get failures(): number {
    const ofSteps = [...this.#stream.fold.failing.values()].reduce((sum, { tries }) => sum + tries, 0);
    return Math.max(ofSteps, this.#job.failures);
  }

  /** Settles as the job's try is to end. If the run has released the lease, the worker ignores its result. */
  async run(handle: () => unknown): Promise<unknown> {
    const lease = this.#lease;
    if (!lease.job) return lease.release(notReadyMs);
    if (lease.job.has_steps) {
      lease.clearDeadline();
      await this.#stream.catchUp();
      if (!this.#stream.precedesLease && !(await lease.confirm())) return undefined;
      lease.restartDeadline();
    }
    this.#outcomes = new Outcomes(this.#stream.fold);
    this.#renamedWaits = new RenamedWaits(this.#stream.fold);
    this.#progress = new StepProgress(this.#stream.fold.count > 0, this.#job.progress, () => this.#schedule());
    lease.onCheck = (now) => this.#check(now);
    await new Promise<void>((resolve) => {
      this.#resolveEnd = resolve;
      onAbort(lease.interruption, () => this.#schedule());
      (async () => await handle())().then(
        (result) => this.#noteHandlerEnd({ result }),
        (error) => this.#noteHandlerEnd({ error: readable(error), isOfHandler: true }),
      );
    });
    const ending = this.#ending;
    if (!ending) return undefined;
    if ('error' in ending) throw ending.isOfHandler ? this.#fatalIfFinal(ending.error) : ending.error;
    this.#stream.forget();
    return this.#unread.finish(ending.result, this.#stream.fold, lease);
  }

  #noteHandlerEnd(ending: Ending): void {
    this.#warnIfParked('has ended');
    this.#hasHandlerEnded = true;
    if (!this.#ending && 'result' in ending) {
      this.#storeFailures();
      this.#functions.dropLosers();
      const entry = this.#unread.noteReturn(this.#stream.fold, this.#called);
      if (entry) this.store({ name: '', entry });
      if (this.#tries.hold?.step.isAwaited()) this.#tries.hold = undefined;
    }
    this.#ending ??= ending;
    this.#dieOfUnseenFailure();
    this.#advance();
  }

  /** A handler that has returned without awaiting a step can no longer learn that it has failed. */
  #dieOfUnseenFailure(): void {
    const [thrown] = this.#unseenFailures.values();
    if (thrown && this.#ending && 'result' in this.#ending) this.#ending = { error: asPermanent(thrown) };
  }

  /** After a final failure, another try would run that step again. So the job dies, and only a replay does that. */
  #fatalIfFinal(error: unknown): unknown {
    // The job's attempts then show where the step's own error was thrown.
    if (error instanceof StepFailed) error.cause ??= this.#outcomes.thrownBy(error.step);
    return this.#outcomes.hasUnstoredFailure ? asPermanent(error) : error;
  }

  #warnIfParked(what: string): void {
    if (this.#state !== 'parked') return;
    this.#lease.warn(
      `was parked, but its handler ${what} since, which counts for nothing. Race or join a wait only with steps and other waits`,
    );
  }

  // ------------------------------------------------------------------------------------------- what the handler calls

  /** Checks a call of the handler, and lets `act` start or store what is missing of it. A mistake makes the job dead (R172). */
  begin(name: string, kind: StepKind, act: (stored: Step | undefined) => unknown): void {
    this.#warnIfParked(`has reached the step ${quoted(name)}`);
    if (this.#functions.running > 0 && isInStepFunction()) {
      const error = new PermanentFailure(
        `${kind} ${quoted(name)} was called inside the function of another step, which later runs skip. Call it from the handler`,
      );
      this.#ending ??= { error };
      throw error;
    }
    this.#schedule();
    if (this.#ending || this.#state !== 'running') return;
    try {
      checkName('its name', name);
      if (this.#called.has(name))
        throw new TypeError("the job has used that name before. In a loop, put the item's id into the name");
      this.#called.add(name);
      this.#lostRaces.noteCall();
      this.#renamedWaits.noteCall(name);
      if (kind === 'waitFor') this.#unread.waits.add(name);
      const stored = this.#stream.fold.steps.get(name);
      if (stored && stored.kind !== kind)
        throw new TypeError(
          `an earlier run has stored that name for a call of ${stored.kind}. Give the new step another name`,
        );
      this.#storeFailures();
      if (stored || this.#findRoom(this.#functions.ready + this.#doubtful.length)) act(stored);
    } catch (error) {
      if (error instanceof InvalidChild && !this.#stream.fold.steps.has(name))
        return this.refusedCall({ step: name, kind }, error.cause);
      this.#ending ??= {
        error: new PermanentFailure(`${kind} ${quoted(name)} is invalid: ${reasonOf(error)}`, { cause: error }),
      };
    }
  }

  store(write: StepWrite): void {
    this.#stream.unwritten.push(write);
  }

  /** Stores a new wait for events. If it looks renamed, that is put off until the handler has had its chance to call the older wait. */
  storeWait(usual: StepWrite, events: readonly string[], at: string | undefined): void {
    const { name } = usual;
    const isTooLate = at !== undefined && this.#stream.fold.isTooLate(name, events, Date.parse(at), this.addedAtMs);
    const write = isTooLate ? { name, entry: missedWaitOf(name) } : usual;
    const wait = { name, events, write };
    // The oldest wait takes an event, so none may overtake a doubtful one.
    if (this.#doubtful.length > 0 || this.#renamedWaits.find([wait])) this.#doubtful.push(wait);
    else this.store(write);
  }

  /** Declares that a wait for events is one of several parallel ones, so it is never suspected of having lost a race. */
  declareParallel(name: string): void {
    this.#lostRaces.parallel.add(name);
  }

  /** During a replay, the function waits for the stored outcomes, because one of them may have won a race against it. */
  start(call: Omit<StepFunction, 'inContext' | 'failures'>): void {
    const functions = this.#functions;
    this.#tries.plan({ ...call, inContext: this.#runtime.captureContext(), failures: 0 }, this.#job.failures);
    functions.endBackoffs();
    if (!this.#outcomes.isReplaying && functions.ready === 1) this.#startFunctions();
  }

  /** Calls back with the step's outcome, when it is that step's turn. */
  subscribe(name: string, isWait: boolean, deliver: (outcome: Outcome) => void): void {
    this.#schedule();
    this.#outcomes.subscribe(name, { isWait, calledBefore: this.#called.size, deliver });
  }

  noteAwait(name: string): void {
    this.#lostRaces.noteAwait(name);
  }

  restart(value: unknown): unknown {
    return this.#unread.restart(value);
  }

  report(progress: unknown): Promise<void> {
    this.#schedule();
    return this.#progress.report(progress);
  }

  // --------------------------------------------------------------------------------------------------------- functions

  get #isInterrupted(): boolean {
    return this.#writer.isWithdrawn || this.#lease.interruption.aborted || this.#parts.isCancelled();
  }

  get #mayStart(): boolean {
    const isFailing = this.#tries.hold !== undefined || (this.#ending !== undefined && 'error' in this.#ending);
    return !isFailing && !this.#writer.isStoringFailure && !this.#lease.isStopping && !this.#isInterrupted;
  }

  /** Whether one more message fits into the stream, besides these and those that are promised. If not, the job dies. */
  #findRoom(others: number): boolean {
    const { fold, unwritten } = this.#stream;
    if (fold.count + unwritten.length + this.#functions.running + others < stepLimits.messages) return true;
    this.#ending = { error: new PermanentFailure(streamFull) };
    return false;
  }

  #startFunctions(): void {
    this.#functions.start(() => this.#mayStart && this.#findRoom(0));
  }

  beginTry(name: string): void {
    this.#writer.resetOutput(name);
  }

  /** Declares that a call relays its child's output. */
  declareRelay(name: string): void {
    this.#parts.needOutput().noteEmitter(name);
  }

  /** A late value may come from a callback, where an error would end the process. */
  emit(name: string, value: unknown, isLate: boolean): void {
    if (isLate) this.#lease.warn(`has emitted after its step ${quoted(name)} had ended, so that value is dropped`);
    else this.#parts.needOutput().emit(value, name);
  }

  returned(step: StepFunction, { result, appends }: Performed, ms: number): void {
    this.store({ name: step.name, entry: { step: step.name, result, ms }, appends, step });
  }

  /** The handler sees only a final failure (R171). */
  threw(step: StepFunction, thrown: unknown, ms?: number): void {
    const lease = this.#lease;
    this.#schedule();
    // Closing the client makes a function's own calls fail, and that is not the step's fault.
    if (this.#isInterrupted || (lease.isStopping && errorCode(thrown) === 'CLOSED'))
      return this.#functions.enqueue(step);
    if (!this.#tries.note(step, thrown, ms)) return;
    const { name } = step;
    this.#outcomes.fail({ step: name, ms }, thrown);
    if (!step.isAwaited()) this.#unseenFailures.set(name, new StepFailed(name, storedErrorOf(thrown)));
    this.#dieOfUnseenFailure();
  }

  left(): void {
    this.#restartDeadline();
    // Functions that end in the same turn share a write.
    if (this.#functions.running === 0) this.#advance();
    else this.#schedule();
  }

  /** The worker's `handlerMs` also limits the handler's own code. It does not count while that may be waiting for a function or a write. */
  #restartDeadline(): void {
    if (this.#functions.running === 0 && !this.#writer.isWriting) this.#lease.restartDeadline();
  }

  #check(now: number): void {
    const functions = this.#functions;
    functions.check(now);
    if (functions.running > 0 && functions.endBackoffs()) this.#schedule();
    if (this.#ending || this.#outcomes.awaitsStep || this.#writer.isWriting || this.#progress.isWriting) return;
    const stall = this.#stalls.check(now);
    if (stall) this.#lease.warn(stall);
  }

  #storeFailures(): void {
    this.#writer.storeFailures(this.#outcomes.unstored.splice(0));
  }

  // --------------------------------------------------------------------------------------------------- what comes next

  /** Goes on once the handler has done all that it can do without a further outcome. */
  #schedule(): void {
    if (this.#isScheduled || this.#state !== 'running') return;
    this.#isScheduled = true;
    const goOn = (): void => {
      this.#isScheduled = false;
      this.#lostRaces.endTurn();
      this.#advance();
    };
    if (this.#runtime.hasTurns) this.#runtime.afterTurn(goOn);
    else this.#runtime.setTimer(0, goOn);
  }

  #advance(): void {
    this.#stalls.noteActivity();
    while (this.#state === 'running') {
      if (this.#ending && 'error' in this.#ending) this.#tries.storeLastTries();
      if (this.#ending || (!this.#isScheduled && this.#outcomes.hasCaughtUp)) this.#progress.endReplay();
      const move = nextMove(this.#facts);
      if (move === 'wait') return;
      this.#make(move);
    }
  }

  get #facts(): RunFacts {
    const outcomes = this.#outcomes;
    return {
      isInterrupted: this.#isInterrupted,
      ending: this.#ending && ('error' in this.#ending ? 'error' : 'result'),
      isHandlerBusy: this.#isScheduled,
      awaitsStep: outcomes.awaitsStep,
      hasOutcome: outcomes.next !== undefined,
      awaitsWait: outcomes.awaitsWait,
      hasUnstoredFailure: outcomes.unstored.length > 0,
      hasDoubts: this.#doubtful.length > 0,
      writes: this.#writer.isWriting ? 'underWay' : this.#stream.unwritten.length > 0 ? 'due' : 'none',
      isReportingProgress: this.#progress.isWriting,
      isFollowing: this.#following !== undefined,
      isRunning: this.#functions.running > 0,
      hasReady: this.#functions.ready > 0,
      mayStart: this.#mayStart,
      isBackingOff: this.#functions.nextBackoff !== undefined,
      isHeld: this.#tries.hold !== undefined,
    };
  }

  #make(move: Exclude<Move, 'wait'>): void {
    switch (move) {
      case 'write':
        this.#lease.clearDeadline();
        return void this.#writer.write();
      case 'deliver':
        return this.#deliver(this.#outcomes.next as string);
      case 'start':
        return this.#startFunctions();
      case 'follow':
        return this.#follow();
      case 'storeFailures':
        return this.#storeFailures();
      case 'settleDoubts':
        return this.#settleDoubts();
      case 'end':
        return this.#end('ended');
      case 'leave':
        // A cancelled job still holds the lease of its sequence.
        return this.#lease.interruption.aborted ? this.#end('ended') : this.#release('back');
      case 'handOver':
        return this.#release('place');
      case 'rest':
        return this.#rest();
      case 'park':
        return this.#park();
    }
  }

  #deliver(name: string): void {
    const { fold, spentTimers } = this.#stream;
    const { calledBefore } = this.#outcomes.deliver(name);
    const step = fold.steps.get(name);
    if (step?.kind === 'waitFor' && step.result) {
      if (step.until !== undefined) spentTimers.push(name);
      if (this.#called.size > calledBefore) this.#lostRaces.suspect(step);
    }
    this.#unseenFailures.delete(name);
    this.#unread.waits.delete(name);
    this.#schedule();
  }

  /** If this read fails, a wait ends only after the running functions. */
  #follow(): void {
    this.#following = new AbortController();
    this.#stream.follow(this.#following.signal, () => this.#schedule()).catch(() => {});
  }

  /** The handler only waits, so it has called all the stored waits that it is going to call before the job parks. */
  #settleDoubts(): void {
    const doubtful = this.#doubtful.splice(0);
    const renamed = this.#renamedWaits.find(doubtful);
    if (renamed) this.#ending = { error: new PermanentFailure(renamed) };
    else for (const { write } of doubtful) this.store(write);
  }

  #park(): void {
    const { waits } = this.#outcomes;
    if (this.#dieOfMistake(waits)) return;
    const missing = waits.reduce((least, { call }) => Math.min(least, call?.missing ?? 1), Infinity);
    this.#release({ park: this.#stream.fold.count + missing });
  }

  /** The job is `retrying` until a function can be tried again, or the time of a wait is up. Or it holds its queue. */
  #rest(): void {
    const waits = this.#ending ? [] : this.#outcomes.waits;
    if (this.#dieOfMistake(waits)) return;
    this.#ending = { error: this.#tries.prepareRest(waits) };
    this.#end('ended');
  }

  /** Makes the job dead if one of these waits would miss its event, and returns whether it has. */
  #dieOfMistake(waits: readonly Step[]): boolean {
    const mistake = this.#renamedWaits.find(waits) ?? this.#lostRaces.findLostEvent(waits);
    if (mistake) this.#ending = { error: new PermanentFailure(mistake) };
    return mistake !== undefined;
  }

  #release(to: Return): void {
    this.#end(typeof to === 'object' ? 'parked' : 'ended');
    this.#lease.release(to);
  }

  #end(state: 'parked' | 'ended'): void {
    this.#state = state;
    this.#following?.abort();
    if (!this.#hasHandlerEnded) this.#stalls.noteAbandonedRun();
    this.#resolveEnd();
  }

  // ----------------------------------------------------------------------------------------------------------- writing

  written(): void {
    this.#restartDeadline();
    this.#advance();
  }

  refusedCall(entry: EndEntry, thrown: unknown): void {
    this.#unseenFailures.set(entry.step, thrown);
    if (entry.error) this.#writer.storeFailures([entry]);
    else this.#outcomes.fail(entry, thrown);
    this.#dieOfUnseenFailure();
  }

  /** Fails the try, even if the handler has returned, because something that it has begun is not stored. */
  abandon(error: unknown): void {
    if (this.#isInterrupted) return;
    this.#stream.unwritten = [];
    if (!this.#ending || 'result' in this.#ending) this.#ending = { error };
  }
}
