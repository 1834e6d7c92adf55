/** Finds the mistakes in a handler that would otherwise make its job hang, or lose an event without a word (R172). */
import type { Step, StepFold } from '../../database/schema/stepEntries.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { traceHere } from '../queues/working/deadlocks.ts';

const frameName = 'functionOfStep';

/** As in deadlocks.ts, the name of this function appears in the asynchronous stack trace of whatever a step's function calls. */
export const callStepFunction = /* @__PURE__ */ Object.defineProperty(
  async (call: () => unknown): Promise<unknown> => await call(),
  'name',
  { value: frameName },
);

/** A runtime without asynchronous stack traces detects only the calls before the function's first `await`. */
export const isInStepFunction = (): boolean => `${traceHere().stack}`.includes(frameName);

/** Returns the name of the event that has ended a wait. */
function takenEvent({ kind, result }: Step): string | undefined {
  const { event } = asRecord(result);
  return kind === 'waitFor' && typeof event === 'string' ? event : undefined;
}

/** A wait that the handler has called. It may have yet to be stored. */
export type OpenWait = Pick<Step, 'name' | 'events'>;

/**
 * The oldest wait for an event takes it. So if a deploy has renamed a wait, the new one would wait for an event that goes to the old.
 *
 * @param called The names that this run has used.
 * @param awaited The open waits for which the job is about to park.
 */
export function findRenamedWait(
  fold: StepFold,
  called: ReadonlySet<string>,
  awaited: readonly OpenWait[],
): string | undefined {
  const rivals = new Map<string, string>();
  const names = new Set(awaited.map(({ name }) => name));
  const conflictOf = ({ name, events }: OpenWait): string | undefined => {
    const event = events?.find((each) => rivals.has(each));
    if (event === undefined) return undefined;
    return `the step ${JSON.stringify(name)} would wait for the event ${JSON.stringify(event)}, which goes to the stored wait ${JSON.stringify(rivals.get(event))}. If a deploy has renamed that wait, restore its name, and retry the job`;
  };
  for (const step of fold.steps.values()) {
    if (!called.has(step.name)) {
      const events = step.state === 'waiting' ? (step.events ?? []) : [takenEvent(step)];
      for (const event of events) if (event !== undefined) rivals.set(event, step.name);
    }
    const conflict = names.has(step.name) && conflictOf(step);
    if (conflict) return conflict;
  }
  const unstored = awaited.filter(({ name }) => !fold.steps.has(name));
  return unstored.map(conflictOf).find((conflict) => conflict !== undefined);
}

/**
 * A race cannot be seen from here. But a wait has probably lost one if the handler went on to other steps while it was open, and
 * did nothing when its event came. That does harm once another wait needs the same event.
 */
export class LostRaces {
  readonly #losers: Step[] = [];
  #suspect: Step | undefined;

  /** Call it when a wait gets its event, if the handler has called other steps while it awaited that. */
  suspect(wait: Step): void {
    this.#suspect = wait;
  }
  noteCall(): void {
    this.#suspect = undefined;
  }
  endTurn(): void {
    if (this.#suspect) this.#losers.push(this.#suspect);
    this.#suspect = undefined;
  }

  /** Returns a warning if a loser has taken an event for which the job is about to park. */
  findLostEvent(awaited: readonly Step[]): string | undefined {
    for (const loser of this.#losers) {
      const event = takenEvent(loser) as string;
      const next = awaited.find(({ events }) => events?.includes(event));
      if (!next) continue;
      return `waits in the step ${JSON.stringify(next.name)} for the event ${JSON.stringify(event)}, but the wait ${JSON.stringify(loser.name)} has taken one after it had lost a race. Instead of a race, use one waitFor with several events and a timeout`;
    }
    return undefined;
  }
}
