/**
 * The wrong results of 0.11.0 that have been corrected. These are the only differences that the differential test accepts, and an
 * entry that no case needs fails it.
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
  /** CI sends none of the cases that need this entry. */
  readonly onlyInSoak?: boolean;
}

export const corrections: readonly Correction[] = [
  {
    reason:
      'The hint for a foreign host names ALLOWED_HOSTS, which allows a name without also allowing its pages to write.',
    label: /"Host":"other.test"/,
    is: /^421 FOREIGN_HOST/,
  },
  {
    reason: 'The hint for a replaced log did not say that a client of the library has to connect again.',
    label: /./,
    was: /^412 LOG_REPLACED/,
    is: /^412 LOG_REPLACED.*Connect again/s,
  },
  {
    reason: 'All calls check in the same order, so a request with two faults may be refused for the other one.',
    operations: [
      'getMessage',
      'getRelation',
      'patchCluster',
      'appendToStream',
      'listStreams',
      'getQueue',
      'getJob',
      'listJobs',
      'countJobs',
      'getQueueActivity',
      'awaitJobs',
      'retryJobs',
      'cancelJobs',
      'putGroup',
      'deleteGroup',
      'claimMessages',
      'endClaimWait',
      'renewLease',
      'acknowledgeMessages',
      'failMessage',
      'pauseGroup',
      'resumeGroup',
      'retryStream',
      'listDeadLetters',
      'replayDeadLetters',
      'discardDeadLetters',
      'restoreGroups',
      'putQueue',
      'claimJob',
      'renewJob',
      'completeJob',
      'failJob',
      'pauseQueue',
      'resumeQueue',
    ],
    label: /: (?:an? (?:bad|unknown|unsupported) [\w-]+|bad JSON)(?: and |, token )/,
    was: /^4\d\d /,
    is: /^40[03] /,
  },
  {
    reason: 'Of a repeated field, the last value counted, so `"dry_run":true,"dry_run":false` deleted streams.',
    operations: [
      'appendMessage',
      'appendMessages',
      'changeStream',
      'truncateStream',
      'deleteStreams',
      'appendToStreams',
      'putGroup',
      'patchCluster',
      'reviveNode',
      'healFaults',
    ],
    label: /: body\.\S+ twice/,
    is: /^400 PARAMETER_INVALID/,
  },
  {
    reason: 'The path is checked before the query, so a bad id with the parameters of a list is refused for that id.',
    operations: ['listMessages'],
    label: /: path with another segment/,
    was: /^400 UNKNOWN_PARAMETER/,
    is: /^400 PARAMETER_INVALID/,
    onlyInSoak: true,
  },
  {
    reason: 'A request that has a bad query and is no WebSocket handshake either is refused for its query.',
    operations: ['appendStream'],
    label: /: (?:query |an? (?:bad|unknown) [\w-]+(?: and |, token ))/,
    is: /^400 (?:PARAMETER_INVALID|UNKNOWN_PARAMETER|MALFORMED_URL)/,
  },
  {
    reason: 'With a trailing slash or in upper case, these paths asked for a right to see what they show to anyone.',
    operations: ['getHealth', 'getLive', 'getReady', 'getSession'],
    label: /: path (?:with a trailing slash|in upper case), token /,
    is: /^200/,
  },
  {
    reason:
      'The rights are checked first, so a caller who lacks them learns neither the log format nor its Lamport time.',
    operations: ['claimMessages', 'listDeadLetters', 'putQueue', 'restoreGroups'],
    label: /, token /,
    was: /^403/,
    is: /^403/,
  },
  {
    reason: 'A claim that was refused for its query or its body had declared its queue all the same.',
    operations: ['claimJob'],
    label: /: an unknown name and /,
    is: /^listings/,
    onlyInSoak: true,
  },
  {
    reason: 'The error repeated a name of up to 4 MB twice.',
    operations: ['restoreGroups'],
    label: /: body\.(?:resume\.0|positions\.0\.group) = .*\(\d{3,} characters\)/,
    is: /^404 GROUP_NOT_FOUND/,
  },
  {
    reason:
      "The right to write a queue's dead letters was enough to change its jobs, and to pause, change or delete it.",
    operations: [
      'truncateStream',
      'putGroup',
      'deleteGroup',
      'claimMessages',
      'endClaimWait',
      'renewLease',
      'acknowledgeMessages',
      'failMessage',
      'pauseGroup',
      'resumeGroup',
      'retryStream',
      'replayDeadLetters',
      'discardDeadLetters',
      'restoreGroups',
      'pauseQueue',
      'resumeQueue',
    ],
    label: /^(?:queue|resume a queue|dead letters): .*token consumer/,
    was: /^20[04]/,
    is: /^403 RIGHT_MISSING/,
  },
  {
    reason: 'The right to write one job was enough to cancel another, by replacing the job that had a unique key.',
    operations: ['appendToStreams'],
    label: /^unique: unchanged, token one-stream/,
    was: /^200/,
    is: /^403 RIGHT_MISSING/,
  },
  {
    reason: 'A token for one job saw the error of its last try.',
    operations: ['getJob'],
    label: /^cy: unchanged, token one-stream/,
    was: /^200.*"error":"later"/s,
    is: /^200(?!.*later)/s,
    onlyInSoak: true,
  },
  {
    reason: 'Counting dead jobs asked for the right to read the dead letters, which the manual does not name for it.',
    operations: ['countJobs'],
    label: /^tenant: unchanged, token (?:prefix-reader|prefix-owner|consumer)/,
    was: /^403 RIGHT_MISSING/,
    is: /^200/,
    onlyInSoak: true,
  },
  {
    reason: 'An error repeats only the start of an id that is too long to exist.',
    operations: ['cancelJob'],
    label: /body\.id = "[xé]+… \(\d{3,} characters\)/,
    is: /^404 JOB_NOT_FOUND/,
  },
  {
    reason: 'A cluster had room for only 256 groups, so a restore could name no more than that.',
    operations: ['restoreGroups'],
    label: /: body\.(?:resume|queues) = \[.*\(\d{4,} characters\)/,
    was: /^(?:400 PARAMETER_INVALID|403 GROUP_LIMIT)/,
    is: /^(?:204|404 GROUP_NOT_FOUND)/,
  },
  {
    reason: 'The release does not know log format 9.',
    operations: ['patchCluster'],
    label: /body\.format = 9$/,
    was: /^409 CLUSTER_REFUSED/,
    is: /^200/,
    onlyInSoak: true,
  },
];
