/**
 * Says in terms of jobs what the nodes refuse in terms of streams, timers and groups. The routes below /v1/queues and the library's
 * queues both use it, so it imports only the names. It changes words, and never a code or a field. Pure.
 */
import { type Folder, placeOf, prefixOf } from './jobNames.ts';

export interface Wording {
  /** What has happened, if the node's own words would not tell a queue's user. */
  readonly problem?: string;
  readonly hint: string;
}

const tooLarge: Wording = {
  problem:
    "too large for a job: its value, result and progress can each have up to 4 MiB and 1,000,000 parts as JSON, and a sequence's job half of that",
  hint: 'Store large data elsewhere, and give the job a reference to it. Split a large call for many jobs into several.',
};

const wordingsFor = (queue: string): Readonly<Record<string, Wording>> => ({
  BODY_TOO_LARGE: tooLarge,
  BATCH_TOO_LARGE: tooLarge,
  STREAM_NAME_INVALID: { hint: 'Use a shorter id, such as a hash.' },
  STREAM_CONFLICT: { hint: 'All jobs of a sequence or a schedule have one tenant, so put the tenant into its name.' },
  STREAM_LIMIT: {
    problem: 'the cluster has no room for more jobs: it holds up to 5,000,000 by default, including finished ones',
    hint: `Lower keepFinished, delete the finished jobs with "distributed-log jobs ${queue} --clean", or raise MAX_STREAMS.`,
  },
  TIMER_LIMIT: {
    problem: 'the cluster has no room for more delayed jobs and schedules: it holds up to 1,000,000 by default',
    hint: 'Wait until some delayed jobs are due, cancel some, or raise MAX_TIMERS.',
  },
  STREAM_FULL: {
    problem: 'the jobs of this sequence, or the dead jobs of this queue, have reached their limit of 1 GiB',
    hint: 'Use another sequence, or retry or discard dead jobs.',
  },
  DISK_FULL: {
    hint: `Run "distributed-log status" for the command that makes room. Jobs can then be added again. "distributed-log jobs ${queue} --clean" deletes the finished ones.`,
  },
  RIGHT_MISSING: {
    hint: `Adding jobs needs write:${prefixOf(queue)}, and reading them read:${prefixOf(queue)}. To run or manage them, a token needs both, read=dead/${queue} and write=dead/${queue}. Create one with "distributed-log token".`,
  },
  LEASE_LOST: {
    problem: 'this worker no longer has the job, because its lease ran out, or the job was cancelled or has ended',
    hint: 'Nothing was changed, and the job may run again elsewhere. Stop working on it, and renew sooner or use a longer lease.',
  },
  LETTER_LIMIT: {
    problem:
      'no more dead jobs can be retried now, because 100,000 already wait to run, or died after one that is still dead',
    hint: 'Wait for the workers, or retry or discard the oldest dead jobs. Then repeat this call.',
  },
  GROUP_DIFFERS: { hint: 'Give the queue another name, or rename the workflow or the consumer that has this one.' },
  GROUP_NOT_FOUND: {
    problem: `the queue ${queue} has been deleted`,
    hint: 'Start its workers again, which creates it anew.',
  },
  QUEUE_DELETING: {
    hint: `Its name can be used again afterwards. If the deletion was interrupted, finish it: distributed-log jobs ${queue} --delete`,
  },
  JOB_NOT_FOUND: {
    hint: `Check the id and the queue. To keep finished jobs longer, raise keepFinished in the workers' queue().`,
  },
  TOO_MANY_TAILS: {
    problem: 'too many calls are waiting for jobs at this node',
    hint: 'Try again in a moment, or use another node.',
  },
  OUTCOME_UNKNOWN: {
    hint: 'The call may have taken effect. It is safe to repeat if its jobs have ids, or with the same Idempotency-Key.',
  },
});

/** `stream` is the one that the error names. One outside the queues, which a handler has attached, keeps the words of streams. */
export const wordingOf = (queue: string, code: string, stream?: string): Wording | undefined =>
  stream === undefined || placeOf(stream) || stream === `dead/${queue}` ? wordingsFor(queue)[code] : undefined;

const nouns: Readonly<Record<Folder, string>> = {
  sequences: 'the sequence',
  schedules: 'the schedule',
  progress: 'the progress of the job',
  attempts: 'the attempts of the job',
};

function subjectOf(whole: string, stream: string): string {
  const place = placeOf(stream);
  return place ? `${place.folder ? nouns[place.folder] : 'the job'} ${JSON.stringify(place.key)}` : whole;
}

/** Rewords the phrases of a node's text that name the parts of a queue. Any other text stays as it is. */
export const inWordsOfJobs = (text: string): string =>
  text
    .replace(/the stream "([^"]*)"/, subjectOf)
    .replace('a stream, sequence or schedule', 'a sequence or schedule')
    .replace(/read for all streams of the group "([^"]*)"/, (_, queue) => `read:${prefixOf(queue)}`)
    .replace(/the group ("[^"]*") already exists, and reads other streams/, 'a workflow or a consumer has the name $1')
    .replace('more dead letters are', 'more dead jobs are')
    .replace('another group has the name', 'a workflow or a consumer has the name')
    .replace(
      /the group ("[^"]*") has no message that matches this receipt.*/,
      'this is no receipt for a job of the queue $1',
    )
    .replace(
      /a stream name has at most (\d+) bytes, but this one has (\d+)/,
      (_, limit, bytes) =>
        `the id, or the name of the sequence or schedule, is too long by ${bytes - limit} bytes. With its queue's prefix, it can have at most ${limit} bytes`,
    );

/** What a producer must know if this error has refused to declare its queue. Its jobs can still run once the name or a group is free. */
export function wordUndeclared(
  queue: string,
  { code, message, hint }: { readonly code: string; readonly message: string; readonly hint?: string | undefined },
): string | undefined {
  if (code === 'GROUP_DIFFERS') return `no worker can run the jobs of the queue ${queue}: ${message}`;
  // A worker may have capacity for a queue that a producer has none for.
  return code === 'GROUP_LIMIT' ? `the jobs of the queue ${queue} must wait: ${message}. ${hint}` : undefined;
}
