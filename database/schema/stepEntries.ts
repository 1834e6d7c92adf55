/**
 * The messages of `jobs/QUEUE/steps/ID`, and the steps that follow from them (R167). The library and the nodes share this module. Pure.
 *
 * Messages are numbered from 1. A step's `order` is the number of the message that has ended it, and handlers get the outcomes in that
 * order. A message that makes no sense where it stands is counted, and otherwise ignored.
 */
import { sha256 } from '../../protocol/formats/sha256.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { streamOf } from './jobNames.ts';

export const stepLimits = {
  /** The name of a step or an event, and the id of an event. */
  nameBytes: 255,
  /** A result as JSON. */
  resultBytes: 1024 * 1024,
  /** Clients cannot append to a stream that has reached one of these. The leader's own messages always fit. */
  messages: 25_000,
  bytes: 32 * 1024 * 1024,
} as const;

export const stepKinds = ['step', 'sleep', 'waitFor', 'call', 'callAll'] as const;
export type StepKind = (typeof stepKinds)[number];

export interface StepError {
  readonly name: string;
  readonly message: string;
}

/** A function has returned, or the timer of a wait has fired. With `error`, the handler has gone on after this final failure. */
export interface EndEntry {
  readonly step: string;
  readonly result?: unknown;
  readonly error?: StepError | undefined;
  /** How long the function ran. */
  readonly ms?: number | undefined;
  /** A failure is delivered before it is stored. It takes its place in the order after this many messages (R169). */
  readonly after?: number | undefined;
  /** Only a call that has failed before it added a child needs this, and a wait whose time was up before it began. */
  readonly kind?: StepKind | undefined;
}

/** A try of a function has failed. Older workers ignore an entry whose `step` is null, and older nodes accept it as a stream's first. */
export interface FailedTryEntry {
  readonly step: null;
  /** The name of the step. */
  readonly failed: string;
  /** The number of this try, from 1. */
  readonly try: number;
  readonly error: StepError;
  readonly ms?: number | undefined;
  /** The wait for the next try, from the time of this message. If the job dies of this try, it has none. */
  readonly after_ms?: number | undefined;
}

/** The leader reports that `retry` has ended the back-offs of all steps, or with `anew`, that a replay has reset their tries. */
export interface RetryEntry {
  readonly step: null;
  readonly retry: 'now' | 'anew';
}

/** A sleep or a wait for events has begun. If it has a time, the same write sets a timer with its name and the value `{step: NAME}`. */
export interface WaitEntry {
  readonly wait: string;
  readonly events?: readonly string[] | undefined;
  readonly after_ms?: number | undefined;
  /** In RFC 3339 notation. */
  readonly at?: string | undefined;
}

/** The same write adds these children. A `callAll` has `of`, and takes several messages if its children need several writes. */
export interface CallEntry {
  readonly call: string;
  readonly queue: string;
  /** The ids of the children. */
  readonly jobs: readonly string[];
  /** How many children earlier messages have added. */
  readonly from?: number | undefined;
  /** The number of all children. */
  readonly of?: number | undefined;
  /** A hash of the values of all children. */
  readonly digest?: string | undefined;
  /** The leader cancels the other children at the first failure, so the call fails with that one. */
  readonly fail_fast?: true | undefined;
  /** The handler gets the failures of children as a result. This only changes how the dashboard draws the step. */
  readonly settled?: true | undefined;
}

/** Any message with the member `event` is an event, so a sender cannot pass one off as a step. A repeated `id` is ignored. */
export interface EventEntry {
  readonly event: string;
  readonly data?: unknown;
  readonly id?: string | undefined;
}

/** After a restart, the steps begin with the ids of the events that the job has had. */
export interface EventIdsEntry {
  readonly step: null;
  readonly event_ids: readonly string[];
}

/** The handler has returned without the outcomes of these waits, so any events that they take are unread. */
export interface UnreadEntry {
  readonly step: null;
  readonly unread: readonly string[];
}

/** The leader reports that these steps have emitted, so that a later try of them begins with a reset (R173). */
export interface EmitterEntry {
  readonly step: null;
  readonly emitters: readonly string[];
}

/** The leader reports a child's outcome, or with `waiting` the replay of a dead child. */
export interface ChildEntry {
  /** The name of the child's record, `jobs/QUEUE/ID`. */
  readonly child: string;
  readonly outcome: { readonly state: string; readonly result?: unknown; readonly error?: string | undefined };
}

export type StepEntry =
  | EndEntry
  | FailedTryEntry
  | RetryEntry
  | WaitEntry
  | CallEntry
  | EventEntry
  | EventIdsEntry
  | UnreadEntry
  | EmitterEntry
  | ChildEntry;

