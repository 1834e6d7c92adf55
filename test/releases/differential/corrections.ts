/**
 * The wrong results of the last release that have been corrected. These are the only differences that the differential test accepts, and an
 * entry that no case needs fails it.
 *
 * If you correct a wrong result, add it here with the reason.
 */

export interface Correction {
  /** Why the released response was wrong. */
  readonly reason: string;
  /** Default: all. */
  readonly operations?: readonly string[];
  /** Matches the labels of the cases, as a failure prints them. */
  readonly label: RegExp;
  /**
   * Matches the current node's response, which begins with its status and code, as in `400 PARAMETER_INVALID`. If only the
   * states afterwards differ, it begins with `listings`.
   */
  readonly is: RegExp;
  /** Matches the released response in the same way. Default: any. */
  readonly was?: RegExp;
}

export const corrections: readonly Correction[] = [
  {
    reason: '`/v1/restore` can append messages, so it takes an idempotency key, and checks it like any other write.',
    operations: ['restoreGroups'],
    label: /key/i,
    is: /^/,
    was: /^400 HEADER_INVALID/,
  },
  {
    reason: 'The repeats of an event filled the steps of its job.',
    operations: ['sendEvent'],
    label: /repeated$/,
    is: /^listings/,
  },
  {
    reason: 'On the socket, a read that is a POST and has a malformed name asked for a token that it does not need.',
    operations: ['awaitJobs'],
    label: /name.*token none, on the socket/,
    is: /^400 PARAMETER_INVALID/,
    was: /^401 TOKEN_REQUIRED/,
  },
  {
    reason: '`add-many` left out every job that was not plain, gave no reason for any, and did not declare its queue.',
    operations: ['addJobs'],
    label: /^/,
    is: /^(?:200\n|listings)/,
    was: /^(?:200\n|listings)/,
  },
  {
    reason:
      "A generated id has a form that tells it from a caller's own. It is shorter, and so are the messages that hold it.",
    operations: ['addJob', 'storeStep'],
    label: /^(?:options|child: body\.job\.id)/,
    is: /^listings.*JOB_ID/s,
  },
  {
    reason: 'A parked job was shown as delayed, and without a timer until the year 9999.',
    label: /park/,
    is: /^listings.*"state":"parked"/s,
    was: /^listings.*"state":"delayed"[^\n]*"parked":true/s,
  },
  {
    reason: 'A first back-off above the maximum in the same call was accepted, and never applied.',
    operations: ['putGroup', 'putQueue'],
    label: /backoff_ms = /,
    is: /^400 PARAMETER_INVALID\n/,
    was: /^20[01]\n/,
  },
  {
    reason: 'The hint named the group QUEUE.dead, which is retired.',
    label: /^/,
    is: /still reading its existing jobs\. Try again in a moment\."/,
    was: /If its group QUEUE\.dead has been paused/,
  },
  {
    reason:
      'With `queue.restoring`, a new group began a restore. Only the command of 0.10.0 sent that, so `queue` is now always ignored.',
    operations: ['putGroup'],
    label: /^restored queue/,
    is: /^201\n/,
  },
  {
    reason: 'Text is UTF-8. A body in UTF-16 used to be converted.',
    label: /in UTF-16/,
    is: /^400 NOT_UTF8\n/,
  },
  {
    reason: 'Text is UTF-8, and these calls give the same error for every body that they cannot read as `{}`.',
    operations: ['pauseQueue', 'resumeQueue'],
    label: /in UTF-16/,
    is: /^400 PARAMETER_INVALID\n/,
  },
  {
    reason: '`JSON.parse` gives no position for an unexpected token or end. Its message in `detail` shows the place.',
    operations: ['appendMessage', 'appendMessages'],
    label: /: body "/,
    is: /^400 MALFORMED_JSON\n.*in UTF-8\."\}\n$/s,
    was: /^400 MALFORMED_JSON\n.*"position":\d+\}\n$/s,
  },
  {
    reason: 'Signing out must tell one session from another, so the cookie has its expiry in milliseconds.',
    operations: ['postSession'],
    label: /^/,
    is: /^200\n/,
    was: /^200\n/,
  },
  {
    reason: 'A dead job keeps its status after its cleanup, so the hint no longer says how else to find it.',
    label: /^/,
    is: /^404 JOB_NOT_FOUND\n/,
    was: /A dead job outlasts its cleanup/,
  },
];
