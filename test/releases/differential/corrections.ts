/**
 * The wrong results of 0.11.0 that have been corrected. These are the only differences that the differential test accepts, and an
 * entry that no case needs fails it.
 */

export interface Correction {
  /** Why the released answer was wrong. */
  readonly reason: string;
  /** Default: all. */
  readonly operations?: readonly string[];
  /** Matches the labels of the cases, as a failure prints them. */
  readonly label: RegExp;
  /**
   * Matches today's answer, which begins with its status and code, as in `400 PARAMETER_INVALID`. If only the states afterwards
   * differ, it begins with `listings`.
   */
  readonly is: RegExp;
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
    reason: 'All calls check in the same order, so a request with two faults may be refused for the other one.',
    operations: [
      'listStreams',
      'getQueue',
      'getJob',
      'listJobs',
      'countJobs',
      'getQueueActivity',
      'awaitJobs',
      'retryJobs',
      'cancelJobs',
    ],
    label: /: (?:an? (?:bad|unknown|unsupported) [\w-]+|bad JSON)(?: and |, token )/,
    is: /^40[03] /,
  },
  {
    reason: 'Of a repeated field, the last value counted, so `"dry_run":true,"dry_run":false` deleted streams.',
    operations: ['changeStream', 'truncateStream', 'deleteStreams', 'appendToStreams'],
    label: /: body\.\S+ twice/,
    is: /^400 PARAMETER_INVALID/,
  },
];