export interface StepOutcome {
  result?: unknown;
  error?: StepError | undefined;
}

/** Times are in milliseconds since 1970. The result of a `waitFor` is `{ event, data }`, and that of a `callAll` is a list. */
export interface Step extends StepOutcome {
  readonly name: string;
  readonly kind: StepKind;
  state: 'waiting' | 'done' | 'failed';
  /** It is undefined while the step waits. */
  order?: number | undefined;
  /** The failure is stored, so a replay of a child no longer changes it. */
  isFinal?: boolean;
  readonly beganAt: number;
  endedAt?: number | undefined;
  until?: number | undefined;
  readonly events?: readonly string[] | undefined;
  readonly call?: Call;
}

/** A function that has failed, and has no outcome yet. */
export interface FailingStep {
  readonly name: string;
  /** How many tries have failed, and the error of the newest. */
  readonly tries: number;
  readonly error: StepError;
  readonly beganAt: number;
  readonly failedAt: number;
  /** When the next try is due. It is undefined after the last. */
  retryAt: number | undefined;
}

export interface Call {
  readonly queue: string;
  readonly digest: string | undefined;
  readonly failsFast: boolean;
  readonly isSettled: boolean;
  /** The number of all children, including those that have yet to be added. */
  readonly size: number;
  readonly children: Child[];
  /** How many of all children have no outcome. */
  missing: number;
}

export interface Child {
  readonly id: string;
  /** What the leader has reported, oldest first. A replay has no outcome. */
  reports: { readonly number: number; readonly outcome: StepOutcome | undefined }[];
}

interface KeptEvent {
  readonly entry: EventEntry;
  readonly time: number;
}

export const outcomeOfChild = ({ reports }: Child): StepOutcome | undefined => reports.at(-1)?.outcome;

/** What is stored instead of a wait that `isTooLate`. */
export const missedWaitOf = (name: string): EndEntry => ({ step: name, kind: 'waitFor' });

/** The idempotency key of a step. `id` is the job's original id. Other systems store these keys, so this must never change. */
export const stepKeyOf = (queue: string, id: string, addedAtMs: number, name: string): string =>
  sha256(JSON.stringify([queue, id, addedAtMs, name])).slice(0, 32);

/** The `digest` of a `callAll`. It is stored, so this must never change. */
export const digestValues = (values: readonly unknown[]): string => sha256(JSON.stringify(values)).slice(0, 16);

/** The `order` of a failure that follows `after` messages. Among several there, the lower `rank` comes first. */
export const orderOfFailure = (after: number, rank: number): number => after + rank / (rank + 1);

export class StepFold {
  /** By name, in the order in which they were first stored. */
  readonly steps = new Map<string, Step>();
  /** By name. None of them is among the `steps`. */
  readonly failing = new Map<string, FailingStep>();
  /** The number of messages so far. */
  count = 0;
  /** Each step is added when it gets an `order`, or another one. So a reader need not search all steps for new outcomes. */
  readonly ended: Step[] = [];
  /** Oldest first. */
  readonly eventIds = new Set<string>();
  /** The names of the steps that have emitted. */
  readonly emitters = new Set<string>();
  #time = 0;
  /** By event, oldest first. */
  readonly #openWaits = new Map<string, Set<Step>>();
  readonly #keptEvents: KeptEvent[] = [];
  /** All events but the repeats, oldest first, each with the wait that has taken it. */
  readonly #events = new Map<EventEntry, Step | undefined>();
  readonly #unreadWaits = new Set<string>();
  readonly #children = new Map<string, { readonly step: Step; readonly call: Call; readonly child: Child }>();

  /** The names of the events that no wait has taken, oldest first. */
  get keptEventNames(): string[] {
    return this.#keptEvents.map(({ entry }) => String(entry.event));
  }

  /**
   * Whether a wait that ends `at` this time would take an event that has come later. It must then be stored as ended, without its events.
   * The events that a restart has carried over have lost their times, so those up to `addedAtMs` count as early enough.
   */
  isTooLate(name: string, events: readonly string[], at: number, addedAtMs: number): boolean {
    const stored = this.steps.get(name);
    if (stored) return stored.events === undefined;
    const kept = this.#keptEvents.find(({ entry }) => events.includes(entry.event));
    return kept !== undefined && kept.time > Math.max(at, addedAtMs);
  }

