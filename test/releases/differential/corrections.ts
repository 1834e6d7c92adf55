/**
 * The wrong results of 0.12.0 that have been corrected. These are the only differences that the differential test accepts, and an
 * entry that no case needs fails it.
 *
 * If you correct a wrong result, add it here with the reason, and with `onlyInSoak` if CI sends none of its requests.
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
    reason: 'The hint did not say where a dead job is after its cleanup.',
    label: /^/,
    is: /JOB_NOT_FOUND.*A dead job outlasts its cleanup/s,
    was: /JOB_NOT_FOUND/,
  },
  {
    reason: 'A batch left out a valid job with a null field, which the caller then had to add alone.',
    operations: ['addJobs'],
    label: /body\.jobs\.0\.(?:headers|tenant|priority) = null/,
    is: /^200\n.*"known":\[1\],"left_out":\[\]/s,
    was: /^200\n.*"known":\[1\],"left_out":\[0\]/s,
    onlyInSoak: true,
  },
];
