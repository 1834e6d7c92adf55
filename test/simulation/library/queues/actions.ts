/** Retries and cancels many jobs, one call at a time. Compares what each call says and does with the model (L36). */
import type { JobSelection } from '../../../../client/types.ts';
import type { AppProcess } from '../machine.ts';
import type { Callers } from './callers.ts';
import { tenantNames } from './drafts.ts';
import { holdersOf } from './lifeChecks.ts';
import { isUnfinished, type Job, type State, type View, viewsSince } from './model/job.ts';
import { callOwnedQueue } from './ownedCalls.ts';
import { matches, matchesThroughout, someErrors } from './surveys.ts';
import { operatorTimeoutMs, type QueueWorld } from './world.ts';

const statesOf = {
  retry: ['delayed', 'retrying', 'dead'],
  cancel: ['delayed', 'waiting', 'running', 'retrying', 'dead'],
} as const;
type Action = keyof typeof statesOf;

interface Call {
  readonly action: Action;
  readonly selection: JobSelection;
  readonly words: string;
  readonly since: number;
  /** The jobs that only this call can have changed, and those that something else may have changed instead. */
  readonly changed: Job[];
  readonly maybeChanged: Job[];
  /** When its first step was committed. The call has begun at the nodes by then. */
  firstStepAt: number;
  repliedAt?: number;
}

export class Actions {
  readonly #callers: Callers;
  readonly #world: QueueWorld;
  #call: Call | undefined;

  constructor(world: QueueWorld, callers: Callers) {
    this.#callers = callers;
    this.#world = world;
  }

  /** Whether the call that is under way may end this job's delay. */
  mayHurry(job: Job | undefined): boolean {
    const view = job?.history.at(-1);
    return this.#call?.action === 'retry' && view !== undefined && isChosen(view, this.#call);
  }

  async act(process: AppProcess): Promise<void> {
    const { journal, ledger } = this.#world;
    const action = process.random.pick(['retry', 'retry', 'cancel'] as const);
    const selection = this.#drawSelection(process, statesOf[action]);
    const words = `${action}(${JSON.stringify(selection)})`;
    const call: Call = {
      action,
      selection,
      words,
      since: journal.now,
      changed: [],
      maybeChanged: [],
      firstStepAt: Infinity,
    };
    journal.tell(`the operator calls ${words}`);
    this.#call = call;
    const send = () =>
      callOwnedQueue(this.#world, process, words, operatorTimeoutMs, (queue, options) =>
        queue[action](selection as never, options),
      );
    const count = await (action === 'retry' ? ledger.during(send) : send());
    this.#call = undefined;
    if (count !== undefined) this.#checkAnswer(call, count);
  }

  #drawSelection({ random }: AppProcess, states: readonly State[]): JobSelection {
    const names = [...this.#world.model.jobs.values()].slice(-30).map(({ name }) => name);
    const ids = [...names.filter(() => random.chance(0.2)), 'never-added'];
    // A state with many jobs is more likely, because only that takes several steps.
    const [counts] = this.#world.model.countsSince(Infinity);
    const state = random.pick(states.flatMap((each) => Array<State>(1 + (counts?.[each] ?? 0)).fill(each)));
    const tenant = random.pick(tenantNames);
    return random.pick<JobSelection>([
      { state },
      { state },
      ['retrying', 'dead'].includes(state) ? { state, error: someErrors } : { error: someErrors },
      { state, tenant },
      { tenant },
      { ids },
      { ids, state },
    ]);
  }

  /** Call it for each committed reply. Each step has one, but so have a duplicate and the `cancel()` of one job, which have no cursor. */
  replied(reply: Buffer): void {
    const call = this.#call;
    if (!call) return;
    call.repliedAt = this.#world.journal.now;
    if (JSON.parse(`${reply}`).cursor) call.firstStepAt = Math.min(call.firstStepAt, call.repliedAt);
  }