  /** The events that a handler has not got, if it has seen `count` messages and has missed the outcomes of these waits. */
  findUnreadEvents(count = this.count, waits: readonly string[] = []): EventEntry[] {
    const missed = new Set([...this.#unreadWaits, ...waits]);
    const isUnread = (wait: Step | undefined): boolean => !wait || (wait.order ?? 0) > count || missed.has(wait.name);
    return [...this.#events].flatMap(([event, wait]) => (isUnread(wait) ? [event] : []));
  }

  /** Takes the next message, parsed, with its time. */
  apply(message: unknown, time = 0): void {
    const entry = asRecord(message);
    this.count++;
    this.#time = time;
    // One member tells the kind of an entry. Each of these methods checks the other members that it uses.
    if ('event' in entry) this.#applyEvent(message as EventEntry);
    else if (typeof entry.step === 'string') this.#applyEnd(message as EndEntry);
    else if (typeof entry.wait === 'string') this.#applyWait(message as WaitEntry);
    else if (typeof entry.call === 'string') this.#applyCall(message as CallEntry);
    else if (typeof entry.child === 'string') this.#applyReport(message as ChildEntry);
    else if (Array.isArray(entry.event_ids)) for (const id of textsIn(entry.event_ids)) this.eventIds.add(id);
    else if (Array.isArray(entry.unread)) for (const name of textsIn(entry.unread)) this.#unreadWaits.add(name);
    else if (Array.isArray(entry.emitters)) for (const name of textsIn(entry.emitters)) this.emitters.add(name);
    else if (typeof entry.failed === 'string') this.#applyFailedTry(message as FailedTryEntry);
    else if (entry.retry === 'anew') this.failing.clear();
    else if (entry.retry === 'now') for (const step of this.failing.values()) step.retryAt = this.#time;
  }

  #applyFailedTry({ failed: name, try: number, error, ms, after_ms: afterMs }: FailedTryEntry): void {
    if (this.steps.has(name)) return;
    this.failing.set(name, {
      name,
      tries: numberIn(number) ?? 1,
      error: errorIn(error),
      beganAt: this.failing.get(name)?.beganAt ?? this.#time - (numberIn(ms) ?? 0),
      failedAt: this.#time,
      retryAt: this.#timeOf(afterMs, undefined),
    });
  }

  #applyEnd({ step: name, result, error, ms, after, kind = 'step' }: EndEntry): void {
    const known = this.steps.get(name);
    const step = known ?? this.#add({ name, kind, state: 'waiting', beganAt: this.#time - (numberIn(ms) ?? 0) });
    if (!error) {
      // The timer of a wait may fire after its event has come.
      if (step.state === 'waiting' && !step.call) this.#end(step, { result });
      return;
    }
    if (step.isFinal || (step.state === 'done' && !step.call)) return;
    const seen = Math.min(numberIn(after) ?? Infinity, step.order ?? Infinity, this.count - 1);
    if (step.call) rewind(step.call, seen);
    const endedAt = step.endedAt ?? this.#time;
    this.#end(step, { error: errorIn(error) });
    Object.assign(step, { order: orderOfFailure(seen, this.count), endedAt, isFinal: true });
  }

  #applyWait({ wait: name, events: names, after_ms: afterMs, at }: WaitEntry): void {
    if (this.steps.has(name)) return;
    const events = Array.isArray(names) ? textsIn(names) : undefined;
    const until = this.#timeOf(afterMs, at);
    const kind = events ? 'waitFor' : 'sleep';
    const step = this.#add({ name, kind, state: 'waiting', beganAt: this.#time, until, events });
    if (!events) return;
    const kept = this.#keptEvents.findIndex(({ entry }) => events.includes(entry.event));
    if (kept >= 0) return this.#giveEvent((this.#keptEvents.splice(kept, 1)[0] as KeptEvent).entry, step);
    for (const event of events) this.#openWaits.set(event, (this.#openWaits.get(event) ?? new Set<Step>()).add(step));
  }

