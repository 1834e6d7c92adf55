/** What a client asks of a queue, besides appends and the requests to its group. The leader decides these in decide.ts. */

import { readList, writeList } from '../../protocol/formats/bytes.ts';
import {
  bytes,
  type KindsOf,
  kinds,
  list,
  nullable,
  oneOf,
  struct,
  text,
  type ValueOf,
  varint,
} from '../../protocol/formats/layouts.ts';
import { type FinishLimits, readFinishLimits, writeFinishLimits } from './finish.ts';
import { pointFields, receiptLayout } from './groupRows.ts';
import { jobStates } from './jobNames.ts';
import type { StreamSizes } from './limits.ts';
import { type Routing, readOptional, readRouting, readText, shortText, writeOptional, writeRouting } from './rows.ts';
import type { HeadCodecs } from './steps.ts';

/** Declares a queue, and creates its group if that is missing. A field that is null changes nothing. */
export interface PutQueueRequest {
  readonly kind: 'putQueue';
  readonly name: string;
  readonly keep: FinishLimits | null;
  readonly hasSetCount?: true;
  /** The limits are a producer's, so they only raise the queue's minimum. Without limits, this removes that minimum. */
  readonly isMinimum?: true;
  /** The limits come from a worker's code. Without limits, this resets those that a worker has set. */
  readonly isManaged?: true;
  /** A restore suspends the queue while it writes its streams. */
  readonly isRestoring: boolean | null;
}

/** A dead letter that a node has read. */
const chosenLetter = struct({
  /** The record of the letter's job, if the replay needs nothing else. Otherwise 0. */
  record: varint,
  /** The letter itself. It is empty if the record is given, or if the letter is to be discarded. */
  contents: bytes(),
  ...pointFields,
});
export type ChosenLetter = ValueOf<typeof chosenLetter>;

export const jobActions = ['retry', 'cancel'] as const;
export const maxJobsInStep = 1_000;
/** How many jobs one batch changes. The simulator lowers that. */
export const jobsInStep = ({ sweepRows }: StreamSizes): number => Math.min(sweepRows, maxJobsInStep);

export const maxJobsInBatch = 1_000;

/** A job without a delay, a sequence or a unique key. */
export interface PlainJob {
  /** The name of its record. */
  readonly name: string;
  readonly routing: Routing | null;
}

/** Adds each job, unless its record has a message already (R95). The request has one message for each job. */
export interface AddJobsRequest {
  readonly kind: 'addJobs';
  readonly jobs: readonly PlainJob[];
}

const declaredRequests = kinds({
  /**
   * One step of a call on many jobs (R92). A node has chosen them, and the leader leaves out those that have changed since. The request has
   * one message, which stands for the client's call when a repeated key is checked. The leader logs a reply with `count` and `cursor`.
   */
  actOnJobs: {
    code: 123,
    hasMessages: true,
    fields: {
      group: varint,
      action: oneOf(jobActions),
      /** The jobs that got their state after this Lamport time are left alone. With 0, none is. */
      upTo: varint,
      /** Null matches every state to which the action applies. */
      state: nullable(oneOf(jobStates)),
      jobs: list(varint),
      /** These are replayed or discarded. */
      letters: list(chosenLetter),
      /** Where the next step begins, or null if this is the last. */
      cursor: nullable(text()),
    },
  },
  /** It follows an `ack`. Its one message is the outcome for the job of that lease. */
  complete: { code: 124, hasMessages: true, fields: {} },
  /** Completes the job of each receipt (R95). The request has one message for each, which is its outcome. */
  completeJobs: { code: 126, hasMessages: true, fields: { queue: shortText, receipts: list(receiptLayout) } },
  /**
   * Ends a lease, and begins its job anew (R158). The first message stands for the client's call, as in `actOnJobs`. The second is the
   * job's new one, and the others begin its new steps.
   */
  restartJob: {
    code: 135,
    hasMessages: true,
    fields: {
      group: varint,
      /** The stream of steps that the node has read, or 0, and how many messages that had. */
      steps: varint,
      count: varint,
      /** When the job was added or last restarted. */
      addedAtMs: varint,
      receipt: receiptLayout,
    },
  },
  /** Adds its messages to the output of a lease's job (R173). `newSteps` are the steps that emit for the first time. */
  emit: { code: 140, hasMessages: true, fields: { group: varint, newSteps: list(shortText), receipt: receiptLayout } },
});
export type ActionRequest = ValueOf<typeof declaredRequests.actOnJobs>;
export type CompleteJobsRequest = ValueOf<typeof declaredRequests.completeJobs>;
export type RestartRequest = ValueOf<typeof declaredRequests.restartJob>;
export type EmitRequest = ValueOf<typeof declaredRequests.emit>;

export type BatchRequest = AddJobsRequest | CompleteJobsRequest;

export const isBatchRequest = (request: { readonly kind: string }): request is BatchRequest =>
  request.kind === 'addJobs' || request.kind === 'completeJobs';

export type JobRequest = PutQueueRequest | AddJobsRequest | KindsOf<typeof declaredRequests>;

/** Before log format 11, only the first can be set. */
const keepFlags = { hasLimits: 1, hasSetCount: 2, isMinimum: 4, isManaged: 8 };

export const jobRequestCodecs: HeadCodecs<JobRequest> = {
  ...declaredRequests,
  putQueue: {
    code: 122,
    write: (out, { name, keep, hasSetCount, isMinimum, isManaged, isRestoring }) => {
      const flags = (hasSetCount ? keepFlags.hasSetCount : 0) | (isMinimum ? keepFlags.isMinimum : 0);
      out.text(name).u8(flags | (keep ? keepFlags.hasLimits : 0) | (isManaged ? keepFlags.isManaged : 0));
      if (keep) writeFinishLimits(out, keep);
      writeOptional(out, isRestoring, (_, value) => out.bool(value));
    },
    read: (from) => {
      const name = readText(from);
      const flags = from.u8();
      if (flags >= 2 * keepFlags.isManaged) from.fail();
      return {
        kind: 'putQueue',
        name,
        keep: flags & keepFlags.hasLimits ? readFinishLimits(from) : null,
        ...(flags & keepFlags.hasSetCount && { hasSetCount: true as const }),
        ...(flags & keepFlags.isMinimum && { isMinimum: true as const }),
        ...(flags & keepFlags.isManaged && { isManaged: true as const }),
        isRestoring: readOptional(from, () => from.bool()),
      };
    },
  },
  addJobs: {
    code: 125,
    hasMessages: true,
    write: (out, { jobs }) =>
      writeList(out, jobs, (_, { name, routing }) => writeOptional(out.text(name), routing, writeRouting)),
    read: (from) => ({
      kind: 'addJobs',
      jobs: readList(from, () => ({ name: readText(from), routing: readOptional(from, readRouting) })),
    }),
  },
};

export const isJobRequest = (request: { readonly kind: string }): request is JobRequest =>
  request.kind in jobRequestCodecs;
