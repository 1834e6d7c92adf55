/**
 * The JSON that clients exchange with nodes, derived from the declarations of the calls. It has only types.
 *
 * The published types must not reach it, because the package has no types of `api/`. They stay plain interfaces, which
 * wireChecks.ts compares with the declarations.
 */
import type { addJobs, completeJobs } from '../api/batches.ts';
import type { AnswerOf, LineOf, SentBodyOf, SentQueryOf } from '../api/call.ts';
import type { claimMessages } from '../api/claims.ts';
import type { listDeadLetters, replayDeadLetters } from '../api/deadLetters.ts';
import type { getGroup, listGroups, putGroup } from '../api/groups.ts';
import type { awaitJobs, cancelJobs, getJob, listJobs, retryJobs } from '../api/jobs.ts';
import type { failMessage } from '../api/leases.ts';
import type { streamLine } from '../api/messageShapes.ts';
import type { getMessage } from '../api/messages.ts';
import type { putQueue } from '../api/queueControls.ts';
import type { countRelatives, deleteQueue } from '../api/queueDeletion.ts';
import type { getQueue } from '../api/queues.ts';
import type { Routes } from '../api/routes.ts';
import type { ObjectOf, Parsed, TypeOf } from '../api/schema/shapes.ts';
import type { listSteps, sendEvent } from '../api/steps.ts';
import type { listStreams } from '../api/streamReads.ts';
import type { deleteStreams } from '../api/streams.ts';
import type { listTimers } from '../api/timers.ts';
import type { StoredError } from './types.ts';

type WithRequired<T, Name extends keyof T> = Omit<T, Name> & Required<Pick<T, Name>>;

// --------------------------------------------------------------------------------------------------------- routes

/** The method and the path of a declared call. */
export type Route = keyof Routes;

type Member<Name extends string, T> = keyof T extends never
  ? { readonly [_ in Name]?: never }
  : Record<never, never> extends T
    ? { readonly [_ in Name]?: T }
    : { readonly [_ in Name]: T };

/** What a client sends. */
export type RouteInput<R extends Route> = Member<'params', ObjectOf<NonNullable<Routes[R]['params']>>> &
  Member<'query', RouteQuery<R>> & {
    readonly body?: SentBodyOf<Routes[R]>;
    /** A body that has been encoded already, which the compiler cannot check. */
    readonly encoded?: string | Uint8Array<ArrayBuffer>;
    /** A body has the Content-Type of JSON, unless these name another. */
    readonly headers?: Readonly<Record<string, string>>;
  };
export type RouteQuery<R extends Route> = SentQueryOf<Routes[R]>;

/** The responses of which clients assume more than their declaration says. */
interface NarrowedAnswers {
  'GET /v1/queues/:name': CountedQueue;
  'GET /v1/queues/:name/job': JobJson;
  'GET /v1/queues/:name/jobs': JobPage;
}
export type RouteAnswer<R extends Route> = R extends keyof NarrowedAnswers
  ? NarrowedAnswers[R]
  : Parsed<AnswerOf<Routes[R]>>;
export type RouteLine<R extends Route> = Parsed<LineOf<Routes[R]>>;

// ------------------------------------------------------------------------------------------- messages and streams

export type WireMessage = AnswerOf<typeof getMessage>;
export type AppendedFrames = TypeOf<typeof streamLine>;
export type StreamsLine = Parsed<LineOf<typeof listStreams>>;
export type TimerJson = Parsed<LineOf<typeof listTimers>>;
export type DeletionStep = AnswerOf<typeof deleteStreams>;

// --------------------------------------------------------------------------------------------------------- groups

export type GroupJson = Parsed<LineOf<typeof listGroups>>;
export type GroupDetailsJson = Parsed<AnswerOf<typeof getGroup>>;
export type GroupSettingsJson = Parsed<AnswerOf<typeof putGroup>>;
export type LetterJson = Parsed<LineOf<typeof listDeadLetters>>;
export type LetterCount = AnswerOf<typeof replayDeadLetters>;

export type Lease = Parsed<AnswerOf<typeof claimMessages>>;
export type LeasedMessage = Lease['messages'][number];

export type GroupBody = SentBodyOf<typeof putGroup>;
export type FailureBody = SentBodyOf<typeof failMessage>;

// --------------------------------------------------------------------------------------------------------- queues

export type QueueJson = Parsed<AnswerOf<typeof getQueue | typeof putQueue>>;
/** A queue that is ready has counts. */
export type CountedQueue = WithRequired<QueueJson, 'counts'>;

type DeclaredJob = Parsed<AnswerOf<typeof getJob>>;
type DeclaredAttempt = DeclaredJob['attempts'][number];

/** Anyone who may write to a queue can store anything as a try. The library relies on the form that nodes and workers store. */
export interface AttemptJson extends Required<Omit<DeclaredAttempt, 'error'>> {
  readonly error?: StoredError;
}

/**
 * The library reads `until`, `waits_for` and `worker` only in the states that have them. It also relies on `added_at`, which is
 * missing only if the node cannot read the job's first message.
 */
export interface JobJson
  extends WithRequired<Omit<DeclaredJob, 'attempts'>, 'until' | 'waits_for' | 'worker' | 'added_at'> {
  readonly attempts: readonly AttemptJson[];
}

export interface JobPage extends Omit<AnswerOf<typeof listJobs>, 'jobs'> {
  readonly jobs: readonly JobJson[];
}
export type JobOutcomes = Parsed<AnswerOf<typeof awaitJobs>>;
/** The result of one step of counting, retrying or cancelling jobs. */
export type JobCount = AnswerOf<typeof retryJobs | typeof cancelJobs>;

export type QueueDeletionStep = AnswerOf<typeof deleteQueue>;
export type Relatives = AnswerOf<typeof countRelatives>;
export type AddedJobs = AnswerOf<typeof addJobs>;
export type CompletedJobs = AnswerOf<typeof completeJobs>;

export type JobSteps = Parsed<AnswerOf<typeof listSteps>>;

export type JobEventBody = SentBodyOf<typeof sendEvent>;
export type QueueBody = SentBodyOf<typeof putQueue>;
export type QueueDeletionBody = SentBodyOf<typeof deleteQueue>;
export type JobFilterBody = SentBodyOf<typeof retryJobs>;
export type JobsQuery = SentQueryOf<typeof listJobs>;
