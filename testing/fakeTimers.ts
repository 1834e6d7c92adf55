/**
 * Deals with the two kinds of fakes that real timers alone do not solve: a faked date, and faked `nextTick` and `queueMicrotask`.
 *
 * The node's date starts at the test's `Date.now()`. If the test fakes the timers, its clock has no further effect on the node, so
 * moving both by an hour does not move the node by two. If the test fakes only the date, the node follows that.
 */
import { realRuntime } from './realRuntime.ts';

/** Vitest and Jest both use @sinonjs/fake-timers, which gives each fake function a reference to its clock. */
interface FakeClock {
  runMicrotasks(): void;
}

const checkEveryMs = 10;
/** Each call of the client waits for faked callbacks, so we look for them as often as we can. */
const runFakedEveryMs = 1;

const clocksOfFakedMicrotasks = (): FakeClock[] =>
  [process.nextTick, queueMicrotask].flatMap((each) => (each as { readonly clock?: FakeClock }).clock ?? []);
/** The client keeps the `nextTick` that it finds when it is loaded. */
const clocksAtImport = clocksOfFakedMicrotasks();

/** The mock of node:test is a bound function, whose name differs. */
const areTimersFaked = (): boolean => 'clock' in setTimeout || setTimeout.name !== 'setTimeout';

/** Returns the test's `Date.now()` if it differs from the real one, and otherwise NaN. */
function fakedDateNow(): number {
  const before = realRuntime.now();
  const now = Date.now();
  return before <= now && now <= realRuntime.now() ? Number.NaN : now;
}

/** Watches the fakes for as long as one test log is open. */
export class FakeTimerWatcher {
  /** The faked date that the node follows, or NaN. The node's thread reads it. */
  readonly fakedDate = new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT));
  /** How far the node's date is ahead of the real one while it follows no faked date. */
  readonly dateOffsetMs = areTimersFaked() ? fakedDateNow() - realRuntime.now() || 0 : 0;
  /** How far the test's `Date.now()` is ahead of the real one, whatever it fakes. The node's thread reads it. */
  readonly testOffsetMs = new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT));
  /** A clock may still hold callbacks after the test has uninstalled it. */
  readonly #clocks = new Set(clocksAtImport);
  #cancelTimer = (): void => {};

  constructor() {
    realRuntime.detached(() => this.#check());
  }

  /** Notifies the node of a new faked date at once, rather than at the next check. */
  shareDate(): void {
    const faked = fakedDateNow();
    this.fakedDate[0] = areTimersFaked() ? Number.NaN : faked;
    this.testOffsetMs[0] = faked - realRuntime.now() || 0;
  }

  stop(): void {
    this.#cancelTimer();
    this.#runFakedMicrotasks();
  }

  #check(): void {
    const delayMs = this.#clocks.size > 0 ? runFakedEveryMs : checkEveryMs;
    this.#cancelTimer = realRuntime.setTimer(delayMs, () => this.#check());
    this.shareDate();
    this.#runFakedMicrotasks();
  }

  /** Jest holds these callbacks back by default. The client and `ws` need them, so we run them. That runs no fake timer. */
  #runFakedMicrotasks(): void {
    for (const clock of clocksOfFakedMicrotasks()) this.#clocks.add(clock);
    for (const clock of this.#clocks) clock.runMicrotasks();
  }
}