  /** Call it for each new view. */
  changed(before: View, after: View): void {
    const { journal } = this.#world;
    const { job } = after;
    const action = actionBetween(before, after);
    if (!action) return;
    const call = this.#call;
    // One batch can retry a job, and then cancel it.
    if (call?.action === 'retry' && action === 'cancel' && call.repliedAt === journal.now && isChosen(before, call))
      call.maybeChanged.push(job);
    const isCertain = !this.#hasOtherCause(action, before, after);
    if (call?.action === action && call.repliedAt === journal.now) {
      if (isCertain) call.firstStepAt = Math.min(call.firstStepAt, journal.now);
      (isCertain ? call.changed : call.maybeChanged).push(job);
      const views = viewsSince(job, call.firstStepAt).slice(0, -1);
      const wasChosen =
        isChosen(before, call) && (!call.selection.state || views.every((view) => isChosen(view, call)));
      if (isCertain && !(wasChosen && views.some(({ from }) => from <= call.firstStepAt)))
        journal.report(
          'L36',
          `${call.words} has changed job ${job.key}, which was ${views.map(({ status }) => status.state)}`,
        );
    } else if (isCertain && action === 'cancel')
      journal.report('L36', `job ${job.key} is cancelled, but nobody has asked for that`);
  }

  #hasOtherCause(action: Action, { status, job, name, from }: View, after: View): boolean {
    // A delay or a back-off also ends by itself.
    if (action === 'retry') return status.state !== 'dead' || this.#world.ledger.replays > 1;
    if (status.state === 'dead' && after.status.state === 'dead') return false;
    // A worker that took a run before the nodes were in charge may skip it, without calling the handler.
    const wasTakenEarly = status.state === 'running' && from <= this.#world.model.ownedAt;
    const mayBeSkipped = !job.draft && (wasTakenEarly || this.#skipsRuns());
    return this.#callers.cancelledIds.has(name) || this.#isReplaced(job) || mayBeSkipped;
  }

  /** Whether a run of the schedule that was taken before the queue was ready has ended in this batch. That skips the run that waits behind a replay. */
  #skipsRuns(): boolean {
    const { runs, model, journal } = this.#world;
    return runs.all.some(
      ({ entry, lease }) => !entry && lease.end?.at === journal.now && lease.grantedAt <= model.ownedAt,
    );
  }

  /** Whether this batch has added a job that replaces this one. */
  #isReplaced(job: Job): boolean {
    const { now } = this.#world.journal;
    const key = job.keepsTurn ? undefined : job.draft?.options.unique;
    const holders = key === undefined ? [] : holdersOf(this.#world, key, now);
    return (
      holders.includes(job) && holders.some(({ draft, history }) => draft?.options.replace && history[0]?.from === now)
    );
  }

  #checkAnswer(call: Call, count: number): void {
    const { journal, model } = this.#world;
    const { words, changed, maybeChanged, selection, since } = call;
    journal.counts[call.action === 'retry' ? 'queueBulkRetries' : 'queueBulkCancels'] += count;
    if (count < changed.length || count > changed.length + maybeChanged.length)
      journal.report(
        'L36',
        `${words} says ${count}, but has changed ${changed.length} jobs, and maybe ${maybeChanged.length} more`,
      );
    for (const job of model.jobs.values()) {
      const views = viewsSince(job, since);
      if (selection.ids && views.some(({ isDisplaced }) => isDisplaced)) continue;
      const isUnchanged = views.every(
        (view) =>
          isChosen(view, call) && view.status.state === views[0]?.status.state && view.attempts === views[0].attempts,
      );
      if (isUnchanged && matchesThroughout(job, selection, since))
        journal.report('L36', `${words} has left out job ${job.key}, which was ${views[0]?.status.state}`);
    }
  }
}

/** Only an explicit state lets `cancel` discard a dead job. */
function isChosen(view: View, { action, selection, since }: Call): boolean {
  const { state } = view.status;
  if (!matches(view, selection) || !(selection.ids?.includes(view.name) ?? true)) return false;
  // An id means the newer job, unless that has come during the call.
  if (selection.ids && view.isDisplaced && view.from < since) return false;
  if (action === 'cancel') return isUnfinished(view.status) || selection.state === 'dead';
  return statesOf.retry.some((each) => each === state);
}

/** The action that would take a job from one view to the next. */
function actionBetween(before: View, after: View): Action | undefined {
  const from = before.status.state;
  const to = after.status.state;
  if (to === 'cancelled') return from === to ? undefined : 'cancel';
  if (from === 'dead' && to === 'dead')
    return before.isCounted && after.job.letter?.fate === 'discarded' ? 'cancel' : undefined;
  return statesOf.retry.some((each) => each === from) && (to === 'waiting' || to === 'running') ? 'retry' : undefined;
}