  #applyEvent({ event, data, id }: EventEntry): void {
    if (typeof id === 'string') {
      if (this.eventIds.has(id)) return;
      this.eventIds.add(id);
    }
    const [oldest] = this.#openWaits.get(event) ?? [];
    const entry = { event, data, id: textIn(id) };
    this.#events.set(entry, undefined);
    if (oldest) this.#giveEvent(entry, oldest);
    else this.#keptEvents.push({ entry, time: this.#time });
  }

  #giveEvent(entry: EventEntry, wait: Step): void {
    this.#events.set(entry, wait);
    this.#end(wait, { result: { event: entry.event, data: entry.data } });
  }

  #applyCall({ call: name, queue, jobs, from = 0, of, digest, fail_fast, settled }: CallEntry): void {
    if (typeof queue !== 'string' || !Array.isArray(jobs)) return;
    const size = numberIn(of) ?? 1;
    const step =
      this.steps.get(name) ??
      this.#add({
        name,
        kind: of === undefined ? 'call' : 'callAll',
        state: 'waiting',
        beganAt: this.#time,
        call: {
          queue,
          digest,
          failsFast: fail_fast === true,
          isSettled: settled === true,
          size,
          children: [],
          missing: size,
        },
      });
    const { call } = step;
    if (step.state !== 'waiting' || call?.children.length !== from) return;
    for (const id of textsIn(jobs).slice(0, call.size - from)) {
      const child = { id, reports: [] };
      call.children.push(child);
      this.#children.set(streamOf(call.queue, id), { step, call, child });
    }
    if (call.size === 0) this.#end(step, { result: [] });
  }

  #applyReport({ child: record, outcome: reported }: ChildEntry): void {
    const found = this.#children.get(record);
    if (!found || found.step.isFinal) return;
    const { step, call, child } = found;
    const before = outcomeOfChild(child);
    const outcome = outcomeIn(asRecord(reported), call.queue, child.id);
    // Only a replay changes an outcome, so discarding a dead child does not.
    if (before && (outcome || !before.error)) return;
    child.reports.push({ number: this.count, outcome });
    call.missing += Number(!outcome) - Number(!before);
    if (call.missing > 0) {
      Object.assign(step, { state: 'waiting', order: undefined, endedAt: undefined, error: undefined });
      return;
    }
    const results = call.children.map((each) => outcomeOfChild(each)?.result);
    this.#end(step, failureOf(call) ?? { result: step.kind === 'call' ? results[0] : results });
  }

  #timeOf(afterMs: unknown, at: unknown): number | undefined {
    return numberIn(typeof afterMs === 'number' ? this.#time + afterMs : Date.parse(textIn(at) ?? ''));
  }

  #add(step: Step): Step {
    this.steps.set(step.name, step);
    this.failing.delete(step.name);
    return step;
  }

  #end(step: Step, { result, error }: StepOutcome): void {
    step.state = error ? 'failed' : 'done';
    step.order = this.count;
    step.endedAt = this.#time;
    step.result = result;
    step.error = error;
    this.ended.push(step);
    for (const event of step.events ?? []) this.#openWaits.get(event)?.delete(step);
  }
}

export const failFastRemedy = 'No replay undoes the cancellations of failFast, so add the parent as a new job';

function failureOf({ children, failsFast }: Call): StepOutcome | undefined {
  if (!failsFast) return children.map(outcomeOfChild).find((outcome) => outcome?.error);
  const failures = children
    .flatMap((child) => child.reports.map((report) => ({ ...report, child })))
    .filter(({ outcome }) => outcome?.error)
    .sort((a, b) => a.number - b.number);
  const [first] = failures;
  const standing = failures.find(({ child, outcome }) => outcome === outcomeOfChild(child));
  if (standing?.outcome?.error?.name !== 'JobCancelled' || standing.child === first?.child) return standing?.outcome;
  // The child that failed first has been replayed, but its siblings stay cancelled.
  const message = `the child ${first?.child.id} had failed. ${failFastRemedy}. The child's error: ${first?.outcome?.error?.message}`;
  return { error: { name: 'JobCancelled', message } };
}

/** Forgets the later reports. A child may have been replayed between the delivery of its failure and the write that stores it. */
function rewind(call: Call, number: number): void {
  for (const child of call.children) child.reports = child.reports.filter((report) => report.number <= number);
  call.missing = call.size - call.children.filter(outcomeOfChild).length;
}

function outcomeIn(
  { state, result, error }: Readonly<Record<string, unknown>>,
  queue: string,
  id: string,
): StepOutcome | undefined {
  if (state === 'waiting') return undefined;
  if (state === 'done') return { result };
  if (state === 'dead') return { error: { name: 'JobDead', message: textIn(error) ?? 'the job has died' } };
  return { error: { name: 'JobCancelled', message: `the job ${id} of the queue ${queue} was cancelled or deleted` } };
}

// Any worker may have written a message, so nothing relies on the types of its members.
const textIn = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);
const textsIn = (values: readonly unknown[]): string[] => values.filter((value) => typeof value === 'string');
const errorIn = (value: unknown): StepError => {
  const { name, message } = asRecord(value);
  return { name: textIn(name) ?? 'Error', message: textIn(message) ?? '' };
};
/** Accepts what can be a count, a duration or a time up to the year 9999. */
const numberIn = (value: unknown): number | undefined =>
  typeof value === 'number' && value >= 0 && value < Date.UTC(10_000, 0) ? value : undefined;
